/** The changes of a reservation's network volumes, and of its move. `../storage/DESIGN.md` explains their steps. */

import { constraintValuesOf } from '../../placement/field-value.js';
import type { SchedulerAgent } from '../../placement/scheduler-agent.js';
import { findNetworkHold, type NetworkVolume } from '../../records/network-volumes.js';
import type { Reservation } from '../../records/reservations.js';
import { isDeepEqual } from '../../spec/configuration.js';
import { needsUnreserve, presenceOf } from '../state/reservation-states.js';
import type { ServicesContext } from '../step/context.js';
import { requestNewOffers } from './reservation-users.js';
import { put } from './transitions.js';

/** Stores the volumes or the move, if they have changed. A shared volume has the size that its provider has granted. */
export function recordNetworkState(
  context: ServicesContext,
  before: Reservation,
  change: Pick<Reservation, 'move' | 'networkVolumes'>,
): void {
  const { move, networkVolumes: volumes = [] } = { ...before, ...change };
  const networkVolumes = volumes.length > 0 ? volumes : undefined;
  if (isDeepEqual([before.move, before.networkVolumes], [move, networkVolumes])) return;
  const [first] = volumes;
  const isGranted = before.size !== undefined && first?.step === 'held';
  const size = isGranted ? Math.min(first.size, first.provider?.size ?? 0) : before.size;
  const mayBeSplit = presenceOf(before) === 'created' || before.mayBeSplit;
  const reservation = { ...before, move, networkVolumes, size, mayBeSplit };
  put(context, reservation);
  if (findNetworkHold(before) !== findNetworkHold(reservation)) requestNewOffers(context, before.appId);
  if (needsUnreserve(before) && (networkVolumes ?? move) === undefined)
    context.volumes.scheduleReconciliation(context, 0);
}

export function recordNetworkVolume(context: ServicesContext, reservation: Reservation, volume: NetworkVolume): void {
  const networkVolumes = reservation.networkVolumes?.map((one) => (one.id === volume.id ? volume : one));
  recordNetworkState(context, reservation, { networkVolumes });
}

/** Removes a volume that its provider has deleted, or that is not this reservation's to delete. */
export function forgetNetworkVolume(context: ServicesContext, reservation: Reservation, { id }: NetworkVolume): void {
  const networkVolumes = reservation.networkVolumes?.filter((one) => one.id !== id);
  recordNetworkState(context, reservation, { networkVolumes });
}

/** Replaces a detached volume by its successor, and forgets what was known about its data. */
export function recordAdoption(context: ServicesContext, reservation: Reservation, volume: NetworkVolume): void {
  const { id, provider, successor } = volume;
  const isForeign = successor?.id === provider?.id ? volume.isForeign : true;
  const history = { creation: undefined, failedAgentIds: undefined, failure: undefined, formerNodeIds: undefined };
  const adopted = {
    ...volume,
    ...history,
    provider: successor,
    successor: undefined,
    isForeign,
    isAdopted: true,
  } as const;
  put(context, {
    ...reservation,
    data: { id: context.options.uuid(), generation: Math.floor(context.now.unixMs) },
    identities: reservation.identities?.filter((one) => one.id !== id),
    isBlank: undefined,
    networkVolumes: reservation.networkVolumes?.map((one) => (one.id === id ? adopted : one)),
  });
}

/** Gives a reservation without local data its new agent, and ends its move. */
export function recordArrival(context: ServicesContext, reservation: Reservation, agent: SchedulerAgent): void {
  const { host, id: agentId, region, zone } = agent;
  const values = constraintValuesOf(agent, Object.keys(reservation.place.values));
  const place = { ...reservation.place, agentId, host, region, zone, values };
  context.volumes.resizer.forget(context, reservation.instanceId);
  put(context, { ...reservation, place, move: undefined, mayBeSplit: true });
  requestNewOffers(context, reservation.appId);
}
