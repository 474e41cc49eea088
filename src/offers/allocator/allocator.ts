/**
 * The allocator interface. The allocator decides which free resources are offered to which framework under which role.
 * It is pure and synchronous, and the master core calls it inside `step`, so the two are always consistent. It sends
 * nothing: `allocate` returns the offers to make. See src/wire/proto/DESIGN.md#allocation-runs.
 *
 * Quantities have the units of `Resources`. Times are monotonic milliseconds.
 */

import type { Instant } from '../../base/clock.js';
import type { Rejection } from '../../base/rejection.js';
import type * as wire from '../../wire/gen/allocator.js';
import type * as mesos from '../../wire/gen/mesos.js';
import type * as scheduler from '../../wire/gen/scheduler.js';
import type { OfferBudget } from '../../wire/offer-budget.js';
import type { OfferRequestReport, OfferRequestUpdate } from '../../wire/offer-requests.js';
import type { AllocatorClaims, ClaimRescind } from '../claims/types.js';
import type { ExplainMasterState, ExplainQuery, ExplainResult, IncrementalExplain } from '../explain/types.js';
import type { Resources } from '../resources/resources.js';
import type { AllocatorSharing } from '../sharing/types.js';
import type { DeclineRecord } from './refuse-filters.js';

export interface AllocatorOptions {
  /** Seed for the random sorters and the agent shuffle. */
  readonly seed: number;
  /** Minimum resource sets, of which an offer must contain at least one. Default: cpus 0.01 or mem 32 (MB). */
  readonly minAllocatable: readonly Resources[];
  readonly roleSorter: 'drf' | 'random';
  readonly frameworkSorter: 'drf' | 'random';
  readonly excludedResourceNames: ReadonlySet<string>;
  readonly filterGpuResources: boolean;
  /** Maximum fraction of each of an agent's unreserved scalars in one offer. Unlimited if undefined. */
  readonly maxOfferFraction?: number | undefined;
  /** Maximum outstanding offers per framework, across all its roles. Unlimited if undefined. */
  readonly maxOffersPerFramework?: number | undefined;
  /** The master's fault domain. Agents in other regions are offered only to REGION_AWARE frameworks. */
  readonly domain?: mesos.DomainInfo | undefined;
}

/** An agent's Mesos capabilities, plus TEAMS if it can enforce team policies on tasks. */
export type AgentCapabilitySet = ReadonlySet<mesos.AgentInfo_Capability_Type | 'TEAMS'>;

/** The allocator's view of a framework. It reads `info.capabilities` and `info.roles` or `info.role`. */
export interface AllocatorFramework {
  readonly id: string;
  readonly info: mesos.FrameworkInfo;
  readonly suppressedRoles: ReadonlySet<string>;
  readonly offerConstraints?: scheduler.OfferConstraints | undefined;
  /** False while the framework is disconnected. */
  readonly active: boolean;
}

export interface AllocatorAgent {
  readonly id: string;
  readonly info: mesos.AgentInfo;
  readonly capabilities: AgentCapabilitySet;
  readonly total: Resources;
  /** Resources already in use on a re-registering agent, by framework id, with `allocation_info`. */
  readonly used: ReadonlyMap<string, Resources>;
}

/** An offer to make: resources of one agent for one framework under one role. */
export interface OfferDecision {
  readonly frameworkId: string;
  readonly agentId: string;
  readonly role: string;
  /** The resources, tagged with allocation_info.role. */
  readonly resources: Resources;
  /** Set if the offer contains resources that are held for a claim: whole pieces, or a part to use until then. */
  readonly claim?: 'ready' | 'backfill';
  /** The part of `resources` that is lent from unused quota guarantees. Only borrower tasks may use it. */
  readonly lent?: Resources | undefined;
  /** The offer request that the offer counts against. */
  readonly requestId?: number | undefined;
}

/** The report on an update of offer requests. */
export interface ReportDecision {
  readonly frameworkId: string;
  readonly report: OfferRequestReport;
}

