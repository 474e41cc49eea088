/**
 * Kills a container: SIGTERM, a grace period, then destruction (docs/reference/protocol.md#how-tasks-end). A custom executor
 * receives SHUTDOWN instead, so that it can stop its tasks cleanly. The intent is checkpointed before the first signal,
 * so a restarted agent resumes the kill.
 *
 * Destruction is retried until the container exits.
 */
import { hasCapability } from '../../../../wire/validation/framework-info.js';
import { stopChecks } from '../checks/run-checks.js';
import { DESTROY_RETRY_INTERVAL_MS } from '../limits.js';
import type { ContainerRun, KillIntent } from '../model/container-run.js';
import { findCustomExecutorSession, getContainerExecutor, listContainerTasks } from '../step/live.js';
import type { TaskContext } from '../tasks/context.js';
import { reportTaskStatus } from '../tasks/report.js';
import { outcomeOfAgentKill, outcomeOfFailedLaunch, type TaskOutcome } from '../tasks/task-outcome.js';
import { sendToExecutor } from './send.js';
import { markContainerTerminated } from './termination.js';

export interface KillRequest {
  readonly cause: KillIntent['cause'];
  readonly graceMs: number;
  /** Additional explanation for the scheduler's status update. */
  readonly message?: string | undefined;
}

export function killContainer(context: TaskContext, container: ContainerRun, request: KillRequest): void {
  if (container.phase === 'over') return;
  const earlier = container.kill;
  if (earlier !== undefined && !isShutdownDeferred(context, container)) {
    shortenGracePeriod(context, container, request);
    return;
  }
  const { now, out, state, timers } = context;
  const { cause, message } = request;
  const graceMs = earlier === undefined ? request.graceMs : Math.min(request.graceMs, remainingMs(context, earlier));
  container.kill = { cause, message, startedAtMs: now.unixMs, deadlineAtMs: now.unixMs + graceMs };
  for (const task of listContainerTasks(state, container)) {
    timers.cancel(task.completionTimer);
    stopChecks(context, task);
  }
  saveKill(context, container);
  if (container.waits) {
    container.waits = false;
    markContainerTerminated(context, container, resolveFailedLaunchOutcome(context, container, ''));
  } else if (container.phase === 'launching') {
    logDestruction(context, container, 'aborting the launch of an executor or task');
    out.emit({ type: 'now', kind: 'abort-launch', containerId: container.id });
    if (hasProcesses(container)) armDeadline(context, container);
  } else beginKill(context, container);
}

/**
 * Starts a custom executor's kill deadline without sending SHUTDOWN, so that it can kill its tasks first. It receives
 * no further tasks. SHUTDOWN waits for the next `killContainer`, because executor libraries kill their own process
 * group soon after that event.
 */
export function deferShutdown(context: TaskContext, container: ContainerRun, { cause, graceMs }: KillRequest): void {
  const nowMs = context.now.unixMs;
  container.kill = { cause, signalled: false, startedAtMs: nowMs, deadlineAtMs: nowMs + graceMs };
  beginKill(context, container);
}

export function isShutdownDeferred({ state }: TaskContext, container: ContainerRun): boolean {
  return container.kill?.signalled === false && findCustomExecutorSession(state, container) !== undefined;
}

/** Starts killing a running container that has a kill intent, or resumes the kill after an agent restart. */
export function beginKill(context: TaskContext, container: ContainerRun): void {
  const { kill } = container;
  if (kill === undefined) return;
  const program = findCustomExecutorSession(context.state, container);
  const waitMs = remainingMs(context, kill);
  if (program !== undefined) {
    if (!isShutdownDeferred(context, container)) {
      container.kill = { ...kill, signalled: true };
      if (waitMs > 0) sendToExecutor(context, program, { type: 'SHUTDOWN' });
    }
    saveKill(context, container);
    armDeadline(context, container);
    return;
  }
  if (kill.cause !== 'MAX_COMPLETION_TIME' && kill.cause !== 'PREEMPTED') announceKill(context, container);
  if (waitMs === 0) {
    // The grace period expired before the first signal or while the agent was down, so skip SIGTERM.
    container.kill = { ...kill, signalled: true };
  } else if (kill.signalled !== true) {
    const nowMs = context.now.unixMs;
    container.kill = { ...kill, signalled: false, startedAtMs: nowMs, deadlineAtMs: nowMs + waitMs };
    context.out.emit({ type: 'afterPersist', kind: 'terminate-container', containerId: container.id });
  }
  saveKill(context, container);
  armDeadline(context, container);
}

/** Returns the outcome for the tasks of a container whose command never started. */
export function resolveFailedLaunchOutcome(
  context: TaskContext,
  container: ContainerRun,
  message: string,
): TaskOutcome {
  return findAgentKillOutcome(context, container) ?? outcomeOfFailedLaunch(message, container.kill);
}

