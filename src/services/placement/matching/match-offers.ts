/**
 * One placement pass: assigns waiting instances to offers in priority order. Each offer takes a fair share per round,
 * which spreads the load, and rounds continue until nothing more fits. An instance is left over only if it fits no
 * offer or a launch limit was reached. Runs are packed instead, one at a time.
 */

import { compareFullness, hasGpus } from '../backfill/planner.js';
import { CountedConstraints, constraintFieldsOf, hasCountedConstraints } from '../counted-constraints.js';
import { constraintValuesOf } from '../field-value.js';
import { markOfferUsed, type OpenOffer, openOffer } from '../open-offer.js';
import type { PlacedTask, PlacementDemand, PlacementInput, PlacementResult, UnusedOffer } from '../placement.js';
import { type Prioritized, PriorityQueue } from '../priority-queue.js';
import {
  fitsOffer,
  minAmountsOf,
  type ResourceProfile,
  resourceProfileOf,
  type ScalarMilliAmounts,
} from '../resource-profile.js';
import type { ConstraintValues } from '../spread.js';
import { placeGang } from './gang-placement.js';
import { placeOnOffer } from './launch.js';
import { PendingApp } from './pending-app.js';
import { type PinnedPlacementResult, placePinnedTasks } from './pinned-placement.js';
import { RejectionAnalyzer, summarizeRejectedOffers } from './rejection-analyzer.js';
import { ResidentPlacement } from './resident-placement.js';
import { SpreadCandidates } from './spread-candidates.js';

const FEW = 100;
/** Number of offers examined per slice when collecting rejection reasons. */
const OFFERS_PER_SLICE = 500;

/**
 * Runs a placement pass in slices of about 50 µs each. What the caller does between slices does not affect the result.
 */
export function* matchOffersInTimeSlices(input: PlacementInput): Generator<undefined, PlacementResult, undefined> {
  const pass = new Pass(input);
  yield* pass.open();
  yield* pass.placeRuns();
  while (yield* pass.round());
  return yield* pass.result();
}

class Pass {
  readonly #input: PlacementInput;
  readonly #offers: OpenOffer[] = [];
  readonly #pendingApps: PendingApp[] = [];
  readonly #queues = new PriorityQueue<ProfileQueue>();
  readonly #placed: PlacedTask[] = [];
  readonly #counters = new Map<string, CountedConstraints>();
  readonly #runs = new PriorityQueue<PendingApp>();
  /** The apps that have not ranked ahead of a run yet. */
  readonly #appsBehindRuns = new PriorityQueue<PendingApp>();
  /** The demands that each role's claim serves, in order. */
  readonly #claimants = new Map<string, PendingApp[]>();
  /** The number of placed tasks of runs, by role. */
  readonly #runTasks = new Map<string, number>();
  /** The results of `#offersFor`, by profile key. */
  readonly #largeEnough = new Map<string, readonly OpenOffer[]>();
  #residents: ResidentPlacement | undefined;
  /** The outcome for each demand with pinned tasks, with the demand's id. */
  readonly #pinned: (PinnedPlacementResult & { readonly id: string })[] = [];
  /** Offers that may still fit an instance. */
  #open: readonly OpenOffer[] = [];
  /** The minimum requirement for each resource across all waiting apps. */
  #minimum: ScalarMilliAmounts = minAmountsOf([]);
  #left = 0;
  #launching: number;
  /** Number of apps that still have waiting instances. */
  #waitingApps = 0;
  /** True if an app was skipped because of its per-app launch limit. */
  #hasHeldBack = false;

  constructor(input: PlacementInput) {
    this.#input = input;
    this.#launching = input.launching ?? input.demands.reduce((sum, { launching }) => sum + launching, 0);
  }

