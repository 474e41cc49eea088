/**
 * Query and result types of `explain`. The codes are a closed, stable set; message texts may change. The extension API
 * uses the same structures (mesoctl/api.proto, `Why`). Amounts are in natural units (cores, MB), and times are Unix
 * milliseconds.
 */
import type { Instant } from '../../base/clock.js';
import type * as mesos from '../../wire/gen/mesos.js';
import type * as scheduler from '../../wire/gen/scheduler.js';
import type { Resources } from '../resources/resources.js';

/** Reasons why resources are not offered, in the order in which the allocator checks them. */
export type ExplainReasonCode =
  // The state of the cluster or the framework, which rules out all agents.
  | 'NO_AGENTS'
  | 'PAUSED'
  | 'NOT_SUBSCRIBED'
  | 'BACKPRESSURE'
  /** The framework has reached its limit of outstanding offers. */
  | 'OFFER_LIMIT'
  | 'SUPPRESSED'
  // The state of an agent, regardless of its free resources.
  | 'UNREACHABLE'
  | 'DEACTIVATED'
  | 'DRAINING'
  | 'MAINTENANCE'
  /** The agent's machine has run out of a system resource that every task needs. */
  | 'FULL'
  /** The agent is inactive in the allocator, and the master reports no reason. */
  | 'INACTIVE'
  | 'WHITELIST'
  // A mismatch between an agent and a framework.
  | 'CAPABILITY'
  | 'REGION'
  | 'CONSTRAINT'
  // The agent's resources.
  | 'TOO_SMALL'
  | 'RESERVED'
  /** An offer is limited to a fraction of the agent's resources. */
  | 'OFFER_FRACTION'
  | 'IN_USE'
  | 'OFFERED'
  /** The resources are held for a claim, or kept for another framework. */
  | 'CLAIMED'
  // The role's quota.
  | 'QUOTA_LIMIT'
  | 'HEADROOM'
  // The offer that would be made.
  | 'BELOW_MINIMUM'
  | 'FILTERED'
  | 'NOT_REQUESTED'
  | 'DRF_ORDER'
  /** Nothing blocks the resources; the next run offers them. */
  | 'AVAILABLE';

export interface ExplainQuery {
  readonly frameworkId?: string | undefined;
  /** Restricts the query to this role and its descendants. */
  readonly role?: string | undefined;
  /** Restricts the query to this agent. Without a framework or role, it covers all frameworks. */
  readonly agentId?: string | undefined;
  /**
   * Resources that a single offer must contain. Empty matches any offer. A SCALAR with the name of a ranges or set
   * resource requests that many arbitrary elements.
   */
  readonly wanted: Resources;
  /** Overrides the offer constraints that the framework subscribed with. */
  readonly constraints?: scheduler.OfferConstraints_RoleConstraints | undefined;
  /** Whether the task has resource limits above its requests, which not every agent supports. */
  readonly hasLimits?: boolean | undefined;
  /** Maximum number of agents or frameworks to list individually. */
  readonly listed?: number | undefined;
  /** Restricts the result to what the caller may view. Undefined if it may view the whole cluster. */
  readonly viewer?: ExplainViewer | undefined;
}

/** What a restricted caller may view. The result names no other role or framework. */
export interface ExplainViewer {
  seesRole(role: string): boolean;
  seesQuota(role: string): boolean;
  /** Whether the caller may view the framework's offers and resources in that role. */
  seesOffer(client: { readonly frameworkId: string; readonly role: string }): boolean;
}

/** The shortfall of one resource: the amounts requested, available (`has`) and missing (`lacks`). */
export interface ResourceShortfall {
  readonly name: string;
  readonly wanted: number;
  readonly has: number;
  readonly lacks: number;
  /** QUOTA_LIMIT: the limit, and how much of it is consumed. */
  readonly limit?: number | undefined;
  readonly consumed?: number | undefined;
}

