/** Converts a task's terminal status into the command's exit status and an optional error message. */
import { findProcessEnd } from '../../../client/task-exit.js';
import { parseFailureCause } from '../../../wire/failure-cause.js';
import type * as mesos from '../../../wire/gen/mesos.js';

export interface TaskOutcome {
  /** The task's exit status, 128 plus the signal number if it was killed, or 125 if it could not be run. */
  readonly exitStatus: number;
  /** An explanation, if the exit status alone is not enough. */
  readonly problem?: string | undefined;
  /** True if some of the task's output was not delivered. */
  readonly isOutputLost?: boolean | undefined;
}

export const COULD_NOT_RUN = 125;
const SIGKILL_STATUS = 137;
/** Reasons that mean the agent killed the task for exceeding a limit. */
const LIMITATIONS: ReadonlySet<mesos.TaskStatus_Reason> = new Set<mesos.TaskStatus_Reason>([
  'REASON_CONTAINER_LIMITATION',
  'REASON_CONTAINER_LIMITATION_DISK',
  'REASON_CONTAINER_LIMITATION_MEMORY',
  'REASON_MAX_COMPLETION_TIME_REACHED',
]);

export function taskOutcomeFromStatus(status: mesos.TaskStatus): TaskOutcome {
  if (status.state === 'TASK_FINISHED') return { exitStatus: 0 };
  const problem = describe(status);
  if (status.reason !== undefined && LIMITATIONS.has(status.reason)) return { exitStatus: SIGKILL_STATUS, problem };
  if (status.state !== 'TASK_FAILED' && status.state !== 'TASK_KILLED') return { exitStatus: COULD_NOT_RUN, problem };
  const end = findProcessEnd(status);
  if (end === undefined)
    return { exitStatus: status.state === 'TASK_KILLED' ? SIGKILL_STATUS : COULD_NOT_RUN, problem };
  const exitStatus = end.kind === 'signaled' ? 128 + end.signal : end.exitStatus;
  // A killed task has not completed its work, even if it exited with 0.
  return status.state === 'TASK_KILLED'
    ? { exitStatus: exitStatus === 0 ? SIGKILL_STATUS : exitStatus, problem }
    : { exitStatus, ...(parseFailureCause(status) && { problem }) };
}

function describe({ healthy, state, task_id, message, reason }: mesos.TaskStatus): string {
  const word = state.replace('TASK_', '');
  const why = message ?? reason?.replace('REASON_', '').toLowerCase().replaceAll('_', ' ');
  const health = healthy === false ? ' because its health check failed' : '';
  const limit = reason === 'REASON_MAX_COMPLETION_TIME_REACHED' ? '; it reached its time limit (--kill-after)' : '';
  return `task ${task_id.value} ${word}${health}${why === undefined ? '' : `: ${why}`}${limit}`;
}
