/**
 * Places the instances that can each run on only one agent: those of `instances: all` apps, and those that return to
 * their host paths. They come before the instances that can run elsewhere.
 */

import { constraintFieldsOf } from '../counted-constraints.js';
import { constraintValuesOf } from '../field-value.js';
import { markOfferUsed, type OpenOffer } from '../open-offer.js';
import type { PlacedTask, PlacementDemand, PlacementInput, UnusedOffer } from '../placement.js';
import { offerRejectionReasonOf, type ResourceProfile, resourceProfileOf } from '../resource-profile.js';
import { placeOnOffer } from './launch.js';

export interface PinnedPlacementResult {
  readonly placed: readonly PlacedTask[];
  readonly rejected: readonly UnusedOffer[];
  /** Suitable offers that were not used because of the launch limit. */
  readonly heldBack: readonly OpenOffer[];
}

/** Agents with GPUs are not kept free of an app that is meant to run everywhere. */
export function pinnedProfileOf(spec: PlacementDemand['spec']): ResourceProfile {
  const profile = resourceProfileOf(spec);
  return { ...profile, key: `pinned ${profile.key}`, mayWasteGpus: true };
}

/** Places at most `limit` of the demand's pinned tasks. */
export function* placePinnedTasks(
  demand: PlacementDemand,
  offers: readonly OpenOffer[],
  input: PlacementInput,
  limit: number,
): Generator<undefined, PinnedPlacementResult, undefined> {
  const profile = pinnedProfileOf(demand.spec);
  const fields = constraintFieldsOf(demand.spec.constraints);
  const placed = new Map<string, PlacedTask>();
  const rejected: UnusedOffer[] = [];
  const heldBack: OpenOffer[] = [];
  const plan = input.plans?.get(profile.role);
  // An instance that was preempted must not take back what it has freed.
  const isOutranked = (input.claims?.get(profile.role)?.priority ?? 0) > (demand.traits?.priority ?? 0);
  for (const offer of isOutranked ? offers.filter(({ isClaimed }) => !isClaimed) : offers) {
    const next = demand.pinned?.get(offer.agentId);
    if (next === undefined || placed.has(offer.agentId) || offer.role !== profile.role) continue;
    if (plan?.allows(demand, offer.agentId) === false) continue;
    const reason = offerRejectionReasonOf(profile, offer, input.region);
    if (reason !== undefined) rejected.push({ offer: offer.offer, reason, at: input.at });
    else if (placed.size >= limit) heldBack.push(offer);
    else {
      markOfferUsed(offer);
      plan?.placed(demand, offer.agentId);
      const values = constraintValuesOf(offer.agentProperties, fields);
      placed.set(offer.agentId, placeOnOffer({ demand, next }, offer, values, input));
      yield;
    }
  }
  return { placed: [...placed.values()], rejected, heldBack };
}
