/**
 * Handles executor subscriptions and their timeouts. An executor subscribes after launch, and again with its
 * unacknowledged tasks and updates after losing its stream or the agent. See docs/reference/protocol.md#executor-calls.
 */
import { assertPresent } from '../../../../base/assert.js';
import { formatDuration } from '../../../../base/text/duration.js';
import type * as executor from '../../../../wire/gen/executor.js';
import { hasCapability } from '../../../../wire/validation/framework-info.js';
import {
  EXECUTOR_HEARTBEAT_INTERVAL_MS,
  EXECUTOR_REGISTRATION_TIMEOUT_MS,
  EXECUTOR_REREGISTRATION_TIMEOUT_MS,
} from '../limits.js';
import type { CustomExecutorSession } from '../model/executor-program.js';
import type { CallingExecutor, ExecutorRun } from '../model/executor-run.js';
import type { FrameworkRecord } from '../model/framework.js';
import { listLiveExecutorTasks, liveExecutors } from '../step/live.js';
import type { TaskContext } from '../tasks/context.js';
import { reportTaskStatus } from '../tasks/report.js';
import { droppedOrLostState } from '../tasks/task-outcome.js';
import { advanceTaskDelivery } from './deliver.js';
import { isShutdownDeferred, killContainer } from './kill.js';
import { closeExecutorStream, sendToExecutor } from './send.js';
import { isExecutorNeverUsed, resumeDeferredShutdown, sendKillEvent, stopExecutor } from './stop.js';
import { handleExecutorUpdate } from './updates.js';

/**
 * Multiplier on the reregistration timeout for an executor that is still running; Mesos waits only one timeout.
 * Libraries such as PyMesos ignore MESOS_SUBSCRIPTION_BACKOFF_MAX and wait up to 17 s between attempts. Executor exits
 * are detected without this timer.
 */
const REREGISTRATION_TIMEOUT_FACTOR = 15;

/** Handles SUBSCRIBE. `stream` is the call's id, which also identifies its response stream. */
export function handleExecutorSubscribe(
  context: TaskContext,
  caller: CallingExecutor,
  stream: number,
  call: executor.Call_Subscribe,
): void {
  const { executor, program } = caller;
  const framework = context.state.frameworks.get(executor.frameworkId);
  if (framework === undefined) return;
  program.hasSubscribed = true;
  if (mustShutDown(context, framework, executor)) {
    const last = { ...program, stream };
    sendToExecutor(context, last, { type: 'SHUTDOWN' });
    closeExecutorStream(context, last);
    for (const { status } of call.unacknowledged_updates ?? []) handleExecutorUpdate(context, caller, status);
    return;
  }
  closeExecutorStream(context, program);
  program.stream = stream;
  sendSubscribed(context, framework, executor, program);
  awaitHeartbeat(context, executor, program);
  reconcileSubscribedExecutor(context, framework, caller, call);
}

/** Exchanges missed updates, kills and tasks with an executor that has just subscribed. */
export function reconcileSubscribedExecutor(
  context: TaskContext,
  framework: FrameworkRecord,
  caller: CallingExecutor,
  { unacknowledged_tasks = [], unacknowledged_updates = [] }: executor.Call_Subscribe,
): void {
  const { executor, program } = caller;
  const has = new Set(unacknowledged_tasks.map(({ task_id }) => task_id.value));
  // A terminal update below can trigger delivery of other tasks, which must not be treated as lost.
  for (const { delivery, taskId } of listLiveExecutorTasks(executor)) if (delivery !== 'sent') has.add(taskId);
  for (const { status } of unacknowledged_updates) handleExecutorUpdate(context, caller, status);
  dropUndeliveredTasks(context, framework, caller, has);
  for (const task of listLiveExecutorTasks(executor)) sendKillEvent(context, program, task);
  if (isExecutorNeverUsed(executor, program)) stopExecutor(context, executor, 'SCHEDULER');
  else advanceTaskDelivery(context, executor);
  resumeDeferredShutdown(context, executor);
}

export function mustShutDown(
  context: TaskContext,
  { terminating }: FrameworkRecord,
  { container }: ExecutorRun,
): boolean {
  const isKilled = container.kill !== undefined && !isShutdownDeferred(context, container);
  return terminating || context.state.ending !== undefined || container.phase === 'over' || isKilled;
}

