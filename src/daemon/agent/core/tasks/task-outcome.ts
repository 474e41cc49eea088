/**
 * Derives a task's terminal state, source, reason and message from its container's exit and kill intent. See
 * docs/reference/protocol.md#how-tasks-end.
 */
import type { ContainerTermination } from '../../../../runtime/containerizer.js';
import type { ReportedCause } from '../../../../wire/failure-cause.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type { LaunchWait } from '../../../../wire/launch-wait.js';
import type { RunUsage } from '../../../../wire/usage.js';
import type { KillIntent } from '../model/container-run.js';
import { describeWaitStatus, isSuccess } from './wait-status.js';

/** The TaskStatus fields that describe a task's state and its cause. */
export interface TaskOutcome {
  readonly state: mesos.TaskState;
  readonly source: mesos.TaskStatus_Source;
  readonly reason?: mesos.TaskStatus_Reason | undefined;
  readonly message?: string | undefined;
  readonly limitation?: mesos.TaskResourceLimitation | undefined;
  readonly data?: Uint8Array | undefined;
  readonly failureCause?: ReportedCause | undefined;
  readonly launchWait?: LaunchWait | undefined;
  readonly lacksPlatform?: boolean | undefined;
  readonly unavailableRegistry?: string | undefined;
  /** The grace period that expired before SIGKILL. See `TaskNotices`. */
  readonly killedAfterGraceSeconds?: number | undefined;
  readonly usage?: RunUsage | undefined;
  readonly cpusBeforeKill?: number | undefined;
  readonly gpuIndexes?: readonly number[] | undefined;
}

/** Tolerated skew between the wall-clock deadline and its monotonic timer. */
const CLOCK_SKEW_MS = 100;

/**
 * Returns the grace period after which the container was killed, or undefined if it stopped in time, even if that was reported late. The wait status
 * cannot tell: a shell dies of SIGTERM at once, and leaves its children running.
 */
export function expiredGraceSeconds(
  { finishedAtMs }: Pick<ContainerTermination, 'finishedAtMs'>,
  kill: KillIntent | undefined,
): number | undefined {
  if (kill?.graceExpired !== true) return undefined;
  const wasInTime = finishedAtMs !== undefined && finishedAtMs < kill.deadlineAtMs - CLOCK_SKEW_MS;
  return wasInTime ? undefined : Math.round(kill.deadlineAtMs - kill.startedAtMs) / 1000;
}

/**
 * Returns the outcome of a task whose container ran and exited. An exceeded resource limit takes precedence over a
 * pending kill.
 */
export function outcomeOfTermination(
  termination: Pick<ContainerTermination, 'waitStatus' | 'limitation' | 'cause'>,
  kill: KillIntent | undefined,
  what: 'Command' | 'Container' = 'Command',
): TaskOutcome {
  const { cause, limitation, waitStatus } = termination;
  if (limitation !== undefined) return outcomeOfLimitation(limitation);
  if (waitStatus === undefined)
    return {
      state: 'TASK_FAILED',
      source: 'SOURCE_EXECUTOR',
      message: withCause(`Failed to get exit status for ${what}`, cause),
    };
  const message = withCause(`${what} ${describeWaitStatus(waitStatus)}`, cause);
  if (kill?.cause === 'MAX_COMPLETION_TIME')
    return {
      state: 'TASK_FAILED',
      source: 'SOURCE_EXECUTOR',
      reason: 'REASON_MAX_COMPLETION_TIME_REACHED',
      message,
    };
  if (kill !== undefined && kill.cause !== 'PREEMPTED')
    return { state: 'TASK_KILLED', source: 'SOURCE_EXECUTOR', message };
  return { state: isSuccess(waitStatus) ? 'TASK_FINISHED' : 'TASK_FAILED', source: 'SOURCE_EXECUTOR', message };
}

/**
 * Returns the outcome of a group task, worded like the default executor of Mesos: the exit status, followed by the
 * cause unless the scheduler killed the task.
 */
export function outcomeOfGroupTask(
  termination: Pick<ContainerTermination, 'waitStatus' | 'limitation' | 'cause'>,
  kill: KillIntent | undefined,
): TaskOutcome {
  const { limitation, waitStatus } = termination;
  const cause = limitation?.message ?? termination.cause ?? kill?.message;
  const outcome: TaskOutcome =
    waitStatus === undefined
      ? {
          state: 'TASK_FAILED',
          source: 'SOURCE_EXECUTOR',
          message: withCause('Command terminated with unknown status', cause),
        }
      : outcomeOfTermination({ waitStatus, cause }, kill);
  if (limitation === undefined) return outcome;
  const { reason, resources } = limitation;
  return { ...outcome, state: 'TASK_FAILED', reason, limitation: { resources: [...resources] } };
}

function withCause(message: string, cause: string | undefined): string {
  return cause === undefined ? message : `${message}: ${cause}`;
}

function outcomeOfLimitation(limitation: NonNullable<ContainerTermination['limitation']>): TaskOutcome {
  return {
    state: 'TASK_FAILED',
    source: 'SOURCE_AGENT',
    reason: limitation.reason,
    message: limitation.message,
    limitation: { resources: [...limitation.resources] },
  };
}