/** A framework or role that ties up resources through tasks, an offer, a claim, a reservation or a guarantee. */
export interface ResourceHolder {
  readonly frameworkId?: string | undefined;
  readonly frameworkName?: string | undefined;
  readonly role: string;
  readonly resources: Resources;
  /** IN_USE: the part of `resources` that custom executors without tasks hold. Undefined if there is none. */
  readonly idle?: Resources | undefined;
  /** The name of the workload whose claim holds the resources. */
  readonly claimName?: string | undefined;
  /** Set if the resources are kept for the replacement of a task, or collected in the framework's turn. */
  readonly keptFor?: 'replacement' | 'turn' | undefined;
  /** Set if the resources are in an outstanding offer. */
  readonly offerId?: string | undefined;
  readonly sinceUnixMs?: number | undefined;
  /** Time at which the offer expires unconditionally. */
  readonly untilUnixMs?: number | undefined;
  /** Time of the next check whether to rescind the offer for a framework that has none. */
  readonly heldUntilUnixMs?: number | undefined;
}

/** A position in the fair-share order: the dominant share, including offers, and the weight that divides it. */
export interface ShareRank {
  /** The role at the level that decides the order. Undefined when comparing frameworks within one role. */
  readonly role: string | undefined;
  readonly frameworkId: string;
  readonly frameworkName?: string | undefined;
  readonly share: number;
  readonly weight: number;
}

/** The structured data of a reason. `code` determines which fields are set (see the table in docs/reference/extension-api.md). */
export interface ReasonDetail {
  readonly code: ExplainReasonCode;
  readonly shortages?: readonly ResourceShortfall[] | undefined;
  readonly holders?: readonly ResourceHolder[] | undefined;
  /**
   * QUOTA_LIMIT: the role that has the limit. SUPPRESSED, NOT_SUBSCRIBED, BACKPRESSURE, OFFER_LIMIT: the affected role.
   */
  readonly role?: string | undefined;
  readonly sinceUnixMs?: number | undefined;
  readonly untilUnixMs?: number | undefined;
  /** For IN_USE, the names of the missing resources for which the role's guarantee is on loan. */
  readonly lent?: readonly string[] | undefined;
  /** FILTERED: the offer that was declined. */
  readonly offerId?: string | undefined;
  /** CONSTRAINT: the required value and the agent's actual value. */
  readonly constraint?: string | undefined;
  /** CAPABILITY: the missing capability. `lackedBy` names the side that is missing it. */
  readonly capability?: string | undefined;
  readonly lackedBy?: 'framework' | 'agent' | undefined;
  /** State of the unavailable agent or the unsubscribed framework. */
  readonly state?: string | undefined;
  /** TOO_SMALL: revocable resources were requested, but the agent has none. */
  readonly hasNoRevocable?: boolean | undefined;
  /** REGION: the agent's region, which differs from `masterRegion`. */
  readonly region?: string | undefined;
  readonly masterRegion?: string | undefined;
  /** DRF_ORDER: the frameworks that are served earlier, in order. `own` is the queried framework's position. */
  readonly ahead?: readonly ShareRank[] | undefined;
  readonly own?: ShareRank | undefined;
  /** Whether the queried framework competes with batch work, and so gets turns. */
  readonly getsTurns?: boolean | undefined;
  /** Whether the queried framework itself holds the offer. */
  readonly isOwn?: boolean | undefined;
  /** AVAILABLE, or OFFERED with `isOwn`: the resource without which no task can start, if the offer has none of it. */
  readonly absentResource?: 'CPUs' | 'memory' | undefined;
  /** OFFERED with `isOwn`: the offer has what is kept for the framework, so it gets no other offer for the agent. */
  readonly isKept?: boolean | undefined;
  /** DRF_ORDER: the sorter is weighted random, so there is no fixed order. */
  readonly isDrawn?: boolean | undefined;
  /** OFFER_LIMIT: the framework's outstanding offers across all roles. `sinceUnixMs` is the time of the oldest. */
  readonly outstanding?: number | undefined;
  readonly maxOffers?: number | undefined;
  /** OFFER_FRACTION: the maximum fraction of an agent's resources in one offer. */
  readonly fraction?: number | undefined;
}

export interface ExplainReason extends ReasonDetail {
  readonly message: string;
  /** Number of agents for which this is the first blocking reason. */
  readonly agents: number;
  /** For a query about one agent: the number of framework-role pairs with this reason. */
  readonly frameworks?: number | undefined;
  readonly bestAgentId?: string | undefined;
  readonly bestHostname?: string | undefined;
  /** Free resources on the best agent that are visible to the queried framework. */
  readonly bestAvailable?: Resources | undefined;
  /** Further reasons that would block the best agent once this one is resolved. */
  readonly behind: readonly ExplainReasonCode[];
}