/** An inverse offer to make, asking a framework to vacate an agent before maintenance. */
export interface InverseOfferDecision {
  readonly frameworkId: string;
  readonly agentId: string;
  readonly unavailability: mesos.Unavailability;
}

/** Framework responses to inverse offers, by agent id. Includes every agent with scheduled maintenance. */
export type InverseOfferStatuses = ReadonlyMap<string, readonly wire.InverseOfferStatus[]>;

export interface AllocationResult {
  readonly offers: readonly OfferDecision[];
  /** Inverse offers to make. Only the last slice of a run returns any. */
  readonly inverseOffers: readonly InverseOfferDecision[];
  /** Offers that claims need back. The caller rescinds them after it has made `offers`. */
  readonly rescinds?: readonly ClaimRescind[];
  /** True if the budget ran out before the run finished. Call `allocate` again with the same arguments. */
  readonly more: boolean;
  /** True if the run has finished before the searches of offer requests. The next run, over any agents, continues them. */
  readonly hasSearches?: boolean;
}

export interface AllocatorLending {
  /** Sets whether the framework's offers in the role may include resources lent from other roles' unused guarantees. */
  setBorrowing(frameworkId: string, role: string, borrows: boolean): void;
  /** Records that a borrower has taken (1) or released (-1) its role-tagged resources. */
  countBorrower(resources: Resources, sign: 1 | -1): void;
  /**
   * Whether lent resources must be reclaimed, because the free resources no longer cover the quota guarantees that are
   * excluded from lending.
   */
  readonly isDue: boolean;
  /** Whether `lent` includes a resource whose loans must be recalled. */
  includesDue(lent: Resources): boolean;
  /** Selects, in the given order, the borrowers to preempt for a recall. `terminating` counts as already released. */
  selectDue<B>(borrowers: Iterable<B>, resourcesOf: (borrower: B) => Resources, terminating: Resources): B[];
}

/** Offer requests (docs/reference/protocol.md#offer-requests). Any run serves updates, and one over all agents also standing requests. */
export interface AllocatorRequests {
  /** Returns why the updates, which are for different roles, cannot be applied. */
  check(frameworkId: string, updates: readonly OfferRequestUpdate[]): Rejection | undefined;
  /** Applies an update that has passed `check`. The role gets only requested offers until `untilMs`. */
  update(frameworkId: string, update: OfferRequestUpdate, untilMs: number): void;
  /** Whether the role gets only requested offers. */
  has(frameworkId: string, role: string): boolean;
  /** Returns the reports that are due. Send them after the offers that `allocate` has returned so far. */
  takeReports(): readonly ReportDecision[];
  /** Running totals: the agents that runs and searches have examined, and the far cheaper steps in the index by load. */
  readonly work: { readonly agentsExamined: number; readonly indexSteps: number };
}

export interface Allocator {
  readonly requests: AllocatorRequests;
  readonly claims: AllocatorClaims;
  readonly lending: AllocatorLending;
  readonly sharing: AllocatorSharing;

  addFramework(framework: AllocatorFramework, used: ReadonlyMap<string, Resources>): void;
  /** Removes a framework. Its offers and allocations must be recovered first. */
  removeFramework(frameworkId: string): void;
  /** Deactivates a disconnected framework in all sorters and clears its filters. Its allocations remain. */
  deactivateFramework(frameworkId: string): void;
  activateFramework(frameworkId: string): void;
  updateFramework(framework: AllocatorFramework): void;

