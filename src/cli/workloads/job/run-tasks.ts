/** Finds the tasks of a run, for the commands that act on tasks. */

import { MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import { findServicesClient } from '../../../services/api/connection/find-client.js';
import type { Run } from '../../../services/records/jobs.js';
import { jobIdOfName } from '../../../services/spec/app-id.js';
import { isRunActive, memberNoun } from '../../../views/fields/services/job.js';
import { type ServicesSession, send } from '../../shared/sessions/services-session.js';
import { type SessionFlags, withinTimeout, withSession } from '../../shared/sessions/session.js';
import { findLoggedTask, hasStarted } from './job-logs.js';
import { findRun } from './job-name.js';
import { printOtherRuns } from './labelled-runs.js';
import { fetchJob, findJobs, type ResolvedJobs } from './resolve-job.js';

interface TaskOfRun {
  readonly taskId: string;
  /** The array index or gang rank of the task. */
  readonly index?: number | undefined;
  readonly run: Run;
}

/** The longest delay that an unresponsive scheduler adds to the error of a `task` command. */
const LOOKUP_TIMEOUT_MS = 10_000;
/** The most indexes of an array, or ranks of a gang, that can be active at once. */
const MAX_ACTIVE_MEMBERS = 1_000;

/** Returns a task of the run that a label or JOB/RUN names, or undefined if it names none. Throws NOT_FOUND or REFUSED. */
export function findTaskOfRun(
  reference: string,
  flags: SessionFlags,
  wanted: 'logged' | 'running',
): Promise<TaskOfRun | undefined> {
  return lookUpRun(reference, flags, async (found, session) => {
    const task = await (wanted === 'logged' ? selectLoggedTask : selectRunningTask)(found, session);
    if (task.index !== undefined)
      session.console.printMessage(`mesoctl: using ${memberNoun(task.run)} ${task.index}, the task ${task.taskId}`);
    return task;
  });
}

export async function namesRun(reference: string, flags: SessionFlags): Promise<boolean> {
  return (await lookUpRun(reference, flags, () => Promise.resolve(true))) === true;
}

/** Calls `use` if `reference` is a label or names a run. Returns undefined otherwise, or if the scheduler does not respond. */
function lookUpRun<Result>(
  reference: string,
  flags: SessionFlags,
  use: (found: ResolvedJobs, session: ServicesSession) => Promise<Result>,
): Promise<Result | undefined> {
  return withSession(flags, async (cluster) => {
    const { console, nowMs } = cluster;
    const timeoutMs = Math.min(cluster.timeoutMs, LOOKUP_TIMEOUT_MS);
    const connecting = withinTimeout(timeoutMs, 'the scheduler', (signal) => findServicesClient(cluster, signal));
    const services = await connecting.catch(() => undefined);
    const session = services && { cluster: { ...cluster, timeoutMs }, console, nowMs, services };
    const found = session && (await findJobs(reference, session).catch(() => undefined));
    // A job's name is also the name of its tasks, which the command has already looked for.
    const isJobName = found?.run === undefined && found?.jobs[0].spec.id === jobIdOfName(reference);
    return session === undefined || found === undefined || isJobName ? undefined : use(found, session);
  });
}

async function selectLoggedTask({ jobs, run: name }: ResolvedJobs, session: ServicesSession): Promise<TaskOfRun> {
  const report = await fetchJob(jobs[0].spec.id, session);
  printOtherRuns(jobs, report, session);
  const run = (name === undefined ? report.runs : [findRun(report, name)]).find(hasStarted);
  if (run === undefined)
    throw new MesoError('NOT_FOUND', `${report.spec.id} has no task yet: its run has not started`, {
      suggestions: [sh`mesoctl why job ${report.spec.id}`],
    });
  return { run, ...(await findLoggedTask(run, undefined, session)) };
}

async function selectRunningTask({ jobs, run: name }: ResolvedJobs, session: ServicesSession): Promise<TaskOfRun> {
  for (const { spec } of jobs.filter(({ runs }) => name !== undefined || runs.some(isRunActive))) {
    const report = await fetchJob(spec.id, session);
    for (const run of name === undefined ? report.runs : [findRun(report, name)]) {
      const [task] = await listRunningTasks(run, session);
      if (task === undefined) continue;
      printOtherRuns(jobs, report, session);
      return { run, index: task.index, taskId: task.taskId };
    }
  }
  const { id } = jobs[0].spec;
  const target = name === undefined || name.startsWith(`${id}.`) ? (name ?? id) : `${id}/${name}`;
  throw new MesoError('REFUSED', `${target} has no running task`, { suggestions: [sh`mesoctl why job ${target}`] });
}

/** Returns the running tasks of a run. Those of an array or gang are ordered by their index or rank. */
export async function listRunningTasks(
  run: Run,
  session: ServicesSession,
): Promise<readonly Pick<Run, 'index' | 'taskId'>[]> {
  if (!isRunActive(run)) return [];
  const query = { first: MAX_ACTIVE_MEMBERS, state: 'active' } as const;
  const units = run.members ? await send(session, (signal) => session.services.runMembers(run, query, signal)) : [run];
  return units.filter(({ state }) => state === 'running');
}
