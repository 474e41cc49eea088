/**
 * Terminal task states (src/wire/proto/DESIGN.md#task-states-and-reasons). TASK_UNREACHABLE and TASK_UNKNOWN are not
 * terminal, because the task may return.
 */
import type { Task } from './gen/mesoctl-api.js';
import type * as mesos from './gen/mesos.js';

const TERMINAL: ReadonlySet<mesos.TaskState> = new Set<mesos.TaskState>([
  'TASK_FINISHED',
  'TASK_FAILED',
  'TASK_KILLED',
  'TASK_LOST',
  'TASK_ERROR',
  'TASK_DROPPED',
  'TASK_GONE',
  'TASK_GONE_BY_OPERATOR',
]);

/** Whether a task can never leave this state. */
export function isTerminal(state: mesos.TaskState): boolean {
  return TERMINAL.has(state);
}

/** Whether the task is terminal, or was completed in a non-terminal state, as when its agent never returned. */
export function isTerminalOrCompleted({ place, state }: Pick<Task, 'place' | 'state'>): boolean {
  return isTerminal(state) || place === 'COMPLETED';
}

/** Whether the agent tried to launch the task and could not start its command. */
export function isFailedLaunch(end: Pick<mesos.TaskStatus, 'reason' | 'state'>): boolean {
  return (end.state === 'TASK_FAILED' && end.reason === 'REASON_CONTAINER_LAUNCH_FAILED') || isDroppedAtLaunch(end);
}

/** Whether the agent received the task and could not set up its executor, as for an unknown user. Launching it again would fail the same way. */
export function isDroppedAtLaunch({ reason, state }: Pick<mesos.TaskStatus, 'reason' | 'state'>): boolean {
  return state === 'TASK_DROPPED' && reason === 'REASON_EXECUTOR_TERMINATED';
}

/** Terminal task states that indicate a failure. */
const FAILURE_STATES: ReadonlySet<mesos.TaskState> = new Set<mesos.TaskState>([
  'TASK_FAILED',
  'TASK_ERROR',
  'TASK_LOST',
  'TASK_DROPPED',
]);

/**
 * Whether a task terminated in failure. This includes a kill caused by its health check, which is reported as
 * TASK_KILLED with `healthy: false`.
 */
export function isTaskFailure({ healthy, state }: Pick<mesos.TaskStatus, 'healthy' | 'state'>): boolean {
  return FAILURE_STATES.has(state) || (state === 'TASK_KILLED' && healthy === false);
}

export function isStarting(state: mesos.TaskState): boolean {
  return state === 'TASK_STAGING' || state === 'TASK_STARTING';
}
