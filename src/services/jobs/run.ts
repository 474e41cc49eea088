/**
 * State transitions of a job run, array index or gang member, as pure functions of its record. Execution is at most once: a task id is stored
 * before its ACCEPT is sent, and a new task is created only if the previous command certainly never started or the job
 * retries failures.
 */

import { backoffMs } from '../../base/backoff.js';
import { shallowMerge } from '../../base/merged.js';
import { exitStatusOf } from '../../client/task-exit.js';
import { BACKUP_AFTER_LOSS_STATUS, BACKUP_PLAN_VARIABLE } from '../../wire/backup-task.js';
import { isDownloadMessage } from '../../wire/download-progress.js';
import { isImageFailure, parseFailureCause } from '../../wire/failure-cause.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { parseNoticeLabels } from '../../wire/task-notices.js';
import { isDroppedAtLaunch, isFailedLaunch } from '../../wire/task-state.js';
import { parseRunUsageLabels, type RunUsage } from '../../wire/usage.js';
import { unusedTaskNumber } from '../core/instances/task-numbers.js';
import { withEndedTasks } from '../core/model/ended-tasks.js';
import { classifyTaskStatus } from '../core/model/statuses.js';
import type { JobsView } from '../core/protocol/job-protocol.js';
import type { EndCause, InstancePlacement } from '../records/instances.js';
import {
  hasWaitingTask,
  isBeingRequeued,
  isRunFinished,
  type Run,
  type RunState,
  type TaskEnd,
} from '../records/jobs.js';
import { taskNumberOf } from '../records/run-id.js';
import { memberIndexesOf } from '../spec/array-indexes.js';
import { type JobSpec, UNLIMITED_RETRIES } from '../spec/job-spec.js';

/** Maximum delay before a run's next task. */
export const MAX_RUN_BACKOFF_MS = 60_000;
/** Delay before a retry if the job limits only the number of retries. */
const RETRY_MS = MAX_RUN_BACKOFF_MS;
/**
 * Initial exponential backoff delay. Used for failures that `RETRY_MS` does not cover, and after an ACCEPT that
 * launched no task.
 */
const FIRST_PAUSE_MS = 1_000;

type TaskResult = Pick<
  Run,
  'exitStatus' | 'message' | 'cause' | 'isImageUnavailable' | 'killedAfterGraceSeconds' | 'stoppedBy'
>;

export interface NewRunOptions {
  readonly id: string;
  readonly spec: JobSpec;
  readonly imageDigests?: Run['imageDigests'];
  readonly dueAt: number;
  readonly startBy: number;
  readonly isReplacing?: boolean | undefined;
  readonly given?: Run['given'];
  readonly arrayCount?: number | undefined;
  readonly account?: string | undefined;
  readonly author?: string | undefined;
  readonly isAttached?: boolean | undefined;
  readonly leaseSeconds?: number | undefined;
  readonly hold?: Run['hold'];
}

export function newRun({ spec, ...run }: NewRunOptions): Run {
  const single: Run = { ...run, jobId: spec.id, spec, state: 'waiting', attempt: 1, taskId: `${run.id}.1` };
  if (spec.run.array === undefined && spec.run.nodes === undefined) return single;
  const total = memberIndexesOf(spec.run).count;
  return { ...single, members: { total, waiting: total, active: 0, succeeded: 0, failed: 0, stopped: 0 } };
}

/** Whether this is a gang or a member of one. */
export function isGang({ spec }: Run): boolean {
  return spec.run.nodes !== undefined;
}

/** Whether the job consents to a second start of its command. */
export function mayRestart({ spec }: Run): boolean {
  return spec.run.retries > 0 || spec.run.preemptible === true;
}

/** Returns the history entry for a due time that was missed or skipped. */
export function createMissedOrSkippedRun(
  run: NewRunOptions,
  state: 'missed' | 'skipped',
  at: number,
  message: string,
): Run {
  return { ...newRun(run), state, endedAt: at, message };
}

/** Returns the units of a run, which have one task at a time: the live members of an array or gang, or else the run itself. */
export function unitsOf(run: Run, view: Pick<JobsView, 'activeMembersOf'>): readonly Run[] {
  return run.members === undefined ? [run] : [...view.activeMembersOf(run.id).values()];
}

/**
 * After a snapshot restore, gives the next task of a run or member a fresh number, because its stored id may have been
 * used since the snapshot. This includes an active array run, whose new members inherit its task number.
 */
export function withUnusedTaskId(run: Run, restoredAt: number | undefined): Run {
  const hasNextTask = run.state === 'waiting' || (hasWaitingTask(run) && !isGang(run));
  if (restoredAt === undefined || run.dueAt > restoredAt || !hasNextTask) return run;
  const taskId = `${run.id}.${unusedTaskNumber(taskNumberOf(run.taskId), restoredAt)}`;
  return taskId === run.taskId ? run : { ...run, taskId };
}

