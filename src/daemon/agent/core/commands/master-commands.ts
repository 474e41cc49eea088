/**
 * Handles the master's task and executor commands other than RunTasks. Handlers never fail; invalid commands are
 * ignored.
 */
import type * as link from '../../../../wire/gen/mesoctl-link.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { hasCapability } from '../../../../wire/validation/framework-info.js';
import { sendToExecutor } from '../executors/send.js';
import { killGraceMs, preemptTask, stopExecutor, stopTask } from '../executors/stop.js';
import { moveTaskToHistory } from '../executors/termination.js';
import { isExecutorConnected } from '../model/executor-program.js';
import type { FrameworkRecord } from '../model/framework.js';
import type { TaskContext } from '../tasks/context.js';
import { reportUnknownTask } from '../tasks/unknown.js';

export function killTask(context: TaskContext, message: link.KillTask): void {
  const frameworkId = message.framework_id.value;
  const taskId = message.task_id.value;
  const framework = context.state.frameworks.get(frameworkId);
  if (framework === undefined) {
    context.out.log('warn', 'ignoring task kill for unknown framework', { frameworkId, taskId });
    return;
  }
  const task = framework.tasks.get(taskId);
  if (task !== undefined && message.preemption !== undefined) preemptTask(context, task, message.preemption);
  else if (task !== undefined)
    stopTask(context, task, {
      cause: 'SCHEDULER',
      graceMs: killGraceMs(context, task, message.kill_policy),
      policy: message.kill_policy,
      explanation: message.cause,
    });
  else
    reportUnknownTask(context, {
      frameworkId,
      taskId,
      partitionAware: hasCapability(framework.info, 'PARTITION_AWARE'),
      reason: 'REASON_EXECUTOR_TERMINATED',
      message: 'Cannot find executor',
    });
}

export function acknowledgeUpdate(context: TaskContext, message: link.AcknowledgeUpdate): void {
  const frameworkId = message.framework_id.value;
  const taskId = message.task_id.value;
  const outcome = context.streams.acknowledge(frameworkId, taskId, message.uuid);
  const task = context.state.frameworks.get(frameworkId)?.tasks.get(taskId);
  if (outcome === 'ignored')
    context.out.log('debug', 'ignoring acknowledgement that matches no pending status update', { frameworkId, taskId });
  else if (outcome === 'finished' && task !== undefined) moveTaskToHistory(context, task);
}

export function reconcileTasks(context: TaskContext, message: link.ReconcileTasks): void {
  for (const task of message.tasks ?? []) {
    const frameworkId = task.framework_id.value;
    const taskId = task.task_id.value;
    if (context.state.frameworks.get(frameworkId)?.tasks.has(taskId) === true) continue;
    reportUnknownTask(context, {
      frameworkId,
      taskId,
      partitionAware: task.partition_aware === true,
      reason: 'REASON_RECONCILIATION',
      message: 'Reconciliation: task unknown to the agent',
    });
  }
}

/** Kills the tasks of a framework that the master has removed, without sending status updates. */
export function shutdownFramework(context: TaskContext, frameworkId: string): void {
  const framework = context.state.frameworks.get(frameworkId);
  context.streams.closeFramework(frameworkId);
  if (framework === undefined) return;
  framework.terminating = true;
  terminateFrameworkTasks(context, framework);
}

/** Stops a terminating framework's executors and completes its exited tasks. */
export function terminateFrameworkTasks(context: TaskContext, framework: FrameworkRecord): void {
  for (const task of [...framework.tasks.values()])
    if (task.container.phase === 'over') moveTaskToHistory(context, task);
  for (const executor of [...framework.executors.values()]) stopExecutor(context, executor, 'FRAMEWORK_REMOVED');
}

export function shutdownExecutor(context: TaskContext, message: link.ShutdownExecutor): void {
  const frameworkId = message.framework_id.value;
  const executorId = message.executor_id.value;
  const executor = context.state.frameworks.get(frameworkId)?.executors.get(executorId);
  if (executor === undefined)
    context.out.log('warn', 'ignoring shutdown request for unknown executor', { frameworkId, executorId });
  else stopExecutor(context, executor, 'SCHEDULER');
}

/** Stores the new FrameworkInfo and resends pending updates, because the scheduler has connected. */
export function updateFramework(context: TaskContext, info: mesos.FrameworkInfo): void {
  const framework = context.state.frameworks.get(info.id?.value ?? '');
  if (framework === undefined) return;
  framework.info = info;
  context.out.persist({ kind: 'put-framework', framework: { framework_info: info } }, 'machine');
  context.streams.resume(framework.id);
}

/**
 * Forwards a scheduler's message to its executor on a best-effort basis. Command executors receive none
 * (docs/reference/protocol.md#how-tasks-end).
 */
export function forwardToExecutor(context: TaskContext, message: link.FrameworkMessage): void {
  const frameworkId = message.framework_id.value;
  const executorId = message.executor_id.value;
  const program = context.state.frameworks.get(frameworkId)?.executors.get(executorId)?.program;
  if (program !== undefined && isExecutorConnected(program)) {
    context.state.forwardedMessages += 1;
    sendToExecutor(context, program, { type: 'MESSAGE', message: { data: message.data } });
    return;
  }
  context.state.ignoredMessages += 1;
  context.out.log('debug', 'dropping framework message: the executor is not connected', { frameworkId, executorId });
}
