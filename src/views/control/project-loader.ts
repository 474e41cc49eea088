/**
 * Loads and caches the data for a project's detail page. While the project is unchanged, most refreshes take one
 * request.
 */

import { stringify } from '../../base/text/yaml.js';
import type { ProjectResource } from '../../services/api/projects.js';
import type { ServicesClient } from '../../services/api/services-client.js';
import { withImageCheckKey } from '../../services/formats/native/image-check.js';
import { historySection, projectDetails, projectVolumeSection } from '../fields/details/project.js';
import { taskRowKey } from '../fields/rows.js';
import { runRow } from '../fields/services/app-rows.js';
import { appStatusLabel } from '../fields/services/headlines.js';
import { MAX_FOLLOWED_TASKS, selectLogTasks } from '../fields/services/log-tasks.js';
import { causeOf, toListedProject } from '../fields/services/project-rows.js';
import type { AppLogTask, ProjectDetail } from '../fields/services/service-rows.js';
import { deepEqualIgnoringUndefined } from '../model/same-value.js';
import type { ViewClock } from './ui-commands.js';

export type ProjectSource = Pick<ServicesClient, 'app' | 'job' | 'native' | 'volumes'>;

/** Maximum age of the cached details. Tasks and volumes can change while the project resource stays the same. */
const MAX_AGE_MS = 10_000;

export class ProjectLoader {
  #last: { readonly atMs: number; readonly project: ProjectResource; readonly detail: ProjectDetail } | undefined;

  constructor(private readonly clock: ViewClock) {}

  /** Returns the project's details, possibly from the cache, or undefined if the project does not exist. */
  async load(services: ProjectSource, name: string, signal: AbortSignal): Promise<ProjectDetail | undefined> {
    const project = await services.native.project({ name }, signal);
    if (project === undefined) return undefined;
    const [last, atMs] = [this.#last, this.clock.unixMs()];
    if (last && Math.abs(atMs - last.atMs) < MAX_AGE_MS && deepEqualIgnoringUndefined(last.project, project))
      return last.detail;
    this.#last = { atMs, project, detail: await fetchDetail(services, project, signal) };
    return this.#last.detail;
  }
}

async function fetchDetail(
  services: ProjectSource,
  project: ProjectResource,
  signal: AbortSignal,
): Promise<ProjectDetail> {
  const releases = (await services.native.releases(project.name, signal)) ?? [];
  const { frameworkId, volumes } = await services.volumes(signal);
  const [row, details, cause] = [toListedProject(project), projectDetails(project), causeOf(project)];
  const { advice: remedy = '', message: summary, try: commands } = cause;
  return {
    row,
    title:
      project.release.state === 'failed'
        ? `${row.key}: release ${row.release}`
        : `${row.key} is ${appStatusLabel(row)}`,
    explanation: cause.state === 'ok' ? null : { summary, remedy, commands, reasons: [] },
    details: {
      ...details,
      status: `${appStatusLabel(row)}, release ${row.release}`,
      severity: row.severity,
      sections: [...details.sections, projectVolumeSection(project, volumes)],
    },
    definition: stringify(withImageCheckKey(project.definition), { lineWidth: 0 }).split('\n').slice(0, -1),
    history: historySection(releases),
    restorable: releases.flatMap(({ number, state }) =>
      state === 'succeeded' && number < project.release.number ? number : [],
    ),
    logTasks: frameworkId === undefined ? [] : await fetchLogTasks(services, project, frameworkId, signal),
  };
}

/**
 * Selects the tasks whose logs are shown, taking them from the services in turn. The task that the verdict names is put
 * first if it would otherwise be missing.
 */
async function fetchLogTasks(
  services: ProjectSource,
  project: ProjectResource,
  frameworkId: string,
  signal: AbortSignal,
): Promise<readonly AppLogTask[]> {
  const ranked: (readonly [rank: number, AppLogTask])[] = [];
  for (const { id, kind, name } of project.services.slice(0, MAX_FOLLOWED_TASKS)) {
    if (kind === 'job') {
      const run = (await services.job(id.replace('/', '.'), signal))?.runs[0];
      const row = run && runRow(run, frameworkId);
      if (row?.task) ranked.push([0, { key: row.task, label: name, isLive: row.severity !== 'bad' }]);
    } else {
      const app = await services.app(`/${id}`, signal);
      for (const [rank, task] of app ? selectLogTasks(app, frameworkId).entries() : [])
        ranked.push([rank, { ...task, label: `${name} ${task.label}` }]);
    }
  }
  const tasks = ranked
    .sort(([a], [b]) => a - b)
    .slice(0, MAX_FOLLOWED_TASKS)
    .map(([, task]) => task);
  // Add the task that the verdict names if it is missing, for example because a rollback removed its service.
  const { name, task } = causeOf(project).subject;
  const key = task && taskRowKey(frameworkId, task);
  if (key && !tasks.some((one) => one.key === key))
    tasks.unshift({ key, label: name.slice(project.name.length + 1), isLive: false });
  return tasks.slice(0, MAX_FOLLOWED_TASKS);
}
