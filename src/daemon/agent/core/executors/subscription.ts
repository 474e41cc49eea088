/**
 * The program of an executor begins to listen, stops, or never does. It subscribes once after its launch, and again after every loss of
 * its stream or of the agent; then it says what it does not know to have arrived. See docs/protocol.md#executor-calls.
 */
import { present } from '../../../../base/assert.js';
import { formatDuration } from '../../../../base/text/duration.js';
import type * as executor from '../../../../wire/gen/executor.js';
import {
  EXECUTOR_HEARTBEAT_MS,
  EXECUTOR_REGISTRATION_TIMEOUT_MS,
  EXECUTOR_REREGISTRATION_TIMEOUT_MS,
} from '../limits.js';
import type { ExecutorProgram } from '../model/executor-program.js';
import type { ExecutorRun } from '../model/executor-run.js';
import { type FrameworkRecord, hasCapability } from '../model/framework.js';
import { liveExecutors, liveTasksOf } from '../step/live.js';
import type { TaskContext } from '../tasks/context.js';
import { droppedState } from '../tasks/ending.js';
import { report } from '../tasks/report.js';
import type { Speaker } from './calls.js';
import { settleTasks } from './deliver.js';
import { killContainer } from './kill.js';
import { isUnused, stopExecutor, tellKill } from './stop.js';
import { endStream, tellProgram } from './tell.js';
import { takeUpdate } from './updates.js';

/**
 * An executor whose process is still running has this many re-registration timeouts to return, where Mesos gives it one. Libraries such as PyMesos
 * ignore MESOS_SUBSCRIPTION_BACKOFF_MAX and wait up to 17 s between attempts. The exit of an executor is noticed without this timer.
 */
const REREGISTRATION_TIMEOUT_FACTOR = 15;

/** `stream`: the number of the call, whose answer it is. */
export function subscribe(context: TaskContext, speaker: Speaker, stream: number, call: executor.Call_Subscribe): void {
  const { executor, program } = speaker;
  const framework = context.state.frameworks.get(executor.frameworkId);
  if (framework === undefined) return;
  program.hasSubscribed = true;
  if (isToEnd(context, framework, executor)) {
    const last = { ...program, stream };
    tellProgram(context, last, { type: 'SHUTDOWN' });
    endStream(context, last);
    for (const { status } of call.unacknowledged_updates ?? []) takeUpdate(context, speaker, status);
    return;
  }
  endStream(context, program);
  program.stream = stream;
  greet(context, framework, executor, program);
  awaitHeartbeat(context, executor, program);
  catchUp(context, framework, speaker, call);
}

/** The program listens and was greeted: each side gets what it has missed. */
export function catchUp(
  context: TaskContext,
  framework: FrameworkRecord,
  speaker: Speaker,
  { unacknowledged_tasks = [], unacknowledged_updates = [] }: executor.Call_Subscribe,
): void {
  const { executor, program } = speaker;
  const has = new Set(unacknowledged_tasks.map(({ task_id }) => task_id.value));
  // The end of a task lets others go to the program at once: those are on their way.
  for (const { delivery, taskId } of liveTasksOf(executor)) if (delivery !== 'sent') has.add(taskId);
  for (const { status } of unacknowledged_updates) takeUpdate(context, speaker, status);
  dropUnheard(context, framework, speaker, has);
  for (const task of liveTasksOf(executor)) tellKill(context, program, task);
  if (isUnused(executor, program)) stopExecutor(context, executor, 'SCHEDULER');
  else settleTasks(context, executor);
}

export function isToEnd({ state }: TaskContext, { terminating }: FrameworkRecord, { container }: ExecutorRun): boolean {
  return terminating || state.ending !== undefined || container.phase === 'over' || container.kill !== undefined;
}

export function greet(
  context: TaskContext,
  framework: FrameworkRecord,
  { container, info }: ExecutorRun,
  program: ExecutorProgram,
): void {
  tellProgram(context, program, {
    type: 'SUBSCRIBED',
    subscribed: {
      executor_info: present(info, 'a program is that of an executor of a framework'),
      framework_info: framework.info,
      agent_info: context.state.agentInfo,
      container_id: { value: container.id },
    },
  });
}

/** They were sent and did not arrive. To send them again could start them twice in a program that keeps no account of them. */
function dropUnheard(
  context: TaskContext,
  framework: FrameworkRecord,
  { executor }: Speaker,
  has: ReadonlySet<string>,
): void {
  for (const task of liveTasksOf(executor)) {
    if (task.state !== 'TASK_STAGING' || task.delivery !== 'sent' || has.has(task.taskId)) continue;
    executor.isSizeStale = true;
    report(context, task, {
      state: droppedState(hasCapability(framework.info, 'PARTITION_AWARE')),
      source: 'SOURCE_AGENT',
      reason: 'REASON_AGENT_RESTARTED',
      message: 'The task was on its way to its executor when the agent lost it',
    });
  }
}

/** It may be one that was replaced, or whose executor has ended. */
export function onStreamClosed(context: TaskContext, stream: number): void {
  const program = liveExecutors(context.state).find((executor) => executor.program?.stream === stream)?.program;
  if (program === undefined) return;
  program.stream = undefined;
  context.timers.cancel(program.timer);
}

/** After a restart of the agent. One that never had a task may be on its way to its first call. */
export function awaitReturn(context: TaskContext, executor: ExecutorRun): void {
  const { program } = executor;
  if (program === undefined || executor.container.kill !== undefined) return;
  const waitMs = patienceMs(context, program);
  program.timer = context.timers.arm(context.now.monotonicMs + waitMs, { kind: 'executor-silent', executor });
}

function patienceMs({ options: { config } }: TaskContext, { gotTask }: ExecutorProgram): number {
  return gotTask
    ? REREGISTRATION_TIMEOUT_FACTOR * (config.executorReregistrationTimeoutMs ?? EXECUTOR_REREGISTRATION_TIMEOUT_MS)
    : (config.executorRegistrationTimeoutMs ?? EXECUTOR_REGISTRATION_TIMEOUT_MS);
}

export function onSilence(context: TaskContext, { container, program }: ExecutorRun): void {
  if (program === undefined || program.hasSubscribed) return;
  const did = program.gotTask ? 'reregister' : 'register';
  killContainer(context, container, {
    cause: program.gotTask ? 'EXECUTOR_AWAY' : 'EXECUTOR_SILENT',
    graceMs: 0,
    message: `Executor did not ${did} within ${formatDuration(patienceMs(context, program))}`,
  });
}

export function onHeartbeat(context: TaskContext, executor: ExecutorRun): void {
  const { program } = executor;
  if (program?.stream === undefined) return;
  tellProgram(context, program, { type: 'HEARTBEAT' });
  awaitHeartbeat(context, executor, program);
}

function awaitHeartbeat({ now, timers }: TaskContext, executor: ExecutorRun, program: ExecutorProgram): void {
  timers.cancel(program.timer);
  program.timer = timers.arm(now.monotonicMs + EXECUTOR_HEARTBEAT_MS, { kind: 'executor-heartbeat', executor });
}