/** The result for one agent or, in a query about a single agent, for one framework under one role. */
export interface ExplainEntry {
  readonly agentId: string;
  readonly hostname?: string | undefined;
  readonly frameworkId?: string | undefined;
  readonly frameworkName?: string | undefined;
  readonly role?: string | undefined;
  readonly code: ExplainReasonCode;
  readonly message: string;
  readonly behind: readonly ExplainReasonCode[];
}

export interface ExplainResult {
  /** A one-sentence summary that includes the relevant numbers. */
  readonly summary: string;
  /** The recommended next step, as a sentence. `commands` carry it out. */
  readonly firstStep: string;
  readonly commands: readonly string[];
  /** The reasons, most important first. Never empty. */
  readonly reasons: readonly ExplainReason[];
  /** Up to `listed` individual results, closest to an offer first. */
  readonly findings: readonly ExplainEntry[];
  /** Number of agents considered. */
  readonly agents: number;
  /** Number of agents that nothing blocks from being offered. */
  readonly available: number;
}

/** A reason, known only to the master, why an agent is not offered. */
export interface AgentBlocker {
  readonly code: 'UNREACHABLE' | 'DEACTIVATED' | 'DRAINING' | 'MAINTENANCE' | 'FULL';
  /**
   * Refines `code`. UNREACHABLE may be DISCONNECTED, or RECOVERED (not re-registered since the last election). DRAINING
   * may be DRAINED. For FULL, the exhausted resource.
   */
  readonly state?: string | undefined;
  readonly sinceUnixMs?: number | undefined;
  readonly untilUnixMs?: number | undefined;
}

export interface AbsentAgent extends AgentBlocker {
  readonly id: string;
  readonly hostname: string | undefined;
}

/**
 * Master state that the allocator does not have. The caller supplies it so that `explain` stays pure. Lookups are O(1),
 * except for the iterables.
 */
export interface ExplainMasterState {
  findFrameworkName(frameworkId: string): string | undefined;
  /** Returns ACTIVE, DISCONNECTED, RECOVERED, REMOVING or COMPLETED, or undefined for an unknown framework. */
  findFrameworkState(
    frameworkId: string,
  ): { readonly state: string; readonly sinceUnixMs: number | undefined } | undefined;
  /** Returns why the master keeps the agent out of offers, or undefined if it does not. */
  findAgentBlocker(agentId: string): AgentBlocker | undefined;
  supportsLimits(agentId: string): boolean;
  offersOn(agentId: string): Iterable<{
    readonly id: string;
    readonly frameworkId: string;
    readonly role: string;
    readonly resources: Resources;
    readonly madeAtUnixMs: number;
    /** Time at which the offer expires unconditionally. */
    readonly expiresAtUnixMs?: number | undefined;
    /** Time of the next check whether another framework is waiting for this unused offer. */
    readonly holdCheckAtUnixMs?: number | undefined;
  }>;
  /** Returns the resources, with allocation_info, of each custom executor of the framework that has no tasks there. */
  idleExecutorResources(agentId: string, frameworkId: string): readonly Resources[];
  /** Returns the creation time of the framework's oldest outstanding offer. */
  findOldestOffer(frameworkId: string): number | undefined;
  /** Returns the agents that the allocator does not track. */
  absentAgents(): Iterable<AbsentAgent>;
  /** Converts the offer number stored in a filter to an offer id. */
  offerIdOf(offer: number): string;
  readonly domain?: mesos.DomainInfo | undefined;
}

/**
 * An incremental `explain` computation; each `next` does a small slice of work. Pass the current time if the allocator
 * may have changed since the last slice, and undefined otherwise.
 */
export type IncrementalExplain = Generator<undefined, ExplainResult, Instant | undefined>;

/** The default for callers that have no master state. */
export const NO_MASTER_STATE: ExplainMasterState = {
  findFrameworkName: () => undefined,
  findFrameworkState: () => undefined,
  findAgentBlocker: () => undefined,
  supportsLimits: () => true,
  offersOn: () => [],
  idleExecutorResources: () => [],
  findOldestOffer: () => undefined,
  absentAgents: () => [],
  offerIdOf: (offer) => `O${offer}`,
};
