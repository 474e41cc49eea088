/**
 * One placement pass. All waiting work is in one queue, whose first item places one task and is then ranked again. A
 * task is left over only if it suits no offer or a launch limit was reached.
 */

import { assertPresent } from '../../../base/assert.js';
import { getOrInsert } from '../../../base/get-or-insert.js';
import { type CountedConstraints, countedConstraintsOf, hasCountedConstraints } from '../counted-constraints.js';
import { constraintValuesOf } from '../field-value.js';
import { markOfferUsed, type OpenOffer, openOffer } from '../open-offer.js';
import type { PlacedTask, PlacementDemand, PlacementInput, PlacementResult, UnusedOffer } from '../placement.js';
import { PriorityQueue } from '../priority-queue.js';
import { compareRanks } from '../queue-order.js';
import { fitsOffer, offerRejectionReasonOf } from '../resource-profile.js';
import type { ConstraintValues } from '../spread.js';
import { placeGang } from './gang-placement.js';
import { placeOnOffer } from './launch.js';
import { OfferPool } from './offer-pool.js';
import { QueueItem } from './queue-item.js';
import { RejectionAnalyzer, summarizeRejectedOffers } from './rejection-analyzer.js';
import { ResidentPlacement } from './resident-placement.js';
import { listSpreadCandidates } from './spread-candidates.js';

/** Examining this many offers costs about as much as building one task. */
const OFFERS_PER_SLICE = 100;

type Slices<Result = void> = Generator<undefined, Result, undefined>;

/**
 * Runs a placement pass in slices of about 50 µs each. What the caller does between slices does not affect the result.
 */
export function* matchOffersInTimeSlices(input: PlacementInput): Slices<PlacementResult> {
  const pass = new Pass(input);
  yield* pass.open();
  yield* pass.place();
  return yield* pass.result();
}

class Pass {
  readonly #input: PlacementInput;
  readonly #offers: OpenOffer[] = [];
  readonly #pools = new Map<string, OfferPool>();
  readonly #items: QueueItem[] = [];
  readonly #queue = new PriorityQueue<QueueItem>();
  /** The items that have a suitable offer, but have reached a launch limit. */
  readonly #deferred = new Set<QueueItem>();
  /** The items with unplaced tasks that share the launch limit. */
  readonly #competing = new Set<QueueItem>();
  readonly #placed: PlacedTask[] = [];
  readonly #counters = new Map<string, CountedConstraints>();
  /** The items that each role's claim serves, in order. */
  readonly #claimants = new Map<string, QueueItem[]>();
  /** The number of placed tasks of runs, by role. */
  readonly #runTasks = new Map<string, number>();
  #residents: ResidentPlacement | undefined;
  #launching: number;

  constructor(input: PlacementInput) {
    this.#input = input;
    this.#launching = input.launching ?? input.demands.reduce((sum, { launching }) => sum + launching, 0);
  }

  *open(): Slices {
    for (const offer of this.#input.offers) {
      this.#offers.push(openOffer(offer, this.#input));
      yield;
    }
    for (const demand of this.#input.demands) {
      const { pinned, returning = [], waiting } = demand;
      if (returning.length > 0) this.#queue.push(new QueueItem(demand, returning));
      const named = Array.from(pinned ?? [], ([agentId, task]) => ({ ...task, agentId }));
      if (named.length > 0) this.#enter(new QueueItem(demand, named));
      const others = waiting.toSorted((a, b) => Number(b.isReplacement) - Number(a.isReplacement));
      if (others.length > 0) this.#enter(new QueueItem(demand, others, this.#countersOf(demand)));
      yield;
    }
  }

