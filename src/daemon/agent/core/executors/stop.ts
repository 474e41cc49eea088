/**
 * Stops tasks and executors. For a command task, either kills its container. A custom executor receives an event and
 * stops the task itself. The built-in executor terminates with its last task.
 */
import { usesDockerDaemon } from '../../../../runtime/containerizer-names.js';
import type * as link from '../../../../wire/gen/mesoctl-link.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { isTerminal } from '../../../../wire/task-state.js';
import { jobIdOfTask } from '../../../../wire/usage.js';
import { DEFAULT_KILL_GRACE_MS, SHUTDOWN_GRACE_MARGIN_MS } from '../limits.js';
import type { KillIntent } from '../model/container-run.js';
import type { CustomExecutorSession } from '../model/executor-program.js';
import { type ExecutorRun, isBuiltInExecutor } from '../model/executor-run.js';
import type { TaskRun } from '../model/task-run.js';
import {
  findCustomExecutorSession,
  getContainerExecutor,
  listLiveExecutorTasks,
  undeliveredGroupTasks,
} from '../step/live.js';
import type { TaskContext } from '../tasks/context.js';
import { durationMs } from '../tasks/durations.js';
import { reportTaskStatus } from '../tasks/report.js';
import { outcomeOfFailedLaunch } from '../tasks/task-outcome.js';
import { advanceTaskDelivery } from './deliver.js';
import { deferShutdown, isShutdownDeferred, type KillRequest, killContainer } from './kill.js';
import { sendToExecutor } from './send.js';
import { terminateIfIdle } from './termination.js';

export interface StopRequest extends KillRequest {
  /** The kill policy sent to a custom executor. If undefined, the executor chooses the grace period. */
  readonly policy?: mesos.KillPolicy | undefined;
  readonly explanation?: link.KillCause | undefined;
}

export function stopTask(context: TaskContext, task: TaskRun, request: StopRequest): void {
  const program = findCustomExecutorSession(context.state, task.container);
  // The default executor of Mesos honors only the first kill.
  if (task.container.parentId !== undefined && task.container.kill !== undefined && request.cause === 'SCHEDULER')
    return;
  // The first kill is the cause. Its checkpoint includes this field.
  if (task.isCommand && task.container.kill === undefined && jobIdOfTask(task.taskId) !== undefined)
    task.killCause = request.explanation;
  if (program === undefined) killContainer(context, task.container, request);
  else if (!isTerminal(task.state)) stopTaskOf(context, program, task, request);
}

/**
 * Kills a task and its task group to free resources for a claim. A custom executor is shut down after all its tasks,
 * because it holds resources itself and may ignore a KILL. A task that is already being killed only has its grace
 * period limited: it is not marked as preempted, so that its scheduler does not requeue it.
 */
export function preemptTask(context: TaskContext, task: TaskRun, { max_grace_ms, message }: link.Preemption): void {
  if (isTerminal(task.state) || task.preemption !== undefined) return;
  const executor = getContainerExecutor(context.state, task.container);
  const isCustom = executor.program !== undefined;
  const victims = listLiveExecutorTasks(executor).filter(({ group }) => isCustom || group === task.group);
  // All are marked first, because stopping one can terminate the others.
  for (const victim of victims) {
    if (victim.container.kill !== undefined || victim.killCall !== undefined) continue;
    victim.preemption = message;
    context.out.saveTask(victim, 'process');
  }
  for (const victim of victims) {
    if (isTerminal(victim.state)) continue;
    const ownPolicy = victim.killCall?.policy ?? victim.info.kill_policy;
    const graceMs = Math.min(killGraceMs(context, victim, ownPolicy), max_grace_ms);
    const policy = ownPolicy?.grace_period && { grace_period: { nanoseconds: Math.round(graceMs * 1e6) } };
    if (isCustom) stopTask(context, victim, { cause: 'SCHEDULER', graceMs, policy });
    else killContainer(context, victim.container, { cause: 'SCHEDULER', graceMs });
  }
  if (isCustom) preemptExecutor(context, executor, max_grace_ms);
}

/** Gives a custom executor `graceMs` in total to kill its tasks and to shut down. */
function preemptExecutor(context: TaskContext, executor: ExecutorRun, graceMs: number): void {
  const { container } = executor;
  if (isShutdownDeferred(context, container)) return;
  const kill = container.kill === undefined && container.phase === 'running' ? deferShutdown : killContainer;
  kill(context, container, { cause: 'SCHEDULER', graceMs });
  resumeDeferredShutdown(context, executor);
}

/** Shuts down a preempted custom executor once its last task has terminated. */
export function resumeDeferredShutdown(context: TaskContext, executor: ExecutorRun): void {
  if (isShutdownDeferred(context, executor.container) && listLiveExecutorTasks(executor).length === 0)
    stopExecutor(context, executor, 'SCHEDULER');
}

