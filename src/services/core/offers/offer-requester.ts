/** Enters apps, runs and the search for volumes into the request queues of their roles, and shares the launch slots. */
import type * as mesos from '../../../wire/gen/mesos.js';
import { OFFER_REQUEST_LIMITS, type OfferRequestReport } from '../../../wire/offer-requests.js';
import { hasCountedConstraints } from '../../placement/counted-constraints.js';
import type { PlacementDemand, PlacementResult, RoleClaim } from '../../placement/placement.js';
import { resourceProfileOf } from '../../placement/resource-profile.js';
import { MAX_OFFERS, MAX_TASKS, MIN_OFFERS_PER_ROLE, TASKS_PER_OFFER } from '../../placement/scheduling-policy.js';
import type { ClaimCandidate } from '../protocol/job-hooks.js';
import type { AppEntry } from '../state/app-entry.js';
import type { ServicesContext, VolumeSearch } from '../step/context.js';
import { buildAppPlacementDemands, listPinnedAgents, rankOfApp } from './demand.js';
import { roleOf } from './merge-offers.js';
import { listSecondChoices, needOfTasks, needsOfBoundTasks, needsOfVolumes, type OfferNeed } from './offer-needs.js';
import { JOBS, type RoleDemandTracker, VOLUMES } from './role-demand.js';
import { type Allowance, RoleRequests } from './role-requests.js';
import type { SpreadWaits } from './spread-waits.js';
import type { Waiter, WaiterRank } from './waiters.js';

const VOLUMES_RANK: WaiterRank = { id: VOLUMES, priority: 0, isReplacement: false, live: 0, since: 0, isBound: true };

interface RequesterDeps {
  readonly demand: RoleDemandTracker;
  readonly spreads: SpreadWaits;
  /** Returns a number that is unique for the process, so that late offers and reports match no newer request. */
  nextId(): number;
  listVolumeSearches(): readonly VolumeSearch[];
  listClaimants(role: string): readonly ClaimCandidate[];
}

export class OfferRequester {
  readonly #roles = new Map<string, RoleRequests>();
  /** The requesters whose demand has changed since the last step, and whether it is new. */
  readonly #changed = new Map<string, boolean>();
  /** The keys of each role's groups of runs, which are the ids of their waiters. */
  readonly #runKeys = new WeakMap<RoleRequests, ReadonlySet<string>>();

  constructor(
    private readonly context: ServicesContext,
    private readonly deps: RequesterDeps,
  ) {
    for (const id of deps.demand.waiting) this.changed(id, true);
  }

