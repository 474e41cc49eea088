/**
 * Assigns the parts of a launch to offers. Each goes to the offer with the fewest parts, which limits the impact of a
 * machine failure.
 */
import { Resources } from '../../../offers/resources/resources.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { getRequiredAgentCapabilities, type RequiredAgentCapabilities } from './agent-capabilities.js';
import {
  type PlacedTaskOrGroup,
  type PlacementRequirements,
  placeTaskOrGroup,
  type TaskOrGroupPlan,
} from './launch-part.js';

export interface OfferWithPlacements {
  readonly offer: mesos.Offer;
  /** The parts assigned to the offer. Empty if the offer is unused. */
  readonly parts: readonly (readonly [TaskOrGroupPlan, PlacedTaskOrGroup])[];
}

/**
 * Picks an offer whose agent meets the requirements, or undefined. `offers` lazily yields those that are large enough.
 */
export type OfferChooser = (
  offers: Iterable<mesos.Offer>,
  requirements: RequiredAgentCapabilities,
) => Promise<mesos.Offer | undefined>;

interface OfferCapacity {
  readonly offer: mesos.Offer;
  readonly parts: (readonly [TaskOrGroupPlan, PlacedTaskOrGroup])[];
  left: Resources;
}

/** Assigns tasks and task groups to offers, omitting those that fit no offer. */
export async function packTasksIntoOffers(
  offers: readonly mesos.Offer[],
  parts: readonly TaskOrGroupPlan[],
  choose: OfferChooser,
): Promise<readonly OfferWithPlacements[]> {
  const capacities = offers.map(
    (offer): OfferCapacity => ({ offer, parts: [], left: Resources.of(offer.resources ?? []) }),
  );
  const tooLarge = new Set<PlacementRequirements>();
  for (const part of parts) {
    if (tooLarge.has(part.need)) continue;
    const found = await findCapacity(capacities, part, choose);
    if (found === undefined) {
      tooLarge.add(part.need);
      continue;
    }
    const { placed, capacity } = found;
    capacity.parts.push([part, placed]);
    capacity.left = placed.left;
  }
  return capacities;
}

async function findCapacity(capacities: readonly OfferCapacity[], part: TaskOrGroupPlan, choose: OfferChooser) {
  const found = new Map<mesos.Offer, { readonly capacity: OfferCapacity; readonly placed: PlacedTaskOrGroup }>();
  const fitting = function* () {
    for (const capacity of capacities.toSorted((left, right) => left.parts.length - right.parts.length)) {
      if (part.need.where?.accepts(capacity.offer) === false) continue;
      const placed = placeTaskOrGroup(part, capacity.offer, capacity.left);
      if (placed === undefined) continue;
      found.set(capacity.offer, { capacity, placed });
      yield capacity.offer;
    }
  };
  const requirements = getRequiredAgentCapabilities(part.need);
  const [first] = requirements === undefined ? fitting() : [await choose(fitting(), requirements)];
  return first && found.get(first);
}
