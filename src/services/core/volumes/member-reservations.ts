/**
 * Manages the reservations of an app with members. It takes the place of `residents.ts`, which chooses by count and age.
 *
 * Invariant: each index below the number of members has at most one reservation in use, and at most one instance. All
 * other reservations are spare.
 */

import type { Reservation } from '../../records/reservations.js';
import { queueInstance } from '../instances/instances.js';
import type { ReconcileDecision } from '../model/records.js';
import { activate, setAside, updateDetails } from '../reservations/transitions.js';
import type { AppEntry } from '../state/app-entry.js';
import { findMemberCopy, freeIndexesOf, lowestUnusedIndex, newMembersOf } from '../state/member-indexes.js';
import {
  compareByStartOrder,
  hasCurrentData,
  isReservationRetained,
  reservationUseOf,
} from '../state/reservation-states.js';
import type { ServicesContext } from '../step/context.js';

/** Numbers the volumes that were created without `members`: first those in use, oldest first, and then the spares. */
export function numberReservations(context: ServicesContext, appEntry: AppEntry): void {
  const { id, hasMembers } = appEntry.app.spec;
  const configIds = [...appEntry.instanceIndex.configIds()];
  if (!hasMembers && !configIds.some((configId) => appEntry.appOf(configId)?.spec.hasMembers)) return;
  const { reservations } = context.state;
  const unnumbered = reservations
    .of(id)
    .filter((one) => one.memberIndex === undefined && isReservationRetained(one) && hasCurrentData(one));
  for (const one of unnumbered.sort(compareByStartOrder))
    updateDetails(context, one, { memberIndex: lowestUnusedIndex(reservations.of(id)) });
}

/** Puts the copies of the wanted indexes into use and sets the others aside. Returns the instances to stop, if any. */
export function scaleMembers(context: ServicesContext, appEntry: AppEntry): ReconcileDecision | undefined {
  const { state } = context;
  const { id, instances: wanted } = appEntry.app.spec;
  const reservations = state.reservations.of(id);
  const used = wantedCopiesOf(reservations, wanted);
  const unused = reservations.filter((one) => isReservationRetained(one) && !used.includes(one));
  for (const one of unused) if (reservationUseOf(one) === 'active') setAside(context, one);
  for (const one of used) if (reservationUseOf(one) === 'spare') activate(context, one, []);
  const end = [
    ...unused.flatMap(({ instanceId }) => appEntry.instances.get(instanceId) ?? []),
    ...newMembersOf(state, id, reservations).slice(freeIndexesOf(state, id, reservations).length),
  ]
    .filter(({ phase }) => phase !== 'stopping')
    .map((instance) => ({ instance, why: 'surplus' as const }));
  return wanted === 0 || appEntry.app.isDeleting || end.length === 0 ? undefined : { launch: [], end };
}

/** Queues an instance for each wanted index that has none, as far as `configIds` go. Returns how many. */
export function queueMembers(context: ServicesContext, appEntry: AppEntry, configIds: readonly string[]): number {
  const { state } = context;
  const { id, instances: wanted } = appEntry.app.spec;
  const reservations = state.reservations.of(id);
  const occupied = reservations.filter(({ instanceId }) => appEntry.instances.has(instanceId));
  const homes = wantedCopiesOf(reservations, wanted).filter(
    (copy) => !occupied.some(({ memberIndex }) => memberIndex === copy.memberIndex),
  );
  const missing = freeIndexesOf(state, id, reservations).length - newMembersOf(state, id, reservations).length;
  const added = configIds.slice(0, homes.length + Math.max(0, missing));
  for (const [i, configId] of added.entries()) queueInstance(context, appEntry, configId, homes[i]);
  return added.length;
}

function wantedCopiesOf(reservations: readonly Reservation[], wanted: number): readonly Reservation[] {
  return Array.from({ length: wanted }, (_, index) => findMemberCopy(reservations, index) ?? []).flat();
}
