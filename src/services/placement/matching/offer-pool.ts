/** The offers of one role in a placement pass. It chooses among a bounded number of them: apps spread, and runs pack. */

import { groupBy } from '../../../base/group-by.js';
import { compareFullness, hasGpus } from '../backfill/planner.js';
import type { OpenOffer } from '../open-offer.js';
import type { PlacementInput } from '../placement.js';
import { fitsOffer, type ResourceProfile } from '../resource-profile.js';
import type { QueueItem } from './queue-item.js';

/** The number of offers that are compared for one task, counted from the first that suits it. */
const MAX_CANDIDATES = 16;

type Preference = (a: OpenOffer, b: OpenOffer) => number;

export class OfferPool {
  /** The number of offers that were examined since the caller last reset it. */
  cost = 0;
  readonly #offers: readonly OpenOffer[];
  readonly #input: PlacementInput;
  #byAgent: ReadonlyMap<string, readonly OpenOffer[]> | undefined;
  #fullestFirst: readonly OpenOffer[] | undefined;
  /** The offers that a profile does not fit. Offers only shrink, so none of them can fit later. */
  readonly #misfits = new Map<string, Set<OpenOffer>>();
  /** The index at which the search for an app's next instance begins. */
  #cursor = 0;

  constructor(offers: readonly OpenOffer[], input: PlacementInput) {
    this.#offers = offers.toSorted((a, b) => Number(a.isLastChoice) - Number(b.isLastChoice));
    this.#input = input;
  }

  onAgent(agentId: string): readonly OpenOffer[] {
    this.#byAgent ??= groupBy(this.#offers, (offer) => offer.agentId);
    return this.#byAgent.get(agentId) ?? [];
  }

  /** Returns all offers that fit one task of the run, best first. */
  listForRun(run: QueueItem): readonly OpenOffer[] {
    return this.#offers.filter((offer) => this.#fits(run.profile, offer)).sort(this.#preferenceOf(run));
  }

  /** Returns the offer for the item's next task. It is undefined only if no offer both fits and `suits` the task. */
  choose(item: QueueItem, suits: (offer: OpenOffer) => boolean): OpenOffer | undefined {
    const { demand, profile } = item;
    if (demand.positions === undefined) {
      const isEmptier: Preference = (a, b) => item.countTasksOn(a) - item.countTasksOn(b) || a.taken - b.taken;
      const at = this.#search(profile, this.#offers, this.#cursor, isEmptier, suits);
      if (at >= 0) this.#cursor = at + 1;
      return this.#offers[at];
    }
    this.#fullestFirst ??= this.#offers.toSorted(
      (a, b) => Number(a.isLastChoice) - Number(b.isLastChoice) || this.#comparePacking(a, b),
    );
    const due = this.#input.plans?.get(profile.role)?.listDueAgents(demand) ?? [];
    const offers =
      due.length === 0 ? this.#fullestFirst : [...due.flatMap((id) => this.onAgent(id)), ...this.#fullestFirst];
    return offers[this.#search(profile, offers, 0, this.#preferenceOf(item), suits)];
  }

  /** Returns the index of the best candidate, or -1. The search wraps around. */
  #search(
    profile: ResourceProfile,
    offers: readonly OpenOffer[],
    start: number,
    compare: Preference,
    suits: (offer: OpenOffer) => boolean,
  ): number {
    const key = profile.uninterruptedMs === undefined ? profile.key : profile.key + profile.uninterruptedMs;
    const misfits = this.#misfits.get(key) ?? new Set();
    this.#misfits.set(key, misfits);
    if (misfits.size === this.#offers.length) return -1;
    let best: { readonly at: number; readonly offer: OpenOffer } | undefined;
    for (let i = 0, candidates = 1; i < offers.length && candidates < MAX_CANDIDATES; i++) {
      const at = (start + i) % offers.length;
      const offer = offers[at];
      if (offer === undefined || misfits.has(offer)) continue;
      if (best !== undefined) candidates++;
      if (best !== undefined && compare(offer, best.offer) >= 0) continue;
      if (!this.#fits(profile, offer)) misfits.add(offer);
      else if (suits(offer)) best = { at, offer };
    }
    return best?.at ?? -1;
  }

  #fits(profile: ResourceProfile, offer: OpenOffer): boolean {
    this.cost++;
    return fitsOffer(profile, offer, this.#input.region);
  }

  #preferenceOf({ demand, next }: QueueItem): Preference {
    const plan = this.#input.plans?.get(demand.spec.role);
    const isPlanned = ({ agentId }: OpenOffer) => Number(plan?.isPlannedOn(demand, agentId) === true);
    return (a, b) =>
      Number(a.agentId === next?.failedOn) - Number(b.agentId === next?.failedOn) ||
      Number(a.isLastChoice) - Number(b.isLastChoice) ||
      isPlanned(b) - isPlanned(a) ||
      this.#comparePacking(a, b);
  }

  #comparePacking(a: OpenOffer, b: OpenOffer): number {
    const { agents } = this.#input;
    return (
      Number(hasGpus(agents.get(a.agentId))) - Number(hasGpus(agents.get(b.agentId))) ||
      compareFullness(a.remaining.free(), b.remaining.free())
    );
  }
}
