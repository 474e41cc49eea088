/**
 * Assigns each entity a severity and a one- or two-word reason, by the rules in src/views/model/DESIGN.md#severity.
 * Pure. Time-dependent rules return `dueAt`, so the caller does not need to re-evaluate them earlier.
 */

import { findProcessEnd } from '../../../client/task-exit.js';
import { isImageDownloadMessage } from '../../../wire/download-progress.js';
import type * as api from '../../../wire/gen/mesoctl-api.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { OVERDUE_THRESHOLD_SECONDS, offerOverdueAt } from '../../../wire/overdue.js';
import { isDroppedAtLaunch, isStarting, isTaskFailure } from '../../../wire/task-state.js';
import type { Severity } from '../rows.js';

export { isStarting, isTaskFailure };

export interface HealthAssessment {
  readonly severity: Severity;
  /** Scripts select on these values in --json output and with `why=` filters, so do not reword them. */
  readonly note: string;
}

export interface TimedHealthAssessment extends HealthAssessment {
  /** When to re-evaluate, in Unix seconds. Undefined if the result changes only when the entity does. */
  readonly dueAt: number | undefined;
}

/** Fraction of its quota limit at which a role is flagged as near the limit. */
const NEAR_LIMIT = 0.85;

export const SEVERITIES: readonly Severity[] = ['bad', 'unknown', 'waiting', 'normal'];
const RANK: Readonly<Record<Severity, number>> = { bad: 0, unknown: 1, waiting: 2, normal: 3 };

/** Returns the sort rank of a severity, where 0 is the most severe. */
export function severityRank(severity: Severity): number {
  return RANK[severity];
}

const NORMAL: TimedHealthAssessment = { severity: 'normal', note: '', dueAt: undefined };

const AGENT_HEALTH: Readonly<Record<api.Agent_State, HealthAssessment>> = {
  UNKNOWN: { severity: 'unknown', note: 'unknown state' },
  ACTIVE: NORMAL,
  DISCONNECTED: { severity: 'unknown', note: 'link lost' },
  UNREACHABLE: { severity: 'unknown', note: 'silent' },
  RECOVERED: { severity: 'waiting', note: 'not back' },
  DRAINING: { severity: 'waiting', note: 'draining' },
  DRAINED: { severity: 'waiting', note: 'drained' },
  DEACTIVATED: { severity: 'waiting', note: 'deactivated' },
};

export function assessAgentHealth({ full, silent_since, state, stuck }: api.Agent): HealthAssessment {
  if (silent_since !== undefined) return { severity: 'bad', note: 'not responding' };
  if (full !== undefined) return { severity: 'bad', note: stuck ? 'launches hang' : 'no room' };
  return AGENT_HEALTH[state];
}

/** Returns the agent's display state. FULL and STUCK are not wire states, because older clients would not recognize them. */
export function agentStateName({ full, state, stuck }: api.Agent): string {
  if (stuck === true) return 'STUCK';
  return full === undefined ? state : 'FULL';
}

const FRAMEWORK_HEALTH: Readonly<Record<api.Framework_State, HealthAssessment>> = {
  UNKNOWN: { severity: 'unknown', note: 'unknown state' },
  ACTIVE: NORMAL,
  DISCONNECTED: { severity: 'bad', note: 'disconnected' },
  RECOVERED: { severity: 'waiting', note: 'not back' },
  REMOVING: { severity: 'waiting', note: 'removing' },
  COMPLETED: NORMAL,
};

export function assessFrameworkHealth({
  state,
  back_pressured,
  deactivated,
  detached,
}: api.Framework): HealthAssessment {
  // `task launch --detach` deliberately leaves its framework disconnected, including after a master failover.
  if ((state === 'DISCONNECTED' || state === 'RECOVERED') && detached === true) return NORMAL;
  if (deactivated === true) return { severity: 'bad', note: 'driver aborted' };
  if (state === 'ACTIVE' && back_pressured === true) return { severity: 'waiting', note: 'reads slowly' };
  return FRAMEWORK_HEALTH[state];
}

