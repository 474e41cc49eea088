/**
 * Keeps the offer requests of all clients, and runs their searches in slices (../../DESIGN.md#offer-requests). A search
 * only chooses which agent is allocated next. allocation-run.ts decides which client gets it.
 */
import { assertPresent } from '../../../base/assert.js';
import { type Rejection, reject } from '../../../base/rejection.js';
import { OFFER_REQUEST_LIMITS, type OfferRequest, type OfferRequestUpdate } from '../../../wire/offer-requests.js';
import type { AllocationRun, RunContext } from '../allocation-run.js';
import type { AllocatorRequests, ReportDecision } from '../allocator.js';
import type { AgentState, FrameworkRoleClient } from '../allocator-state.js';
import { RefuseFilters } from '../refuse-filters.js';
import { AgentIndex } from './agent-index.js';
import { ClientRequests } from './client-requests.js';
import { RequestState } from './request.js';
import type { SearchContext } from './request-search.js';

/** Approximate costs, in the agent-client pairs that measure a slice. */
const COST = { refresh: 20, advance: 4, agent: 8, treeStep: 0.25 };

/** The most updates of a role that may wait for their reports, as they do while it is suppressed. */
const MAX_PENDING_REPORTS = 1024;

export class RequestTable implements AllocatorRequests {
  /** The declines of all requests. */
  readonly filters = new RefuseFilters();
  readonly #context: SearchContext;
  readonly #ofClient = new Map<FrameworkRoleClient, ClientRequests>();
  /** The clients that have searches or reports pending. */
  readonly #busy = new Set<ClientRequests>();
  readonly #freeSlots: number[] = [];
  #slots = 0;
  #reports: ReportDecision[] = [];
  /** The number of the latest change of an agent when the last sweep began. */
  #sweepStartedAt = 0;

  /** @param onFirstUpdate Called before a client stops getting ordinary offers. */
  constructor(
    context: RunContext,
    private readonly onFirstUpdate: (frameworkId: string) => void,
  ) {
    this.#context = { ...context, index: new AgentIndex(context.ledger), examined: 0 };
  }

  get isEmpty(): boolean {
    return this.#ofClient.size === 0;
  }

  get work(): AllocatorRequests['work'] {
    const { examined, index, ledger } = this.#context;
    return { agentsExamined: examined + ledger.agentVisits, indexSteps: index.byLoad.steps };
  }

