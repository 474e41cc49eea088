/**
 * Terminates executors and tasks in two stages: the container exits (`markContainerTerminated`), then the scheduler acknowledges
 * (`moveTaskToHistory`). Records stay in between so that updates can be delivered, unless the framework is shutting down.
 */

import { assertPresent } from '../../../../base/assert.js';
import { isTerminal } from '../../../../wire/task-state.js';
import { stopChecks } from '../checks/run-checks.js';
import { EXECUTOR_FINAL_ACK_TIMEOUT_MS } from '../limits.js';
import type { ContainerRun } from '../model/container-run.js';
import { type ExecutorRun, isBuiltInExecutor } from '../model/executor-run.js';
import {
  type FrameworkRecord,
  recordCompletedExecutor,
  recordCompletedFramework,
  recordCompletedTask,
} from '../model/framework.js';
import type { TaskRun } from '../model/task-run.js';
import { getContainerExecutor, listContainerTasks, listLiveExecutorTasks } from '../step/live.js';
import type { TaskContext } from '../tasks/context.js';
import { reportTaskStatus } from '../tasks/report.js';
import type { TaskOutcome } from '../tasks/task-outcome.js';
import { removeSecrets } from './secrets.js';
import { closeExecutorStream, forgetDriver, reportExecutorExit, UNKNOWN_WAIT_STATUS } from './send.js';

/**
 * Marks the container and its tasks as terminated. Repeated calls do nothing. `waitStatus` is the wait status of its
 * first process, if known.
 */
export function markContainerTerminated(
  context: TaskContext,
  container: ContainerRun,
  outcome: TaskOutcome,
  waitStatus?: number,
): void {
  if (container.phase === 'over') return;
  const tasks = listContainerTasks(context.state, container);
  for (const task of tasks) {
    if (!isTerminal(task.state)) reportTaskStatus(context, task, outcome);
    context.timers.cancel(task.completionTimer);
    stopChecks(context, task);
  }
  markContainerExited(context, container);
  removeSecrets(context, container);
  if (container.parentId !== undefined) context.state.changedGroupTasks.push(...tasks);
  const executor = getContainerExecutor(context.state, container);
  if (executor.container === container) {
    context.state.endedExecutors += 1;
    if (executor.info !== undefined) endExecutor(context, executor, waitStatus);
  }
  if (context.state.frameworks.get(container.frameworkId)?.terminating === true)
    for (const task of tasks) moveTaskToHistory(context, task);
}

/**
 * Reports the exit of a framework-defined executor, after its tasks' final updates. Its record is removed with its last
 * task.
 */
function endExecutor(context: TaskContext, executor: ExecutorRun, status: number = UNKNOWN_WAIT_STATUS): void {
  const { executorId, frameworkId, program } = executor;
  const info = assertPresent(executor.info, 'endExecutor must not be called for a command task');
  context.timers.cancel(executor.idleTimer);
  if (program !== undefined) {
    context.timers.cancel(program.timer);
    closeExecutorStream(context, program);
    forgetDriver(context, program);
    // Completed executors stay in the history, so release the task references.
    program.resizingFor = undefined;
  }
  context.out.saveExecutor(executor, 'machine');
  reportExecutorExit(context, info, {
    framework_id: { value: frameworkId },
    executor_id: { value: executorId },
    status,
  });
  const framework = context.state.frameworks.get(frameworkId);
  if (framework !== undefined && executor.tasks.size === 0) moveExecutorToHistory(context, framework, executor);
}

/**
 * Terminates a built-in executor without live tasks once their terminal updates are acknowledged, as in Mesos. The
 * scheduler thus sees those updates first and can launch another group on the executor.
 */
export function terminateIfIdle(context: TaskContext, executor: ExecutorRun): void {
  if (executor.container.phase === 'over' || listLiveExecutorTasks(executor).length > 0) return;
  const atMs = context.now.monotonicMs + EXECUTOR_FINAL_ACK_TIMEOUT_MS;
  // No more acknowledgements arrive during a permanent shutdown.
  if (executor.tasks.size === 0 || context.state.ending !== undefined) terminateBuiltInExecutor(context, executor);
  else executor.idleTimer ??= context.timers.arm(atMs, { kind: 'executor-idle', executor });
}

/** Terminates the built-in executor after the last acknowledgement or the idle timeout. */
export function terminateBuiltInExecutor(context: TaskContext, executor: ExecutorRun): void {
  executor.container.phase = 'over';
  context.state.endedExecutors += 1;
  endExecutor(context, executor, 0);
}

/** Marks the container as exited and removes its kill timer and checkpoint row. */
function markContainerExited({ out, state, timers }: TaskContext, container: ContainerRun): void {
  container.phase = 'over';
  container.pid = undefined;
  timers.cancel(container.killTimer);
  state.liveContainers.delete(container.id);
  out.persist({ kind: 'remove-container', containerId: container.id }, 'process');
}

/** Moves the task to the history, and also a terminated executor whose last task it was. */
export function moveTaskToHistory(context: TaskContext, task: TaskRun): void {
  const { out, state, streams } = context;
  const framework = state.frameworks.get(task.frameworkId);
  if (framework === undefined || framework.tasks.get(task.taskId) !== task) return;
  streams.close(task.frameworkId, task.taskId);
  framework.tasks.delete(task.taskId);
  recordCompletedTask(framework, task);
  out.removeTask(task);
  const executor = assertPresent(framework.executors.get(task.executorId), 'an executor must outlive its tasks');
  executor.tasks.delete(task.taskId);
  if (executor.tasks.size > 0) return;
  if (executor.container.phase === 'over') moveExecutorToHistory(context, framework, executor);
  else if (isBuiltInExecutor(executor)) terminateIfIdle(context, executor);
}

/** Moves the executor to the history, and also the framework if this was its last executor. */
export function moveExecutorToHistory(
  { out, state }: TaskContext,
  framework: FrameworkRecord,
  executor: ExecutorRun,
): void {
  const { frameworkId, executorId, container } = executor;
  framework.executors.delete(executorId);
  if (executor.info !== undefined) recordCompletedExecutor(framework, executor);
  out.removeExecutor(executor);
  const frameworkIsOver = framework.executors.size === 0;
  out.emit({
    type: 'now',
    kind: 'retire-sandbox',
    frameworkId,
    executorId,
    containerId: container.id,
    over: frameworkIsOver ? 'framework' : 'executor',
  });
  if (!frameworkIsOver) return;
  state.frameworks.delete(framework.id);
  framework.terminating = false;
  recordCompletedFramework(state.completedFrameworks, framework);
  out.persist({ kind: 'remove-framework', frameworkId: framework.id }, 'process');
}
