/**
 * Which task states end a task (docs/protocol.md#task-states-and-reasons). TASK_UNREACHABLE and TASK_UNKNOWN do not: it may
 * come back.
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

/** Nothing follows such a state. */
export function isTerminal(state: mesos.TaskState): boolean {
  return TERMINAL.has(state);
}

/** Also where its last state is none that ends a task, as that of one whose agent never came back. */
export function isOver({ place, state }: Pick<Task, 'place' | 'state'>): boolean {
  return isTerminal(state) || place === 'COMPLETED';
}

/** Whether the agent received the task and could not set up its executor, as for an unknown user. Launching it again would fail the same way. */
export function isDroppedAtLaunch({ reason, state }: Pick<mesos.TaskStatus, 'reason' | 'state'>): boolean {
  return state === 'TASK_DROPPED' && reason === 'REASON_EXECUTOR_TERMINATED';
}
