/**
 * Launches the container of a command task or custom executor. The task and container are checkpointed before the
 * command starts, but container creation overlaps with that write (DESIGN.md).
 */

import { assertPresent } from '../../../../base/assert.js';
import { filterCheckpointedResources } from '../../../../offers/resources/checkpointed.js';
import { Resources } from '../../../../offers/resources/resources.js';
import { isDownloadMessage } from '../../../../wire/download-progress.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { formatLaunchWait, type LaunchWait, launchWaitLabel, parseLaunchWait } from '../../../../wire/launch-wait.js';
import { withSecretValues } from '../../../../wire/secret-references.js';
import { hasCapability } from '../../../../wire/validation/framework-info.js';
import { DOWNLOAD_PROGRESS_INTERVAL_MS, EXECUTOR_REGISTRATION_TIMEOUT_MS } from '../limits.js';
import type { ContainerRun } from '../model/container-run.js';
import type { CustomExecutorSession } from '../model/executor-program.js';
import type { ExecutorRun } from '../model/executor-run.js';
import type { FrameworkRecord } from '../model/framework.js';
import type { TaskRun } from '../model/task-run.js';
import { freshContainerId } from '../step/context.js';
import {
  findCustomExecutorSession,
  getContainerExecutor,
  listContainerTasks,
  listLiveExecutorTasks,
} from '../step/live.js';
import { buildTaskContainerContext, stripIgnoredTaskFields } from '../step/task-location.js';
import type { TaskContext } from '../tasks/context.js';
import { durationMs } from '../tasks/durations.js';
import { reportTaskStatus } from '../tasks/report.js';
import { droppedOrLostState, type TaskOutcome } from '../tasks/task-outcome.js';
import { resolveFailedLaunchOutcome } from './kill.js';
import { findLostSecretsOutcome, moveSecrets } from './secrets.js';
import { markContainerTerminated } from './termination.js';

/** Launches the executor, after any earlier operations that may be creating its reservations or volumes. */
export function launchExecutor(context: TaskContext, framework: FrameworkRecord, executor: ExecutorRun): void {
  const { container, info } = executor;
  context.state.liveContainers.set(container.id, container);
  context.out.saveExecutor(executor, 'machine');
  for (const task of listContainerTasks(context.state, container)) context.out.saveTask(task, 'machine');
  const task = assertPresent(listLiveExecutorTasks(executor)[0], 'an executor must have a task at launch');
  const needed = requiredCheckpointedResources([...(info === undefined ? [] : [info]), task.info]);
  if (needed.isEmpty || !context.operations.isBusy) {
    startLaunch(context, framework, executor, { task, needed });
    return;
  }
  container.waits = true;
  context.operations.runAfterPending(() => {
    if (!container.waits) return;
    container.waits = false;
    startLaunch(context, framework, executor, { task, needed });
  });
}

/** Returns the dynamic reservations and persistent volumes that the tasks or executors need. */
export function requiredCheckpointedResources(
  infos: readonly { readonly resources?: mesos.Resource[] | undefined }[],
): Resources {
  return filterCheckpointedResources(Resources.of(infos.flatMap(({ resources }) => resources ?? [])).unallocated());
}

function startLaunch(
  context: TaskContext,
  framework: FrameworkRecord,
  executor: ExecutorRun,
  { needed, task }: { readonly needed: Resources; readonly task: TaskRun },
): void {
  const { container } = executor;
  const missing =
    findMissingResourcesOutcome(context, framework, needed) ??
    findLostSecretsOutcome(framework, container, executor.info ?? task.info);
  if (missing !== undefined) {
    markContainerTerminated(context, container, missing);
    return;
  }
  if (executor.program !== undefined) armRegistrationTimeout(context, executor, executor.program);
  else armMaxCompletionTimer(context, task);
  task.delivery = 'ready';
  const custom = executor.info && stripIgnoredTaskFields(context, task).executor;
  context.out.emit({
    type: 'now',
    kind: 'launch',
    launch: {
      ...buildTaskContainerContext(context, framework, task),
      ...(custom === undefined ? {} : { executor: withSecretValues(custom, container.secrets) }),
    },
  });
}

/** Returns the outcome for a task whose reservations or volumes are missing, or undefined if all exist. */
export function findMissingResourcesOutcome(
  { state: { total } }: TaskContext,
  framework: FrameworkRecord,
  needed: Resources,
): TaskOutcome | undefined {
  if (total.contains(needed)) return undefined;
  return {
    state: droppedOrLostState(hasCapability(framework.info, 'PARTITION_AWARE')),
    source: 'SOURCE_AGENT',
    reason: 'REASON_RESOURCES_UNKNOWN',
    message: `The agent does not have ${needed}; its dynamic reservations and persistent volumes are ${filterCheckpointedResources(total)}`,
  };
}