  *open(): Generator<undefined, void, undefined> {
    const { demands, offers } = this.#input;
    for (const offer of offers) {
      this.#offers.push(openOffer(offer, this.#input));
      yield;
    }
    yield* this.#placeResidents();
    yield* this.#placePinned();
    this.#open = this.#offers.toSorted((a, b) => Number(a.isLastChoice) - Number(b.isLastChoice));
    const known = new SpreadCandidates(this.#input, this.#offers);
    const queues = new Map<string, ProfileQueue>();
    for (const demand of demands) {
      if (demand.waiting.length === 0) continue;
      this.#enter(demand, queues, known);
      yield;
    }
    for (const profileQueue of queues.values()) this.#queues.add(profileQueue);
    this.#minimum = minAmountsOf([...queues.values()].map(({ profile }) => profile));
  }

  *#placeResidents(): Generator<undefined, void, undefined> {
    for (const demand of this.#input.demands)
      for (const returning of demand.returning ?? []) {
        this.#residents ??= new ResidentPlacement(this.#offers, this.#input);
        const placed = this.#residents.place(demand, returning);
        if (placed === undefined) continue;
        this.#placed.push(placed);
        this.#launching++;
        yield;
      }
  }

  *#placePinned(): Generator<undefined, void, undefined> {
    const { demands, maxLaunching } = this.#input;
    const perApp = demands.length > 1 ? maxLaunching / 2 : maxLaunching;
    for (const demand of demands) {
      if (demand.pinned === undefined || demand.pinned.size === 0) continue;
      const limit = Math.min(perApp - demand.launching, maxLaunching - this.#launching);
      const result = yield* placePinnedTasks(demand, this.#offers, this.#input, limit);
      this.#placed.push(...result.placed);
      this.#launching += result.placed.length;
      this.#pinned.push({ ...result, id: demand.id });
      const placedIds = new Set(result.placed.map(({ taskId }) => taskId));
      const waiting = [...demand.pinned.values()].filter(({ taskId }) => !placedIds.has(taskId));
      this.#addIfClaimant(new PendingApp({ ...demand, waiting }, undefined));
    }
  }

  #addIfClaimant(pendingApp: PendingApp): void {
    const { spec, traits } = pendingApp.demand;
    if (traits === undefined || traits.claimKey !== this.#input.claims?.get(spec.role)?.key) return;
    const claimants = this.#claimants.get(spec.role) ?? [];
    claimants.push(pendingApp);
    this.#claimants.set(spec.role, claimants);
  }

  #enter(demand: PlacementDemand, queues: Map<string, ProfileQueue>, known: SpreadCandidates): void {
    const profile = resourceProfileOf(demand.spec);
    const pendingApp = new PendingApp(demand, this.#countersOf(demand, known));
    this.#pendingApps.push(pendingApp);
    this.#addIfClaimant(pendingApp);
    if (demand.traits?.gangId !== undefined) {
      if (this.#input.allowsGangs === true) this.#runs.add(pendingApp);
      return;
    }
    this.#waitingApps++;
    if (demand.positions !== undefined) {
      this.#runs.add(pendingApp);
      return;
    }
    const profileQueue = queues.get(profile.key) ?? new ProfileQueue(profile);
    queues.set(profile.key, profileQueue);
    profileQueue.apps.add(pendingApp);
    this.#appsBehindRuns.add(pendingApp);
    this.#left += pendingApp.left;
  }

  /**
   * Returns the demand's constraint counters. Runs of one job are separate demands but share counters, so that
   * constraints apply across them within a pass.
   */
  #countersOf(demand: PlacementDemand, known: SpreadCandidates): CountedConstraints | undefined {
    const { departing, placed, spec, spreadOver, configId, waiting } = demand;
    const { constraints } = spec;
    if (!hasCountedConstraints(constraints)) return undefined;
    const key = JSON.stringify([spec.id, configId, constraints]);
    const total = Math.max(spec.instances, placed.length + waiting.length);
    const candidates = () => spreadOver ?? known.of(resourceProfileOf(spec), constraintFieldsOf(constraints));
    const counters =
      this.#counters.get(key) ?? new CountedConstraints(constraints, { placed, departing, total, candidates });
    this.#counters.set(key, counters);
    return counters;
  }

  get #isOver(): boolean {
    return this.#left === 0 || this.#launching >= this.#input.maxLaunching;
  }

  /**
   * Places job runs in order, first placing any apps that rank ahead of each run. A gang may exceed the launch limit,
   * because it cannot be split.
   *
   * Offers only shrink, so apps that found no place are not tried before every task. The rounds are repeated only when
   * another app ranks ahead, or when the per-app launch limit ends because one app is left.
   */
  *placeRuns(): Generator<undefined, void, undefined> {
    const offers = this.#open;
    let wasLimited = false;
    for (let run = this.#runs.first; run !== undefined; run = this.#runs.first) {
      if (this.#admitAppsBefore(run) || (wasLimited && this.#waitingApps === 1))
        while (this.#queues.first?.apps.first?.isBefore(run) === true && (yield* this.round()));
      wasLimited = this.#waitingApps > 1;
      this.#open = offers;
      this.#runs.removeFirst();
      if (this.#launching >= this.#input.maxLaunching) this.#hasHeldBack = true;
      else if (run.demand.traits?.gangId !== undefined) yield* this.#placeGang(run);
      else this.#placeRunTask(run);
      yield;
    }
  }

  /** Returns whether an app ranks ahead of this run that did not rank ahead of the earlier ones. */
  #admitAppsBefore(run: PendingApp): boolean {
    const { first } = this.#appsBehindRuns;
    while (this.#appsBehindRuns.first?.isBefore(run) === true) this.#appsBehindRuns.removeFirst();
    return this.#appsBehindRuns.first !== first;
  }

  /** Returns a comparator that sorts offers by the run's preference, best first. */
  #preferenceOf({ demand, next }: PendingApp): (a: OpenOffer, b: OpenOffer) => number {
    const { agents, plans } = this.#input;
    const plan = plans?.get(demand.spec.role);
    const isPlanned = ({ agentId }: OpenOffer) => Number(plan?.isPlannedOn(demand, agentId) === true);
    return (a, b) =>
      Number(a.agentId === next?.failedOn) - Number(b.agentId === next?.failedOn) ||
      Number(a.isLastChoice) - Number(b.isLastChoice) ||
      isPlanned(b) - isPlanned(a) ||
      Number(hasGpus(agents.get(a.agentId))) - Number(hasGpus(agents.get(b.agentId))) ||
      compareFullness(a.remaining.free(), b.remaining.free());
  }

  /**
   * Returns the offers with enough CPU and memory for the profile. The result is cached for the pass: offers only
   * shrink, so an excluded offer cannot fit later.
   */
  #offersFor({ amounts, key }: ResourceProfile): readonly OpenOffer[] {
    const offers =
      this.#largeEnough.get(key) ??
      this.#open.filter(({ remaining }) => {
        const { cpus, mem } = remaining.free();
        return amounts.cpus <= cpus && amounts.mem <= mem;
      });
    this.#largeEnough.set(key, offers);
    return offers;
  }

