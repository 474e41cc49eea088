/** Accepts the data of volumes despite their known losses, together with the request that starts their services. */

import { isReleaseActive } from '../../records/projects.js';
import type { Reservation } from '../../records/reservations.js';
import { sharedVolumesOf } from '../../spec/shared-volumes.js';
import type { AppChangeResult, ServicesChange } from '../protocol/protocol.js';
import { recordIdentities } from '../reservations/transitions.js';
import { findProject } from '../state/projects.js';
import type { ServicesContext } from '../step/context.js';

/** Returns the result of `handle`. If the request has `acceptsLosses` and is not refused, also accepts the losses. */
export function withAcceptedLosses(
  context: ServicesContext,
  change: ServicesChange,
  handle: () => AppChangeResult,
): AppChangeResult {
  const { jobs, state } = context;
  if (change.acceptsLosses !== true) return handle();
  if (change.type === 'project') {
    const [latest] = findProject(state, jobs, change.name) ?? [];
    if (latest?.number !== change.basedOn) return handle();
    // A release that waits for the data continues, instead of refusing the request.
    const isWaiting = isReleaseActive(latest) && !latest.plan.isStopped && !change.force;
    const result = isWaiting ? ({ type: 'release', release: latest, isNew: false } as const) : handle();
    if (result.type === 'release') accept(context, state.reservations.ofProject(change.name), latest.plan.spec.role);
    return result;
  }
  const result = handle();
  const specs =
    change.type === 'apps' && result.type === 'deployed' ? change.apps.flatMap((one) => one.spec ?? []) : [];
  for (const spec of specs) {
    const shared = sharedVolumesOf(spec).flatMap((volume) => state.reservations.currentCopyOf(volume) ?? []);
    accept(context, [...state.reservations.of(spec.id), ...shared], spec.role);
  }
  return result;
}

/** Accepts the data that the role's reservations have now. A later loss needs its own acceptance. */
function accept(context: ServicesContext, reservations: readonly Reservation[], role: string): void {
  for (const reservation of reservations) {
    const { identities = [], instanceId } = reservation;
    if (reservation.role !== role || identities.every(({ loss }) => loss === undefined || loss.isAccepted)) continue;
    context.outbox.log('info', 'accepted the data of volumes after a loss', { instance: instanceId });
    const accepted = identities.map((one) => ({
      ...one,
      loss: one.loss && { ...one.loss, isAccepted: true as const },
    }));
    recordIdentities(context, reservation, accepted);
  }
}
