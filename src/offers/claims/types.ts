/**
 * The allocator's interface for claims. A claim names the resources that a framework waits for. The allocator chooses
 * agents for it and holds their resources as they become free. Expiry and preemption are the caller's responsibility.
 */
import type * as scheduler from '../../wire/gen/scheduler.js';
import type { Resources } from '../resources/resources.js';

export interface ClaimKey {
  readonly frameworkId: string;
  readonly role: string;
  /** Distinguishes the claims of a framework in one role. Defaults to 0. */
  readonly id?: number | undefined;
}

export interface ClaimRequest extends ClaimKey {
  /** The name of the waiting work, for explanations. */
  readonly name?: string | undefined;
  /**
   * The resources of one piece, matched by name. It must not be empty. Ranges and sets request those exact elements. A
   * scalar with the name of such a resource (`ports:2`) requests any elements.
   */
  readonly piece: Resources;
  /** The number of pieces that the framework still waits for, at least 1. */
  readonly count: number;
  readonly together: boolean;
  /** Whether the pieces are for borrowers, and so may use lent resources. */
  readonly borrows?: boolean | undefined;
  readonly onePerAgent: boolean;
  /** Constraints that apply in addition to the framework's own offer constraints. */
  readonly constraints?: scheduler.OfferConstraints_RoleConstraints | undefined;
  readonly excludedAgentIds?: ReadonlySet<string> | undefined;
  /** The number of pieces that the framework has planned on each agent, by agent id. */
  readonly preferredAgents?: ReadonlyMap<string, number> | undefined;
  /** The position among the framework's claims in the role, from 0. Only a framework with its own plan sets it. */
  readonly position?: number | undefined;
  readonly isLongRunning?: boolean | undefined;
  /** Returns the resources of an agent's tasks that never finish. It is called during `allocate`. */
  readonly longRunningOn: (agentId: string) => Resources;
  /**
   * Returns an agent's executors, and its tasks that `longRunningOn` does not cover. It is called during `allocate`.
   */
  readonly usesOn: (agentId: string, nowMs: number) => readonly RunningUse[];
}

/** A task or an executor that a claim may wait for. */
export interface RunningUse {
  readonly frameworkId: string;
  readonly resources: Resources;
  /** The time since its launch. Infinity if that is unknown. */
  readonly ageMs: number;
  /** The time until its expected end. Infinity if it has none, and negative once it has passed. */
  readonly leftMs: number;
}

/** Why a claim is not served. */
export type ClaimBlocker =
  /** The framework is disconnected or has suppressed the role. */
  | 'INACTIVE'
  /** The eligible agents would be too few or too small even if they were empty. */
  | 'TOO_LARGE'
  /** The pieces would fit only if long-running tasks finished. */
  | 'LONG_RUNNING'
  /** The claim alone is larger than a limit of the role or of an ancestor. */
  | 'EXCEEDS_LIMIT'
  /** The claim and the role's present use together are larger than a limit. */
  | 'QUOTA_LIMIT'
  /** The claim needs resources that are set aside for the guarantees of other roles. */
  | 'HEADROOM'
  | 'FAIR_SHARE'
  /** Other claims hold the agents or the quota that this one needs. */
  | 'OTHER_CLAIMS';

export interface ClaimedAgent {
  readonly agentId: string;
  readonly pieces: number;
  /** The untagged resources that are held, including those on offer to the claimant. */
  readonly held: Resources;
  /** The amounts that tasks must still release, by name, in natural units. Empty if all pieces are free. */
  readonly missing: ReadonlyMap<string, number>;
  /** True if no task is in the way, but the missing resources are kept for a replacement or a framework's turn. */
  readonly isKept?: true;
  /** The number of `pieces` that a preemption plan has fixed on this agent. */
  readonly pinned: number;
}