/** `place` is undefined for an array or gang, whose members have the tasks. */
export function placeRun(run: Run, place: InstancePlacement | undefined): Run {
  return shallowMerge(run, {
    state: 'starting' as const,
    place,
    notBefore: undefined,
    cause: undefined,
    isImageUnavailable: undefined,
    isReplacing: undefined,
    stoppedBy: undefined,
  });
}

/** Returns the timestamp fields to set on a run when an attempt starts running at `at`. */
export function startTimesOf(
  { spentMs, startedAt }: Run,
  at: number,
): Pick<Run, 'resumedAt' | 'startBy' | 'startedAt'> {
  return { startedAt: startedAt ?? at, resumedAt: spentMs === undefined ? undefined : at, startBy: undefined };
}

/**
 * Returns when the current attempt began to run. For a retry stored before 0.3.0, returns the start of the first
 * attempt.
 */
export function attemptStartOf({ resumedAt, spentMs, startedAt }: Run): number | undefined {
  return spentMs === undefined ? startedAt : resumedAt;
}

/** Applies a status update of the run's current task. `isExcused` means that the launch failed because of the agent. */
export function applyRunStatus(before: Run, status: mesos.TaskStatus, at: number, isExcused = false): Run {
  const statusClass = classifyTaskStatus(status);
  const run = withAgentLost(before, statusClass === 'unreachable');
  switch (statusClass) {
    case 'unreachable':
      return run;
    case 'starting':
      if (run.state === 'starting' && isDownloadMessage(status.message))
        return { ...run, isSeen: true, isDownloading: true, message: status.message };
      // TASK_STAGING comes from the master, so the task may not have reached the agent.
      return status.state === 'TASK_STAGING' || run.isSeen === true ? run : shallowMerge(run, { isSeen: true });
    case 'running':
      if (run.state === 'running') return run;
      return shallowMerge(withoutDownload(run), {
        state: 'running' as const,
        isSeen: true,
        ...startTimesOf(run, at),
        containerId: status.container_status?.container_id?.value,
      });
    case 'ended': {
      const ended = withHighestUsage(withoutDownload(run), parseRunUsageLabels(status.labels));
      return endTask(ended, isExcused ? { ...status, isExcused } : status, at, resultOf(status));
    }
  }
}

/**
 * Returns the run with its recorded CPU time and peak memory raised to those in `usage`, or the same object if neither
 * increases.
 */
export function withHighestUsage(run: Run, usage: RunUsage | undefined): Run {
  if (usage === undefined) return run;
  const cpuSeconds = Math.max(usage.cpuSeconds, run.usage?.cpuSeconds ?? 0);
  const peakMemMb = Math.max(usage.peakMemMb ?? 0, run.usage?.peakMemMb ?? 0) || undefined;
  const peakWorkingSetMb = Math.max(usage.peakWorkingSetMb ?? 0, run.usage?.peakWorkingSetMb ?? 0) || undefined;
  const isSame =
    cpuSeconds === run.usage?.cpuSeconds &&
    peakMemMb === run.usage.peakMemMb &&
    peakWorkingSetMb === run.usage.peakWorkingSetMb;
  return isSame ? run : { ...run, usage: { cpuSeconds, peakMemMb, peakWorkingSetMb } };
}

/** Whether the task ended because its agent is unreachable, has left the cluster or is unknown to the master. */
function hasLostAgent({ reason, state }: TaskEnd): boolean {
  if (state === 'TASK_LOST') return reason === 'REASON_AGENT_REMOVED';
  return state === 'TASK_UNREACHABLE' || state === 'TASK_GONE_BY_OPERATOR' || state === 'TASK_UNKNOWN';
}

/** Whether the task ended because of a drain, the loss or reboot of its agent, the exclusion of its GPU, or the termination of its executor. */
function isInterrupted(end: TaskEnd): boolean {
  const { reason, state } = end;
  if (hasLostAgent(end) || state === 'TASK_GONE' || state === 'TASK_LOST') return true;
  if (state !== 'TASK_FAILED') return reason === 'REASON_AGENT_DRAINING';
  return reason === 'REASON_EXECUTOR_TERMINATED' || reason === 'REASON_RESOURCES_UNKNOWN';
}

