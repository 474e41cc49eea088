/** Implements `project logs`: prints the output of a project's tasks, prefixing each line with its service's name. */
import { MesoError } from '../../base/error.js';
import { sh } from '../../base/text/shell-word.js';
import { projectNameOf } from '../../services/api/definitions.js';
import { isRunFinished, type Run } from '../../services/api/records/jobs.js';
import {
  findNewlyFailedTask,
  INSTANCE_LABEL_LENGTH,
  type LabelledTaskId,
  lastEndedTasks,
  listTasksWithLogs,
} from '../../views/fields/services/log-tasks.js';
import type { ProjectService } from '../../views/fields/services/project-rows.js';
import { withChangeSession } from '../app/change-session.js';
import { type LogFlags, LogReader } from '../app/log-reader.js';
import { appTaskSearch, jobTaskSearch } from '../app/task-history.js';
import { createTaskOutputWriter } from '../sandbox/task-output.js';
import { type ServicesSession, type ServicesSessionFlags, send } from '../services/services-session.js';
import { ServicesWatch } from '../services/services-watch.js';
import { fetchProject } from './show-project.js';

/** Prints the logs of the named services, or of all. Returns the exit status. */
export function showProjectLogs(
  name: string,
  selected: readonly string[],
  flags: LogFlags & ServicesSessionFlags,
): Promise<number> {
  return withChangeSession(flags, async ({ interrupts, session }) => {
    const { services } = session;
    const project = await fetchProject(name, session);
    const known = project.services.map((service) => service.name);
    const unknown = selected.find((one) => !known.includes(one));
    if (unknown !== undefined)
      throw new MesoError('NOT_FOUND', `project "${name}" has no service "${unknown}". It has: ${known.join(', ')}`);
    const interrupt = interrupts.stage(0);
    const reader = new LogReader(session, flags, {
      ...createTaskOutputWriter(interrupts),
      interrupt,
      callerReportsExit: !flags.follow,
    });
    const failures = new Map<string, Parameters<typeof findNewlyFailedTask>[0]>();
    const isSelected = (service: ProjectService) => selected.length === 0 || selected.includes(service.name);
    const fetchTasks = async (signal: AbortSignal) => {
      const all = (await services.native.project({ name }, signal))?.services;
      const chosen = all?.filter(isSelected);
      return chosen && (await Promise.all(chosen.map((one) => fetchTasksOf(one, failures, session, signal)))).flat();
    };
    const widthOf = (tasks: readonly LabelledTaskId[]) =>
      Math.max(...[...known, ...tasks.map(({ label }) => label)].map(({ length }) => length));
    const { since } = flags;
    if (since !== undefined) {
      const searches = project.services.filter(isSelected).map((one) => searchOf(one, since, session));
      await reader.readSince((await Promise.all(searches)).flat(), since);
    }
    if (flags.follow) {
      const watch = await ServicesWatch.open({
        services,
        signal: interrupt,
        subjectOf: ({ body: { appId, runId, runSpecId } }) => projectNameOf(String(appId ?? runSpecId ?? runId)),
      });
      await watch
        .until(name, fetchTasks, (tasks) => (tasks === undefined ? true : void reader.start(tasks, widthOf(tasks))))
        .catch((error) => {
          if (!interrupt.aborted) throw error;
        })
        .finally(() => watch.close());
    } else if (since === undefined) {
      const tasks = (await send(session, fetchTasks)) ?? [];
      if (tasks.length === 0)
        throw new MesoError('NOT_FOUND', `${name} has no task with logs`, {
          suggestions: [sh`mesoctl project show ${name}`],
        });
      // `start` prints errors instead of throwing, so an unreachable agent does not stop the other logs.
      for (const task of tasks) {
        if (!interrupt.aborted) reader.start([task], widthOf(tasks));
        await reader.settled();
      }
    }
    await reader.settled();
    return interrupts.first === undefined ? 0 : 128 + interrupts.first.signal;
  });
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