  get hasSearches(): boolean {
    for (const { client, queue } of this.#busy) if (client.active && queue.hasSearches) return true;
    return false;
  }

  has(frameworkId: string, role: string): boolean {
    return this.#find(frameworkId, role) !== undefined;
  }

  findRequest({ frameworkId, role }: FrameworkRoleClient, id: number): RequestState | undefined {
    return this.#find(frameworkId, role.path)?.byId.get(id);
  }

  check(frameworkId: string, updates: readonly OfferRequestUpdate[]): Rejection | undefined {
    const { ledger } = this.#context;
    let total = 0;
    for (const { client, isBudget, size } of this.#ofClient.values())
      if (!isBudget && client.frameworkId === frameworkId) total += size;
    for (const update of updates) {
      const { role } = update;
      if (ledger.frameworks.get(frameworkId)?.roles.has(role) !== true)
        return reject('invalid', `cannot request offers: the framework is not subscribed to role '${role}'`);
      const known = this.#find(frameworkId, role);
      if ((known?.queue.pendingReports ?? 0) >= MAX_PENDING_REPORTS)
        return reject(
          'invalid',
          `cannot request offers: ${MAX_PENDING_REPORTS} updates of role '${role}' are unanswered; revive the role and read the reports`,
        );
      total += update.requests.filter(({ id }) => known?.byId.has(id) !== true).length;
      if (known !== undefined) total -= droppedBy(update, known).length;
    }
    if (total <= OFFER_REQUEST_LIMITS.requests) return undefined;
    return reject(
      'invalid',
      `cannot request offers: the framework would have ${total} requests, and the limit is ${OFFER_REQUEST_LIMITS.requests}; withdraw some first`,
    );
  }

  update(frameworkId: string, update: OfferRequestUpdate, untilMs: number): void {
    const client = this.#context.ledger.findClient(frameworkId, update.role);
    const requests = this.#open(assertPresent(client, 'the role of an update must be subscribed'), false);
    requests.untilMs = untilMs;
    for (const request of droppedBy(update, requests)) this.#drop(requests, request);
    const report = requests.queue.beginReport(update.sequence);
    for (const listed of update.requests) {
      const request = requests.byId.get(listed.id) ?? this.#create(requests, listed);
      request.count = listed.count;
      request.priority = listed.priority;
      requests.queue.add(request, report);
    }
    this.#busy.add(requests);
  }

  /** Sets or ends the client's offer budget, unless it has requests. Returns whether it has or had a budget. */
  setBudget(client: FrameworkRoleClient, offers: number, untilMs: number): boolean {
    const hadBudget = client.requests?.isBudget;
    if (hadBudget === false) return false;
    this.close(client);
    if (!(offers > 0)) return hadBudget === true;
    const requests = this.#open(client, true);
    const anyAgent: OfferRequest = { id: 0, count: Math.ceil(offers), priority: 0, prefers: 'empty' };
    requests.untilMs = untilMs;
    requests.add(new RequestState(anyAgent, undefined, this.#context.ledger.filters, client.slot));
    return true;
  }

  /** Returns the framework's roles to ordinary offers, and discards its pending reports. */
  removeFramework(frameworkId: string): void {
    for (const client of this.#ofClient.keys()) if (client.frameworkId === frameworkId) this.close(client);
    this.#reports = this.#reports.filter((report) => report.frameworkId !== frameworkId);
  }

  takeReports(): readonly ReportDecision[] {
    for (const requests of this.#busy) if (requests.client.active) this.#collectReports(requests);
    return this.#reports.splice(0);
  }

  // Events in the allocator.

  /** Drops the client's requests. It still gets no ordinary offers. */
  clear(client: FrameworkRoleClient): void {
    const requests = this.#ofClient.get(client);
    if (requests === undefined) return;
    for (const request of requests.byId.values()) this.#drop(requests, request);
    this.#collectReports(requests);
  }

  /** Returns the client to ordinary offers. */
  close(client: FrameworkRoleClient): void {
    this.clear(client);
    if (this.#ofClient.delete(client)) this.#context.ledger.setRequests(client, undefined);
  }

  expire(nowMs: number): void {
    for (const { client, untilMs } of this.#ofClient.values()) if (untilMs <= nowMs) this.close(client);
  }

  /** Removes up to `limit` expired declines. Returns whether none remains. */
  expireFilters(nowMs: number, limit: number): boolean {
    const { agents, changes } = this.#context.ledger;
    const onExpired = (_: number, slot: number) =>
      changes.record(assertPresent(agents[slot], 'a filtered agent must exist'));
    return this.filters.expire(nowMs, onExpired, limit);
  }

  /** Forgets what searches have ruled out, after a change of what one framework, or each, may be offered. */
  onEligibilityChanged(frameworkId?: string): void {
    for (const { byId, client, queue } of this.#ofClient.values()) {
      if (frameworkId !== undefined && client.frameworkId !== frameworkId) continue;
      for (const request of byId.values()) queue.reset(request);
    }
  }

  /** Forgets the constraint results for an agent that is new or has changed. */
  onAgentDescribed({ slot }: AgentState): void {
    for (const { byId } of this.#ofClient.values())
      for (const { rejected } of byId.values()) rejected?.set(slot, false);
  }

  removeFiltersOn({ slot }: AgentState): void {
    this.filters.removeAgent(slot, this.#slots);
  }

  /** Queues a search for each standing request that an agent may match by now. */
  sweep(): void {
    const { latest } = this.#context.ledger.changes;
    this.#sweepStartedAt = latest;
    for (const requests of this.#ofClient.values())
      for (const request of requests.byId.values()) {
        // The end of an ordinary filter is not recorded as a change of its agent.
        if (requests.isBudget) requests.queue.reset(request);
        if (request.count === 0 || (request.testedUpTo === latest && !request.hasSkippedGpus)) continue;
        requests.queue.add(request);
        this.#busy.add(requests);
      }
    this.#noteSweepEnd();
  }

  /** Searches for about `budget` agent-client pairs, and has `run` allocate what matches. Returns the cost. */
  search(run: AllocationRun, budget: number): number {
    const ready = new Set([...this.#busy].filter(({ client, queue }) => client.active && queue.hasSearches));
    // A search that finds nothing for long must delay neither other clients nor the other requests of its client.
    const share = budget / ready.size;
    for (const requests of ready) requests.fruitlessCost = 0;
    let cost = 0;
    while (ready.size > 0 && cost + run.cost < budget) {
      if (this.#context.index.refreshOne()) {
        cost += COST.refresh;
        continue;
      }
      const requests = this.#firstInFairOrder(ready);
      cost += this.#advance(requests, run);
      if (requests.fruitlessCost >= share / 2) requests.queue.delayFirst();
      if (requests.fruitlessCost >= share / 2 || !requests.queue.hasSearches) ready.delete(requests);
    }
    this.#noteSweepEnd();
    return cost + run.cost;
  }

  #noteSweepEnd(): void {
    if (!this.hasSearches) this.#context.ledger.changes.swept = this.isEmpty ? Infinity : this.#sweepStartedAt;
  }

  #advance(requests: ClientRequests, run: AllocationRun): number {
    const context = this.#context;
    const spent = () => context.examined * COST.agent + context.index.byLoad.steps * COST.treeStep;
    const [before, offers] = [spent(), run.offers.length];
    requests.queue.advance(run);
    const cost = COST.advance + spent() - before;
    if (run.offers.length === offers) requests.fruitlessCost += cost;
    return cost;
  }

  /** The client that would get an agent first also chooses it. It would otherwise get the agents that others prefer. */
  #firstInFairOrder(ready: ReadonlySet<ClientRequests>): ClientRequests {
    const { ledger, roleOrder } = this.#context;
    if (ready.size > 1) {
      roleOrder.begin();
      for (let role = roleOrder.next(); role !== undefined; role = roleOrder.next()) {
        role.clientOrder.begin();
        for (let slot = role.clientOrder.next(); slot >= 0; slot = role.clientOrder.next()) {
          const requests = ledger.clients[slot]?.requests;
          if (requests instanceof ClientRequests && ready.has(requests)) return requests;
        }
      }
    }
    const [only] = ready;
    return assertPresent(only, 'a client must have searches');
  }

  #collectReports(requests: ClientRequests): void {
    const { client, queue } = requests;
    for (const report of queue.takeReports()) this.#reports.push({ frameworkId: client.frameworkId, report });
    if (!queue.hasSearches) this.#busy.delete(requests);
  }

  #find(frameworkId: string, role: string): ClientRequests | undefined {
    const client = this.#context.ledger.findClient(frameworkId, role);
    const requests = client && this.#ofClient.get(client);
    return requests?.isBudget === false ? requests : undefined;
  }

  #open(client: FrameworkRoleClient, isBudget: boolean): ClientRequests {
    const known = this.#ofClient.get(client);
    if (known?.isBudget === isBudget) return known;
    this.close(client);
    this.onFirstUpdate(client.frameworkId);
    const requests = new ClientRequests(this.#context, client, isBudget);
    this.#ofClient.set(client, requests);
    this.#noteSweepEnd();
    this.#context.ledger.setRequests(client, requests);
    return requests;
  }

  #create(requests: ClientRequests, listed: OfferRequest): RequestState {
    const terms = this.#context.index.requiredTerms(listed);
    const request = new RequestState(listed, terms, this.filters, this.#freeSlots.pop() ?? this.#slots++);
    requests.add(request);
    return request;
  }

  #drop(requests: ClientRequests, request: RequestState): void {
    requests.delete(request);
    if (requests.isBudget) return;
    this.filters.removeClient(request.slot);
    this.#freeSlots.push(request.slot);
  }
}

function droppedBy({ isWhole, requests, withdrawn }: OfferRequestUpdate, { byId }: ClientRequests): RequestState[] {
  const ids = new Set(isWhole ? byId.keys() : withdrawn);
  for (const { id } of requests) ids.delete(id);
  return [...ids].flatMap((id) => byId.get(id) ?? []);
}
