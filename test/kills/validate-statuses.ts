/** Pure functions that check that a task got exactly one terminal update, and that it matches what really happened. */
import { TERMINAL_STATES } from '../harness/api.mjs';
import type { TaskLog } from './task-logs.js';

/** The part of a TaskStatus that says what happened. */
export interface ReceivedStatus {
  readonly state: string;
  readonly reason?: string | undefined;
  readonly message?: string | undefined;
  /** Identical in every resend of the update. */
  readonly uuid?: string | undefined;
}

export interface Evidence {
  readonly taskId: string;
  /** The received updates in order of arrival, including duplicates. */
  readonly statuses: readonly ReceivedStatus[];
  readonly taskLog: TaskLog;
  /** Whether the scheduler sent a KILL. */
  readonly wasKilled: boolean;
  /** Whether the test killed a process of the task's container. */
  readonly wasProcessKilled: boolean;
  /** Whether a launcher or Docker Engine was disrupted after the task was launched. */
  readonly wasRuntimeDisrupted: boolean;
}

/** Returns a description of each violation. */
export function validateStatuses(evidence: Evidence): readonly string[] {
  const distinct = deduplicate(evidence.statuses);
  const first = distinct.findIndex(({ state }) => TERMINAL_STATES.has(state));
  const end = distinct[first];
  const violations = [
    ...(evidence.taskLog.starts > 1 ? [`ran ${evidence.taskLog.starts} times`] : []),
    ...(end === undefined ? ['has no terminal update'] : []),
    ...(end !== undefined && distinct.length > first + 1 ? ['has an update after its terminal update'] : []),
    ...(end === undefined ? [] : validateTerminalStatus(end, evidence)),
  ];
  return violations.map((violation) => `${evidence.taskId} ${violation}: ${describe(evidence)}`);
}

const RECONCILIATION = 'REASON_RECONCILIATION';

/**
 * Removes duplicate updates. An update is resent until it is acknowledged, and again if the acknowledgement was lost
 * with an agent. Reconciliation responses that repeat a known state or report TASK_UNKNOWN are dropped too.
 */
function deduplicate(statuses: readonly ReceivedStatus[]): readonly ReceivedStatus[] {
  const known = new Set<string>();
  return statuses.filter(({ reason, state, uuid }) => {
    const key = reason === RECONCILIATION ? state : (uuid ?? `${state} ${reason}`);
    const isNew = !known.has(key) && !(reason === RECONCILIATION && state === 'TASK_UNKNOWN');
    known.add(key).add(state);
    return isNew;
  });
}

function validateTerminalStatus(
  end: ReceivedStatus,
  { taskLog, wasRuntimeDisrupted, wasKilled, wasProcessKilled }: Evidence,
): readonly string[] {
  const claim = (isTrue: boolean, what: string) => (isTrue ? [] : [`is ${end.state}, but ${what}`]);
  const { message = '', reason, state } = end;
  const status = /(?:exited with status|code) (\d+)$/.exec(message)?.[1];
  if (state === 'TASK_FINISHED') return claim(taskLog.end === 0, 'did not exit with 0');
  if (state === 'TASK_KILLED') return claim(wasKilled, 'no kill was requested');
  // The agent died before it had checkpointed its id, so it restarted as a new agent.
  const isOfLostAgent = state === 'TASK_LOST' && reason === 'REASON_AGENT_REMOVED';
  if (state === 'TASK_DROPPED' || isOfLostAgent) return claim(taskLog.starts === 0, 'has started');
  if (state !== 'TASK_FAILED') return claim(false, 'that state is never expected');
  // Docker reports a SIGKILL from outside as this exit status.
  if (status === '137') return claim(wasProcessKilled, 'was not killed');
  if (status !== undefined) return claim(taskLog.end === Number(status), `did not exit with ${status}`);
  if (reason !== 'REASON_CONTAINER_LAUNCH_FAILED') return claim(wasProcessKilled, 'was not killed');
  if (taskLog.end !== undefined) return claim(false, 'ran to completion');
  return claim(wasProcessKilled || wasRuntimeDisrupted, 'its launch was not disrupted');
}

function describe({ taskId: _named, statuses, ...details }: Evidence): string {
  const received = statuses.map(({ state, reason, message }) => [state, reason, message].filter(Boolean).join(' '));
  return JSON.stringify({ received, ...details });
}