/**
 * Keeps a launch from timing out while its downloads advance. A custom executor's registration timeout restarts. Other tasks report TASK_STARTING
 * with the progress once they have waited for an interval, so that their scheduler can restart its own timeout.
 */
export function onDownloadProgress(
  context: TaskContext,
  containerId: string,
  message: string,
  launchWait?: LaunchWait,
): void {
  const { now, state, streams } = context;
  const container = state.liveContainers.get(containerId);
  if (container?.phase !== 'launching' || container.kill !== undefined) return;
  const program = findCustomExecutorSession(state, container);
  if (program !== undefined) {
    armRegistrationTimeout(context, getContainerExecutor(state, container), program);
    return;
  }
  for (const task of listContainerTasks(state, container)) {
    // The clock may have been set back since the last update.
    const last = task.statuses.at(-1)?.timestamp;
    const ageMs = Math.abs(now.unixMs - (last === undefined ? task.launchedAtMs : last * 1000));
    const isWaiting = task.state === 'TASK_STAGING' || task.state === 'TASK_STARTING';
    if (isWaiting && ageMs >= DOWNLOAD_PROGRESS_INTERVAL_MS && streams.countOf(task.frameworkId, task.taskId) === 0)
      reportTaskStatus(context, task, { state: 'TASK_STARTING', source: 'SOURCE_EXECUTOR', message, launchWait });
  }
}

/** Reports why a launch has not finished. A cause is reported only once, because each status restarts the scheduler's timeout. */
export function onLaunchWaiting(context: TaskContext, containerId: string, wait: LaunchWait): void {
  const container = context.state.liveContainers.get(containerId);
  const last = container && listContainerTasks(context.state, container)[0]?.statuses.at(-1);
  const reported = parseLaunchWait(last) ?? (isDownloadMessage(last?.message) ? {} : undefined);
  const isNew = reported === undefined || launchWaitLabel(reported).value !== launchWaitLabel(wait).value;
  if (isNew) onDownloadProgress(context, containerId, formatLaunchWait(wait), wait);
}

/** Starts or restarts the registration timeout. As in Mesos, it includes the time to create the container. */
function armRegistrationTimeout(
  { now, options, timers }: TaskContext,
  executor: ExecutorRun,
  program: CustomExecutorSession,
): void {
  const waitMs = options.config.executorRegistrationTimeoutMs ?? EXECUTOR_REGISTRATION_TIMEOUT_MS;
  timers.cancel(program.timer);
  program.timer = timers.arm(now.monotonicMs + waitMs, { kind: 'subscribe-timeout', executor });
}

/**
 * Relaunches, under a new id, a container whose command provably never started. A container with a pending kill is
 * terminated instead.
 */
export function relaunchContainer(context: TaskContext, container: ContainerRun): void {
  const { out, state } = context;
  const framework = state.frameworks.get(container.frameworkId);
  const executor = getContainerExecutor(state, container);
  const isWanted = container.kill === undefined && listLiveExecutorTasks(executor).length > 0;
  if (!isWanted || framework === undefined) {
    markContainerTerminated(context, container, resolveFailedLaunchOutcome(context, container, ''));
    return;
  }
  resetContainerWithNewId(context, container);
  // The new container has the right size, and the old one's resize will never complete.
  executor.isSizeStale = false;
  if (executor.program !== undefined) executor.program.resizingFor = undefined;
  out.log('info', 'relaunching task that never started', { taskId: container.executorId });
  for (const task of listLiveExecutorTasks(executor)) if (task.delivery === 'ready') task.delivery = 'awaiting-resize';
  launchExecutor(context, framework, executor);
}

/** Resets the container record with a new id. The remains of the old container are destroyed as an orphan. */
export function resetContainerWithNewId(context: TaskContext, container: ContainerRun): void {
  context.state.liveContainers.delete(container.id);
  context.out.persist({ kind: 'remove-container', containerId: container.id }, 'process');
  const previousId = container.id;
  container.id = freshContainerId(context);
  moveSecrets(context, container, previousId);
  container.phase = 'launching';
  container.pid = undefined;
  container.networks = undefined;
}

/**
 * Arms the `max_completion_time` timer, which runs from the launch, even across agent restarts. As in Mesos, 0 means no
 * limit.
 */
export function armMaxCompletionTimer({ now, timers }: TaskContext, task: TaskRun): void {
  const limitMs = durationMs(task.info.max_completion_time);
  if (limitMs === undefined || limitMs === 0 || task.container.kill !== undefined) return;
  timers.cancel(task.completionTimer);
  const elapsedMs = Math.max(0, now.unixMs - task.launchedAtMs);
  const waitMs = Math.max(0, limitMs - elapsedMs);
  task.completionTimer = timers.arm(now.monotonicMs + waitMs, { kind: 'completion', task });
}
