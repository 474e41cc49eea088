/** Predicates and orders of reservations. */

import { uuidOf } from '../../records/instance-id.js';
import { dataVersionOf, type Reservation } from '../../records/reservations.js';

/** Whether the reservation still belongs to its app, for a current or future instance. */
export function isReservationRetained({ isAwaited, state }: Reservation): boolean {
  return state === 'creating' || state === 'created' || (state === 'lost' && isAwaited === true);
}

/** Whether the reservation must be unreserved, which requires an offer. */
export function needsUnreserve({ state }: Reservation): boolean {
  return state === 'failed' || state === 'released';
}

/** Whether this is the copy that its service uses, rather than an unfinished import or the old copy of a move. */
export function hasCurrentData({ isImporting, isOutdated }: Reservation): boolean {
  return isImporting !== true && isOutdated !== true;
}

/**
 * Whether the reservation has or will have volumes. False for the reservation of an app that uses only shared volumes.
 */
export function holdsData({ place }: Reservation): boolean {
  return place.volumes?.length !== 0;
}

/** Orders reservations by how long their data has been in service, longest first. */
export function compareBySeniority(a: Reservation, b: Reservation): number {
  const ageOrder = (a.joinedAt ?? a.createdAt) - (b.joinedAt ?? b.createdAt);
  // A takeover can leave a move half stored, with the replaced copy not yet marked as outdated.
  const [first, second] = [a, b].map(({ instanceId, lineage }) => lineage?.id ?? uuidOf(instanceId));
  const moveOrder = first === second ? (b.lineage?.since ?? 0) - (a.lineage?.since ?? 0) : 0;
  return ageOrder || moveOrder || (dataVersionOf(a).id + a.instanceId < dataVersionOf(b).id + b.instanceId ? -1 : 1);
}

/** Orders reservations in use before spares, and the most recently used spares first, so that a resumed app gets its latest data. */
export function compareByPreference(a: Reservation, b: Reservation): number {
  return (
    Number(a.isSpare === true) - Number(b.isSpare === true) ||
    Number(hasCurrentData(b)) - Number(hasCurrentData(a)) ||
    (b.usedUntil ?? 0) - (a.usedUntil ?? 0)
  );
}
