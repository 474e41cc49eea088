/**
 * State transitions of a job run, as pure functions of its record. Execution is at most once: a task id is stored
 * before its ACCEPT is sent, and a new task is created only if the previous command certainly never started or the job
 * retries failures.
 */

import { backoffMs } from '../../base/backoff.js';
import { findProcessEnd } from '../../client/task-exit.js';
import { isDownloadMessage } from '../../wire/download-progress.js';
import { parseFailureCause } from '../../wire/failure-cause.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { parseNoticeLabels } from '../../wire/task-notices.js';
import { isDroppedAtLaunch } from '../../wire/task-state.js';
import { withEndedTasks } from '../core/instances/ended-tasks.js';
import { classifyTaskStatus } from '../core/instances/statuses.js';
import type { InstancePlacement } from '../core/model.js';
import { type JobSpec, UNLIMITED_RETRIES } from './job-spec.js';
import type { Run, RunState } from './protocol.js';

/** Maximum delay before a run's next task. */
export const MAX_RUN_BACKOFF_MS = 60_000;
/** Delay before a retry if the job limits only the number of retries. */
const RETRY_MS = MAX_RUN_BACKOFF_MS;
/**
 * Initial exponential backoff delay. Used for failures that `RETRY_MS` does not cover, and after an ACCEPT that
 * launched no task.
 */
const FIRST_PAUSE_MS = 1_000;
const SIGNAL_BASE = 128;

export interface NewRunOptions {
  readonly id: string;
  readonly spec: JobSpec;
  readonly dueAt: number;
  readonly startBy: number;
  readonly isReplacing?: boolean | undefined;
  readonly given?: Run['given'];
  readonly account?: string | undefined;
  readonly isAttached?: boolean | undefined;
}

