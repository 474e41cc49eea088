/**
 * One allocation run (src/wire/proto/DESIGN.md#allocation-runs). Stage 1 satisfies quota guarantees, and stage 2
 * distributes the rest by fair share. Each decision is charged to the ledger immediately, so the next one sees the new
 * shares.
 *
 * A run can be split into time slices between agents. All its inputs other than the ledger (agent order, time,
 * headroom) are fixed or stored here, so the offers do not depend on where it is split. Stage 1 decisions are held
 * until stage 2 has visited the agent, which gives one offer per agent, framework and role.
 */
import type { Random } from '../../base/random.js';
import { Resources } from '../resources/resources.js';
import type { OfferDecision } from './allocator.js';
import type { AgentState, FrameworkRoleClient, RequestMatcher, RoleNode } from './allocator-state.js';
import {
  findAgentClientMismatch,
  findOfferBlocker,
  isQuotaResource,
  type OfferContext,
  resourcesVisibleToClient,
} from './eligibility.js';
import type { Ledger } from './ledger.js';
import { isAllocatable, type MinAllocatable } from './min-allocatable.js';
import { type FractionContext, limitToOfferFraction } from './offer-fraction.js';
import { CategorizedQuantitiesBuffer } from './quantities.js';
import type { AllocationRunQuotaState } from './quota-run.js';
import type { RoleOrder } from './role-order.js';
import { CONSTANT_RANDOM, shrinkQuotaResources, shrinkScalars } from './shrink.js';
import type { SorterRandom } from './weighted-draw.js';

export interface RunContext {
  readonly ledger: Ledger;
  readonly roleOrder: RoleOrder;
  readonly minimum: MinAllocatable;
  readonly random: Random;
  /** Undefined if no sorter is random. */
  readonly sorterRandom: SorterRandom | undefined;
  readonly maxOfferFraction: number | undefined;
}

/** Number of skipped sorter slots that cost as much as one budget unit, the check of one agent-client pair. */
const SKIPS_PER_COST_UNIT = 32;

/** Number of stage 1 guarantee checks that cost as much as one agent-client pair. */
const ROLES_PER_COST_UNIT = 8;

/** Approximate cost of first computing an agent's `traits`, in agent-client pairs. */
const TRAITS_COST = 30;

/** Approximate cost of an offer, in agent-client pairs. Most of it is the caller building the message. */
const OFFER_COST = 200;

/** Number of offer requests that an offer is compared with at the cost of one agent-client pair. */
const REQUESTS_PER_COST_UNIT = 16;

/**
 * A search passes over a framework that takes ordinary offers and has this many unanswered. If it is ahead in the
 * fair-share order, it would otherwise take every agent that the search finds. Ordinary runs still serve it.
 */
const MAX_OFFERS_AHEAD_OF_SEARCH = 128;

export class AllocationRun {
  readonly #agentSlots: Int32Array;
  #stage: 1 | 2;
  #position = 0;
  #cost = 0;
  /** Whether the agent that is being visited may match an offer request. */
  #servesRequests = false;
  #isSearch = false;
  #offers: OfferDecision[] = [];
  /** Offer decisions not yet returned to the caller: agent slot -> client slot -> tagged resources. */
  readonly #held = new Map<number, Map<number, Resources>>();
  /** The lent resources in each client's offer decision, for the agent that is being visited. */
  readonly #lent = new Map<FrameworkRoleClient, Resources>();
  readonly #offeredShared = new Map<number, Resources>();
  readonly #offerAmounts: CategorizedQuantitiesBuffer;
  readonly #guaranteed: CategorizedQuantitiesBuffer;
  readonly #offerContext: OfferContext;
  readonly #fractionContext: FractionContext;

