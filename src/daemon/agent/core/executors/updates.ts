/**
 * Handles status updates from custom executors. Each is acknowledged once it is durable. Duplicates are acknowledged
 * again but not forwarded.
 */
import { sameBytes } from '../../../../base/same-bytes.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { isTerminal } from '../../../../wire/task-state.js';
import { MAX_UPDATE_UUIDS_PER_TASK } from '../limits.js';
import type { CustomExecutorSession } from '../model/executor-program.js';
import type { CallingExecutor } from '../model/executor-run.js';
import { findCompletedTask } from '../model/framework.js';
import type { TaskRun } from '../model/task-run.js';
import type { TaskContext } from '../tasks/context.js';
import { relayExecutorStatus, relayUnknownTaskStatus } from '../tasks/report.js';
import { advanceTaskDelivery } from './deliver.js';
import { sendToExecutor } from './send.js';
import { resumeDeferredShutdown } from './stop.js';

/** Records, forwards and acknowledges an update. `status` must have a uuid. */
export function handleExecutorUpdate(
  context: TaskContext,
  { executor, program }: CallingExecutor,
  status: mesos.TaskStatus,
): void {
  const { task_id, uuid = new Uint8Array() } = status;
  const task = executor.tasks.get(task_id.value);
  // An update for an undelivered task refers to an earlier task with that id.
  if (task === undefined || task.delivery !== 'sent') handleUnknownTaskUpdate(context, { executor, program }, status);
  // A terminal state is final even before it is acknowledged.
  else if (!isTerminal(task.state) && !hasReceivedUpdate(task, uuid)) {
    task.receivedUuids = [...task.receivedUuids, uuid].slice(-MAX_UPDATE_UUIDS_PER_TASK);
    relayExecutorStatus(context, task, status);
    if (isTerminal(task.state)) {
      executor.isSizeStale = true;
      advanceTaskDelivery(context, executor);
    }
  }
  acknowledgeExecutorUpdate(context, program, status);
  resumeDeferredShutdown(context, executor);
}

export function acknowledgeExecutorUpdate(
  context: TaskContext,
  program: CustomExecutorSession,
  status: mesos.TaskStatus,
): void {
  const { task_id, uuid = new Uint8Array() } = status;
  sendToExecutor(context, program, { type: 'ACKNOWLEDGED', acknowledged: { task_id, uuid } });
}

/**
 * Forwards an update for a task that the agent does not know, because the scheduler may still know it. Drops the update
 * if the task has completed, or its framework is unknown or terminating.
 */
function handleUnknownTaskUpdate(context: TaskContext, { executor }: CallingExecutor, status: mesos.TaskStatus): void {
  const framework = context.state.frameworks.get(executor.frameworkId);
  const taskId = status.task_id.value;
  if (framework === undefined || framework.terminating || framework.tasks.has(taskId)) return;
  if (findCompletedTask(framework, taskId) === undefined) relayUnknownTaskStatus(context, executor, status);
}

export function hasReceivedUpdate({ receivedUuids }: TaskRun, uuid: Uint8Array = new Uint8Array()): boolean {
  return receivedUuids.some((known) => sameBytes(known, uuid));
}