export function sendSubscribed(
  context: TaskContext,
  framework: FrameworkRecord,
  { container, info }: ExecutorRun,
  program: CustomExecutorSession,
): void {
  sendToExecutor(context, program, {
    type: 'SUBSCRIBED',
    subscribed: {
      executor_info: assertPresent(info, 'a custom executor must have an ExecutorInfo'),
      framework_info: framework.info,
      agent_info: context.state.agentInfo,
      container_id: { value: container.id },
    },
  });
}

/**
 * Drops tasks that were sent but did not arrive. Resending could start them twice in an executor that does not track
 * its tasks.
 */
function dropUndeliveredTasks(
  context: TaskContext,
  framework: FrameworkRecord,
  { executor }: CallingExecutor,
  has: ReadonlySet<string>,
): void {
  for (const task of listLiveExecutorTasks(executor)) {
    if (task.state !== 'TASK_STAGING' || task.delivery !== 'sent' || has.has(task.taskId)) continue;
    executor.isSizeStale = true;
    reportTaskStatus(context, task, {
      state: droppedOrLostState(hasCapability(framework.info, 'PARTITION_AWARE')),
      source: 'SOURCE_AGENT',
      reason: 'REASON_AGENT_RESTARTED',
      message: 'The task was not delivered: the agent lost its connection to the executor during the launch',
    });
  }
}

/** Handles a closed stream, which may already have been replaced or belong to a terminated executor. */
export function onStreamClosed(context: TaskContext, stream: number): void {
  const program = liveExecutors(context.state).find((executor) => executor.program?.stream === stream)?.program;
  if (program === undefined) return;
  program.stream = undefined;
  context.timers.cancel(program.timer);
}

/**
 * After an agent restart, destroys an HTTP executor that has tasks of a framework without `checkpoint`, as Mesos does.
 * Such an executor need not resend the updates that the agent missed, and PyMesos does not, so a finished task would
 * stay TASK_RUNNING. The v0 drivers resend updates themselves.
 */
export function destroyIfUnrecoverable(context: TaskContext, executor: ExecutorRun): void {
  const { container, frameworkId, program } = executor;
  if (program?.driver !== undefined || context.state.frameworks.get(frameworkId)?.info.checkpoint === true) return;
  if (!listLiveExecutorTasks(executor).some(({ delivery }) => delivery === 'sent')) return;
  killContainer(context, container, {
    cause: 'EXECUTOR_AWAY',
    graceMs: 0,
    message: 'The agent restarted, and the executor cannot reregister because its framework does not set "checkpoint"',
  });
}

/**
 * Arms the reregistration timeout after an agent restart. An executor that never had a task may still be starting and
 * gets the registration timeout.
 */
export function armReregistrationTimeout(context: TaskContext, executor: ExecutorRun): void {
  const { program } = executor;
  if (program === undefined || executor.container.kill !== undefined) return;
  const waitMs = subscribeTimeoutMs(context, program);
  program.timer = context.timers.arm(context.now.monotonicMs + waitMs, { kind: 'subscribe-timeout', executor });
}

function subscribeTimeoutMs({ options: { config } }: TaskContext, { hasReceivedTask }: CustomExecutorSession): number {
  return hasReceivedTask
    ? REREGISTRATION_TIMEOUT_FACTOR * (config.executorReregistrationTimeoutMs ?? EXECUTOR_REREGISTRATION_TIMEOUT_MS)
    : (config.executorRegistrationTimeoutMs ?? EXECUTOR_REGISTRATION_TIMEOUT_MS);
}

export function onSubscribeTimeout(context: TaskContext, { container, program }: ExecutorRun): void {
  if (program === undefined || program.hasSubscribed) return;
  const did = program.hasReceivedTask ? 'reregister' : 'register';
  killContainer(context, container, {
    cause: program.hasReceivedTask ? 'EXECUTOR_AWAY' : 'EXECUTOR_SILENT',
    graceMs: 0,
    message: `Executor did not ${did} within ${formatDuration(subscribeTimeoutMs(context, program))}`,
  });
}

export function onExecutorHeartbeatDue(context: TaskContext, executor: ExecutorRun): void {
  const { program } = executor;
  if (program?.stream === undefined) return;
  sendToExecutor(context, program, { type: 'HEARTBEAT' });
  awaitHeartbeat(context, executor, program);
}

function awaitHeartbeat({ now, timers }: TaskContext, executor: ExecutorRun, program: CustomExecutorSession): void {
  timers.cancel(program.timer);
  program.timer = timers.arm(now.monotonicMs + EXECUTOR_HEARTBEAT_INTERVAL_MS, {
    kind: 'executor-heartbeat',
    executor,
  });
}
