/**
 * Adds a task to a generated, running or newly launched executor. A rejected task is recorded too, because its terminal
 * update must be retried until acknowledged.
 */

import type { EffectiveTask } from '../../../../runtime/validation/effective-task.js';
import type * as link from '../../../../wire/gen/mesoctl-link.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { secretConsumerOf } from '../../../../wire/secret-references.js';
import { addTaskToExecutor } from '../executors/deliver.js';
import { launchExecutor } from '../executors/launch.js';
import { assignSecrets } from '../executors/secrets.js';
import { type ContainerRun, createContainerRun, createExitedContainerPlaceholder } from '../model/container-run.js';
import { createExecutorRun, type ExecutorRun, isBuiltInExecutor } from '../model/executor-run.js';
import { addTask, type FrameworkRecord } from '../model/framework.js';
import { createTaskRun } from '../model/task-run.js';
import { type AgentState, freshContainerId } from '../step/context.js';
import type { TaskContext } from '../tasks/context.js';
import { reportTaskStatus } from '../tasks/report.js';
import type { TaskOutcome } from '../tasks/task-outcome.js';
import type { UnknownTask } from '../tasks/unknown.js';

interface IncomingTask {
  readonly frameworkId: string;
  readonly taskId: string;
  readonly executor: mesos.ExecutorInfo | undefined;
  /** Whether a new executor may be launched for the task. */
  readonly isNew: boolean;
  readonly team: ExecutorRun['team'];
}

/** Returns why the task cannot be added to its executor, or undefined if it can. */
export function findExecutorConflict(
  { frameworks }: AgentState,
  { executor, frameworkId, isNew, taskId, team }: IncomingTask,
): Pick<UnknownTask, 'reason' | 'message'> | undefined {
  const reason = 'REASON_EXECUTOR_TERMINATED';
  const known = frameworks.get(frameworkId)?.executors.get(executor?.executor_id.value ?? taskId);
  if (known !== undefined && (known.info === undefined) !== (executor === undefined))
    return { reason, message: `A command task and an executor cannot both have the id '${known.executorId}'` };
  if (known === undefined || known.container.phase === 'over')
    return isNew || executor === undefined ? undefined : { reason, message: 'The executor has terminated' };
  if (known.team?.name !== team?.name)
    return {
      reason: 'REASON_TASK_UNAUTHORIZED',
      message: `Executor '${known.executorId}' was not launched with the team policy of this task: use a new executor id`,
    };
  return known.container.kill === undefined ? undefined : { reason, message: 'The executor is shutting down' };
}

export interface AdmittedTask {
  readonly info: mesos.TaskInfo;
  readonly executor: mesos.ExecutorInfo | undefined;
  readonly effective: EffectiveTask;
  /** The terminal outcome of a task that was rejected before launch. */
  readonly rejection: TaskOutcome | undefined;
  readonly group: string | undefined;
  readonly team: ExecutorRun['team'];
  /** The secret values that came with the launch. */
  readonly secrets: readonly link.ResolvedSecret[] | undefined;
}

/**
 * Records and launches a task that passed `findExecutorConflict`. Under the built-in executor, the caller launches the group
 * once all its tasks are recorded.
 */
export function admitTask(
  context: TaskContext,
  framework: FrameworkRecord,
  { effective, executor: executorInfo, group, info, rejection, secrets, team }: AdmittedTask,
): void {
  const executorId = (executorInfo?.executor_id ?? info.task_id).value;
  const known = framework.executors.get(executorId);
  const isExecutorLive = known !== undefined && known.container.phase !== 'over';
  const executor = isExecutorLive ? known : beginExecutor(context, framework, { executorId, info: executorInfo });
  executor.team = team;
  if (isExecutorLive && team !== undefined) context.out.saveExecutor(executor, 'machine');
  const taskContainer = containerForTask(context, executor, rejection !== undefined && isExecutorLive);
  const isCommand = executorInfo === undefined;
  const task = createTaskRun({ info, container: taskContainer, group, isCommand, launchedAtMs: context.now.unixMs });
  if (isCommand) task.team = team;
  // Caches `effective` only if it was computed from the executor's actual definition. An executor that is already
  // running keeps the definition that it was launched with.
  if (executor.info === executorInfo) task.effective = effective;
  addTask(framework, executor, task);
  const isNewContainer = !isExecutorLive || isBuiltInExecutor(executor);
  if (rejection === undefined && isNewContainer)
    assignSecrets(context, taskContainer, secretConsumerOf(info, executorInfo), secrets);
  if (rejection !== undefined) {
    taskContainer.phase = 'over';
    if (!isExecutorLive) executor.container.phase = 'over';
    context.out.saveExecutor(executor, 'machine');
    reportTaskStatus(context, task, rejection);
  } else if (isBuiltInExecutor(executor)) return;
  else if (isExecutorLive) addTaskToExecutor(context, framework, executor, task);
  else launchExecutor(context, framework, executor);
}

/**
 * Returns the task's container. With `needsOwnContainer`, a rejected task gets a placeholder instead of its running executor's
 * container.
 */
function containerForTask(context: TaskContext, executor: ExecutorRun, needsOwnContainer: boolean): ContainerRun {
  const { container } = executor;
  if (isBuiltInExecutor(executor))
    return createContainerRun({ ...container, id: freshContainerId(context), parentId: container.id });
  return needsOwnContainer
    ? createExitedContainerPlaceholder({ ...container, id: freshContainerId(context) })
    : container;
}

/** Creates an executor. If it replaces an exited one, it inherits that executor's unacknowledged tasks. */
function beginExecutor(
  context: TaskContext,
  framework: FrameworkRecord,
  { executorId, info }: { readonly executorId: string; readonly info: mesos.ExecutorInfo | undefined },
): ExecutorRun {
  const before = framework.executors.get(executorId);
  const containerId = freshContainerId(context);
  const executor = createExecutorRun({ frameworkId: framework.id, executorId, containerId, info });
  for (const [taskId, task] of before?.tasks ?? []) executor.tasks.set(taskId, task);
  if (before !== undefined) {
    const { container, frameworkId } = before;
    const run = { frameworkId, executorId, containerId: container.id, over: 'run' } as const;
    context.out.emit({ type: 'now', kind: 'retire-sandbox', ...run });
  }
  framework.executors.set(executorId, executor);
  return executor;
}
