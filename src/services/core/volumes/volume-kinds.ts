/**
 * Keeps an app's reservations in line with the kind of volumes that it has: its own, only shared ones, or none.
 *
 * Invariant: instances of different kinds never run together, and a change of kind releases no reservation that has data.
 */

import { type Reservation, targetAgentIdOf } from '../../records/reservations.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { volumeKindOf } from '../../spec/app-traits.js';
import { sharedVolumesOf } from '../../spec/shared-volumes.js';
import { findRestartBlocker } from '../decisions/restart-blockers.js';
import type { ReconcileDecision } from '../model/records.js';
import { keepReservation, reattach, releaseReservation } from '../reservations/transitions.js';
import type { AppEntry } from '../state/app-entry.js';
import { holdsData, isReservationRetained, needsUnreserve, reservationUseOf } from '../state/reservation-states.js';
import type { ServicesContext } from '../step/context.js';

/**
 * Returns the instances to stop while the app switches between per-instance, shared and no volumes. Normal
 * reconciliation must wait until this returns undefined.
 */
export function changeVolumeKind(context: ServicesContext, appEntry: AppEntry): ReconcileDecision | undefined {
  const { app, instanceIndex, instances, rollout } = appEntry;
  if (app.isDeleting) return undefined;
  const kind = volumeKindOf(app.spec);
  const others = [...instanceIndex.configIds()].filter(
    (id) => volumeKindOf(appEntry.appOf(id)?.spec ?? app.spec) !== kind,
  );
  if (others.length === 0) {
    alignReservations(context, appEntry);
    return undefined;
  }
  context.awaitingAgents.add(app.spec.id);
  const isHalted = rollout?.state === 'blocked' || rollout?.state === 'paused';
  const stoppable = [...instances.values()].filter(
    (one) =>
      others.includes(one.configId) &&
      one.phase !== 'stopping' &&
      (app.spec.instances === 0 || findRestartBlocker(context.state, app, one, context.now.unixMs) === undefined),
  );
  return { launch: [], end: isHalted ? [] : stoppable.map((instance) => ({ instance, why: 'rollout' })) };
}

function alignReservations(context: ServicesContext, appEntry: AppEntry): void {
  const { reservations } = context.state;
  const { spec } = appEntry.app;
  const kind = volumeKindOf(spec);
  for (const kept of kind === 'own' ? reservations.keptFor(spec.id) : [])
    if (kept.role === spec.role && !needsUnreserve(kept)) reattach(context, kept);
  for (const reservation of reservations.of(spec.id).filter((one) => !needsUnreserve(one))) {
    if (holdsData(reservation)) {
      if (kind !== 'own') keepReservation(context, reservation);
    } else if (kind !== 'shared' || isUseless(context, appEntry, reservation)) releaseReservation(context, reservation);
  }
}

/**
 * Whether a reservation without volumes has no task, and is either surplus or on a different agent from the app's
 * shared volumes. A stopped app's reservations are not surplus.
 */
function isUseless({ state }: ServicesContext, appEntry: AppEntry, reservation: Reservation): boolean {
  const { instanceId } = reservation;
  const { spec } = appEntry.app;
  const instance = appEntry.instances.get(instanceId);
  if (instance !== undefined && instance.phase !== 'waiting') return false;
  const isElsewhere = (one: AppSpec) =>
    sharedVolumesOf(one).some((volume) => {
      const copy = state.reservations.currentCopyOf(volume);
      return copy !== undefined && targetAgentIdOf(copy) !== targetAgentIdOf(reservation);
    });
  const used = state.reservations
    .of(spec.id)
    .filter((one) => isReservationRetained(one) && reservationUseOf(one) === 'active');
  const isSurplus = reservationUseOf(reservation) === 'spare' && spec.instances > 0 && used.length >= spec.instances;
  return isSurplus || isElsewhere((instance && appEntry.appOf(instance.configId)?.spec) ?? spec);
}
