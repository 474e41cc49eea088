/**
 * Assigns the parts of a launch to offers. Each goes to the offer with the fewest parts, which limits the impact of a
 * machine failure.
 */
import { Resources } from '../../offers/resources/resources.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { type LaunchPart, type Need, type PlacedPart, placePart } from './launch-part.js';
import { type AgentWish, wishOf } from './runtime-agents.js';

export interface FilledOffer {
  readonly offer: mesos.Offer;
  /** The parts assigned to the offer. Empty if the offer is unused. */
  readonly parts: readonly (readonly [LaunchPart, PlacedPart])[];
}

/**
 * Picks an offer whose agent meets the requirements, or undefined. `offers` lazily yields those that are large enough.
 */
export type Choose = (offers: Iterable<mesos.Offer>, wish: AgentWish) => Promise<mesos.Offer | undefined>;

interface Room {
  readonly offer: mesos.Offer;
  readonly parts: (readonly [LaunchPart, PlacedPart])[];
  left: Resources;
}

/** Parts that fit nowhere are left out. */
export async function fillOffers(
  offers: readonly mesos.Offer[],
  parts: readonly LaunchPart[],
  choose: Choose,
): Promise<readonly FilledOffer[]> {
  const rooms = offers.map((offer): Room => ({ offer, parts: [], left: Resources.of(offer.resources ?? []) }));
  const tooLarge = new Set<Need>();
  for (const part of parts) {
    if (tooLarge.has(part.need)) continue;
    const found = await findRoom(rooms, part, choose);
    if (found === undefined) {
      tooLarge.add(part.need);
      continue;
    }
    const { placed, room } = found;
    room.parts.push([part, placed]);
    room.left = placed.left;
  }
  return rooms;
}

async function findRoom(rooms: readonly Room[], part: LaunchPart, choose: Choose) {
  const found = new Map<mesos.Offer, { readonly room: Room; readonly placed: PlacedPart }>();
  const fitting = function* () {
    for (const room of rooms.toSorted((left, right) => left.parts.length - right.parts.length)) {
      const placed = placePart(part, room.offer, room.left);
      if (placed === undefined) continue;
      found.set(room.offer, { room, placed });
      yield room.offer;
    }
  };
  const wish = wishOf(part.need);
  const [first] = wish === undefined ? fitting() : [await choose(fitting(), wish)];
  return first && found.get(first);
}
