/** The limits of claims, and the task labels that holding and preemption read. Any framework may set the labels. */
import type * as mesos from './gen/mesos.js';

/** An integer from 1 to 100. A task without a valid value has the default priority. */
export const PRIORITY_LABEL = 'mesoctl.priority';
/** `true` allows the master to kill the task for a claim. */
export const PREEMPTIBLE_LABEL = 'mesoctl.preemptible';
/**
 * A task label. `true` lets a preemptible command task without persistent volumes use the unused guarantees of other
 * roles.
 */
export const BORROWS_LABEL = 'mesoctl.borrows';
/** The tasks of a framework that have the same value are preempted together or not at all. */
export const GANG_LABEL = 'mesoctl.gang';
/** The seconds after its launch by which a task without `max_completion_time` should terminate. It is not enforced. */
export const EXPECTED_SECONDS_LABEL = 'mesoctl.expected_seconds';
/** The exclusive upper bound of that label, and of a time limit that is raised later. */
export const MAX_TIME_LIMIT_SECONDS = 1e9;
/** `true` means that a claim must not wait for the task to finish, and that it is replaced if it does. */
export const LONG_RUNNING_LABEL = 'mesoctl.long_running';

/** The text attribute of an offer that contains resources held for its framework's claim: `ready` or `backfill`. */
export const CLAIM_OFFER_ATTRIBUTE = 'mesoctl.claim';

/**
 * Prefix of offer attributes such as `mesoctl.lent.gpus`. The value is the amount of that resource that is guaranteed
 * to other roles but unused. Tasks with `BORROWS_LABEL` may use it in addition to the offer's resources.
 */
export const LENT_ATTRIBUTE_PREFIX = 'mesoctl.lent.';
/**
 * A framework label. `true` means that the framework gets resources back with CLAIM calls, so other roles may borrow
 * its unused guarantees even while it wants offers.
 */
export const RECLAIMS_LABEL = 'mesoctl.reclaims';

export const PRIORITY = { min: 1, default: 50, max: 100 } as const;

export const CLAIM_LIMITS = {
  claims: 1000,
  claimsPerRole: 16,
  pieces: 1000,
  resources: 16,
  excludedAgents: 10_000,
  taskPriorities: 10_000,
  nameChars: 255,
} as const;

/**
 * How long later work may overtake a claim, which a stream of it would otherwise starve. After this time, the allocator
 * prefers the claim to younger ones with a lower share, and the built-in scheduler throttles the runs behind it.
 */
export const CLAIM_OVERTAKE_MS = 600_000;

/** Returns a task's `max_completion_time` if the agent enforces it. A custom executor may ignore it, and 0 means none. */
export function enforcedTimeLimitMs({ executor, max_completion_time: limit }: mesos.TaskInfo): number | undefined {
  if (limit === undefined || executor?.command !== undefined) return undefined;
  return Number(limit.nanoseconds) / 1e6 || undefined;
}

/** Explains `ChosenAgent.kept`. */
export const KEPT_TEXT = "kept for the replacement of a task, or for another framework's turn";