function endCauseOf(end: TaskEnd, { cause }: TaskResult): EndCause | undefined {
  const { reason, state } = end;
  if (reason === 'REASON_CONTAINER_PREEMPTED') return 'preempted';
  if (state === 'TASK_FINISHED') return undefined;
  if (cause === 'drain') return 'preempted';
  if (reason === 'REASON_AGENT_RESTARTED') return 'agent-lost';
  if (cause === 'memory-limit' || cause === 'host-memory') return 'memory';
  if (isFailedLaunch(end) || state === 'TASK_ERROR' || state === 'TASK_DROPPED') return 'launch-failed';
  if (hasLostAgent(end) || state === 'TASK_GONE' || state === 'TASK_LOST') return 'agent-lost';
  return state === 'TASK_FAILED' && reason === undefined ? 'exited' : 'killed';
}

function withAgentLost(run: Run, isLost: boolean): Run {
  return isLost === (run.isAgentLost === true) ? run : { ...run, isAgentLost: isLost || undefined };
}

function withoutDownload(run: Run): Run {
  return run.isDownloading === true ? { ...run, isDownloading: undefined, message: undefined } : run;
}

function resultOf(status: mesos.TaskStatus): TaskResult {
  const isDrained = status.reason === 'REASON_AGENT_DRAINING';
  const { killedAfterGraceSeconds, stoppedBy } = parseNoticeLabels(status.labels);
  return {
    exitStatus: status.state === 'TASK_FINISHED' ? 0 : exitStatusOf(status),
    message: isDrained ? 'its agent was drained' : status.message,
    cause: isDrained ? 'drain' : parseFailureCause(status),
    isImageUnavailable: isImageFailure(status) || undefined,
    killedAfterGraceSeconds,
    stoppedBy,
  };
}

/** Finishes or requeues a run whose task has ended. A gang member always finishes, because only whole gangs are retried. */
export function endTask(run: Run, { isExcused, reason, state }: TaskEnd, at: number, result: TaskResult = {}): Run {
  const taskEnd = { state, reason, isExcused };
  const isGangMember = run.index !== undefined && isGang(run);
  const isLost = hasLostAgent(taskEnd);
  const stoppedBy = run.ending === undefined ? result.stoppedBy : run.stoppedBy;
  const outcome = { ...result, stoppedBy, endCause: endCauseOf(taskEnd, result) };
  const ended = withAgentLost(isGangMember ? { ...run, ...outcome, taskEnd } : shallowMerge(run, outcome), isLost);
  const isPreempted = reason === 'REASON_CONTAINER_PREEMPTED';
  const isSaved = ended.exitStatus === BACKUP_AFTER_LOSS_STATUS && BACKUP_PLAN_VARIABLE in run.spec.run.env;
  if ((state === 'TASK_FINISHED' || isSaved) && !isPreempted) return finishRun(ended, 'succeeded', at);
  const ending = run.ending ?? (reason === 'REASON_MAX_COMPLETION_TIME_REACHED' ? 'timed-out' : undefined);
  if (ending === 'requeued' || (ending !== undefined && isBeingRequeued({ ...run, ending })))
    return restart(ended, ending === 'timed-out', at, taskEnd);
  if (ending !== undefined) return finishRun(ended, ending, at);
  if (isGangMember) return finishRun(ended, 'failed', at);
  if (isPreempted) return preempt(ended, at, taskEnd);
  if (hasNeverRun(run, taskEnd)) return requeue(run, at + pauseAfter(run), at);
  if (isExcused) {
    // Keep the original start deadline. Otherwise the run could wait forever for an agent that never recovers.
    const next = requeue(withEndedTask(ended, at, taskEnd), at, at);
    return { ...next, startBy: run.startBy ?? next.startBy };
  }
  if (run.spec.run.preemptible === true && isInterrupted(taskEnd)) return preempt(ended, at, taskEnd);
  return failAttempt(ended, at, taskEnd);
}

/**
 * Requeues a preempted run without a delay. It starts from the beginning, and so does its timeout. Only `preemptible` is
 * consent to start twice, so a run that was preempted because of its role uses up an attempt.
 */
function preempt(run: Run, at: number, end: TaskEnd): Run {
  // A victim may exit with 0 on SIGTERM, which must not look like success.
  const victim = { ...run, exitStatus: run.exitStatus || undefined, preemptions: (run.preemptions ?? 0) + 1 };
  const next =
    run.spec.run.preemptible === true ? requeue(withEndedTask(victim, at, end), at, at) : failAttempt(victim, at, end);
  return isRunFinished(next) ? next : { ...next, notBefore: undefined, startedAt: undefined, spentMs: undefined };
}

