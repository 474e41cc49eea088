/** Implements `job logs`, which prints the output of a run, an array index or a gang rank. */

import { MesoError } from '../../../base/error.js';
import { workloadName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import type { JobReport } from '../../../services/api/reports.js';
import type { Run, RunMember } from '../../../services/records/jobs.js';
import { formatMemberId, taskNumberOf } from '../../../services/records/run-id.js';
import { jobIdOfName } from '../../../services/spec/app-id.js';
import { parseArrayIndexes } from '../../../services/spec/array-indexes.js';
import { memberNoun } from '../../../views/fields/services/job.js';
import { printLogs, printRemovedLogs } from '../../shared/logs/log-reader.js';
import { jobTaskSearch } from '../../shared/logs/task-history.js';
import { selectLogStreams, showLogs } from '../../shared/logs/task-logs.js';
import { type ServicesSession, withServicesSession } from '../../shared/sessions/services-session.js';
import { withinTimeout } from '../../shared/sessions/session.js';
import type { AppLogFlags } from '../app/app-logs.js';
import { fetchJobOrRun } from './show-job.js';

interface JobLogFlags extends AppLogFlags {
  readonly index?: number | undefined;
  readonly rank?: number | undefined;
}

/** Prints the logs of `target`, which is JOB/RUN, or JOB for its newest run. Returns the exit status. */
export function showJobLogs(target: string, flags: JobLogFlags): Promise<number> {
  return withServicesSession(flags, async (session) => {
    const { follow, index, rank, since, tail } = flags;
    let report: JobReport;
    try {
      report = await fetchJobOrRun(target, session);
    } catch (error) {
      if ((index ?? rank) !== undefined) throw error;
      return printRemovedLogs(jobIdOfName(target), error, flags, session);
    }
    if (since !== undefined && jobIdOfName(target) === report.spec.id && (index ?? rank) === undefined)
      return printLogs({ search: (sinceMs) => [jobTaskSearch(report, sinceMs)] }, flags, session);
    const run = selectRun(target, report, flags);
    const { index: shown, taskId: reference } = await findLoggedTask(run, index ?? rank, session);
    if (shown !== undefined && (index ?? rank) === undefined)
      session.console.printMessage(
        `mesoctl: showing ${memberNoun(run)} ${shown}; select another with --${memberNoun(run)}`,
      );
    return showLogs(
      { reference, framework: undefined, names: selectLogStreams(flags), follow, since, tail },
      { ...session.cluster, services: session.services },
    );
  });
}

/** Returns the newest run that has started. A retry has only some indexes, so an index may be in an earlier run. */
function selectRun(target: string, { runs, spec: { id } }: JobReport, { index, rank }: JobLogFlags): Run {
  const started = runs.filter(hasStarted);
  if (started.length === 0 && jobIdOfName(target) === id) throw noLogsError(id, `${workloadName(id)} has not run yet`);
  if (started.length === 0) throw noLogsError(id, `${runs[0]?.id} has no logs: it has not started`);
  const run = started.find(({ spec }) =>
    index === undefined ? (rank ?? -1) < (spec.run.nodes ?? 0) : hasIndex(spec.run.array, index),
  );
  if (run !== undefined) return run;
  throw noLogsError(id, `${target} has no ${index === undefined ? `gang rank ${rank}` : `array index ${index}`}`);
}

export function hasStarted(run: Run): boolean {
  const { members, startedAt, state } = run;
  // This includes a preempted gang, whose start time has been reset.
  if (lastTaskOf(run) !== undefined) return true;
  if (members === undefined) return false;
  return startedAt !== undefined || (state !== 'waiting' && members.waiting < members.total);
}

function hasIndex(array: string | undefined, index: number): boolean {
  const indexes = parseArrayIndexes(array ?? '');
  return typeof indexes !== 'string' && indexes.positionOf(index + 1) > indexes.positionOf(index);
}

/** Returns the ID of the newest task sent to an agent. For a run awaiting a retry, this is the previous attempt. */
function lastTaskOf({ earlierTasks = [], place, taskId }: Run): string | undefined {
  return place === undefined ? earlierTasks[0]?.taskId : taskId;
}

/** Returns the run's newest task with logs. Of an array or gang, the default member is the failed or the lowest. */
export async function findLoggedTask(
  run: Run,
  wanted: number | undefined,
  { cluster, services }: ServicesSession,
): Promise<{ readonly taskId: string; readonly index?: number }> {
  const own = run.members === undefined ? lastTaskOf(run) : undefined;
  if (own !== undefined) return { taskId: own };
  const noun = memberNoun(run);
  const from = wanted ?? run.failedIndex ?? 0;
  const [member] = await withinTimeout(cluster.timeoutMs, 'the tasks of the run', (signal) =>
    services.runMembers(run, { from, first: 1 }, signal),
  );
  const earlier = member === undefined ? earlierGangTaskOf(run, from) : undefined;
  if (earlier !== undefined) return { taskId: earlier, index: from };
  const taskId = member && lastMemberTaskOf(run, member);
  if (member === undefined || taskId === undefined || member.index !== (wanted ?? member.index))
    throw noLogsError(
      run.jobId,
      `${noun} ${from} of ${run.id} has no logs: its current attempt has not started, or it finished over 30 days ago`,
    );
  return { taskId, index: member.index };
}

/** Like `lastTaskOf`. A member keeps no list of earlier tasks, but its tasks are numbered consecutively. */
function lastMemberTaskOf(run: Run, { agentId, attempt, index, preemptions, taskId }: RunMember): string | undefined {
  if (agentId !== undefined) return taskId;
  const hasRun = attempt > 1 || preemptions !== undefined;
  return hasRun ? `${formatMemberId(run.id, index)}.${taskNumberOf(taskId) - 1}` : undefined;
}

/** Returns a rank's task in the previous launch. Between launches a gang has no members, and all ranks share a task number. */
function earlierGangTaskOf({ earlierTasks: [last] = [], id, place, spec }: Run, rank: number): string | undefined {
  if (last === undefined || place !== undefined || rank >= (spec.run.nodes ?? 0)) return undefined;
  return `${formatMemberId(id, rank)}.${taskNumberOf(last.taskId)}`;
}

function noLogsError(jobId: string, message: string): MesoError {
  return new MesoError('NOT_FOUND', message, { suggestions: [sh`mesoctl job show ${workloadName(jobId)}`] });
}
