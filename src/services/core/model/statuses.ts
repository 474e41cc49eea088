/** Classifies task status updates, independently of which master sent them. */

import { parseFailureCause } from '../../../wire/failure-cause.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { isTerminal } from '../../../wire/task-state.js';
import { agentLocalAddressesIn } from '../../placement/task/task-addresses.js';
import type { ContainerStatusDetails, FinalExit, Instance, TaskStatusDetails } from '../../records/instances.js';
import type { AppSpec } from '../../spec/app-spec.js';

type TaskStatusClass = 'starting' | 'running' | 'unreachable' | 'ended';

/**
 * TASK_LOST reasons after which the task may still be running. Excludes REASON_AGENT_REMOVED: a PARTITION_AWARE
 * framework gets it with TASK_LOST only if the agent has left permanently, for example after SIGUSR1.
 */
const MAY_COME_BACK: ReadonlySet<mesos.TaskStatus_Reason | undefined> = new Set<mesos.TaskStatus_Reason>([
  'REASON_RECONCILIATION',
  'REASON_AGENT_DISCONNECTED',
]);

export function classifyTaskStatus({
  state,
  reason,
}: Pick<ContainerStatusDetails, 'state' | 'reason'>): TaskStatusClass {
  if (state === 'TASK_UNREACHABLE') return 'unreachable';
  if (state === 'TASK_LOST' && MAY_COME_BACK.has(reason)) return 'unreachable';
  if (isTerminal(state) || state === 'TASK_UNKNOWN') return 'ended';
  return state === 'TASK_STAGING' || state === 'TASK_STARTING' ? 'starting' : 'running';
}

const EXTERNAL_STATES: ReadonlySet<mesos.TaskState> = new Set<mesos.TaskState>([
  'TASK_KILLED',
  'TASK_LOST',
  'TASK_GONE',
  'TASK_GONE_BY_OPERATOR',
  'TASK_UNKNOWN',
]);

const AGENT_REASONS: ReadonlySet<mesos.TaskStatus_Reason | undefined> = new Set<mesos.TaskStatus_Reason>([
  'REASON_AGENT_DRAINING',
  'REASON_AGENT_RESTARTED',
  'REASON_AGENT_DISCONNECTED',
  'REASON_AGENT_REMOVED',
]);

/** Whether the task itself caused its termination, so that an immediate restart would probably fail too. */
export function isCausedByTask({ state, reason }: mesos.TaskStatus): boolean {
  return !EXTERNAL_STATES.has(state) && !AGENT_REASONS.has(reason);
}

/**
 * Returns the instance's final outcome if its task has exited and the `restart` policy forbids a restart. Returns
 * undefined otherwise, including for a task that was killed, lost or never launched.
 */
export function finalOutcomeOf({ restart }: AppSpec, status: mesos.TaskStatus): FinalExit['outcome'] | undefined {
  if (restart === undefined || !isCausedByTask(status)) return undefined;
  if (status.state === 'TASK_FINISHED') return 'completed';
  const cause = parseFailureCause(status);
  const hasExited = status.state === 'TASK_FAILED' && cause !== 'launch' && cause !== 'docker-engine';
  return restart === 'never' && hasExited ? 'failed' : undefined;
}

const FAILURES: ReadonlySet<mesos.TaskState> = new Set<mesos.TaskState>([
  'TASK_FAILED',
  'TASK_ERROR',
  'TASK_LOST',
  'TASK_DROPPED',
  'TASK_GONE',
  'TASK_GONE_BY_OPERATOR',
  'TASK_UNKNOWN',
]);

/** Whether Marathon records this task state as the app's last failure. */
export function isFailure(state: mesos.TaskState): boolean {
  return FAILURES.has(state);
}

/**
 * Builds the task details from a status update. If the update has no usable timestamp, as in reconciliation, the launch
 * time is used.
 */
export function buildTaskStatusDetails(
  status: mesos.TaskStatus,
  { task: before, place }: Pick<Instance, 'task' | 'place'>,
  at: number,
): TaskStatusDetails {
  const { state, message, check_status, container_status, reason, timestamp } = status;
  const hasEventTime = reason !== 'REASON_RECONCILIATION' && timestamp !== undefined;
  const reportedAt = hasEventTime ? timestamp * 1000 : (place?.launchedAt ?? at);
  const isRunning = state === 'TASK_RUNNING';
  const addresses = container_status?.network_infos && addressesIn(container_status.network_infos);
  return {
    state,
    stagedAt: before?.stagedAt ?? reportedAt,
    startedAt: before?.startedAt ?? (isRunning ? reportedAt : undefined),
    addresses: addresses ?? before?.addresses ?? [],
    agentLocalAddresses: addresses === undefined ? before?.agentLocalAddresses : agentLocalAddressesIn(status),
    message,
    checkResult: check_status === undefined ? before?.checkResult : { ...check_status },
  };
}

function addressesIn(networks: readonly mesos.NetworkInfo[]): TaskStatusDetails['addresses'] {
  const addresses: TaskStatusDetails['addresses'][number][] = [];
  for (const { ip_addresses = [] } of networks)
    for (const { ip_address, protocol = 'IPv4' } of ip_addresses)
      if (ip_address !== undefined) addresses.push({ ipAddress: ip_address, protocol });
  // Copy the array to drop its unused capacity, which would waste memory in every instance.
  return addresses.slice();
}
