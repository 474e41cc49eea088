/** Applies containerizer events to executors and tasks. Events for unknown containers are ignored. */
import { shallowMerge } from '../../../../base/merged.js';
import type { ContainerCheckpoint, ContainerProcess, ContainerTermination } from '../../../../runtime/containerizer.js';
import { usesDockerDaemon } from '../../../../runtime/containerizer-names.js';
import { hasCapability } from '../../../../wire/validation/framework-info.js';
import { startChecks } from '../checks/run-checks.js';
import { toContainerRow } from '../model/container-row.js';
import type { ContainerRun } from '../model/container-run.js';
import type { TaskRun } from '../model/task-run.js';
import type { AgentEvent, PortConflict } from '../protocol.js';
import { findCustomExecutorSession, getContainerExecutor, listContainerTasks } from '../step/live.js';
import type { TaskContext } from '../tasks/context.js';
import { reportStarting, reportTaskStatus } from '../tasks/report.js';
import {
  expiredGraceSeconds,
  neverStarted,
  outcomeOfExecutorEnd,
  outcomeOfGroupTask,
  outcomeOfLostContainer,
  outcomeOfPreemption,
  outcomeOfTermination,
  outcomeOfUnknownUser,
  type TaskOutcome,
} from '../tasks/task-outcome.js';
import { advanceTaskDelivery } from './deliver.js';
import { relaunchGroupTasks } from './groups.js';
import { beginKill, findAgentKillOutcome, resolveFailedLaunchOutcome } from './kill.js';
import { relaunchContainer } from './launch.js';
import { markContainerTerminated } from './termination.js';

type FoundProcess = Pick<ContainerProcess, 'pid' | 'networks' | 'description'>;

const RUNNING: TaskOutcome = { state: 'TASK_RUNNING', source: 'SOURCE_EXECUTOR' };

export function onImageInspected({ out, state }: TaskContext, containerId: string, image: TaskRun['image']): void {
  const container = state.liveContainers.get(containerId);
  if (container?.phase !== 'launching') return;
  for (const task of listContainerTasks(state, container)) {
    task.image = image;
    out.saveTask(task, 'process');
  }
}

/**
 * Checkpoints the container and then lets its command start. Aborts the launch if the container is no longer wanted.
 */
export function onContainerStarting(
  { out, state }: TaskContext,
  record: ContainerCheckpoint,
  networks: ContainerRun['networks'],
): void {
  const container = state.liveContainers.get(record.containerId);
  if (container === undefined || container.phase !== 'launching' || container.kill !== undefined) {
    out.emit({ type: 'now', kind: 'abort-launch', containerId: record.containerId });
    return;
  }
  container.networks = networks;
  container.isReleased = true;
  out.persist({ kind: 'put-container', container: toContainerRow(record) }, 'process');
  out.emit({ type: 'afterPersist', kind: 'release-launch', containerId: record.containerId });
}

export function onContainerLaunched(context: TaskContext, containerId: string, found: FoundProcess): void {
  const container = context.state.liveContainers.get(containerId);
  if (container?.phase === 'launching') markContainerRunning(context, container, found);
}

/**
 * Marks the container as running and reports TASK_RUNNING, or carries out a kill that arrived too late to abort the
 * launch.
 */
export function markContainerRunning(context: TaskContext, container: ContainerRun, found: FoundProcess): void {
  container.phase = 'running';
  container.pid = found.pid;
  container.networks = found.networks ?? container.networks;
  reportStartingIn(context, container);
  if (container.kill !== undefined) beginKill(context, container);
  else if (container.parentId !== undefined) onGroupTaskRunning(context, listContainerTasks(context.state, container));
  else if (findCustomExecutorSession(context.state, container) === undefined)
    onCommandRunning(context, container, found.description);
  else advanceTaskDelivery(context, getContainerExecutor(context.state, container));
}

export function onPortConflict(context: TaskContext, containerId: string, conflict: PortConflict | undefined): void {
  const container = context.state.liveContainers.get(containerId);
  if (container === undefined) return;
  container.portConflict = conflict;
  const { kill, pendingRunning, phase } = container;
  if (pendingRunning !== undefined && phase === 'running' && kill === undefined && conflict?.isBlocking !== true)
    onCommandRunning(context, container, pendingRunning.description);
}

/** Reports TASK_RUNNING and starts the checks, unless only another process could answer them. */
function onCommandRunning(context: TaskContext, container: ContainerRun, description: Uint8Array | undefined): void {
  const { isBlocking = false, message } = container.portConflict ?? {};
  container.pendingRunning = isBlocking ? { description } : undefined;
  if (!isBlocking) reportRunning(context, container, description);
  for (const task of listContainerTasks(context.state, container))
    if (isBlocking)
      reportTaskStatus(context, task, { state: 'TASK_STARTING', source: 'SOURCE_EXECUTOR', message, launchWait: {} });
    else startChecks(context, task);
}

/**
 * Handles a started group task, whose TASK_RUNNING is sent with its group. A task already in that state was recovered
 * or relaunched, so its checks resume.
 */
function onGroupTaskRunning(context: TaskContext, tasks: readonly TaskRun[]): void {
  for (const task of tasks) if (task.state === 'TASK_RUNNING') startChecks(context, task);
  context.state.changedGroupTasks.push(...tasks);
}