export interface ClaimStatus extends ClaimKey {
  /**
   * - `pending`: no allocation run has examined the claim yet.
   * - `blocked`: nothing is held, and `blocker` says why.
   * - `holding`: agents are chosen, and tasks still use some of the resources or the quota that the claim needs.
   * - `ready`: all pieces on the chosen agents are free.
   * - `launched`: the framework has launched on the offered pieces.
   */
  readonly state: 'pending' | 'blocked' | 'holding' | 'ready' | 'launched';
  readonly blocker: ClaimBlocker | undefined;
  /** Why quota keeps a `holding` claim from holding resources that are free on its agents. */
  readonly quotaBlocker?: 'QUOTA_LIMIT' | 'HEADROOM' | undefined;
  /** With the blocker `QUOTA_LIMIT`, the names of the resources whose limits the claim would exceed. */
  readonly limitedResources?: readonly string[] | undefined;
  /** With the blocker `FAIR_SHARE`, whether only the framework is above its fair share, and not its role. */
  readonly isRoleWithinShare?: boolean | undefined;
  /** Whether a `holding` claim holds nothing, because it has timed out waiting for tasks with no known end. */
  readonly isPaused: boolean;
  /** The requested count minus the pieces that were just launched. */
  readonly remaining: number;
  readonly agents: readonly ClaimedAgent[];
}

/** A request to rescind the offers on an agent, and then to run an allocation for the agent. */
export interface ClaimRescind {
  readonly agentId: string;
  /** The framework and role whose offers stay. If undefined, all offers are rescinded. */
  readonly except?: ClaimKey | undefined;
  /** A framework that gets the default filter, as if it had declined. DRF might otherwise return the whole offer to it. */
  readonly declinedBy?: string | undefined;
}

export interface AllocatorClaims {
  /**
   * Adds, changes or repeats a claim for a role that the framework is subscribed to. The next run, over any agents,
   * reviews it. A claim keeps its agents and its age unless `piece`, `together` or `onePerAgent` changes.
   */
  set(request: ClaimRequest, nowMs: number): void;
  /** Ends a claim, if it exists. Removing the framework or its role also does. The caller should request a full run. */
  release(key: ClaimKey): void;
  status(key: ClaimKey): ClaimStatus | undefined;
  /** Returns the claim that an agent serves, and the untagged resources that are held there and not on offer. */
  heldOn(agentId: string): (ClaimKey & { readonly resources: Resources }) | undefined;
  /**
   * Returns how many pieces would fit on an agent if tasks released `freed`. Offered and held resources count as free.
   * Returns 0 if the claim may not use the agent.
   */
  countFitting(key: ClaimKey, agentId: string, freed: Resources): number;
  /** Returns the names of the resources that the agent would lack for one more piece than `countFitting` counts. */
  listLacking(key: ClaimKey, agentId: string, freed: Resources): readonly string[];
  /**
   * Returns how much a preemption plan may take beyond what its victims release, in thousandths. It names only the
   * resources of which other roles have unused guarantees.
   */
  spareHeadroom(key: ClaimKey): ReadonlyMap<string, number>;
  /**
   * Returns how much the claim may take without borrowing, by resource name, in thousandths. Lists only resources that
   * lending restricts and of which the role has no reservations, and none for a claim that borrows. Preempting a
   * borrower does not raise these amounts.
   */
  spareOrdinary(key: ClaimKey): ReadonlyMap<string, number>;
  /** Whether `pin` would succeed. */
  canPin(key: ClaimKey, pieces: ReadonlyMap<string, number>, victims: Resources): boolean;
  /**
   * Fixes agents for a preemption plan, in place of any earlier plan. `pieces` has the count for each agent id, and
   * `victims` is the role-tagged sum of the tasks to be killed. Pinned agents are held regardless of fair share, and
   * are neither replaced nor backfilled. Returns false and changes nothing if an agent is not eligible or quota
   * forbids the plan. An empty map removes the plan.
   */
  pin(key: ClaimKey, pieces: ReadonlyMap<string, number>, victims: Resources): boolean;
}