const GONE: ReadonlySet<mesos.TaskState> = new Set<mesos.TaskState>([
  'TASK_UNREACHABLE',
  'TASK_GONE',
  'TASK_GONE_BY_OPERATOR',
  'TASK_UNKNOWN',
]);

/** Whether the cluster killed the task to free its resources or its agent, without a request of its framework. */
export function isEvicted(task: api.Task): boolean {
  // The master decodes the reason on demand, so test the state first.
  if (task.state !== 'TASK_KILLED') return false;
  return task.reason === 'REASON_CONTAINER_PREEMPTED' || task.reason === 'REASON_AGENT_DRAINING';
}

export function assessTaskHealth(task: api.Task, now: number): TimedHealthAssessment {
  const { state } = task;
  if (isTaskFailure(task)) return { severity: 'bad', note: taskCauseLabel(task), dueAt: undefined };
  if (GONE.has(state)) return { severity: 'unknown', note: taskCauseLabel(task), dueAt: undefined };
  if (isEvicted(task)) return { ...NORMAL, note: taskCauseLabel(task) };
  if (state === 'TASK_KILLING') return { severity: 'waiting', note: 'killing', dueAt: undefined };
  if (isStarting(state)) return assessStartingTask(task, now);
  if (state === 'TASK_RUNNING' && task.healthy === false)
    return { severity: 'bad', note: 'unhealthy', dueAt: undefined };
  return NORMAL;
}

/**
 * Flags a task that is slow to start. Measures from the launch, if known, so that STARTING does not reset the timer.
 */
function assessStartingTask(task: api.Task, now: number): TimedHealthAssessment {
  const begun = task.launched_at ?? task.since;
  if (begun === undefined) return NORMAL;
  const dueAt = begun + OVERDUE_THRESHOLD_SECONDS;
  if (now < dueAt) return { ...NORMAL, dueAt };
  return {
    severity: 'waiting',
    note: isImageDownloadMessage(task.message) ? 'image' : 'not started',
    dueAt: undefined,
  };
}

/** Labels for the status reasons that take precedence over the process's exit status. */
const CAUSES: Readonly<Partial<Record<mesos.TaskStatus_Reason, string>>> = {
  REASON_CONTAINER_LIMITATION_MEMORY: 'OOM',
  REASON_CONTAINER_LIMITATION_DISK: 'disk limit',
  REASON_CONTAINER_LIMITATION: 'over limit',
  REASON_CONTAINER_PREEMPTED: 'preempted',
  REASON_CONTAINER_UPDATE_FAILED: 'update',
  REASON_MAX_COMPLETION_TIME_REACHED: 'time limit',
  REASON_EXECUTOR_REGISTRATION_TIMEOUT: 'executor',
  REASON_EXECUTOR_REREGISTRATION_TIMEOUT: 'executor',
  REASON_FRAMEWORK_REMOVED: 'framework',
  REASON_GC_ERROR: 'agent',
  REASON_INVALID_FRAMEWORKID: 'framework',
  REASON_INVALID_OFFERS: 'offer',
  REASON_IO_SWITCHBOARD_EXITED: 'agent',
  REASON_MASTER_DISCONNECTED: 'master',
  REASON_RESOURCES_UNKNOWN: 'resources',
  REASON_AGENT_DISCONNECTED: 'agent',
  REASON_AGENT_DRAINING: 'draining',
  REASON_AGENT_REMOVED: 'agent',
  REASON_AGENT_REMOVED_BY_OPERATOR: 'agent',
  REASON_AGENT_RESTARTED: 'agent',
  REASON_AGENT_UNKNOWN: 'agent',
  REASON_TASK_KILLED_DURING_LAUNCH: 'killed',
  REASON_TASK_GROUP_INVALID: 'invalid',
  REASON_TASK_GROUP_UNAUTHORIZED: 'not allowed',
  REASON_TASK_INVALID: 'invalid',
  REASON_TASK_UNAUTHORIZED: 'not allowed',
  REASON_TASK_UNKNOWN: 'unknown',
};