export function onContainerLaunchFailed(
  context: TaskContext,
  {
    containerId,
    failureCause,
    lacksPlatform,
    refusedVolumes,
    unavailableRegistry,
    isUserUnknown = false,
    message,
  }: Extract<AgentEvent, { kind: 'container-launch-failed' }>,
): void {
  const container = context.state.liveContainers.get(containerId);
  if (container?.phase !== 'launching') return;
  if (container.kill === undefined) context.state.launchErrors += 1;
  if (refusedVolumes !== undefined) {
    const group = listContainerTasks(context.state, container)[0]?.group;
    for (const task of getContainerExecutor(context.state, container).tasks.values())
      if (task.group === group) task.refusedVolumes = refusedVolumes;
  }
  // For a task group, Mesos has already created the executor's sandbox and fails only the nested container.
  const isDropped = isUserUnknown && container.kill === undefined && container.parentId === undefined;
  const outcome = isDropped
    ? outcomeOfUnknownUser(message, isPartitionAware(context, container))
    : resolveFailedLaunchOutcome(context, container, message);
  markContainerTerminated(context, container, { ...outcome, failureCause, lacksPlatform, unavailableRegistry });
}

export function onContainerTerminated(context: TaskContext, termination: ContainerTermination): void {
  const container = context.state.liveContainers.get(termination.containerId);
  if (container === undefined) return;
  if (neverStarted(termination)) {
    if (container.parentId === undefined) relaunchContainer(context, container);
    else
      relaunchGroupTasks(
        context,
        getContainerExecutor(context.state, container),
        listContainerTasks(context.state, container),
      );
    return;
  }
  // A short task's exit can arrive before its launch event.
  const isTask = findCustomExecutorSession(context.state, container) === undefined;
  const isBlocked = container.portConflict?.isBlocking === true;
  if (isTask && !isBlocked && container.kill === undefined) reportRunning(context, container);
  handleContainerExit(context, container, termination);
}

/**
 * Terminates the tasks of an exited container. A command task's state follows from the exit status; a custom executor
 * has had its chance to report its tasks.
 */
export function handleContainerExit(
  context: TaskContext,
  container: ContainerRun,
  termination: Omit<ContainerTermination, 'containerId'>,
): void {
  const { kill } = container;
  const isAware = isPartitionAware(context, container);
  reportStartingIn(context, container);
  const [task] = listContainerTasks(context.state, container);
  // The Docker executor of Mesos says "Container" in its messages.
  const what = usesDockerDaemon(task?.info.container) ? 'Container' : 'Command';
  const ofTask = container.parentId === undefined ? outcomeOfTermination : outcomeOfGroupTask;
  const outcome =
    findCustomExecutorSession(context.state, container) === undefined
      ? (outcomeOfPreemption(termination, kill, isAware) ??
        shallowMerge(ofTask(termination, kill, what), {
          killedAfterGraceSeconds: expiredGraceSeconds(termination, kill),
        }))
      : outcomeOfExecutorEnd(termination, kill, isAware);
  const { cpusBeforeKill, cpuTimeMs, gpuIndexes, maxRssKb, peakWorkingSetMb } = termination;
  const usage =
    cpuTimeMs === undefined
      ? undefined
      : { cpuSeconds: cpuTimeMs / 1000, peakMemMb: maxRssKb && maxRssKb / 1024, peakWorkingSetMb };
  markContainerTerminated(
    context,
    container,
    shallowMerge(outcome, { failureCause: termination.failureCause, usage, cpusBeforeKill, gpuIndexes }),
    termination.waitStatus,
  );
}

/**
 * Terminates a container that may have run but has no exit record. After a reboot, the outcome is the same regardless
 * of any pending kill.
 */
export function handleLostContainer(context: TaskContext, container: ContainerRun, rebooted: boolean): void {
  const decision = rebooted ? undefined : findAgentKillOutcome(context, container);
  // A pending kill of a custom executor does not reveal how its tasks terminated.
  const kill = findCustomExecutorSession(context.state, container) === undefined ? container.kill : undefined;
  markContainerTerminated(context, container, decision ?? outcomeOfLostContainer(kill, rebooted));
}

function reportRunning(context: TaskContext, container: ContainerRun, description?: Uint8Array): void {
  reportStartingIn(context, container);
  const details = { data: description, message: container.portConflict?.message };
  for (const task of listContainerTasks(context.state, container))
    if (task.state !== 'TASK_RUNNING') reportTaskStatus(context, task, shallowMerge(RUNNING, details));
}

/** Reports TASK_STARTING for the container's tasks. Skips custom executors, which report task states themselves. */
function reportStartingIn(context: TaskContext, container: ContainerRun): void {
  if (findCustomExecutorSession(context.state, container) !== undefined) return;
  for (const task of listContainerTasks(context.state, container)) reportStarting(context, task);
}

function isPartitionAware({ state }: TaskContext, { frameworkId }: ContainerRun): boolean {
  const framework = state.frameworks.get(frameworkId);
  return framework !== undefined && hasCapability(framework.info, 'PARTITION_AWARE');
}
