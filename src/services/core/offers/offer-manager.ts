/**
 * Retains offers and runs placement passes (DESIGN.md). Unused offers are declined.
 *
 * Invariant: an offer is accepted or declined once, and never after a reconnection.
 */

import { groupBy } from '../../../base/group-by.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { OfferRequestReport } from '../../../wire/offer-requests.js';
import type { SlotGuard } from '../../placement/backfill/slot-guard.js';
import { measureOffers } from '../../placement/capacity.js';
import { withLentResources } from '../../placement/lent-resources.js';
import { offeredAmountsOf } from '../../placement/open-offer.js';
import type { PlacedTask, PlacementDemand, PlacementResult } from '../../placement/placement.js';
import { compareRanks } from '../../placement/queue-order.js';
import { resourceProfileOf } from '../../placement/resource-profile.js';
import {
  AGENT_LIST_MS,
  MAX_OFFERS,
  MAX_SPARE_OFFERS,
  MIN_INSTANCES_PER_APP,
  OFFER_RETENTION_MS,
  REFUSE_SECONDS,
  RESUME_FRACTION,
  SLICES_PER_STEP,
  SLOT_RETENTION_MS,
  TASKS_PER_STEP,
} from '../../placement/scheduling-policy.js';
import { isVolumeUnfilled } from '../state/volume-sets.js';
import type { OfferHandler, ServicesContext, VolumeSearch } from '../step/context.js';
import { limitHomeWait } from '../volumes/host-paths.js';
import { ClaimManager } from './claim-manager.js';
import {
  buildAppOfferDemand,
  buildAppPlacementDemands,
  listAppClaimCandidates,
  listLaunchableConfigIds,
} from './demand.js';
import { withExpectedVolumes } from './expected-volumes.js';
import { batchByGang, buildAccept, recordPlacements, selectLaunchable } from './launches.js';
import { type MergedOffers, mergeOffers, roleOf } from './merge-offers.js';
import { OfferRequester } from './offer-requester.js';
import { PlanManager } from './plan-manager.js';
import { JOBS, type OfferDemand, RoleDemandTracker, reviveIntervalMs, VOLUMES } from './role-demand.js';
import type { Offered } from './role-plan.js';
import { SpreadWaits } from './spread-waits.js';
import { listVolumeClaimCandidates } from './volume-claims.js';

const NO_DEMAND: OfferDemand = { roles: [], key: '' };

interface OutstandingOffer {
  readonly offer: mesos.Offer;
  /** When the offer is declined, in monotonic ms. */
  readonly until: number;
}

interface Pass extends MergedOffers {
  readonly plans: ReadonlyMap<string, SlotGuard>;
  readonly allowsGangs: boolean;
  readonly work: Iterator<undefined, PlacementResult>;
  readonly demands: readonly PlacementDemand[];
  /** Number of offers in the pass. */
  readonly compared: number;
  readonly offeredRoles: ReadonlySet<string>;
  /** Offers that remain to be accepted. Set once matching has finished. */
  accepting?: readonly (readonly [offerId: string, tasks: readonly PlacedTask[]])[];
  result?: PlacementResult;
  /** True if a launch limit left offers undecided although instances are waiting. */
  isThrottled?: boolean;
}