  #enter(item: QueueItem): void {
    const { spec, traits } = item.demand;
    this.#items.push(item);
    if (!item.isGang) this.#competing.add(item);
    if (!item.isGang || this.#input.allowsGangs === true) this.#queue.push(item);
    if (traits === undefined || traits.claimKey !== this.#input.claims?.get(spec.role)?.key) return;
    getOrInsert(this.#claimants, spec.role, () => []).push(item);
  }

  /** Runs of one job are separate demands but share counters, so that constraints apply across them within a pass. */
  #countersOf(demand: PlacementDemand): CountedConstraints | undefined {
    const { spec, configId } = demand;
    if (!hasCountedConstraints(spec.constraints)) return undefined;
    const key = JSON.stringify([spec.id, configId, spec.constraints]);
    const counters =
      this.#counters.get(key) ??
      countedConstraintsOf(demand, () => listSpreadCandidates(demand, this.#input, this.#offers));
    this.#counters.set(key, counters);
    return counters;
  }

  #poolOf({ profile: { role } }: QueueItem): OfferPool {
    const isOfRole = (offer: OpenOffer) => offer.role === role;
    return getOrInsert(this.#pools, role, () => new OfferPool(this.#offers.filter(isOfRole), this.#input));
  }

  *place(): Slices {
    for (let item = this.#queue.pop(); item !== undefined; item = this.#queue.pop()) {
      const pool = this.#poolOf(item);
      if (item.isGang) yield* this.#placeGang(item, pool);
      else if (this.#placeNext(item, pool) && item.next !== undefined) this.#queue.push(item);
      for (pool.cost += OFFERS_PER_SLICE; pool.cost >= OFFERS_PER_SLICE; pool.cost -= OFFERS_PER_SLICE) yield;
    }
  }

  /** Tries the item's next task. Returns whether the task after it has a chance. */
  #placeNext(item: QueueItem, pool: OfferPool): boolean {
    const task = assertPresent(item.next, 'a queued item must have a waiting task');
    if ('home' in task) {
      this.#residents ??= new ResidentPlacement(this.#offers, this.#input);
      const placed = this.#residents.place(item.demand, task);
      if (placed !== undefined) this.#add(placed);
      item.advance();
      return true;
    }
    const offer =
      'agentId' in task
        ? pool.onAgent(task.agentId).find((one) => this.#suitsPinned(item, one))
        : pool.choose(item, (one) => this.#suits(item, one));
    if (offer === undefined) {
      if (item.isBound) item.advance();
      return item.isBound;
    }
    if (this.#defer(item)) return false;
    markOfferUsed(offer);
    const values = constraintValuesOf(offer.agentProperties, item.fields);
    this.#record(item, placeOnOffer(item, offer, values, this.#input), offer);
    return true;
  }

  /** A gang that starts below the launch limit may exceed it, because it cannot be split. */
  *#placeGang(gang: QueueItem, pool: OfferPool): Slices {
    if (this.#defer(gang)) return;
    const offers = pool.listForRun(gang).filter((offer) => this.#suits(gang, offer));
    for (const member of yield* placeGang(gang.demand, offers, this.#input)) this.#record(gang, member);
  }

  /** Sets the item aside if it has reached a launch limit, and returns whether it has. */
  #defer(item: QueueItem): boolean {
    const { maxLaunching } = this.#input;
    const isLimited =
      this.#launching >= maxLaunching || (this.#competing.size > 1 && item.launching >= maxLaunching / 2);
    if (isLimited) this.#deferred.add(item);
    return isLimited;
  }

  #add(task: PlacedTask): void {
    this.#placed.push(task);
    this.#launching++;
  }

  #record(item: QueueItem, task: PlacedTask, offer?: OpenOffer): void {
    const { positions, spec } = item.demand;
    this.#add(task);
    item.place(task.place.values, offer);
    this.#input.plans?.get(spec.role)?.placed(item.demand, task.place.agentId);
    if (positions !== undefined) this.#runTasks.set(spec.role, (this.#runTasks.get(spec.role) ?? 0) + 1);
    if (item.left > 0 || !this.#competing.delete(item) || this.#competing.size > 1) return;
    for (const last of this.#competing) if (this.#deferred.delete(last)) this.#queue.push(last);
  }

  #suits(item: QueueItem, offer: OpenOffer): boolean {
    const { counted, fields } = item;
    if (item.avoids(offer.agentId) || this.#delaysOthers(item, offer)) return false;
    if (counted === undefined) return true;
    const values = constraintValuesOf(offer.agentProperties, fields);
    return item.isGang ? counted.allow(values) : counted.accept(values);
  }

  #suitsPinned(item: QueueItem, offer: OpenOffer): boolean {
    const { at, claims, region } = this.#input;
    // An instance that was preempted must not take back what it has freed.
    if (offer.isClaimed && (claims?.get(offer.role)?.priority ?? 0) > item.priority) return false;
    if (this.#delaysOthers(item, offer)) return false;
    const reason = offerRejectionReasonOf(item.profile, offer, region);
    if (reason !== undefined) item.rejected.push({ offer: offer.offer, reason, at });
    return reason === undefined;
  }

  /**
   * Whether this launch would delay planned work, or use quota or fair share that a higher-ranked claim is waiting for.
   */
  #delaysOthers(item: QueueItem, { agentId, role }: OpenOffer): boolean {
    const { demand } = item;
    if (this.#input.plans?.get(role)?.allows(demand, agentId) === false) return true;
    const claim = this.#input.claims?.get(role);
    if (claim?.maxRunTasks === undefined || demand.positions === undefined) return false;
    if ((this.#runTasks.get(role) ?? 0) < claim.maxRunTasks || claim.limited?.every((name) => demand.spec[name] === 0))
      return false;
    const claimant = this.#claimants.get(role)?.find(({ left }) => left > 0);
    return claimant !== undefined && compareRanks(claimant, item) < 0;
  }

  *result(): Slices<PlacementResult> {
    const deferred = [...new Map(Array.from(this.#deferred, ({ profile }) => [profile.key, profile])).values()];
    const unused = this.#offers.filter(
      (offer) => offer.taken === 0 && !deferred.some((profile) => fitsOffer(profile, offer, this.#input.region)),
    );
    const analyzer = new RejectionAnalyzer(this.#offers, this.#input);
    const examples = new Map<string, readonly UnusedOffer[]>();
    const rejects = new Map(this.#residents?.rejects);
    const skippedForSpread = new Map<string, ReadonlyMap<string, ConstraintValues>>();
    for (const item of this.#items) {
      if (item.isBound ? item.rejected.length === 0 : item.left === 0 || this.#deferred.has(item)) continue;
      const found = item.isBound ? summarizeRejectedOffers(item.rejected) : analyzer.of(item);
      rejects.set(item.id, found.summary);
      examples.set(item.id, found.examples);
      if (found.skippedForSpread !== undefined) skippedForSpread.set(item.id, found.skippedForSpread);
      for (let seen = 0; seen < this.#offers.length; seen += OFFERS_PER_SLICE) yield;
    }
    return { placed: this.#placed, unused: unused.map(({ id }) => id), rejects, examples, skippedForSpread };
  }
}