/** Returns the task outcome if the agent itself decided to destroy the executor, and otherwise undefined. */
export function findAgentKillOutcome(
  { state }: TaskContext,
  { frameworkId, kill }: ContainerRun,
): TaskOutcome | undefined {
  const framework = state.frameworks.get(frameworkId);
  const isAware = framework !== undefined && hasCapability(framework.info, 'PARTITION_AWARE');
  return outcomeOfAgentKill(kill, isAware);
}

/** Starts the grace period once SIGTERM has been sent, which happens after the kill intent is checkpointed. */
export function onSigtermSent(context: TaskContext, containerId: string): void {
  const container = context.state.liveContainers.get(containerId);
  if (container?.kill?.signalled !== false) return;
  const { deadlineAtMs, startedAtMs } = container.kill;
  const nowMs = context.now.unixMs;
  container.kill = {
    ...container.kill,
    signalled: true,
    startedAtMs: nowMs,
    deadlineAtMs: nowMs + deadlineAtMs - startedAtMs,
  };
  saveKill(context, container);
  armDeadline(context, container);
}

/** Destroys the container when its grace period expires, or retries an earlier destruction. */
export function onKillDeadline(context: TaskContext, container: ContainerRun): void {
  if (!hasProcesses(container) || (awaitsSignal(container) && !isShutdownDeferred(context, container))) return;
  const { now, out, timers } = context;
  const { kill } = container;
  if (kill !== undefined && kill.deadlineAtMs > kill.startedAtMs && kill.graceExpired !== true) {
    container.kill = { ...kill, graceExpired: true };
    saveKill(context, container);
  }
  logDestruction(context, container, 'destroying the container of an executor or task');
  out.emit({ type: 'afterPersist', kind: 'destroy-container', containerId: container.id });
  container.killTimer = timers.arm(now.monotonicMs + DESTROY_RETRY_INTERVAL_MS, { kind: 'kill-deadline', container });
}

/**
 * Logs a container's destruction: as a warning for a custom executor or if the agent gave its own reason, otherwise at
 * info level.
 */
function logDestruction({ out, state }: TaskContext, container: ContainerRun, message: string): void {
  const { frameworkId, id: containerId, kill } = container;
  const { executorId } = getContainerExecutor(state, container);
  const level =
    findCustomExecutorSession(state, container) === undefined && kill?.message === undefined ? 'info' : 'warn';
  out.log(level, message, { frameworkId, executorId, containerId, cause: kill?.cause, reason: kill?.message });
}

function announceKill(context: TaskContext, container: ContainerRun): void {
  const framework = context.state.frameworks.get(container.frameworkId);
  if (framework === undefined || !hasCapability(framework.info, 'TASK_KILLING_STATE')) return;
  for (const task of listContainerTasks(context.state, container))
    if (task.state !== 'TASK_KILLING')
      reportTaskStatus(context, task, { state: 'TASK_KILLING', source: 'SOURCE_EXECUTOR' });
}

function shortenGracePeriod(context: TaskContext, container: ContainerRun, request: KillRequest): void {
  const { kill } = container;
  if (kill === undefined) return;
  const deadlineAtMs = Math.min(kill.deadlineAtMs, kill.startedAtMs + request.graceMs);
  // Framework removal overrides any earlier kill cause.
  const cause = request.cause === 'FRAMEWORK_REMOVED' ? request.cause : kill.cause;
  if (deadlineAtMs === kill.deadlineAtMs && cause === kill.cause) return;
  const isSooner = deadlineAtMs < kill.deadlineAtMs;
  container.kill = { ...kill, cause, deadlineAtMs };
  saveKill(context, container);
  if (hasProcesses(container) && isSooner) armDeadline(context, container);
}

/** A released launch cannot be aborted, and never completes if its program or a mount is on a share that hangs. */
function hasProcesses({ isReleased, phase }: ContainerRun): boolean {
  return phase === 'running' || (phase === 'launching' && isReleased);
}

function saveKill({ out, state }: TaskContext, container: ContainerRun): void {
  const executor = getContainerExecutor(state, container);
  if (executor.container === container && executor.info !== undefined) out.saveExecutor(executor, 'process');
  else for (const task of listContainerTasks(state, container)) out.saveTask(task, 'process');
}

/** Whether the grace period is waiting for SIGTERM to be sent. Never true for a grace period of zero. */
function awaitsSignal({ kill }: ContainerRun): boolean {
  return kill?.signalled === false && kill.deadlineAtMs > kill.startedAtMs;
}

function armDeadline(context: TaskContext, container: ContainerRun): void {
  const { kill } = container;
  if (kill === undefined) return;
  const { now, timers } = context;
  timers.cancel(container.killTimer);
  const waitMs = remainingMs(context, kill);
  if (waitMs === 0) onKillDeadline(context, container);
  else container.killTimer = timers.arm(now.monotonicMs + waitMs, { kind: 'kill-deadline', container });
}

/**
 * Returns the remaining grace period. It uses the wall clock to survive restarts, and is capped in case the clock was
 * set back.
 */
function remainingMs({ now }: TaskContext, kill: KillIntent): number {
  return Math.min(Math.max(0, kill.deadlineAtMs - now.unixMs), kill.deadlineAtMs - kill.startedAtMs);
}