  #placeRunTask(run: PendingApp): void {
    const [profile, compare] = [resourceProfileOf(run.demand.spec), this.#preferenceOf(run)];
    let best: OpenOffer | undefined;
    for (const offer of this.#offersFor(profile))
      if (
        fitsOffer(profile, offer, this.#input.region) &&
        (best === undefined || compare(offer, best) < 0) &&
        this.#suits(run, offer)
      )
        best = offer;
    if (best === undefined) return;
    this.#launch(run, best);
    if (run.left > 0) this.#runs.add(run);
  }

  #launch(pendingApp: PendingApp, offer: OpenOffer): void {
    const values = constraintValuesOf(offer.agentProperties, pendingApp.fields);
    markOfferUsed(offer);
    this.#record(pendingApp, placeOnOffer(pendingApp, offer, values, this.#input), values);
    if (pendingApp.left === 0) this.#waitingApps--;
  }

  *#placeGang(gang: PendingApp): Generator<undefined, void, undefined> {
    const offers = this.#offersFor(resourceProfileOf(gang.demand.spec))
      .filter((offer) => this.#allows(gang, offer))
      .sort(this.#preferenceOf(gang));
    for (const member of yield* placeGang(gang.demand, offers, this.#input)) {
      this.#record(gang, member, member.place.values);
    }
  }

  #record(pendingApp: PendingApp, task: PlacedTask, values: ConstraintValues): void {
    const { positions, spec } = pendingApp.demand;
    this.#placed.push(task);
    pendingApp.place(values);
    this.#input.plans?.get(spec.role)?.placed(pendingApp.demand, task.place.agentId);
    this.#launching++;
    if (positions !== undefined) this.#runTasks.set(spec.role, (this.#runTasks.get(spec.role) ?? 0) + 1);
  }

  #allows(gang: PendingApp, offer: OpenOffer): boolean {
    if (gang.demand.avoidedAgents?.has(offer.agentId) === true) return false;
    return !this.#delaysOthers(gang, offer) && gang.allows(constraintValuesOf(offer.agentProperties, gang.fields));
  }

  /**
   * Whether this launch would delay planned work, or use quota or fair share that a higher-ranked claim is waiting for.
   */
  #delaysOthers(pendingApp: PendingApp, { agentId, role }: OpenOffer): boolean {
    const { demand } = pendingApp;
    if (this.#input.plans?.get(role)?.allows(demand, agentId) === false) return true;
    const claim = this.#input.claims?.get(role);
    if (claim?.maxRunTasks === undefined || demand.positions === undefined) return false;
    if ((this.#runTasks.get(role) ?? 0) < claim.maxRunTasks || claim.limited?.every((name) => demand.spec[name] === 0))
      return false;
    return (
      this.#claimants
        .get(role)
        ?.find(({ left }) => left > 0)
        ?.isBefore(pendingApp) === true
    );
  }

  /** Runs one round over all open offers. Returns whether another round may place more. */
  *round(): Generator<undefined, boolean, undefined> {
    if (this.#isOver) return false;
    const before = this.#placed.length;
    const limit = this.#shareOf(this.#left);
    // Divide the remaining launch limit among the offers, so that the round reaches all of them. An app may fit only
    // the last offers of a large sample.
    const sampleLimit = Math.min(limit, Math.ceil((this.#input.maxLaunching - this.#launching) / this.#open.length));
    const full = new Set<OpenOffer>();
    for (const offer of this.#open) {
      if (this.#isOver) break;
      const cap = this.#input.tasksPerOffer?.get(offer.role);
      if (!this.#fill(offer, cap === undefined ? limit : Math.min(sampleLimit, cap - offer.taken))) full.add(offer);
      yield;
    }
    this.#open = this.#open.filter((offer) => !full.has(offer));
    return !this.#isOver && this.#placed.length > before;
  }

  /**
   * Returns how many of `count` instances one offer takes per round. Up to `FEW` instances are spread evenly. Above
   * that, the share is doubled to put more tasks in each ACCEPT.
   */
  #shareOf(count: number): number {
    return Math.ceil(((count <= FEW ? 1 : 2) * count) / Math.max(1, this.#open.length));
  }

  /** Places up to `limit` instances on the offer. Returns whether it may take more in a later round. */
  #fill(offer: OpenOffer, limit: number): boolean {
    const { cpus, mem } = offer.remaining.free();
    if (cpus < this.#minimum.cpus || mem < this.#minimum.mem) return false;
    const passedOver = new Set<ProfileQueue>();
    const ownCounts = new Map<PendingApp, number>();
    let count = 0;
    for (; count < limit && !this.#isOver; count++) {
      const profileQueue = this.#nextFor(offer, passedOver);
      const pendingApp = profileQueue?.apps.first;
      if (profileQueue === undefined || pendingApp === undefined) break;
      // Also cap each app at its own share. `limit` grows with the backlog of all apps, and could put all instances of
      // a small app on one agent.
      const own = ownCounts.get(pendingApp) ?? 0;
      if (own >= this.#shareOf(pendingApp.demand.waiting.length)) break;
      ownCounts.set(pendingApp, own + 1);
      this.#place(offer, profileQueue);
    }
    for (const profileQueue of passedOver) {
      profileQueue.apps.takeBack();
      this.#queues.raise(profileQueue);
    }
    this.#queues.takeBack();
    return count > 0 || passedOver.size > 0;
  }

  /**
   * Returns the queue headed by the highest-priority app that fits the offer. Queues in which an app was skipped are
   * added to `passedOver`.
   */
  #nextFor(offer: OpenOffer, passedOver: Set<ProfileQueue>): ProfileQueue | undefined {
    for (;;) {
      const profileQueue = this.#queues.first;
      const pendingApp = profileQueue?.apps.first;
      if (profileQueue === undefined || pendingApp === undefined) return undefined;
      if (this.#runs.first?.isBefore(pendingApp) === true) return undefined;
      if (!fitsOffer(profileQueue.profile, offer, this.#input.region)) this.#queues.setFirstAside();
      else if (this.#suits(pendingApp, offer)) return profileQueue;
      else {
        passedOver.add(profileQueue);
        profileQueue.apps.setFirstAside();
        this.#queues.removeFirst();
        if (profileQueue.apps.first === undefined) this.#queues.setAside(profileQueue);
        else this.#queues.add(profileQueue);
      }
    }
  }

  #suits(pendingApp: PendingApp, offer: OpenOffer): boolean {
    const { agentId, agentProperties } = offer;
    if (pendingApp.demand.avoidedAgents?.has(agentId) === true || this.#delaysOthers(pendingApp, offer)) return false;
    if (this.#waitingApps > 1 && pendingApp.launching >= this.#input.maxLaunching / 2) {
      this.#hasHeldBack = true;
      return false;
    }
    return !pendingApp.isCounting || pendingApp.accepts(constraintValuesOf(agentProperties, pendingApp.fields));
  }

  #place(offer: OpenOffer, profileQueue: ProfileQueue): void {
    this.#queues.removeFirst();
    const pendingApp = profileQueue.apps.removeFirst();
    if (pendingApp === undefined) return;
    this.#launch(pendingApp, offer);
    this.#left--;
    if (pendingApp.left > 0) profileQueue.apps.add(pendingApp);
    if (profileQueue.apps.first !== undefined) this.#queues.add(profileQueue);
    else this.#queues.setAside(profileQueue);
  }

  *result(): Generator<undefined, PlacementResult, undefined> {
    const isHeld = this.#waitingApps > 0 && (this.#hasHeldBack || this.#launching >= this.#input.maxLaunching);
    const retained = new Set([...(isHeld ? this.#open : []), ...this.#pinned.flatMap(({ heldBack }) => heldBack)]);
    const unused = this.#offers.filter((offer) => offer.taken === 0 && !retained.has(offer));
    const analyzer = new RejectionAnalyzer(this.#offers, this.#input);
    const examples = new Map<string, readonly UnusedOffer[]>();
    const rejects = new Map(this.#residents?.rejects);
    const skippedForSpread = new Map<string, ReadonlyMap<string, ConstraintValues>>();
    for (const { id, rejected } of this.#pinned) {
      if (rejected.length === 0) continue;
      const found = summarizeRejectedOffers(rejected);
      rejects.set(id, found.summary);
      examples.set(id, found.examples);
    }
    for (const pendingApp of this.#pendingApps) {
      if (pendingApp.left === 0) continue;
      const found = analyzer.of(pendingApp);
      rejects.set(pendingApp.demand.id, found.summary);
      examples.set(pendingApp.demand.id, found.examples);
      if (found.skippedForSpread !== undefined) skippedForSpread.set(pendingApp.demand.id, found.skippedForSpread);
      for (let seen = 0; seen < this.#offers.length; seen += OFFERS_PER_SLICE) yield;
    }
    return { placed: this.#placed, unused: unused.map(({ id }) => id), rejects, examples, skippedForSpread };
  }
}

/** A priority queue of apps with the same resource profile. Queues are ordered by their first app. */
class ProfileQueue implements Prioritized<ProfileQueue> {
  readonly profile: ResourceProfile;
  readonly apps = new PriorityQueue<PendingApp>();

  constructor(profile: ResourceProfile) {
    this.profile = profile;
  }

  isBefore({ apps }: ProfileQueue): boolean {
    return this.apps.first !== undefined && (apps.first === undefined || this.apps.first.isBefore(apps.first));
  }
}
