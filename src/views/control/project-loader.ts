/**
 * Loads and caches the data for a project's detail page. While the project is unchanged, most refreshes take one
 * request.
 */

import type { ProjectResource } from '../../services/api/projects.js';
import type { AppReport } from '../../services/api/reports.js';
import type { ServicesClient } from '../../services/api/services-client.js';
import { historySection, projectDetails, projectVolumeSection } from '../fields/details/project.js';
import { taskRowKey } from '../fields/rows.js';
import { runRow } from '../fields/services/app-rows.js';
import { appStatusLabel } from '../fields/services/headlines.js';
import { MAX_FOLLOWED_TASKS, selectLogTasks } from '../fields/services/log-tasks.js';
import { chosenRoleOf, printProjectDefinition, withoutDefaultRole } from '../fields/services/project-definition.js';
import { causeOf, findRestoredRelease, type ProjectService, toListedProject } from '../fields/services/project-rows.js';
import type { ProjectDetail, ProjectUrl } from '../fields/services/service-rows.js';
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
  const apps = await fetchApps(services, project, signal);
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
      fields: details.fields.filter(({ label }) => label !== 'Role' || chosenRoleOf(project.role) !== undefined),
      status: `${appStatusLabel(row)}, release ${row.release}`,
      severity: row.severity,
      sections: [...details.sections, projectVolumeSection(project, volumes)],
    },
    definition: printProjectDefinition(project).split('\n').slice(0, -1),
    history: historySection(releases),
    restoredRelease: findRestoredRelease(project, releases),
    restorable: releases.flatMap(({ number, state }) =>
      state === 'succeeded' && number < project.release.number ? number : [],
    ),
    services: project.services.map(({ name }) => name),
    urls: project.services.flatMap((service) => listUrls(service, apps.get(service.name))),
    cause: locateCause(project, frameworkId),
    logTasks: frameworkId === undefined ? [] : await fetchLogTasks(services, { project, apps, frameworkId }, signal),
  };
}

/** Fetches the reports of the apps that have routes or whose logs are shown, by the names of their services. */
async function fetchApps(services: ProjectSource, project: ProjectResource, signal: AbortSignal) {
  const apps = new Map<string, AppReport | undefined>();
  for (const [index, { id, kind, name, routes }] of project.services.entries())
    if (kind === 'app' && (index < MAX_FOLLOWED_TASKS || routes.length > 0))
      apps.set(name, await services.app(`/${id}`, signal));
  return apps;
}

function listUrls({ name: service, routes }: ProjectService, app: AppReport | undefined): readonly ProjectUrl[] {
  if (app?.routes === undefined) return routes.map((url) => ({ service, url, problem: '' }));
  return app.routes.flatMap(({ key, problems: [first], urls }) => {
    const problem = first === undefined ? '' : `${withoutDefaultRole(first.message)} ${first.remedy}`;
    return (urls.length > 0 ? urls : [key]).map((url) => ({ service, url, problem }));
  });
}

/** The service is empty if the cause is the project as a whole. */
function locateCause(project: ProjectResource, frameworkId: string | undefined): ProjectDetail['cause'] {
  const { name, task } = causeOf(project).subject;
  return {
    service: name.slice(project.name.length + 1),
    task: task && frameworkId ? taskRowKey(frameworkId, task) : undefined,
  };
}

interface LogSources {
  readonly project: ProjectResource;
  readonly apps: ReadonlyMap<string, AppReport | undefined>;
  readonly frameworkId: string;
}

/**
 * Selects the tasks whose logs are shown, taking them from the services in turn. The task that the verdict names is put
 * first if it would otherwise be missing.
 */
async function fetchLogTasks(
  services: ProjectSource,
  { apps, frameworkId, project }: LogSources,
  signal: AbortSignal,
): Promise<ProjectDetail['logTasks']> {
  const ranked: (readonly [rank: number, ProjectDetail['logTasks'][number]])[] = [];
  for (const { id, kind, name } of project.services.slice(0, MAX_FOLLOWED_TASKS)) {
    if (kind === 'job') {
      const run = (await services.job(id.replace('/', '.'), signal))?.runs[0];
      const row = run && runRow(run, frameworkId);
      if (row?.task) ranked.push([0, { key: row.task, service: name, label: name, isLive: row.severity !== 'bad' }]);
    } else {
      const app = apps.get(name);
      for (const [rank, task] of app ? selectLogTasks(app, frameworkId).entries() : [])
        ranked.push([rank, { ...task, service: name, label: `${name} ${task.label}` }]);
    }
  }
  const tasks = ranked
    .sort(([a], [b]) => a - b)
    .slice(0, MAX_FOLLOWED_TASKS)
    .map(([, task]) => task);
  // Add the task that the verdict names if it is missing, for example because a rollback removed its service.
  const { service, task: key } = locateCause(project, frameworkId);
  if (key && !tasks.some((one) => one.key === key)) tasks.unshift({ key, service, label: service, isLive: false });
  return tasks.slice(0, MAX_FOLLOWED_TASKS);
}