function stopTaskOf(context: TaskContext, program: CustomExecutorSession, task: TaskRun, request: StopRequest): void {
  if (task.delivery === 'sent') {
    task.killCall = { policy: request.policy };
    context.out.saveTask(task, 'process');
    sendKillEvent(context, program, task);
    return;
  }
  const { cause } = request;
  const nowMs = context.now.unixMs;
  const executor = getContainerExecutor(context.state, task.container);
  const outcome = outcomeOfFailedLaunch('', { cause, startedAtMs: nowMs, deadlineAtMs: nowMs });
  const ofGroup = { ...outcome, message: 'A task within the task group was killed before delivery to the executor' };
  for (const one of undeliveredGroupTasks(executor, task))
    reportTaskStatus(context, one, one === task ? outcome : ofGroup);
  executor.isSizeStale = true;
  if (isExecutorNeverUsed(executor, program)) stopExecutor(context, executor, cause);
  else advanceTaskDelivery(context, executor);
}

export function sendKillEvent(context: TaskContext, program: CustomExecutorSession, { info, killCall }: TaskRun): void {
  if (killCall === undefined) return;
  const kill = { task_id: info.task_id, ...(killCall.policy === undefined ? {} : { kill_policy: killCall.policy }) };
  sendToExecutor(context, program, { type: 'KILL', kill });
}

/**
 * Whether all of the executor's tasks were killed before it received any. An executor that has had a task may stay
 * idle.
 */
export function isExecutorNeverUsed(executor: ExecutorRun, program: CustomExecutorSession): boolean {
  return !program.hasReceivedTask && listLiveExecutorTasks(executor).length === 0;
}

/**
 * Returns a KILL call's grace period: that of the call's policy, else that of the task's policy, else 3 s. Docker
 * Engine containers default instead to the longer of the executor shutdown grace period and `--docker-stop-timeout`.
 */
export function killGraceMs({ options }: TaskContext, { info }: TaskRun, policy: mesos.KillPolicy | undefined): number {
  const { dockerStopTimeoutMs = 0, executorShutdownGracePeriodMs } = options.config;
  const defaultMs = usesDockerDaemon(info.container)
    ? Math.max(dockerStopTimeoutMs, executorShutdownGracePeriodMs)
    : DEFAULT_KILL_GRACE_MS;
  return durationMs(policy?.grace_period) ?? durationMs(info.kill_policy?.grace_period) ?? defaultMs;
}

/** Shuts the executor down gracefully, on request or because its framework or the agent is shutting down. */
export function stopExecutor(context: TaskContext, executor: ExecutorRun, cause: KillIntent['cause']): void {
  const graceMs = shutdownGraceMs(context, executor);
  if (isBuiltInExecutor(executor)) stopGroupTasks(context, executor, { cause, graceMs });
  else killContainer(context, executor.container, { cause, graceMs });
}

/** Destroys the executor immediately, without a SHUTDOWN event. */
export function destroyExecutor(
  context: TaskContext,
  executor: ExecutorRun,
  request: Omit<KillRequest, 'graceMs'>,
): void {
  if (isBuiltInExecutor(executor)) stopGroupTasks(context, executor, { ...request, graceMs: 0 });
  else killContainer(context, executor.container, { ...request, graceMs: 0 });
}

/**
 * Kills the built-in executor's tasks, ignoring their kill policies. Kills in progress are capped at the executor's
 * grace period.
 */
function stopGroupTasks(context: TaskContext, executor: ExecutorRun, { cause, graceMs, message }: KillRequest): void {
  const { container } = executor;
  if (container.phase === 'over') return;
  const nowMs = context.now.unixMs;
  if (container.kill === undefined || cause === 'FRAMEWORK_REMOVED')
    container.kill = { cause, message, startedAtMs: nowMs, deadlineAtMs: nowMs + graceMs };
  context.out.saveExecutor(executor, 'process');
  for (const { container: own } of listLiveExecutorTasks(executor)) {
    const sinceMs = own.kill === undefined ? 0 : nowMs - own.kill.startedAtMs;
    const maxMs = own.kill === undefined ? Math.min(graceMs, DEFAULT_KILL_GRACE_MS) : graceMs;
    killContainer(context, own, { cause, message, graceMs: sinceMs + maxMs });
  }
  terminateIfIdle(context, executor);
}

/**
 * Returns the shutdown grace period: the executor's own or the command task's kill policy. The default is the flag's
 * value, less a margin for command tasks.
 */
export function shutdownGraceMs({ options }: TaskContext, executor: ExecutorRun): number {
  const flagMs = options.config.executorShutdownGracePeriodMs;
  if (executor.info !== undefined) return durationMs(executor.info.shutdown_grace_period) ?? flagMs;
  const task = listLiveExecutorTasks(executor)[0];
  const minMs = usesDockerDaemon(task?.info.container) ? (options.config.dockerStopTimeoutMs ?? 0) : 0;
  return durationMs(task?.info.kill_policy?.grace_period) ?? Math.max(minMs, flagMs - SHUTDOWN_GRACE_MARGIN_MS);
}