export class OfferManager implements OfferHandler {
  readonly plans = new PlanManager();
  readonly claims = new ClaimManager(this.plans, ({ now, state }) =>
    [
      ...listAppClaimCandidates(state, this.#requester?.listLacking() ?? this.#demand.waiting, now.monotonicMs),
      ...listVolumeClaimCandidates(this.#volumeSearches),
    ].sort(compareRanks),
  );
  /** Outstanding offers by id, in order of arrival. */
  readonly #outstanding = new Map<string, OutstandingOffer>();
  /** Ids of outstanding offers that have not been matched against the current demand. */
  #fresh = new Set<string>();
  /** The offers that are retained for due slots, and until when. They join every pass. */
  readonly #forSlots = new Map<string, number>();
  readonly #demand = new RoleDemandTracker();
  /** Undefined while roles take the offers of all agents, as in a small cluster or under a leader before 0.4.0. */
  #requester: OfferRequester | undefined;
  #leaderHasRequests = false;
  #volumeSearches: readonly VolumeSearch[] = [];
  readonly #spreads = new SpreadWaits();
  #pass: Pass | undefined;
  /** Number of launches in flight when matching was throttled; 0 if it is not throttled. */
  #throttledAt = 0;
  /** True while the launch limit stops all matching. */
  #isFull = false;
  #sequence = 0;
  /** True if all outstanding offers must be matched again. */
  #hasNewDemand = false;
  /** The roles in which a pass has tried to place secrets, files or a scope since `reconsiderOffersForCapabilities` was last called. */
  readonly #rolesNeedingCapabilities = new Set<string>();

  offered(context: ServicesContext, offers: readonly mesos.Offer[]): void {
    const unused = new Set(context.volumes.offered(context, offers));
    for (const original of offers) {
      const offer = withLentResources(original);
      this.#requester?.offered(offer);
      if (!unused.has(original)) continue;
      this.#outstanding.set(offer.id.value, { offer, until: context.now.monotonicMs + OFFER_RETENTION_MS });
      if (this.#requester === undefined) this.#fresh.add(offer.id.value);
    }
  }

  reported(report: OfferRequestReport): void {
    this.#requester?.reported(report);
  }

  rescinded(offerId: string): void {
    this.#outstanding.delete(offerId);
    this.#fresh.delete(offerId);
  }

  /** Resets the offer state for a new connection, with the features of its leader. */
  restart({ hasBudgets = false, hasRequests = false } = {}): void {
    this.#leaderHasRequests = hasRequests;
    this.#requester = undefined;
    this.#pass = undefined;
    this.#outstanding.clear();
    this.#fresh.clear();
    this.#demand.restart(hasBudgets);
    this.claims.restart();
  }

  /**
   * Updates an app's demand after its instances or definition changed. New demand is matched against all outstanding offers.
   */
  appChanged(context: ServicesContext, appId: string): void {
    const appEntry = context.state.appEntry(appId);
    if (appEntry?.homes !== undefined)
      limitHomeWait(context, appEntry, listLaunchableConfigIds(context.state, appEntry));
    const roleDemand =
      appEntry === undefined ? NO_DEMAND : buildAppOfferDemand(context.state, appEntry, context.now.monotonicMs);
    if (roleDemand.roles.length === 0) this.#spreads.reset(context, appId);
    this.plans.loads.appChanged(appId);
    this.plans.invalidate();
    this.#changed(appId, roleDemand);
  }

  appPreempted(appId: string, agentId: string | undefined): void {
    this.plans.loads.appPreempted(appId, agentId);
  }

  /** Re-evaluates outstanding offers and revives declined ones, because the reason for declining them may no longer apply. */
  reconsiderOffers(roles: Iterable<string> = this.#demand.roles): void {
    this.#hasNewDemand = true;
    this.#askAgain(roles);
  }

  #askAgain(roles: Iterable<string>): void {
    for (const role of roles) {
      this.#demand.requestRevive([role]);
      this.#requester?.reconsider(role);
    }
  }

  /** Returns false for a group of runs that only waits for its turn, and so needs neither a plan nor a claim. */
  mayLackResources(role: string, runGroupKey: string): boolean {
    return this.#requester?.lacksResources(role, runGroupKey) ?? true;
  }

  /** Like `reconsiderOffers`, for an agent that has announced support for secrets or scopes. It does nothing in a cluster that uses none. */
  reconsiderOffersForCapabilities(): void {
    if (this.#rolesNeedingCapabilities.size === 0) return;
    this.reconsiderOffers([...this.#demand.roles].filter((role) => this.#rolesNeedingCapabilities.has(role)));
    this.#rolesNeedingCapabilities.clear();
  }

  jobsChanged(context: ServicesContext): void {
    const queue = context.options.jobs?.queue;
    if (queue === undefined) return;
    this.#spreads.retain(context, (id) => queue.isReady(id) || context.state.apps.has(id));
    this.plans.invalidate();
    if (this.#changed(JOBS, { roles: queue.roles, key: String(queue.demandVersion) })) this.#demand.hurry(queue.roles);
  }

  volumesChanged(searches: readonly VolumeSearch[]): void {
    if ([...this.#volumeSearches, ...searches].some(({ room }) => room !== undefined)) this.plans.invalidate();
    this.#volumeSearches = searches;
    const roles = [...new Set(searches.map(({ role }) => role))];
    this.#changed(VOLUMES, { roles, key: String(++this.#sequence) });
  }

  /** Records a requester's demand for offers. Returns whether the demand is new. */
  #changed(requester: string, roleDemand: OfferDemand): boolean {
    if (!this.#demand.isEmpty || roleDemand.roles.length > 0) this.claims.requestReview();
    if (roleDemand.roles.length + this.#demand.rolesOf(requester).length === 0) return false;
    const isNew = this.#demand.setDemand(requester, roleDemand);
    this.#hasNewDemand ||= isNew;
    this.#requester?.changed(requester, isNew);
    return isNew;
  }

  /** Runs one slice of a placement pass. Returns whether more work remains. */
  run(context: ServicesContext): boolean {
    if (!context.state.framework.isConnected) return false;
    this.#requester ??= this.#createRequester(context);
    if (this.#requester === undefined) this.#selectOutstandingOffers(context);
    else this.#selectRequestedOffers(context, this.#requester);
    if (this.#pass === undefined && !this.#isFull) this.#plan(context);
    this.claims.run(context);
    const changedApps = context.changed.size;
    const hasPass = this.#pass !== undefined || this.#isPassDue;
    if (this.#pass === undefined && this.#demand.isEmpty) this.#spareOrDecline(context, [...this.#outstanding.keys()]);
    else if (hasPass) this.#compare(context);
    if (this.#pass === undefined && !this.#isFull) this.plans.settle(context);
    if (this.#pass !== undefined || this.#hasNewDemand || this.#isPassDue) return true;
    const before = this.#outstanding.size;
    this.#declineOld(context);
    if (this.#requester !== undefined) return hasPass || this.#outstanding.size < before;
    const agentListMs = this.#leaderHasRequests && !context.state.hasAgentList ? AGENT_LIST_MS : 0;
    if (context.connectedForMs < agentListMs) context.stepAt(context.connectedAtMs + agentListMs);
    // If apps have just launched, postpone REVIVE and SUPPRESS until the next step has reconciled them and their demand
    // is known.
    else if (!this.#isFull && context.changed.size === changedApps) this.#demand.reviveAndSuppress(context);
    return false;
  }

  get #isPassDue(): boolean {
    return (this.#fresh.size > 0 && !this.#isFull) || (this.#requester?.readyRoles.size ?? 0) > 0;
  }

  /** Roles begin to request offers once the cluster has more agents than a pass should compare. */
  #createRequester(context: ServicesContext): OfferRequester | undefined {
    const isLarge = context.state.agents.size >= (context.options.minAgentsForRequests ?? MAX_OFFERS);
    if (!this.#leaderHasRequests || !isLarge || this.#pass !== undefined) return undefined;
    this.#throttle(context, 0);
    this.#decline(context, [...this.#outstanding.keys()], 0);
    return new OfferRequester(context, {
      demand: this.#demand,
      spreads: this.#spreads,
      nextId: () => ++this.#sequence,
      listVolumeSearches: () => this.#volumeSearches,
      listClaimants: (role) => this.claims.claimantsOf(role),
    });
  }

  /** Each offer is matched against all waiting work once, and again only when new demand appears. */
  #selectOutstandingOffers(context: ServicesContext): void {
    this.#updateThrottle(context);
    if (this.#hasNewDemand) this.#fresh = new Set(this.#outstanding.keys());
    this.#hasNewDemand = false;
  }

  /** A role's offers are matched together, once the leader has answered all of its requests. */
  #selectRequestedOffers(context: ServicesContext, requester: OfferRequester): void {
    this.#hasNewDemand = false;
    requester.update();
    this.#demand.reviveAndSuppress(context, requester);
    if (this.#pass !== undefined) return;
    const { readyRoles } = requester;
    const unwanted: string[] = [];
    for (const [id, { offer }] of this.#outstanding) {
      if (readyRoles.has(roleOf(offer))) this.#fresh.add(id);
      else if (!requester.hasRole(roleOf(offer))) unwanted.push(id);
    }
    this.#decline(context, unwanted);
  }

  #plan(context: ServicesContext): void {
    let next: MergedOffers | undefined;
    this.plans.run(context, this.claims, (role) => {
      next ??= this.#nextOffers();
      return amountsByAgent(next.offers, role);
    });
  }

  #nextOffers(): MergedOffers {
    const isComplete = this.#fresh.size === 0 || this.#requester !== undefined;
    const ids = isComplete ? this.#fresh : new Set([...this.#fresh, ...this.#forSlots.keys()]);
    return mergeOffers(
      [...ids].flatMap((id) => this.#outstanding.get(id)?.offer ?? []),
      (role) => this.plans.byRole.has(role),
    );
  }

  #partsOf(offerId: string): readonly string[] {
    return this.#pass?.parts.get(offerId) ?? [offerId];
  }

  /** Resumes throttled matching once many launches have completed, rather than after each one. */
  #updateThrottle(context: ServicesContext): void {
    const { launching } = context;
    if (launching >= context.maxLaunching) this.#throttle(context, launching);
    if (this.#throttledAt === 0 || launching > this.#throttledAt * RESUME_FRACTION) return;
    this.#throttle(context, 0);
    this.reconsiderOffers();
  }

  #throttle({ maxLaunching }: ServicesContext, launching: number): void {
    this.#throttledAt = launching;
    this.#isFull = launching >= maxLaunching;
  }

  /** Returns how many waiting instances of a configuration enter a pass. The launch limit would delay the rest anyway. */
  instancesPerPass({ maxLaunching }: ServicesContext): number {
    return Math.max(MIN_INSTANCES_PER_APP, Math.ceil((2 * maxLaunching) / Math.max(1, this.#demand.count)));
  }

  #compare(context: ServicesContext): void {
    const pass = this.#pass ?? this.#begin(context);
    this.#pass = pass;
    for (let units = 0; pass.accepting === undefined && units < SLICES_PER_STEP; units++) {
      const { done, value } = pass.work.next();
      if (done === true) this.#finish(context, pass, value);
    }
    if (pass.accepting !== undefined) this.#acceptSome(context, pass, pass.accepting);
  }

  #begin(context: ServicesContext): Pass {
    const { state, options, now, portCooldown } = context;
    const { offers, parts } = this.#nextOffers();
    this.#fresh = new Set();
    const claims = this.claims.forPlacement(context);
    const offeredRoles = new Set(offers.map(roleOf));
    const planned = [...this.plans.byRole].filter(([role]) => offeredRoles.has(role));
    const plans = new Map<string, SlotGuard>();
    for (const [role, plan] of planned) {
      const pinsOf = (key: string | undefined) => this.claims.pinsOf(role, key);
      const readOffered = () => amountsByAgent(offers, role);
      plans.set(role, plan.createGuard(pinsOf, readOffered));
    }
    const input = {
      offers,
      claims,
      plans,
      allowsGangs: this.claims.isSupported,
      agents: state.agents,
      agentsVersion: context.capacity,
      random: options.random,
      at: now.unixMs,
      isPortCoolingDown: (agentId: string, port: number) => portCooldown.has(agentId, port),
      fixedPorts: state.fixedHostPorts.all,
      launching: context.launching,
      maxLaunching: context.maxLaunching,
      region: state.region,
      mountableVolumes: state.mountableVolumes,
      isUnfilled: (volume: string) => isVolumeUnfilled(state.projects, volume),
      reserver: { frameworkId: state.framework.id ?? '', principal: state.principal },
    };
    const dueIn = (role: string) => this.plans.byRole.get(role)?.countDue();
    const apps = this.#requester?.beginPass(offers) ?? this.#demandsOfAllApps(context, offers);
    const admits = (role: string, key: string) => this.#requester?.admitsRuns(role, key, claims.get(role)) ?? true;
    const runs = options.jobs?.queue.demands((options.measureOffers ?? measureOffers)(input), claims, dueIn, admits);
    const demands = [...apps, ...(runs ?? [])].map((demand) => this.#spreads.narrow(demand));
    for (const { spec } of demands)
      if (resourceProfileOf(spec).features.length > 0) this.#rolesNeedingCapabilities.add(spec.role);
    const work = options.match({ ...input, demands });
    return {
      work,
      demands,
      compared: offers.length,
      offeredRoles,
      offers,
      parts,
      plans,
      allowsGangs: input.allowsGangs,
    };
  }

  #finish(context: ServicesContext, pass: Pass, result: PlacementResult): void {
    const placedIds = new Set(result.placed.map(({ demandId }) => demandId));
    const placedDemands = pass.demands.filter(({ id }) => placedIds.has(id));
    for (const demand of placedDemands) this.claims.launched(context, demand);
    const byOffer = groupBy(result.placed, ({ offerId }) => offerId);
    this.#acceptGangs(context, placedDemands, byOffer);
    pass.result = result;
    pass.accepting = [...byOffer];
    pass.isThrottled = new Set(result.placed.map(({ offerId }) => offerId)).size + result.unused.length < pass.compared;
    const unused = this.#keepForSlots(context, pass, new Set(result.unused));
    if (result.placed.length === 0) this.#decline(context, unused);
    else {
      this.#spareOrDecline(context, unused);
      // The remainders of accepted offers return to the master, and waiting instances may still fit them.
      this.#demand.requestRevive(pass.demands.map(({ spec }) => spec.role));
    }
    countOffers(context, pass, result);
    // Requested offers do not show that the preferred agents are full, so the requester starts those waits itself.
    for (const { id, spec } of this.#requester === undefined ? pass.demands : []) {
      const skipped = result.skippedForSpread?.get(id);
      const retry = <Candidates>(candidates: Candidates) => {
        this.reconsiderOffers([spec.role]);
        return candidates;
      };
      if (skipped !== undefined) this.#spreads.wait(context, id, retry, skipped);
    }
  }

  /** Reports a pass to the plans, and retains the unused offers that due slots need. Returns the ids of the others. */
  #keepForSlots(
    context: ServicesContext,
    { allowsGangs, offers, plans }: Pass,
    unusedIds: Set<string>,
  ): readonly string[] {
    const until = context.now.monotonicMs + SLOT_RETENTION_MS + reviveIntervalMs(context);
    for (const [role, guard] of plans) {
      const unused = offers.filter((offer) => roleOf(offer) === role && unusedIds.has(offer.id.value));
      const awaited = this.plans.byRole.get(role)?.finishPass(guard, amountsByAgent(unused, role), allowsGangs);
      for (const { id } of unused.filter(({ agent_id }) => awaited?.has(agent_id.value))) {
        unusedIds.delete(id.value);
        for (const part of this.#partsOf(id.value)) this.#forSlots.set(part, this.#forSlots.get(id.value) ?? until);
      }
    }
    return [...unusedIds].flatMap((id) => this.#partsOf(id));
  }

  /**
   * Accepts all offers with gang members in this step, so that they are stored in one write, and removes them from
   * `byOffer`. A gang that has lost an offer or a member during the pass is left out as a whole.
   */
  #acceptGangs(
    context: ServicesContext,
    demands: readonly PlacementDemand[],
    byOffer: Map<string, readonly PlacedTask[]>,
  ): void {
    const sizes = new Map(
      demands.filter(({ traits }) => traits?.gangId !== undefined).map(({ id, waiting }) => [id, waiting.length]),
    );
    const offers = [...byOffer].filter(([, tasks]) => tasks.some(({ demandId }) => sizes.has(demandId)));
    for (const [offerId] of offers) byOffer.delete(offerId);
    const tasks = offers.flatMap(([offerId, placed]) => this.#launchable(context, offerId, placed));
    const byDemand = groupBy(tasks, ({ demandId }) => demandId);
    const whole = tasks.filter(({ demandId }) => (byDemand.get(demandId)?.length ?? 0) >= (sizes.get(demandId) ?? 0));
    if (whole.length < tasks.length) this.reconsiderOffers();
    for (const batch of batchByGang(whole, sizes)) this.#accept(context, batch);
  }

  #launchable(context: ServicesContext, offerId: string, placed: readonly PlacedTask[]): readonly PlacedTask[] {
    const isOutstanding = this.#partsOf(offerId).every((id) => this.#outstanding.has(id));
    return isOutstanding ? selectLaunchable(context, placed) : [];
  }

  /**
   * Accepts the next batch of offers. Skips offers that were rescinded and tasks that were cancelled during the pass.
   */
  #acceptSome(context: ServicesContext, pass: Pass, accepting: NonNullable<Pass['accepting']>): void {
    let tasks = 0;
    let offers = 0;
    for (const [offerId, placed] of accepting) {
      if (tasks >= TASKS_PER_STEP) break;
      this.#accept(context, this.#launchable(context, offerId, placed));
      tasks += placed.length;
      offers++;
    }
    pass.accepting = accepting.slice(offers);
    if (pass.accepting.length > 0) return;
    if (this.#requester !== undefined && pass.result !== undefined) {
      // No work has rejected the offers that remain, so requests may get them again.
      const left = pass.offers.flatMap(({ id }) => this.#partsOf(id.value)).filter((id) => !this.#forSlots.has(id));
      this.#decline(context, left, 0);
      this.#requester.endPass(pass.demands, pass.result, (id) => this.#partsOf(id));
    } else if (pass.isThrottled === true) this.#throttle(context, context.launching);
    this.#pass = undefined;
  }

  #demandsOfAllApps(context: ServicesContext, offers: readonly mesos.Offer[]): readonly PlacementDemand[] {
    const { state } = context;
    const agentIds = offers.map(({ agent_id }) => agent_id.value);
    const options = { state, agentIds, limit: this.instancesPerPass(context) };
    return [...this.#demand.waiting]
      .flatMap((id) => state.appEntry(id) ?? [])
      .flatMap((appEntry) => buildAppPlacementDemands(appEntry, options));
  }

  #accept(context: ServicesContext, tasks: readonly PlacedTask[]): void {
    if (tasks.length === 0) return;
    recordPlacements(context, tasks);
    const launches = tasks.map((task) => withExpectedVolumes(context, task));
    const accept = buildAccept(launches, (id) => this.#partsOf(id));
    for (const id of accept.offerIds) this.#outstanding.delete(id);
    context.outbox.push(accept);
  }

  /**
   * Retains unused offers until the next REVIVE is allowed, and declines the rest. Otherwise a rolling update would wait
   * a second for each instance.
   */
  #spareOrDecline(context: ServicesContext, offerIds: readonly string[]): void {
    const others: string[] = [];
    let spare = this.#requester === undefined ? MAX_SPARE_OFFERS : 0;
    for (const id of offerIds) {
      const outstanding = this.#outstanding.get(id);
      if (outstanding === undefined) continue;
      const until = Math.min(outstanding.until, this.#demand.nextReviveMs(context, roleOf(outstanding.offer)));
      if (until <= context.now.monotonicMs || spare-- <= 0) others.push(id);
      else {
        this.#outstanding.set(id, { ...outstanding, until });
        this.#fresh.delete(id);
      }
    }
    this.#decline(context, others);
  }

  #declineOld(context: ServicesContext): void {
    const old: string[] = [];
    for (const [id, until] of this.#forSlots) {
      if (!this.#outstanding.has(id)) this.#forSlots.delete(id);
      else if (until > context.now.monotonicMs) context.stepAt(until);
      else old.push(id);
    }
    for (const [id, { until }] of this.#outstanding) {
      if (until > context.now.monotonicMs) {
        context.stepAt(until);
        break;
      }
      old.push(id);
    }
    this.#decline(context, old);
    if (old.length > 0) this.#askAgain(this.#demand.roles);
  }

  #decline(context: ServicesContext, offerIds: readonly string[], refuseSeconds = REFUSE_SECONDS): void {
    const left = offerIds.filter((id) => this.#outstanding.delete(id));
    for (const id of left) this.#fresh.delete(id);
    if (left.length > 0) context.outbox.push({ type: 'now', kind: 'decline', offerIds: left, refuseSeconds });
  }
}

function amountsByAgent(offers: readonly mesos.Offer[], role: string): Offered {
  return new Map(
    offers.filter((offer) => roleOf(offer) === role).map((offer) => [offer.agent_id.value, offeredAmountsOf(offer)]),
  );
}

function countOffers(
  { state, options, now }: ServicesContext,
  { demands, compared, offeredRoles }: Pass,
  result: PlacementResult,
): void {
  const used = new Map<string, Set<string>>();
  for (const [id, tasks] of groupBy(result.placed, ({ demandId }) => demandId))
    used.set(id, new Set(tasks.map(({ offerId }) => offerId)));
  // A pass without an offer for a demand's role says nothing about that demand, so its earlier reasons remain.
  const offered = demands.filter(({ spec }) => offeredRoles.has(spec.role));
  const rejects = new Map(offered.map(({ id }) => [id, result.rejects.get(id) ?? []]));
  for (const { id } of demands) {
    const { offers: counts, slots } = state.appEntry(id) ?? {};
    if (counts === undefined) continue;
    counts.recordPass(compared, used.get(id)?.size ?? 0, rejects.get(id), now.unixMs);
    if (!rejects.has(id)) continue;
    counts.lastUnused = result.examples?.get(id) ?? [];
    if (slots !== undefined)
      for (const { offer, reason } of counts.lastUnused) slots.rejections.set(offer.agent_id.value, reason);
  }
  options.jobs?.queue.rejected(rejects);
}