  /** @param quota Undefined if no role has quota. */
  constructor(
    private readonly context: RunContext,
    agentSlots: Int32Array,
    private quota: AllocationRunQuotaState | undefined,
  ) {
    this.#agentSlots = agentSlots;
    this.#stage = quota?.hasUnsatisfied === true ? 1 : 2;
    this.#offerAmounts = new CategorizedQuantitiesBuffer(context.ledger.names);
    this.#guaranteed = new CategorizedQuantitiesBuffer(context.ledger.names);
    const { filters, names } = context.ledger;
    this.#offerContext = { minimum: context.minimum, filters };
    const { maxOfferFraction, minimum, random } = context;
    this.#fractionContext = { maxOfferFraction, minimum, names, random };
    shuffleSlots(agentSlots, context.random);
  }

  /**
   * Runs one slice of about `budget` agent-client pairs, where an offer costs `OFFER_COST`. Returns the offers and
   * whether the run is complete.
   */
  step(budget: number): { readonly offers: readonly OfferDecision[]; readonly done: boolean } {
    this.#cost = 0;
    this.#offers = [];
    while (!this.#isDone && this.#cost < budget) this.#visitNext();
    return { offers: this.#offers, done: this.#isDone };
  }

  /** Takes an agent that the search of an offer request has found through both stages. This adds to `offers` and `cost`. */
  visit(agent: AgentState): void {
    this.#servesRequests = true;
    this.#isSearch = true;
    this.context.sorterRandom?.beginVisit();
    this.#serveGuarantees(agent);
    this.#serveFairShare(agent);
    this.#flush(agent);
  }

  get offers(): readonly OfferDecision[] {
    return this.#offers;
  }

  get cost(): number {
    return this.#cost;
  }

  /** Returns what quota allows in a requested offer, by name index. Undefined if no role has quota. */
  allowanceOf({ borrows, role }: FrameworkRoleClient): Float64Array | undefined {
    return this.quota?.allowance(role, borrows);
  }

  /** Replaces the quota state for the remaining slices. */
  takeQuota(quota: AllocationRunQuotaState | undefined): void {
    this.quota = quota;
  }

  /**
   * Releases the held stage 1 decisions for an agent or framework that was removed or changed. Returns whether there
   * were any.
   */
  dropHeld(which: { readonly agentSlot?: number; readonly frameworkId?: string }): boolean {
    const { ledger } = this.context;
    let isDropped = false;
    for (const agentSlot of which.agentSlot === undefined ? [...this.#held.keys()] : [which.agentSlot]) {
      const agent = ledger.agents[agentSlot];
      const ofAgent = this.#held.get(agentSlot);
      if (agent === undefined || ofAgent === undefined) continue;
      for (const [clientSlot, tagged] of ofAgent) {
        const client = ledger.clients[clientSlot];
        if (client === undefined) continue;
        if (which.frameworkId !== undefined && which.frameworkId !== client.frameworkId) continue;
        ofAgent.delete(clientSlot);
        ledger.release(agent, client, tagged, false);
        ledger.countOffer(client.frameworkId, -1);
        isDropped = true;
      }
      if (ofAgent.size === 0) this.#held.delete(agentSlot);
    }
    return isDropped;
  }

  get #isDone(): boolean {
    return this.#stage === 2 && this.#position >= this.#agentSlots.length;
  }

  #visitNext(): void {
    if (this.#position >= this.#agentSlots.length) {
      this.#stage = 2;
      this.#position = 0;
      shuffleSlots(this.#agentSlots, this.context.random);
      return;
    }
    const agent = this.context.ledger.agents[this.#agentSlots[this.#position++] ?? -1];
    this.#cost++;
    if (agent === undefined) return;
    this.context.ledger.agentVisits++;
    this.#servesRequests = agent.changedAt > this.context.ledger.changes.swept;
    if (agent.active && agent.whitelisted) {
      this.context.sorterRandom?.beginVisit();
      if (!agent.isDescribed) this.#cost += TRAITS_COST;
      if (this.#stage === 1) this.#serveGuarantees(agent);
      else this.#serveFairShare(agent);
    }
    if (this.#stage === 2 && this.#held.size > 0) this.#flush(agent);
  }

  #flush(agent: AgentState): void {
    const ofAgent = this.#held.get(agent.slot);
    if (ofAgent === undefined) return;
    this.#held.delete(agent.slot);
    for (const [clientSlot, resources] of ofAgent) {
      const client = this.context.ledger.clients[clientSlot];
      if (client !== undefined) this.#emit(agent, client, resources);
    }
  }

  #emit(agent: AgentState, client: FrameworkRoleClient, resources: Resources, requestId?: number): void {
    this.#cost += OFFER_COST;
    const decision = {
      frameworkId: client.frameworkId,
      agentId: agent.id,
      role: client.role.path,
      resources,
      requestId,
    };
    const lent = client.borrows ? this.#lent.get(client) : undefined;
    if (lent !== undefined) this.#lent.delete(client);
    this.#offers.push(lent === undefined ? decision : { ...decision, lent });
  }

  // Stage 1.

  #serveGuarantees(agent: AgentState): void {
    const { quota } = this;
    if (quota === undefined || !quota.hasUnsatisfied || agent.available.isEmpty) return;
    const { roleOrder } = this.context;
    roleOrder.begin();
    for (let role = roleOrder.next(); role !== undefined; role = roleOrder.next()) {
      this.#cost += 1 / ROLES_PER_COST_UNIT;
      this.#serveGuaranteeOf(agent, role, quota);
      if (agent.available.isEmpty) return;
    }
  }

  #serveGuaranteeOf(agent: AgentState, role: RoleNode, quota: AllocationRunQuotaState): void {
    let wanted = quota.findWanted(role);
    if (wanted === undefined) return;
    const order = role.clientOrder;
    order.begin();
    for (let slot = order.next(); slot >= 0; slot = order.next()) {
      if (!this.#mayOffer(agent, slot)) continue;
      const client = this.context.ledger.clients[slot];
      const visible = client === undefined ? undefined : this.#visibleOrSkip(agent, client);
      if (client === undefined || visible === undefined) continue;
      if (client.requests === undefined) this.#offerGuarantee(agent, client, visible, { wanted, quota });
      else if (this.#hasAnyOf(visible, wanted)) this.#offerRequested(agent, client, client.requests, visible);
      wanted = quota.findWanted(role);
      if (wanted === undefined || agent.available.isEmpty) return;
    }
  }

  #hasAnyOf(visible: Resources, wanted: Float64Array): boolean {
    const { quotaScalars } = this.#offerAmounts.take(visible);
    return wanted.some((milli, index) => milli > 0 && quotaScalars.get(index) > 0);
  }

  #offerGuarantee(
    agent: AgentState,
    client: FrameworkRoleClient,
    visible: Resources,
    { wanted, quota }: { readonly wanted: Float64Array; readonly quota: AllocationRunQuotaState },
  ): void {
    const { ledger, random } = this.context;
    const quotaResources = this.#withinFraction(agent, client, visible).filter(isQuotaResource);
    const guaranteed = shrinkScalars(quotaResources, wanted, ledger.names, random);
    if (guaranteed.isEmpty) return;
    const limits = quota.remainingLimits(client.role);
    this.#guaranteed.take(guaranteed);
    for (let i = 0; i < limits.length; i++) limits[i] = (limits[i] ?? 0) - this.#guaranteed.all.get(i);
    const additional = shrinkScalars(
      quotaResources.subtract(guaranteed),
      quota.boundByHeadroom(limits),
      ledger.names,
      random,
    );
    const role = client.role.path;
    const others = visible.filter(
      (entry) =>
        !isQuotaResource(entry) && (entry.kind.reservations.length === 0 || entry.kind.reservationRole === role),
    );
    const offer = guaranteed.add(additional).add(others);
    if (findOfferBlocker(agent, client, offer, this.#offerContext) !== undefined) return;
    this.#commit(agent, client, offer, true);
    quota.onOffered(this.#offerAmounts.take(offer).quotaScalars, 1);
  }

  // Stage 2.

  #serveFairShare(agent: AgentState): void {
    if (agent.available.isEmpty) return;
    const { ledger, roleOrder, minimum } = this.context;
    if (!this.#servesRequests && agent.skipsAll(ledger.openClients) && !this.#held.has(agent.slot)) return;
    const isPlain = this.quota !== undefined && agent.traits(minimum).isPlain;
    if (isPlain && this.quota?.isSpent === true) return;
    roleOrder.begin();
    for (let role = roleOrder.next(); role !== undefined; role = roleOrder.next()) {
      this.#cost += role.clientOrder.length / SKIPS_PER_COST_UNIT;
      if (isPlain && this.quota?.isExhausted(role) === true) continue;
      this.#serveRole(agent, role);
      if (agent.available.isEmpty) return;
    }
  }

  #serveRole(agent: AgentState, role: RoleNode): void {
    const { clients } = this.context.ledger;
    const order = role.clientOrder;
    order.begin();
    for (let slot = order.next(); slot >= 0; slot = order.next()) {
      if (agent.isSkipped(slot) || !this.#mayOffer(agent, slot)) continue;
      const client = clients[slot];
      const visible = client === undefined ? undefined : this.#visibleOrSkip(agent, client);
      if (client === undefined || visible === undefined) continue;
      if (client.requests === undefined) this.#offerShare(agent, client, visible);
      else this.#offerRequested(agent, client, client.requests, visible);
      if (agent.available.isEmpty) return;
    }
  }

  #offerShare(agent: AgentState, client: FrameworkRoleClient, visible: Resources): void {
    const offer = this.#withinQuota(client, this.#withinFraction(agent, client, visible), client.borrows);
    if (offer !== visible && findOfferBlocker(agent, client, offer, this.#offerContext) !== undefined) return;
    const ordinary = client.borrows ? this.#withinQuota(client, offer, false) : offer;
    if (ordinary !== offer) this.#lent.set(client, offer.subtract(ordinary).allocatedTo(client.role.path));
    this.#commit(agent, client, offer, this.#held.has(agent.slot));
    this.quota?.onOffered(this.#offerAmounts.take(offer).quotaScalars, 2);
  }

  #withinQuota(client: FrameworkRoleClient, visible: Resources, borrows: boolean): Resources {
    const { quota } = this;
    if (quota === undefined) return visible;
    const { ledger, random } = this.context;
    const target = quota.shareAllowance(client.role, borrows);
    return shrinkQuotaResources(visible, target, ledger.names, random);
  }

  // Helpers shared by both stages.

  /** Offers at once what both stages would, if that matches a request. A request's minimum applies to the whole offer. */
  #offerRequested(agent: AgentState, client: FrameworkRoleClient, requests: RequestMatcher, visible: Resources): void {
    const { ledger, minimum } = this.context;
    const { quota } = this;
    const within = (resources: Resources, borrows: boolean) =>
      quota ? shrinkQuotaResources(resources, quota.allowance(client.role, borrows), ledger.names) : resources;
    // The search has tested the same offer, so no choice among disks may be random.
    const fraction = { ...this.#fractionContext, random: CONSTANT_RANDOM };
    const offer = within(limitToOfferFraction(fraction, { agent, client }, visible, Resources.empty), client.borrows);
    if (!isAllocatable(offer, client.minAllocatable ?? minimum)) return;
    this.#cost += requests.size / REQUESTS_PER_COST_UNIT;
    const request = requests.match(agent, offer);
    if (request === undefined) return;
    request.count--;
    const ordinary = client.borrows ? within(offer, false) : offer;
    if (ordinary !== offer) this.#lent.set(client, offer.subtract(ordinary).allocatedTo(client.role.path));
    ledger.charge(agent, client, offer);
    ledger.countOffer(client.frameworkId, 1);
    this.#emit(agent, client, offer.allocatedTo(client.role.path), requests.isBudget ? undefined : request.id);
    quota?.onOffered(this.#offerAmounts.take(offer).quotaScalars, 1);
  }

  /** Whether the client is below its offer limit, or has a stage 1 offer on this agent that may still grow. */
  #mayOffer(agent: AgentState, clientSlot: number): boolean {
    return this.context.ledger.isOpen(clientSlot) || this.#held.get(agent.slot)?.has(clientSlot) === true;
  }

  /** Applies `maxOfferFraction`, including what stage 1 already assigned. */
  #withinFraction(agent: AgentState, client: FrameworkRoleClient, visible: Resources): Resources {
    const held = this.#held.get(agent.slot)?.get(client.slot) ?? Resources.empty;
    return limitToOfferFraction(this.#fractionContext, { agent, client }, visible, held);
  }

  /**
   * Returns the agent's free resources that are visible to the client. If none can be offered, sets the client's skip
   * bit and returns undefined.
   */
  #visibleOrSkip(agent: AgentState, client: FrameworkRoleClient): Resources | undefined {
    this.#cost++;
    const traits = agent.traits(this.context.minimum);
    if (client.requests !== undefined) {
      const isEligible = this.#servesRequests && findAgentClientMismatch(agent, client) === undefined;
      return isEligible ? resourcesVisibleToClient(agent, client, traits, undefined) : undefined;
    }
    if (agent.keptFor?.includes(client) === true) return undefined;
    const unanswered = this.#isSearch ? (this.context.ledger.frameworks.get(client.frameworkId)?.offers ?? 0) : 0;
    if (unanswered >= MAX_OFFERS_AHEAD_OF_SEARCH) return undefined;
    let visible: Resources | undefined;
    if (findAgentClientMismatch(agent, client) === undefined) {
      const offeredShared = traits.hasShared ? this.#offeredShared.get(agent.slot) : undefined;
      visible = resourcesVisibleToClient(agent, client, traits, offeredShared);
      if (findOfferBlocker(agent, client, visible, this.#offerContext) === undefined) return visible;
    }
    // Shared volumes can be offered again in the next run, so this result cannot be cached.
    if (!traits.hasShared) agent.markSkipped(client);
    return undefined;
  }

  #commit(agent: AgentState, client: FrameworkRoleClient, offer: Resources, hold: boolean): void {
    const { ledger, minimum } = this.context;
    if (agent.traits(minimum).hasShared) this.#noteShared(agent, offer);
    ledger.charge(agent, client, offer);
    const tagged = offer.allocatedTo(client.role.path);
    if (!hold) {
      ledger.countOffer(client.frameworkId, 1);
      this.#emit(agent, client, tagged);
      return;
    }
    const ofAgent = this.#held.get(agent.slot) ?? new Map<number, Resources>();
    this.#held.set(agent.slot, ofAgent);
    const before = ofAgent.get(client.slot);
    if (before === undefined) ledger.countOffer(client.frameworkId, 1);
    ofAgent.set(client.slot, before === undefined ? tagged : before.add(tagged));
  }

  #noteShared(agent: AgentState, offer: Resources): void {
    const offered = this.#offeredShared.get(agent.slot) ?? Resources.empty;
    this.#offeredShared.set(agent.slot, offered.add(offer.shared()));
  }
}

function shuffleSlots(slots: Int32Array, random: Random): void {
  for (let i = slots.length - 1; i > 0; i--) {
    const j = Math.floor(random.next() * (i + 1));
    const held = slots[i] ?? 0;
    slots[i] = slots[j] ?? 0;
    slots[j] = held;
  }
}

/** Returns the slots of agents with free resources, sorted so that the order of `agentIds` has no effect. */
export function candidateSlots(
  { agentOfId, freeAgents }: Ledger,
  agentIds: ReadonlySet<string> | undefined,
): Int32Array {
  const slots = new Int32Array(agentIds?.size ?? freeAgents.size);
  if (agentIds === undefined) {
    freeAgents.copyTo(slots);
    return slots;
  }
  let count = 0;
  for (const id of agentIds) {
    const slot = agentOfId.get(id)?.slot ?? -1;
    if (slot >= 0 && freeAgents.has(slot)) slots[count++] = slot;
  }
  return slots.subarray(0, count).sort();
}