export function newRun({ spec, ...run }: NewRunOptions): Run {
  return { ...run, jobId: spec.id, spec, state: 'waiting', attempt: 1, taskId: `${run.id}.1` };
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

export function isRunFinished({ state }: Run): boolean {
  return state !== 'blocked' && state !== 'waiting' && state !== 'starting' && state !== 'running';
}

/** Whether the run waits for other runs. It then has no place in the queue and no start deadline. */
export function isRunBlocked({ blockedBy, state }: Run): boolean {
  return state === 'waiting' && blockedBy !== undefined;
}

/**
 * Extracts the run id from a task id such as "report.20260102T030405Z.2". Undefined if the task does not belong to a
 * job.
 */
export function runIdFromTaskId(taskId: string): string | undefined {
  return /^(.+\.\d{8}T\d{6}Z(?:-[a-z0-9]+)?)(?:_\d+)?\.\d+$/.exec(taskId)?.[1];
}

export function placeRun(run: Run, place: InstancePlacement): Run {
  return {
    ...run,
    state: 'starting',
    place,
    notBefore: undefined,
    cause: undefined,
    startBy: undefined,
    isReplacing: undefined,
  };
}

/** Applies a status update of the run's current task. */
export function applyRunStatus(run: Run, status: mesos.TaskStatus, at: number): Run {
  switch (classifyTaskStatus(status)) {
    case 'unreachable':
      return run;
    case 'starting':
      if (run.state === 'starting' && isDownloadMessage(status.message))
        return { ...run, isSeen: true, isDownloading: true, message: status.message };
      // TASK_STAGING comes from the master, so the task may not have reached the agent.
      return status.state === 'TASK_STAGING' || run.isSeen === true ? run : { ...run, isSeen: true };
    case 'running':
      if (run.state === 'running') return run;
      return { ...withoutDownload(run), state: 'running', isSeen: true, startedAt: run.startedAt ?? at };
    case 'ended':
      return endOfTask(withoutDownload(run), status, at);
  }
}

function withoutDownload(run: Run): Run {
  return run.isDownloading === true ? { ...run, isDownloading: undefined, message: undefined } : run;
}

function endOfTask(run: Run, status: mesos.TaskStatus, at: number): Run {
  const { killedAfterGraceSeconds } = parseNoticeLabels(status.labels);
  const outcome = {
    exitStatus: exitStatusOf(status),
    message: status.message,
    cause: parseFailureCause(status),
    killedAfterGraceSeconds,
  };
  if (status.state === 'TASK_FINISHED') return finishRun({ ...run, ...outcome, exitStatus: 0 }, 'succeeded', at);
  if (run.ending !== undefined) return finishRun({ ...run, ...outcome }, run.ending, at);
  if (hasNeverRun(run, status)) return requeue(run, at + pauseAfter(run), at);
  return failAttempt({ ...run, ...outcome }, at, status);
}

/**
 * Whether the command certainly never started: the agent never reported the task, and the status confirms that it does
 * not have it.
 */
function hasNeverRun({ isSeen }: Run, { reason, state }: mesos.TaskStatus): boolean {
  if (isSeen === true) return false;
  if (state === 'TASK_DROPPED') return !isDroppedAtLaunch({ reason, state });
  if (state === 'TASK_LOST') return reason === 'REASON_INVALID_OFFERS';
  return state === 'TASK_GONE' && reason === 'REASON_RECONCILIATION';
}

/**
 * Fails the current attempt, and also the run if its retries are exhausted or its retry deadline has passed.
 * `run.message` gives the cause.
 */
export function failAttempt(run: Run, at: number, { reason, state }: Pick<mesos.TaskStatus, 'reason' | 'state'>): Run {
  const { retries, retryDeadlineSeconds } = run.spec.run;
  const deadline = run.dueAt + (retryDeadlineSeconds ?? Number.POSITIVE_INFINITY) * 1000;
  if (run.attempt > retries || at >= deadline) return finishRun(run, 'failed', at);
  const isCounted = retries < UNLIMITED_RETRIES && retryDeadlineSeconds === undefined;
  const retryAt = Math.min(deadline, at + (isCounted ? RETRY_MS : pauseAfter(run)));
  const { earlierTasks: known = [], message, place, taskId } = run;
  const ended = place === undefined ? [] : [{ taskId, agentId: place.agentId, state, reason, message, at }];
  return requeue({ ...run, attempt: run.attempt + 1, earlierTasks: withEndedTasks(known, ended) }, retryAt, at);
}

/** Requeues a run whose ACCEPT was rejected, without using up an attempt. */
export function requeueRejectedRun(run: Run, at: number): Run {
  return run.ending === undefined ? requeue(run, at + pauseAfter(run), at) : finishRun(run, run.ending, at);
}

function requeue(run: Run, notBefore: number, at: number): Run {
  const startBy = Math.max(notBefore, at) + run.spec.run.maxLaunchDelaySeconds * 1000;
  const taskId = `${run.id}.${countTasks(run) + 1}`;
  return {
    ...run,
    state: 'waiting',
    taskId,
    notBefore,
    startBy,
    isSeen: undefined,
    isDownloading: undefined,
    place: undefined,
  };
}

export function finishRun(run: Run, state: RunState, at: number): Run {
  const { ending: _, isReplacing: __, notBefore: ___, startBy: ____, isDownloading: _____, ...retained } = run;
  return { ...retained, state, endedAt: at };
}

/** Adds the exit status from a late status update to a finished run. */
export function withLateExitStatus(run: Run, status: mesos.TaskStatus): Run {
  const exitStatus = exitStatusOf(status);
  return exitStatus === undefined || run.exitStatus !== undefined
    ? run
    : { ...run, exitStatus, message: status.message };
}

function exitStatusOf(status: mesos.TaskStatus): number | undefined {
  const found = findProcessEnd(status);
  if (found === undefined) return undefined;
  return found.kind === 'exited' ? found.exitStatus : SIGNAL_BASE + found.signal;
}

function countTasks({ taskId }: Run): number {
  return Number(taskId.slice(taskId.lastIndexOf('.') + 1));
}

function pauseAfter(run: Run): number {
  return backoffMs(FIRST_PAUSE_MS, MAX_RUN_BACKOFF_MS, countTasks(run) - 1);
}