  addAgent(agent: AllocatorAgent): void;
  removeAgent(agentId: string): void;
  updateAgent(
    agentId: string,
    change: {
      readonly total?: Resources;
      readonly info?: mesos.AgentInfo;
      readonly capabilities?: AgentCapabilitySet;
    },
  ): void;
  activateAgent(agentId: string): void;
  deactivateAgent(agentId: string): void;
  /**
   * Sets the agent's maintenance window, or clears it with undefined. Discards the agent's outstanding inverse offers,
   * responses and inverse offer filters.
   */
  updateUnavailability(agentId: string, unavailability: mesos.Unavailability | undefined): void;
  /** Records the framework's response to an inverse offer. Without `answer`, the inverse offer was rescinded. */
  updateInverseOffer(
    frameworkId: string,
    agentId: string,
    answer?: { readonly status: wire.InverseOfferStatus; readonly untilMs: number | undefined },
  ): void;
  inverseOfferStatuses(): InverseOfferStatuses;
  /** Restricts offers to agents with these lower-case hostnames. Null allows all agents. */
  updateWhitelist(hostnames: ReadonlySet<string> | null): void;
  /** Sets the top-level roles that, with their descendants, are offered only agents with the capability TEAMS. */
  updateTeams(names: ReadonlySet<string>): void;

  /** Marks offered resources as allocated after a launch is accepted. */
  transitionOfferedToAllocated(agentId: string, resources: Resources): void;
  /** Records resources that are in use without a preceding offer, such as those of re-registered tasks. */
  addAllocated(frameworkId: string, agentId: string, resources: Resources): void;
  /**
   * Applies the speculative operations of an ACCEPT: replaces `from` with `to` in the framework's allocation and the
   * agent's total.
   */
  updateAllocation(frameworkId: string, agentId: string, from: Resources, to: Resources): void;
  /**
   * Applies an operator API operation: replaces the free, untagged resources `from` with `to` in the agent's total. If
   * `from` is not entirely free, returns `conflict` and changes nothing; the caller must rescind offers first.
   */
  updateAvailable(agentId: string, from: Resources, to: Resources): Rejection | undefined;
  /**
   * Releases resources. `allocated` is true if they were in use, and false if only offered. `refuse` installs a filter
   * that blocks offers of any subset of `resources` to this framework and role on this agent until `refuse.untilMs`.
   * `refuse.decline` is stored only for `explain`. With `requestId`, the filter applies only to that offer request.
   */
  recoverResources(recovered: {
    readonly frameworkId: string;
    readonly agentId: string;
    readonly resources: Resources;
    readonly allocated: boolean;
    readonly requestId?: number | undefined;
    readonly refuse?: { readonly untilMs: number; readonly decline?: DeclineRecord | undefined } | undefined;
  }): void;

  /**
   * Must be called once per `OfferDecision` when the offer is no longer outstanding, for any reason. Returns true if
   * the framework dropped below its offer limit, so the next run may offer to it. A caller that uses claims must pass
   * `offer`, and must call this before it reports the offer's launches and returns the rest.
   */
  offerEnded(frameworkId: string, offer?: { readonly agentId: string; readonly resources: Resources }): boolean;
  /**
   * Whether another framework that has no offers would receive some of this offer's resources if they were free.
   * Ignores quota headroom. `counts` restricts the frameworks and roles that are considered.
   */
  isAwaited(
    offer: { readonly frameworkId: string; readonly agentId: string; readonly resources: Resources },
    nowMs: number,
    counts?: (frameworkId: string, role: string) => boolean,
  ): boolean;

  /** Stops offers for `roles`. An empty list means all of the framework's roles. */
  suppressRoles(frameworkId: string, roles: readonly string[]): void;
  /** Resumes offers for `roles` and clears their filters. An empty list means all of the framework's roles. */
  reviveRoles(frameworkId: string, roles: readonly string[]): void;
  /**
   * Limits the framework's offers in a role until `untilMs`. Meanwhile, it gets the least allocated agents first.
   * Returns whether that has begun, changed or ended a limit.
   */
  setOfferBudget(frameworkId: string, budget: OfferBudget, untilMs: number): boolean;
  /** Sets or clears back-pressure, which pauses new offers to the framework (src/DESIGN.md#back-pressure). */
  setBackPressure(frameworkId: string, on: boolean): void;

  updateWeights(weights: ReadonlyMap<string, number>): void;
  updateQuota(
    role: string,
    quota: { readonly guarantees: ReadonlyMap<string, number>; readonly limits: ReadonlyMap<string, number> },
  ): void;
  pause(): void;
  resume(): void;