  changed(requester: string, isNew: boolean): void {
    if (isNew || !this.#changed.has(requester)) this.#changed.set(requester, isNew);
  }

  reconsider(role: string): void {
    this.#roles.get(role)?.reconsider();
  }

  offered(offer: mesos.Offer): void {
    this.#roles.get(roleOf(offer))?.offered(offer);
  }

  reported(report: OfferRequestReport): void {
    this.#roles.get(report.role)?.reported(report);
  }

  hasRole(role: string): boolean {
    return this.#roles.has(role);
  }

  /** Returns the ids of the waiters for which the leader had too few offers. */
  *listLacking(): Iterable<string> {
    for (const { lacking } of this.#roles.values()) for (const { rank } of lacking) yield rank.id;
  }

  lacksResources(role: string, id: string): boolean {
    const requests = this.#roles.get(role);
    const waiter = requests?.waiters.get(id);
    return waiter !== undefined && requests?.lacking.has(waiter) === true;
  }

  /** Whether the role has a claim, and no other work that could use what is held for it. */
  onlyClaimantLacks(role: string): boolean {
    const [id, other] = this.#listClaimantIds(role);
    const isAlone = id !== undefined && other === undefined && this.#roles.get(role)?.lacking.size === 1;
    return isAlone && this.lacksResources(role, id);
  }

  #listClaimantIds(role: string): readonly string[] {
    return this.deps.listClaimants(role).map(({ id, isApp, key }) => (isApp === true ? id : key));
  }

  /** Sends the updates that are due. Every role with demand then has requests, so that a REVIVE offers it nothing else. */
  update(): void {
    const { context, deps } = this;
    if (this.#changed.size > 0) this.#applyChanges();
    let slots = context.maxLaunching - context.launching;
    let busy = 0;
    for (const { askedTasks, states } of this.#roles.values()) {
      slots -= askedTasks;
      if (states.queue.size > 0 || askedTasks > 0) busy++;
    }
    for (const [role, requests] of [...this.#roles]) {
      const before = requests.askedTasks;
      requests.update({
        offers: Math.max(MIN_OFFERS_PER_ROLE, Math.floor(MAX_OFFERS / Math.max(1, busy))),
        tasks: Math.min(
          slots,
          Math.ceil(Math.min(context.maxLaunching / Math.max(2, busy), MAX_TASKS / Math.max(1, busy))),
        ),
        tasksPerOffer: Math.max(TASKS_PER_OFFER.min, this.#tasksPerAgent(deps.demand.countTasks(role))),
        // The other half is for the requests of the current exchanges.
        requests: Math.ceil(OFFER_REQUEST_LIMITS.requests / 2 / this.#roles.size),
      });
      if (requests.askedTasks <= before) continue;
      slots -= requests.askedTasks - before;
      // The roles take turns when launch slots are scarce.
      this.#roles.delete(role);
      this.#roles.set(role, requests);
    }
  }

  #applyChanges(): void {
    const { demand } = this.deps;
    const wanted = new Set(demand.roles);
    for (const role of this.#roles.keys()) if (!wanted.has(role)) this.#roles.delete(role);
    for (const role of wanted) if (!this.#roles.has(role)) this.#roles.set(role, this.#createRole(role));
    for (const [id, isNew] of this.#changed) {
      const roles = demand.rolesOf(id);
      for (const [role, requests] of this.#roles) {
        const rank = id !== JOBS && roles.includes(role) ? this.#rankOf(id) : undefined;
        if (id === JOBS) this.#enterRuns(role, requests, isNew);
        else if (rank === undefined) requests.delete(id);
        else requests.set(rank, isNew);
      }
    }
    this.#changed.clear();
  }

  #enterRuns(role: string, requests: RoleRequests, isNew: boolean): void {
    const queue = this.context.options.jobs?.queue;
    const before = this.#runKeys.get(requests) ?? new Set();
    if (!isNew && before.size === queue?.countGroups(role).all) return;
    const keys = new Set<string>();
    queue?.visit(role, ({ key: id, priority, since, spec }) => {
      requests.set({ id, priority, since, position: keys.size, isReplacement: false, live: 0 }, false);
      // The exit of a task can make a rejected agent eligible.
      if (isNew && hasCountedConstraints(spec.constraints)) requests.markStale(id);
      keys.add(id);
      return 'skip-group';
    });
    for (const key of before) if (!keys.has(key)) requests.delete(key);
    this.#runKeys.set(requests, keys);
  }

  #createRole(role: string): RoleRequests {
    const { context, deps } = this;
    const requests: RoleRequests = new RoleRequests(context, role, {
      nextId: () => deps.nextId(),
      rankOf: ({ rank }) => (rank.position === undefined ? this.#rankOf(rank.id) : this.#runOf(role, rank.id) && rank),
      needsOf: (waiter, allowance) => this.#needsOf(role, waiter, allowance),
      onShortage: () => {
        context.offerManager.plans.invalidate();
        context.offerManager.claims.requestReview();
      },
      onSpreadBlocked: (waiter) => {
        const findDemand = () => this.#demandsOf(role, waiter.rank.id, 1, [])[0];
        const blocked = findDemand();
        if (blocked === undefined) return;
        deps.spreads.wait(context, blocked.id, () => {
          const demand = requests.waiters.get(waiter.rank.id) === waiter ? findDemand() : undefined;
          if (demand === undefined || !waiter.isSpreading) return undefined;
          requests.endSpreadWait(waiter);
          return listSecondChoices(context, demand);
        });
      },
    });
    return requests;
  }

  #rankOf(id: string): WaiterRank | undefined {
    const appEntry = this.context.state.appEntry(id);
    if (appEntry === undefined) return id === VOLUMES ? VOLUMES_RANK : undefined;
    return rankOfApp(appEntry);
  }

  #runOf(role: string, key: string): ClaimCandidate | undefined {
    return this.context.options.jobs?.queue.candidateOf(role, key);
  }

  #demandsOf(role: string, id: string, limit: number, agentIds: readonly string[]): readonly PlacementDemand[] {
    const { state } = this.context;
    const appEntry = state.appEntry(id);
    const demands =
      appEntry === undefined
        ? [this.#runOf(role, id)?.buildDemand() ?? []].flat()
        : buildAppPlacementDemands(appEntry, { state, limit, agentIds });
    return demands.filter(({ spec }) => spec.role === role).map((demand) => this.deps.spreads.narrow(demand));
  }

  #needsOf(role: string, waiter: Waiter, allowance: Allowance): readonly OfferNeed[] | undefined {
    const { context, deps } = this;
    const { id } = waiter.rank;
    if (id === VOLUMES) {
      const searches = deps.listVolumeSearches().filter((search) => search.role === role);
      return needsOfVolumes(context, searches, Math.ceil(allowance.offers / 2));
    }
    const demands = this.#demandsOf(role, id, 1, []);
    const appEntry = context.state.appEntry(id);
    if (appEntry === undefined) {
      const [demand] = demands;
      const run = this.#runOf(role, id);
      if (demand === undefined || run === undefined) return [];
      const tasks = run.nodes ?? Math.min(run.countWaiting(), allowance.tasks);
      const agents = run.nodes ?? (hasCountedConstraints(run.spec.constraints) ? Math.min(tasks, allowance.offers) : 1);
      return [needOfTasks(context, demand, waiter, { agents, tasks }) ?? []].flat();
    }
    // As in a pass, an app may use half of the launch slots while other work waits.
    const launching = demands.reduce((sum, demand) => sum + demand.launching, 0);
    const slots = deps.demand.count > 1 ? Math.ceil(context.maxLaunching / 2) - launching : Infinity;
    if (slots <= 0) return undefined;
    const tasks = Math.min(allowance.tasks, slots);
    return demands.flatMap((demand) => this.#needsOfApp(appEntry, demand, waiter, { ...allowance, tasks }));
  }

  #needsOfApp(appEntry: AppEntry, demand: PlacementDemand, waiter: Waiter, allowance: Allowance): readonly OfferNeed[] {
    const { context } = this;
    const { agents, inventory, monotonicMs, reservations } = context.state;
    const { configId, pinned, returning = [], spec, waiting } = demand;
    // Bound tasks may exceed their role's share of offers, or other roles would fill their agents first.
    const limit = Math.ceil(Math.min(allowance.tasks, MAX_OFFERS) / 2);
    const homes = returning
      .flatMap(({ instanceId }) => reservations.get(instanceId) ?? [])
      .flatMap((reservation) => inventory.locate(reservation, agents));
    const named = appEntry.slots === undefined ? pinned?.keys() : listPinnedAgents(appEntry, configId, monotonicMs);
    const needs = [
      ...needsOfBoundTasks(context, homes, undefined, waiter, limit),
      ...needsOfBoundTasks(context, named ?? [], resourceProfileOf(spec), waiter, limit),
    ];
    if (waiting.length === 0) return needs;
    const perAgent = hasCountedConstraints(spec.constraints) ? 1 : this.#tasksPerAgent(appEntry.countWaiting(configId));
    const queued = appEntry.instanceIndex.of(configId).waiting.size - returning.length;
    const perPass = context.offerManager.instancesPerPass(context);
    const tasks = Math.min(queued, perPass, allowance.tasks, perAgent * allowance.offers);
    return needs.concat(needOfTasks(context, demand, waiter, { tasks, agents: Math.ceil(tasks / perAgent) }) ?? []);
  }

  /** Returns about half of an agent's share of a backlog. */
  #tasksPerAgent(backlog: number): number {
    return Math.min(TASKS_PER_OFFER.max, Math.floor(backlog / (2 * this.context.state.agents.size + 1)) + 1);
  }

  /* -------------------------------------------------------------- passes */

  /** The roles whose offers are complete. */
  get readyRoles(): ReadonlySet<string> {
    const roles = new Set<string>();
    for (const [role, { isReady }] of this.#roles) if (isReady) roles.add(role);
    return roles;
  }

  /** Begins a pass of the ready roles, and returns the demands of the apps that take part. */
  beginPass(offers: readonly mesos.Offer[]): readonly PlacementDemand[] {
    return [...this.#roles].flatMap(([role, requests]) => {
      if (!requests.isReady) return [];
      requests.beginPass(this.#listClaimantIds(role));
      const agentIds = offers.filter((offer) => roleOf(offer) === role).map(({ agent_id }) => agent_id.value);
      const apps = [...requests.states.asking].filter(({ rank }) => agentIds.length > 0 && rank.position === undefined);
      return apps.flatMap(({ rank, tasks }) => this.#demandsOf(role, rank.id, Math.max(1, tasks), agentIds));
    });
  }

  /** Whether a group of runs takes part in the pass. A claimant always does, because it may throttle the others. */
  admitsRuns(role: string, key: string, claim: RoleClaim | undefined): boolean {
    return key === claim?.key || this.#roles.get(role)?.admitsRuns(key) === true;
  }

  endPass(
    demands: readonly PlacementDemand[],
    { placed, skippedForSpread }: PlacementResult,
    partsOf: (offerId: string) => readonly string[],
  ): void {
    const placedIds = new Set(placed.map(({ demandId }) => demandId));
    const waiterIdsOf = (some: readonly PlacementDemand[]) =>
      new Set(some.map(({ id, positions, traits }) => (positions === undefined ? id : (traits?.claimKey ?? id))));
    const outcome = {
      usedOfferIds: new Set(placed.flatMap(({ offerId }) => partsOf(offerId))),
      launched: waiterIdsOf(demands.filter(({ id }) => placedIds.has(id))),
      spreading: waiterIdsOf(demands.filter(({ id, traits }) => skippedForSpread?.has(id) && !traits?.gangId)),
    };
    for (const requests of this.#roles.values()) requests.endPass(outcome);
  }
}