/** Returns the outcome of tasks that were not yet terminal when their custom executor exited. */
export function outcomeOfExecutorEnd(
  { cause, limitation, waitStatus }: Pick<ContainerTermination, 'waitStatus' | 'limitation' | 'cause'>,
  kill: KillIntent | undefined,
  partitionAware: boolean,
): TaskOutcome {
  if (limitation !== undefined) return outcomeOfLimitation(limitation);
  const how = waitStatus === undefined ? 'exit status unknown' : `the executor ${describeWaitStatus(waitStatus)}`;
  return (
    outcomeOfAgentKill(kill, partitionAware) ?? {
      state: 'TASK_FAILED',
      source: 'SOURCE_AGENT',
      reason: 'REASON_EXECUTOR_TERMINATED',
      message: `Executor terminated: ${how}${cause === undefined ? '' : `: ${cause}`}`,
    }
  );
}

const AGENT_KILL_REASONS: Partial<Record<KillIntent['cause'], mesos.TaskStatus_Reason>> = {
  EXECUTOR_SILENT: 'REASON_EXECUTOR_REGISTRATION_TIMEOUT',
  EXECUTOR_AWAY: 'REASON_EXECUTOR_REREGISTRATION_TIMEOUT',
  RESIZE_FAILED: 'REASON_CONTAINER_UPDATE_FAILED',
  PREEMPTED: 'REASON_CONTAINER_PREEMPTED',
};

/**
 * Returns the task outcome if the agent itself destroyed the executor, and otherwise undefined. Tasks of an executor
 * that never registered have failed; others are gone or lost, because their result is unknown.
 */
export function outcomeOfAgentKill(kill: KillIntent | undefined, partitionAware: boolean): TaskOutcome | undefined {
  const reason = kill === undefined ? undefined : AGENT_KILL_REASONS[kill.cause];
  if (reason === undefined) return undefined;
  const goneState = partitionAware ? 'TASK_GONE' : 'TASK_LOST';
  const state = kill?.cause === 'EXECUTOR_SILENT' ? 'TASK_FAILED' : goneState;
  return { state, source: 'SOURCE_AGENT', reason, message: kill?.message };
}

/**
 * Returns the outcome of a preempted revocable task, or undefined if it was not preempted, succeeded or hit a limit.
 */
export function outcomeOfPreemption(
  { limitation, waitStatus }: Pick<ContainerTermination, 'waitStatus' | 'limitation'>,
  kill: KillIntent | undefined,
  partitionAware: boolean,
): TaskOutcome | undefined {
  const wasDone = limitation !== undefined || (waitStatus !== undefined && isSuccess(waitStatus));
  return kill?.cause === 'PREEMPTED' && !wasDone ? outcomeOfAgentKill(kill, partitionAware) : undefined;
}

/**
 * Whether the command provably never started: the supervisor recorded an exit but no start. This happens if the agent
 * dies between checkpointing a launch and releasing it.
 */
export function neverStarted(
  termination: Pick<ContainerTermination, 'waitStatus' | 'startedAtMs' | 'finishedAtMs' | 'limitation'>,
): boolean {
  const { finishedAtMs, limitation, startedAtMs, waitStatus } = termination;
  return (
    waitStatus === undefined && limitation === undefined && startedAtMs === undefined && finishedAtMs !== undefined
  );
}

/** Returns the outcome of a task whose command never started. */
export function outcomeOfFailedLaunch(message: string, kill: KillIntent | undefined): TaskOutcome {
  if (kill === undefined)
    return {
      state: 'TASK_FAILED',
      source: 'SOURCE_AGENT',
      reason: 'REASON_CONTAINER_LAUNCH_FAILED',
      message: `Failed to launch container: ${message}`,
    };
  if (kill.cause === 'MAX_COMPLETION_TIME')
    return {
      state: 'TASK_FAILED',
      source: 'SOURCE_AGENT',
      reason: 'REASON_MAX_COMPLETION_TIME_REACHED',
      message: 'The maximum completion time was reached before the command was started',
    };
  return {
    state: 'TASK_KILLED',
    source: 'SOURCE_AGENT',
    reason: 'REASON_TASK_KILLED_DURING_LAUNCH',
    message: withCause('Killed before delivery to the executor', kill.message),
  };
}

/** Returns the outcome for a task whose user does not exist. Mesos drops a task when it cannot chown the sandbox. */
export function outcomeOfUnknownUser(message: string, partitionAware: boolean): TaskOutcome {
  return {
    state: droppedOrLostState(partitionAware),
    source: 'SOURCE_AGENT',
    reason: 'REASON_EXECUTOR_TERMINATED',
    message: `Failed to create executor directory: ${message}`,
  };
}

/**
 * Returns the outcome of a task whose container has no exit record, because the host rebooted or the record was lost. A
 * task that was being killed is reported as killed.
 */
export function outcomeOfLostContainer(kill: KillIntent | undefined, rebooted: boolean): TaskOutcome {
  const cause = rebooted
    ? 'the host rebooted while the task was running'
    : 'the container was not found during agent recovery';
  const message = `Abnormal executor termination: ${cause}`;
  if (kill === undefined)
    return { state: 'TASK_FAILED', source: 'SOURCE_AGENT', reason: 'REASON_EXECUTOR_TERMINATED', message };
  if (kill.cause === 'MAX_COMPLETION_TIME')
    return { state: 'TASK_FAILED', source: 'SOURCE_AGENT', reason: 'REASON_MAX_COMPLETION_TIME_REACHED', message };
  return { state: 'TASK_KILLED', source: 'SOURCE_AGENT', reason: 'REASON_EXECUTOR_TERMINATED', message };
}

/** Returns the state of a task that never ran. Only partition-aware schedulers understand TASK_DROPPED. */
export function droppedOrLostState(partitionAware: boolean): 'TASK_DROPPED' | 'TASK_LOST' {
  return partitionAware ? 'TASK_DROPPED' : 'TASK_LOST';
}