  /**
   * Runs an allocation over `agentIds`, or all agents if undefined, and charges the returned offers. Filters that
   * expired by `nowMs` are dropped. `budget` limits the agent-framework pairs examined in this call; an offer costs a
   * few hundred, and the current agent is always finished. While `more` is true, each call continues the same run
   * over the `agentIds` of its first call.
   */
  allocate(agentIds: ReadonlySet<string> | undefined, nowMs: number, budget?: number): AllocationResult;

  /** Explains why resources are not being offered. `masterState` supplies state that only the caller has. Read-only. */
  explain(query: ExplainQuery, now: Instant, masterState?: ExplainMasterState): ExplainResult;
  /**
   * Incremental form of `explain`. Any other method may be called between slices. `masterState` is queried live in each
   * slice.
   */
  explainInSlices(query: ExplainQuery, now: Instant, masterState?: ExplainMasterState): IncrementalExplain;

  /** Returns a copy of the allocator's state for views, metrics and tests. */
  snapshot(): AllocatorSnapshot;
  /** Returns every role that is in use or configured, and its ancestors, parents first. O(roles). */
  roles(): readonly RoleUsage[];
  /** Returns the cluster's total scalar resources by name, in natural units (cores, MB). */
  totals(): ReadonlyMap<string, number>;
  /** Returns the unreserved, non-revocable part of `totals` that no task uses, including offered resources. */
  unused(): ReadonlyMap<string, number>;
  /** Number of allocation runs started. */
  readonly allocationRuns: number;
}

/** Resource usage of a role and its descendants. Amounts are scalars by name, in natural units (cores, MB). */
export interface RoleUsage {
  readonly name: string;
  readonly weight: number;
  /** Number of frameworks that are subscribed to exactly this role or hold resources under it. */
  readonly frameworks: number;
  readonly allocated: ReadonlyMap<string, number>;
  readonly offered: ReadonlyMap<string, number>;
  /** Resources that are held for claims or kept for frameworks, and are not on offer. */
  readonly held: ReadonlyMap<string, number>;
  /** Resources reserved for the role and its descendants on all agents. */
  readonly reserved: ReadonlyMap<string, number>;
  /** The largest allocated fraction of any cluster scalar, from 0 to 1, unweighted. */
  readonly dominantShare: number;
  /**
   * The fraction of the cluster that the role's weight entitles it to among active siblings. Undefined if the role is
   * inactive.
   */
  readonly fairShare: number | undefined;
  /** The part of `fairShare` for each of the role's own active frameworks. Undefined if it has none. */
  readonly frameworkFairShare?: number | undefined;
  /** Quota consumption: unreserved resources in use, plus all reservations. */
  readonly consumed: ReadonlyMap<string, number>;
  /** The unreserved, non-revocable part of `offered` and `held`, which counts against quota. */
  readonly offeredQuota: ReadonlyMap<string, number>;
  /**
   * `lent` is how much of the role's guarantee is lent out. `borrowed` is how much the role's tasks have borrowed and
   * may have to return. Both are undefined if nothing is lent.
   */
  readonly lent?: ReadonlyMap<string, number> | undefined;
  readonly borrowed?: ReadonlyMap<string, number>;
  /** The quota guarantee, if one is set. */
  readonly guarantee: ReadonlyMap<string, number> | undefined;
  readonly limit: ReadonlyMap<string, number> | undefined;
}

export interface AllocatorSnapshot {
  readonly agents: ReadonlyMap<
    string,
    {
      readonly total: Resources;
      readonly offeredOrAllocated: Resources;
      readonly available: Resources;
      readonly active: boolean;
    }
  >;
  readonly roles: ReadonlyMap<
    string,
    {
      readonly weight: number;
      readonly dominantShare: number;
      readonly frameworkIds: readonly string[];
      readonly activeFilters: number;
    }
  >;
  readonly allocationRuns: number;
  readonly activeFilters: number;
  /** Frameworks that have no offers at all, and want offers for a role in which they have no refuse filters. */
  readonly waitingFrameworks: ReadonlySet<string>;
}
