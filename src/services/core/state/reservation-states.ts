/**
 * The three named states of a reservation, and the predicates and orders that follow from them. They are derived from
 * the stored flags, which the rest of the core does not read. `reservations/transitions.ts` draws how they change.
 *
 * Every combination of flags has a state, because earlier releases and half-stored steps leave unusual ones.
 */

import { uuidOf } from '../../records/instance-id.js';
import { dataVersionOf, type Reservation, type ReservationState } from '../../records/reservations.js';

/** Whether the volumes exist on their agent. */
export type ReservationPresence =
  | ReservationState
  /** Lost, and its instance waits for it instead of starting on empty volumes. `lost` means that no instance does. */
  | 'awaited';

/** Whether an instance of the app runs on the reservation. */
export type ReservationUse =
  | 'active'
  /** Retained for a later scale-up. */
  | 'spare'
  /** Detached from its app, which was deleted or has no volumes of its own any more. Only the data is retained. */
  | 'kept';

/** Whether the volumes hold the data that their service last wrote. */
export type ReservationContent =
  | 'current'
  /** The current copy, with a volume that an unfinished restore from a backup has yet to fill. */
  | 'unrestored'
  /** Created for an import that has not finished. */
  | 'importing'
  /** Replaced by another copy. */
  | 'outdated'
  /** Replaced by another copy before its own import had finished. */
  | 'outdated-import';

export function presenceOf({ isAwaited, state }: Reservation): ReservationPresence {
  return state === 'lost' && isAwaited === true ? 'awaited' : state;
}

export function reservationUseOf({ isKept, isSpare }: Reservation): ReservationUse {
  if (isKept === true) return 'kept';
  return isSpare === true ? 'spare' : 'active';
}

export function contentOf({ isImporting, isOutdated, unrestoredVolumes }: Reservation): ReservationContent {
  if (isOutdated === true) return isImporting === true ? 'outdated-import' : 'outdated';
  if (isImporting === true) return 'importing';
  return unrestoredVolumes?.length ? 'unrestored' : 'current';
}

/** Whether the reservation still belongs to its app, for a current or future instance. */
export function isReservationRetained(reservation: Reservation): boolean {
  const presence = presenceOf(reservation);
  return presence === 'creating' || presence === 'created' || presence === 'awaited';
}

/** Whether the reservation's agent is gone, whether or not an instance waits for it. */
export function isReservationLost(reservation: Reservation): boolean {
  const presence = presenceOf(reservation);
  return presence === 'lost' || presence === 'awaited';
}

/** Whether the reservation must be unreserved, which requires an offer. */
export function needsUnreserve(reservation: Reservation): boolean {
  const presence = presenceOf(reservation);
  return presence === 'failed' || presence === 'released';
}

/** Whether this is the copy that its service uses, rather than an unfinished import or the old copy of a move. */
export function hasCurrentData(reservation: Reservation): boolean {
  const content = contentOf(reservation);
  return content === 'current' || content === 'unrestored';
}

export function hasUnfinishedImport(reservation: Reservation): boolean {
  const content = contentOf(reservation);
  return content === 'importing' || content === 'outdated-import';
}

export function hasOutdatedData(reservation: Reservation): boolean {
  const content = contentOf(reservation);
  return content === 'outdated' || content === 'outdated-import';
}

/** Whether an import may have filled the volumes. Earlier releases stored only the rank of an import, which spares also have. */
export function mayHaveBeenImported({ lineage, usedUntil }: Reservation): boolean {
  return (lineage ?? usedUntil) !== undefined;
}

/**
 * Whether the reservation has or will have volumes. False for the reservation of an app that uses only shared volumes.
 */
export function holdsData({ place }: Reservation): boolean {
  return place.volumes?.length !== 0;
}

/** Whether a task or an import has filled the volumes, and they are not being deleted. */
export function hasContent(reservation: Reservation): boolean {
  return !reservation.isBlank && !needsUnreserve(reservation);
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
    Number(reservationUseOf(a) !== 'active') - Number(reservationUseOf(b) !== 'active') ||
    Number(hasCurrentData(b)) - Number(hasCurrentData(a)) ||
    (b.usedUntil ?? 0) - (a.usedUntil ?? 0)
  );
}

/** Orders the copies of an app as its instances would take them: those in use by seniority, and then the spares. */
export function compareByStartOrder(a: Reservation, b: Reservation): number {
  const areActive = reservationUseOf(a) === 'active' && reservationUseOf(b) === 'active';
  return (areActive ? 0 : compareByPreference(a, b)) || compareBySeniority(a, b);
}

/**
 * Orders reservations by seniority, except that blank ones, on which no task has started, come last. Being blank is no
 * state, because it combines with other contents and never holds a launch.
 */
export function compareForScaleDown(a: Reservation, b: Reservation): number {
  return Number(a.isBlank ?? false) - Number(b.isBlank ?? false) || compareBySeniority(a, b);
}