/** Requeues a run at its time limit or on request. It keeps its attempt, and gets a fresh limit and queue position. */
function restart(run: Run, isAtLimit: boolean, at: number, end: TaskEnd): Run {
  const requeues = isAtLimit ? (run.requeues ?? 0) + 1 : run.requeues;
  return {
    ...requeue(withEndedTask(run, at, end), at, at),
    ...{ ending: undefined, notBefore: undefined, startedAt: undefined, spentMs: undefined, exitStatus: undefined },
    // The count of preemptions tells the command to resume, and to append to its output files.
    preemptions: (run.preemptions ?? 0) + 1,
    requeuedAt: at,
    requeues,
    requestedRequeues: isAtLimit ? run.requestedRequeues : (run.requestedRequeues ?? 0) + 1,
    stoppedBy: undefined,
    message: isAtLimit
      ? `it reached its time limit (requeue ${requeues} of ${run.spec.run.requeue})`
      : `${run.stoppedBy ?? 'a user'} requeued it`,
  };
}

/**
 * Whether the command certainly never started: the agent never reported the task, and the status confirms that it does
 * not have it.
 */
export function hasNeverRun({ isSeen }: Run, { reason, state }: TaskEnd): boolean {
  if (isSeen === true) return false;
  if (state === 'TASK_DROPPED') return !isDroppedAtLaunch({ reason, state });
  if (state === 'TASK_LOST') return reason === 'REASON_INVALID_OFFERS';
  return state === 'TASK_GONE' && reason === 'REASON_RECONCILIATION';
}

/**
 * Fails the current attempt, and also the run if its retries are exhausted or its retry deadline has passed.
 * `run.message` gives the cause.
 */
function failAttempt(run: Run, at: number, end: TaskEnd): Run {
  const { retries, retryDeadlineSeconds } = run.spec.run;
  const deadline = run.dueAt + (retryDeadlineSeconds ?? Number.POSITIVE_INFINITY) * 1000;
  if (run.attempt > retries || at >= deadline) return finishRun(run, 'failed', at);
  const isCounted = retries < UNLIMITED_RETRIES && retryDeadlineSeconds === undefined;
  const retryAt = Math.min(deadline, at + (isCounted ? RETRY_MS : pauseAfter(run)));
  return requeue(
    { ...withEndedTask(run, at, end), attempt: run.attempt + 1, failedOn: run.place?.agentId },
    retryAt,
    at,
  );
}

function withEndedTask(run: Run, at: number, { reason, state }: TaskEnd): Run {
  // The record of an index must stay small.
  if (run.index !== undefined) return run;
  const { earlierTasks: known = [], endCause, message, place, taskId } = run;
  const ended = place === undefined ? [] : [{ taskId, agentId: place.agentId, state, reason, endCause, message, at }];
  return { ...run, earlierTasks: withEndedTasks(known, ended) };
}

function requeue(run: Run, notBefore: number, at: number): Run {
  const startBy = Math.max(notBefore, at) + run.spec.run.maxLaunchDelaySeconds * 1000;
  const taskId = `${run.id}.${taskNumberOf(run.taskId) + 1}`;
  const ranMs = Math.max(0, at - (attemptStartOf(run) ?? at));
  return {
    ...run,
    state: 'waiting',
    spentMs: run.startedAt === undefined ? undefined : (run.spentMs ?? 0) + ranMs,
    resumedAt: undefined,
    taskId,
    notBefore,
    // An index has no start deadline, because it also waits for the other indexes.
    startBy: run.index === undefined ? startBy : undefined,
    failedIndex: undefined,
    endCause: undefined,
    isSeen: undefined,
    isAgentLost: undefined,
    isDownloading: undefined,
    place: undefined,
    containerId: undefined,
  };
}

/** Finishes a waiting run or member. Any other is marked, and finishes when its tasks have been killed. */
export function stopRun(before: Run, at: number, stoppedBy?: string): Run {
  const run = { ...before, stoppedBy };
  return run.state === 'waiting' ? finishRun(run, 'stopped', at) : { ...run, ending: 'stopped', stoppedAt: at };
}

export function finishRun(run: Run, state: RunState, at: number): Run {
  const { ending: _, isReplacing: __, notBefore: ___, startBy: ____, isDownloading: _____, ...retained } = run;
  const finished = shallowMerge(retained, { state, endedAt: at, containerId: undefined });
  return run.hasLeaseExpired && state === 'stopped' ? { ...finished, message: 'its lease expired' } : finished;
}

/** Adds the exit status from a late status update to a finished run. */
export function withLateExitStatus(run: Run, status: mesos.TaskStatus): Run {
  const exitStatus = exitStatusOf(status);
  return exitStatus === undefined || run.exitStatus !== undefined
    ? run
    : { ...run, exitStatus, message: status.message };
}

function pauseAfter(run: Run): number {
  return backoffMs(FIRST_PAUSE_MS, MAX_RUN_BACKOFF_MS, taskNumberOf(run.taskId) - 1);
}
