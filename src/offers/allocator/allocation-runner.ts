/** Takes each allocation run through its phases, in slices: expired filters, claims, keeps, searches and the agents. */

import type { ClaimTable } from '../claims/claim-table.js';
import type { SetAsideLedger } from '../set-aside.js';
import type { Sharing } from '../sharing/sharing.js';
import { AllocationRun, candidateSlots, type RunContext } from './allocation-run.js';
import type { AllocationResult } from './allocator.js';
import type { InverseOffers } from './inverse-offers.js';
import { AllocationRunQuotaState } from './quota-run.js';
import type { RequestTable } from './requests/request-table.js';

/** Approximate cost of removing an expired filter from its heap, list and bucket, in agent-client pairs. */
const FILTER_EXPIRY_COST = 8;

/** While the searches of offer requests fill every slice, the run continues once in this many slices. */
const MAX_SEARCH_SLICES = 16;

export class AllocationRunner {
  #run: AllocationRun | undefined;
  /** True from a run's first call, including the slices that expire filters and serve claims before `#run` exists. */
  #isRunOpen = false;
  /** Agents covered by the current run. Undefined means all. */
  #runAgentIds: ReadonlySet<string> | undefined;
  /** Whether the run's quota state must be recomputed before the next slice. */
  isQuotaStale = false;
  runs = 0;
  #searchSlices = 0;

  constructor(
    private readonly context: RunContext,
    private readonly setAside: SetAsideLedger,
    private readonly claims: ClaimTable,
    private readonly sharing: Sharing,
    private readonly requests: RequestTable,
    private readonly inverseOffers: InverseOffers,
  ) {}

  /** See `Allocator.allocate`. */
  step(agentIds: ReadonlySet<string> | undefined, nowMs: number, budget: number): AllocationResult {
    if (!this.#isRunOpen) this.#runAgentIds = agentIds;
    this.#isRunOpen = true;
    const limit = Math.max(1, budget);
    if (this.#run === undefined && !this.#dropExpiredFilters(nowMs, limit))
      return { offers: [], inverseOffers: [], more: true };
    if (this.sharing.fill(nowMs)) this.isQuotaStale = true;
    const isFirst = this.#run === undefined;
    const isPassDone = !isFirst || this.claims.isIdle || this.claims.step(this.#runAgentIds, nowMs, limit);
    if (this.claims.fill() || this.setAside.hasFreed) this.isQuotaStale = true;
    if (isFirst && isPassDone) {
      this.sharing.keeps.serve(nowMs);
      this.#runAgentIds = this.setAside.takeRunAgents(this.#runAgentIds);
    }
    // The review of a claim examines every agent, and requests must not wait for that.
    const result = isPassDone
      ? this.#runSlice(nowMs, limit)
      : { offers: this.#search(limit).offers, inverseOffers: [], more: true };
    const { offers, rescinds } = this.setAside.takeDecisions();
    if (offers.length + rescinds.length === 0) return result;
    return { ...result, offers: [...offers, ...result.offers], rescinds };
  }

  #runSlice(nowMs: number, limit: number): AllocationResult {
    this.requests.expire(nowMs);
    this.#run ??= this.#startRun();
    const found = this.#search(limit);
    if (this.#run === undefined) return this.#finishRun(found.offers, nowMs);
    // The run waits for searches that are making offers, because its order ignores which agents they prefer.
    const isSearching = found.offers.length > 0 && this.requests.hasSearches;
    if (isSearching && ++this.#searchSlices % MAX_SEARCH_SLICES !== 0)
      return { offers: found.offers, inverseOffers: [], more: true };
    if (this.isQuotaStale) this.#run.takeQuota(this.quotaState());
    this.isQuotaStale = false;
    const slice = this.#run.step(Math.max(limit / 4, limit - found.cost));
    const offers = found.offers.concat(slice.offers);
    return slice.done ? this.#finishRun(offers, nowMs) : { offers, inverseOffers: [], more: true };
  }

  #search(limit: number): { readonly offers: AllocationResult['offers']; readonly cost: number } {
    if (!this.requests.hasSearches) return { offers: [], cost: 0 };
    const run = new AllocationRun(this.context, new Int32Array(0), this.quotaState());
    const cost = this.requests.search(run, limit);
    if (run.offers.length > 0) this.isQuotaStale = true;
    return { offers: run.offers, cost };
  }

  #finishRun(offers: AllocationResult['offers'], nowMs: number): AllocationResult {
    const inverseOffers = this.inverseOffers.decide(this.context.ledger, this.#runAgentIds, nowMs);
    this.#run = undefined;
    this.#runAgentIds = undefined;
    this.#isRunOpen = false;
    return { offers, inverseOffers, more: false, ...(this.requests.hasSearches && { hasSearches: true }) };
  }

  /** Returns undefined if there is no agent to visit. Such a run still counts, and still makes inverse offers. */
  #startRun(): AllocationRun | undefined {
    this.runs++;
    if (this.#runAgentIds === undefined) this.requests.sweep();
    this.isQuotaStale = false;
    if (this.context.ledger.freeAgents.size === 0) return undefined;
    // The sweep covers all agents for the clients with requests.
    const isSwept = this.#runAgentIds === undefined && !this.requests.isEmpty;
    if (isSwept && this.context.ledger.openClients.every((word) => word === 0)) return undefined;
    return new AllocationRun(this.context, candidateSlots(this.context.ledger, this.#runAgentIds), this.quotaState());
  }

  /**
   * Releases the current run's held decisions that a change affects. Pass `{}` to release all of them when a role's
   * consumption grows other than by offers, since that may use up a quota limit.
   */
  dropHeld(which: { readonly agentSlot?: number; readonly frameworkId?: string }): void {
    if (this.#run?.dropHeld(which) === true) this.isQuotaStale = true;
  }

  quotaState(): AllocationRunQuotaState | undefined {
    return this.context.ledger.tree.quota.isEmpty ? undefined : new AllocationRunQuotaState(this.context.ledger);
  }

  /** Removes expired filters within the work budget `limit`. Returns whether all were removed. */
  #dropExpiredFilters(nowMs: number, limit: number): boolean {
    const { agents, filters } = this.context.ledger;
    const maxFilters = Math.ceil(limit / FILTER_EXPIRY_COST);
    const isDone = filters.expire(nowMs, (client, agent) => agents[agent]?.clearSkipped(client), maxFilters);
    return isDone && this.requests.expireFilters(nowMs, maxFilters);
  }
}
