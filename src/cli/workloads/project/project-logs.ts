/** Implements `project logs`: prints the output of a project's tasks, prefixing each line with its service's name. */
import { MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import type { ProjectResource, ReleaseResource } from '../../../services/api/projects.js';
import { isRunFinished, type Run } from '../../../services/records/jobs.js';
import { projectNameOf, serviceNameOf } from '../../../services/spec/project-spec.js';
import {
  findNewlyFailedTask,
  INSTANCE_LABEL_LENGTH,
  type LabelledTaskId,
  lastEndedTasks,
  listTasksWithLogs,
} from '../../../views/fields/services/log-tasks.js';
import type { ProjectService } from '../../../views/fields/services/project-rows.js';
import { fetchProject } from '../../../views/operations/projects/session.js';
import { type LogFlags, type LogWatch, printLogs } from '../../shared/logs/log-reader.js';
import { appTaskSearch, jobTaskSearch, removedTaskSearches } from '../../shared/logs/task-history.js';
import {
  type ServicesSession,
  type ServicesSessionFlags,
  send,
  withServicesSession,
} from '../../shared/sessions/services-session.js';

/** Prints the logs of the named services, or of all. Returns the exit status. */
export function showProjectLogs(
  name: string,
  services: readonly string[],
  flags: LogFlags & ServicesSessionFlags,
): Promise<number> {
  return withServicesSession(flags, async (session) => {
    const project = await fetchProject(name, session);
    const history =
      flags.since === undefined ? [] : await send(session, (signal) => session.services.native.releases(name, signal));
    const releases = history ?? [];
    const known = [...new Set([project, ...releases].flatMap((one) => one.services.map((service) => service.name)))];
    const selected = services.map((one) => known.find((own) => one === `${name}/${own}`) ?? one);
    const unknown = selected.find((one) => !known.includes(one));
    if (unknown !== undefined)
      throw new MesoError('NOT_FOUND', `project "${name}" has no service "${unknown}". It has: ${known.join(', ')}`);
    const failures = new Map<string, Parameters<typeof findNewlyFailedTask>[0]>();
    const isSelected = (service: { name: string }) => selected.length === 0 || selected.includes(service.name);
    const fetchTasks = async (signal: AbortSignal) => {
      const chosen = (await session.services.native.project({ name }, signal))?.services.filter(isSelected);
      if (chosen === undefined) return undefined;
      const tasks = (await Promise.all(chosen.map((one) => fetchTasksOf(one, failures, session, signal)))).flat();
      const labels = [...known, ...tasks.map(({ label }) => label)];
      return { tasks, labelWidth: Math.max(...labels.map(({ length }) => length)) };
    };
    const search = async (sinceMs: number) => [
      ...(await Promise.all(project.services.filter(isSelected).map((one) => searchOf(one, sinceMs, session)))).flat(),
      ...searchRemoved(name, findRemovedServices(project, releases, sinceMs), selected),
    ];
    const list = async () => {
      const found = await send(session, fetchTasks);
      if (found !== undefined && found.tasks.length > 0) return found;
      const suggestions = [sh`mesoctl project show ${name}`];
      throw new MesoError('NOT_FOUND', `${name} has no task with logs`, { suggestions });
    };
    const watch: LogWatch = {
      subject: name,
      subjectOf: ({ body: { appId, runId, runSpecId } }) => projectNameOf(String(appId ?? runSpecId ?? runId)),
      fetchTasks,
    };
    return printLogs({ list, search, watch, skipsUnreadable: true }, flags, session);
  });
}

/**
 * Returns the names of the services that were removed since `sinceMs`, even if they were added again. Returns undefined
 * if the history does not reach back that far.
 */
function findRemovedServices(project: ProjectResource, releases: readonly ReleaseResource[], sinceMs: number) {
  const current = new Set(project.services.map(({ name }) => name));
  const removed: string[] = [];
  for (const [at, { ended_at, number, services, state }] of releases.entries()) {
    if (at > 0 && releases[at - 1]?.number !== number + 1) break;
    const isBefore = ended_at !== undefined && Date.parse(ended_at) < sinceMs;
    for (const { change, name } of services) {
      const isRemoval = change === 'remove' || (change === 'create' && state !== 'succeeded' && ended_at !== undefined);
      if (isRemoval ? !isBefore : !current.has(name)) removed.push(name);
    }
    if (isBefore || number <= 1) return removed;
  }
  return undefined;
}

/** Returns no search if none of the selected services was removed, because these searches query every agent. */
function searchRemoved(project: string, removed: readonly string[] | undefined, selected: readonly string[]) {
  const names = selected.length === 0 ? removed : selected.filter((name) => removed?.includes(name) !== false);
  if (names?.length === 0) return [];
  return removedTaskSearches(`${project}/`, (id, label) =>
    projectNameOf(id) === project && names?.includes(serviceNameOf(id)) !== false
      ? `${serviceNameOf(id)} ${label}`
      : undefined,
  );
}

async function searchOf({ id, kind, name }: ProjectService, sinceMs: number, session: ServicesSession) {
  const search = await send(session, (signal) =>
    kind === 'job'
      ? session.services.job(id.replace('/', '.'), signal).then((job) => job && jobTaskSearch(job, sinceMs))
      : session.services.app(`/${id}`, signal).then((app) => app && appTaskSearch(app, sinceMs)),
  );
  return search ? [{ ...search, labelOf: (taskId: string) => search.labelOf(taskId)?.replace(/^/, `${name} `) }] : [];
}

/**
 * Returns the run's tasks that have reached an agent, oldest first. Empty for an array or gang run, whose tasks belong
 * to its members.
 */
export function tasksOfRun(run: Run | undefined, label: string): LabelledTaskId[] {
  if (run === undefined || run.members !== undefined) return [];
  const hasLogs = run.isSeen === true || (isRunFinished(run) && run.place !== undefined);
  return [...(run.earlierTasks ?? []).toReversed(), ...(hasLogs ? [run] : [])].map(({ taskId }) => ({ taskId, label }));
}

/**
 * For a job, returns the tasks of its latest run. For an app, returns its running tasks, or the last terminated ones if
 * none is running. `earlier` holds each app's report from the previous poll, to also find a task that has failed since
 * then.
 */
async function fetchTasksOf(
  { id, kind, name }: ProjectService,
  earlier: Map<string, Parameters<typeof findNewlyFailedTask>[0]>,
  { services }: ServicesSession,
  signal: AbortSignal,
): Promise<readonly LabelledTaskId[]> {
  if (kind === 'job') return tasksOfRun((await services.job(id.replace('/', '.'), signal))?.runs[0], name);
  const report = await services.app(`/${id}`, signal);
  if (report === undefined) return [];
  const running = listTasksWithLogs(report, undefined);
  const ended =
    running.length === 0
      ? lastEndedTasks(report, undefined)
      : findNewlyFailedTask(earlier.get(id) ?? report, report, undefined);
  earlier.set(id, report);
  // The label includes the instance id only if the app has several instances.
  return [...ended, ...running].map(({ label, taskId }) => ({
    taskId,
    label: name + (report.wanted > 1 ? ` ${label}` : label.slice(INSTANCE_LABEL_LENGTH)),
  }));
}
