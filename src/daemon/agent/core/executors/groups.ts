/**
 * Runs task groups under the built-in executor, each task in a nested container. Tasks become TASK_RUNNING once the
 * whole group has launched. A failed or killed task kills the rest of its group; other groups continue. The executor
 * terminates after its last task. See docs/reference/protocol.md#task-groups.
 */

import { assertPresent } from '../../../../base/assert.js';
import type { Resources } from '../../../../offers/resources/resources.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { isTerminal } from '../../../../wire/task-state.js';
import { startChecks } from '../checks/run-checks.js';
import { DEFAULT_KILL_GRACE_MS } from '../limits.js';
import type { ExecutorRun } from '../model/executor-run.js';
import type { FrameworkRecord } from '../model/framework.js';
import type { TaskRun } from '../model/task-run.js';
import type { AgentState } from '../step/context.js';
import { listLiveExecutorTasks } from '../step/live.js';
import { buildTaskContainerContext } from '../step/task-location.js';
import type { TaskContext } from '../tasks/context.js';
import { reportTaskStatus } from '../tasks/report.js';
import { killContainer, resolveFailedLaunchOutcome } from './kill.js';
import {
  armMaxCompletionTimer,
  findMissingResourcesOutcome,
  requiredCheckpointedResources,
  resetContainerWithNewId,
} from './launch.js';
import { findLostSecretsOutcome } from './secrets.js';
import { computeExecutorContainerSize, resizeExecutorContainer } from './size.js';
import { markContainerTerminated, terminateIfIdle } from './termination.js';

/** Task states that terminate the whole group. */
const GROUP_FAILURE_STATES: ReadonlySet<mesos.TaskState> = new Set<mesos.TaskState>(['TASK_FAILED', 'TASK_KILLED']);

/** Launches the tasks of a group once their reservations and volumes exist. */
export function launchGroupTasks(
  context: TaskContext,
  framework: FrameworkRecord,
  executor: ExecutorRun,
  tasks: readonly TaskRun[],
): void {
  context.timers.cancel(executor.idleTimer);
  executor.idleTimer = undefined;
  context.out.saveExecutor(executor, 'machine');
  for (const task of tasks) {
    context.state.liveContainers.set(task.container.id, task.container);
    context.out.saveTask(task, 'machine');
  }
  const { info } = executor;
  const needed = requiredCheckpointedResources([
    ...(info === undefined ? [] : [info]),
    ...tasks.map((task) => task.info),
  ]);
  const mustWait = !needed.isEmpty && context.operations.isBusy;
  for (const { container } of tasks) container.waits = mustWait;
  if (!mustWait) startGroupTasks(context, framework, executor, { tasks, needed });
  else
    context.operations.runAfterPending(() => {
      // If one task was killed meanwhile, the whole group has terminated.
      if (tasks.some(({ container }) => !container.waits)) return;
      for (const { container } of tasks) container.waits = false;
      startGroupTasks(context, framework, executor, { tasks, needed });
    });
}

function startGroupTasks(
  context: TaskContext,
  framework: FrameworkRecord,
  executor: ExecutorRun,
  { needed, tasks }: { readonly needed: Resources; readonly tasks: readonly TaskRun[] },
): void {
  const missing =
    findMissingResourcesOutcome(context, framework, needed) ??
    tasks.map(({ container, info }) => findLostSecretsOutcome(framework, container, info)).find(Boolean);
  if (missing !== undefined) {
    for (const { container } of tasks) markContainerTerminated(context, container, missing);
    return;
  }
  const outerSize = computeExecutorContainerSize(context, executor);
  for (const task of tasks) {
    armMaxCompletionTimer(context, task);
    const launch = { ...buildTaskContainerContext(context, framework, task), outerSize };
    context.out.emit({ type: 'now', kind: 'launch', launch });
  }
}

/** Relaunches group tasks that provably never started. See `relaunchContainer`. */
export function relaunchGroupTasks(context: TaskContext, executor: ExecutorRun, tasks: readonly TaskRun[]): void {
  const framework = assertPresent(
    context.state.frameworks.get(executor.frameworkId),
    'an executor must have a framework',
  );
  const wanted = tasks.filter(({ container }) => container.kill === undefined);
  for (const { container } of tasks)
    if (container.kill !== undefined)
      markContainerTerminated(context, container, resolveFailedLaunchOutcome(context, container, ''));
  for (const { container, taskId } of wanted) {
    resetContainerWithNewId(context, container);
    context.out.log('info', 'relaunching task that never started', { taskId });
  }
  if (wanted.length > 0) launchGroupTasks(context, framework, executor, wanted);
}

/** Propagates task state changes to the rest of each group. Runs after every event. */
export function reconcileTaskGroups(context: TaskContext): void {
  const { changedGroupTasks } = context.state;
  for (let task = changedGroupTasks.shift(); task !== undefined; task = changedGroupTasks.shift()) {
    const executor = findExecutor(context.state, task);
    if (executor === undefined) continue;
    if (isTerminal(task.state)) {
      executor.isSizeStale = true;
      if (GROUP_FAILURE_STATES.has(task.state)) killRestOfGroup(context, executor, task);
    }
    reportGroupRunning(context, executor, task.group);
    reconcileExecutor(context, executor);
  }
}

/** Returns undefined if the task's executor has terminated and been removed. */
function findExecutor({ frameworks }: AgentState, { container, executorId, frameworkId }: TaskRun) {
  const executor = frameworks.get(frameworkId)?.executors.get(executorId);
  return executor?.container.id === container.parentId ? executor : undefined;
}

/** Kills the rest of the group with the default grace period, ignoring their kill policies. */
function killRestOfGroup(context: TaskContext, executor: ExecutorRun, { group, state, taskId }: TaskRun): void {
  // Released clients parse this message to find the task that brought down the group.
  const message = `task '${taskId}' of its group ${state === 'TASK_FAILED' ? 'has failed' : 'was killed'}`;
  for (const other of listLiveExecutorTasks(executor))
    if (other.group === group && other.container.kill === undefined)
      killContainer(context, other.container, { cause: 'SCHEDULER', graceMs: DEFAULT_KILL_GRACE_MS, message });
}

function reportGroupRunning(context: TaskContext, executor: ExecutorRun, group: string | undefined): void {
  const members = listLiveExecutorTasks(executor).filter((task) => task.group === group);
  if (members.some(({ container }) => container.phase !== 'running')) return;
  for (const task of members) {
    if (task.state !== 'TASK_STARTING' || task.container.kill !== undefined) continue;
    reportTaskStatus(context, task, { state: 'TASK_RUNNING', source: 'SOURCE_EXECUTOR' });
    startChecks(context, task);
  }
}

/**
 * Terminates an idle executor or shrinks its container. Shrinking waits for launches in progress, which use the old
 * size.
 */
function reconcileExecutor(context: TaskContext, executor: ExecutorRun): void {
  if (executor.container.phase === 'over') return;
  const live = listLiveExecutorTasks(executor);
  if (live.length === 0) terminateIfIdle(context, executor);
  else if (executor.isSizeStale && live.every((task) => task.container.phase === 'running'))
    resizeExecutorContainer(context, executor);
}