const CAUSE_OF_STATE: Readonly<Partial<Record<mesos.TaskState, string>>> = {
  TASK_FAILED: 'failed',
  TASK_ERROR: 'error',
  TASK_LOST: 'lost',
  TASK_DROPPED: 'dropped',
  TASK_UNREACHABLE: 'agent',
  TASK_GONE: 'agent',
  TASK_GONE_BY_OPERATOR: 'agent',
  TASK_UNKNOWN: 'unknown',
};

/** Returns a short label for why a task terminated or is unreachable: `OOM`, `exit 137`, `killed`, `files`, `agent`. */
export function taskCauseLabel(task: api.Task): string {
  const { reason, state } = task;
  if (state === 'TASK_KILLED' && isTaskFailure(task)) return 'unhealthy';
  if (reason === 'REASON_CONTAINER_LAUNCH_FAILED' || isDroppedAtLaunch(task)) return task.missing_input ?? 'launch';
  const cause = reason === undefined ? undefined : CAUSES[reason];
  return cause ?? processCause(task) ?? executorCause(reason) ?? CAUSE_OF_STATE[task.state] ?? '';
}

function processCause(task: api.Task): string | undefined {
  const end = findProcessEnd(task);
  if (end === undefined) return undefined;
  if (end.kind === 'exited') return `exit ${end.exitStatus}`;
  return end.signal === 9 ? 'killed' : `signal ${end.signal}`;
}

function executorCause(reason: mesos.TaskStatus_Reason | undefined): string | undefined {
  return reason === 'REASON_EXECUTOR_TERMINATED' || reason === 'REASON_EXECUTOR_UNREGISTERED' ? 'executor' : undefined;
}

export function assessOfferHealth(offer: api.Offer, now: number): TimedHealthAssessment {
  const dueAt = offerOverdueAt(offer);
  return now < dueAt ? { ...NORMAL, dueAt } : { severity: 'bad', note: 'held', dueAt: undefined };
}

/** Whether a role wants resources and its allocated plus offered resources are below its quota guarantee. */
export function isBelowGuarantee(role: api.Role): boolean {
  const { guarantee, fair_share = 0 } = role;
  // The fair share is 0 if no framework in the role or its descendants wants resources.
  if (guarantee === undefined || fair_share === 0) return false;
  const has = (name: keyof api.Amounts) => (role.allocated?.[name] ?? 0) + (role.offered?.[name] ?? 0);
  return AMOUNT_NAMES.some((name) => has(name) < (guarantee[name] ?? 0));
}

/**
 * Evaluates a role against its quota. `belowSince` is when `isBelowGuarantee` became true; undefined while it is false.
 */
export function assessRoleHealth(role: api.Role, belowSince: number | undefined, now: number): TimedHealthAssessment {
  if (isOverQuotaLimit(role)) return { severity: 'bad', note: 'over limit', dueAt: undefined };
  if (belowSince !== undefined) {
    const dueAt = belowSince + OVERDUE_THRESHOLD_SECONDS;
    return now < dueAt
      ? { severity: 'waiting', note: 'below guarantee', dueAt }
      : { severity: 'bad', note: 'starved', dueAt: undefined };
  }
  if (isNearLimit(role)) return { severity: 'waiting', note: 'near limit', dueAt: undefined };
  return NORMAL;
}

const AMOUNT_NAMES: readonly (keyof api.Amounts)[] = ['cpus', 'gpus', 'mem_mb', 'disk_mb'];

function isOverQuotaLimit({ allocated, limit }: api.Role): boolean {
  return AMOUNT_NAMES.some((name) => (allocated?.[name] ?? 0) > (limit?.[name] ?? Number.POSITIVE_INFINITY));
}

function isNearLimit({ allocated, limit }: api.Role): boolean {
  return AMOUNT_NAMES.some((name) => {
    const max = limit?.[name] ?? 0;
    return max > 0 && (allocated?.[name] ?? 0) >= NEAR_LIMIT * max;
  });
}
