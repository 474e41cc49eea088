/** Handles the requests with which an operator vouches for a network volume: `agent gone --powered-off` and `volume adopt`. */

import { adviseToStop } from '../../api/messages/reservation-messages.js';
import { mayBeMounted, type NetworkVolume } from '../../records/network-volumes.js';
import type { Reservation } from '../../records/reservations.js';
import type { AppChangeResult, ServicesChange } from '../protocol/protocol.js';
import { forgetNetworkVolume, recordNetworkState, recordNetworkVolume } from '../reservations/network-transitions.js';
import { isVolumeMounted } from '../reservations/reservation-users.js';
import { isReservationLost, presenceOf } from '../state/reservation-states.js';
import type { ServicesContext } from '../step/context.js';
import { toDetaching } from './volume-steps.js';

type Request<Type> = Extract<ServicesChange, { readonly type: Type }>;

export function powerOff(context: ServicesContext, { agentId }: Request<'power-off'>): AppChangeResult {
  const { outbox, state } = context;
  const agent = state.agents.get(agentId);
  if (!state.hasAgentList) return refuse('cannot release volumes before the scheduler knows the agents. Try again');
  if (agent !== undefined && agent.isAway !== true)
    return refuse(`cannot release the volumes of ${agent.host}: its agent is connected. Drain it instead`);
  for (const one of [...state.reservations.all()]) {
    if (one.place.agentId !== agentId || !one.networkVolumes?.some(mayBeMounted)) continue;
    const fields = { instance: one.instanceId, host: one.place.host };
    outbox.log('warn', 'releasing the volumes of a machine that an operator has declared switched off', fields);
    detachMountedVolumes(context, one);
  }
  return { type: 'done' };
}

/** Call it only if the holder cannot write to the volumes once they are detached. */
export function detachMountedVolumes(context: ServicesContext, reservation: Reservation): void {
  const networkVolumes = reservation.networkVolumes?.map((one) => (mayBeMounted(one) ? toDetaching(one) : one));
  recordNetworkState(context, reservation, { networkVolumes });
}

export function adoptVolume(context: ServicesContext, request: Request<'adopt-volume'>): AppChangeResult {
  const { state } = context;
  const { appId, instanceId, name, providerId: id } = request;
  const reservation = state.reservations.get(instanceId);
  const volume = reservation?.networkVolumes?.find((one) => one.name === name && !one.isReleased);
  if (reservation?.appId !== appId || volume === undefined || presenceOf(reservation) !== 'created')
    return { type: 'unknown', what: `${appId} has no volume "${name}" with a class` };
  const operation = `cannot adopt ${id} for ${appId.slice(1)}`;
  if (state.instance(instanceId) !== undefined || isVolumeMounted(context, reservation))
    return refuse(`${operation}: a task may be using its volume. ${adviseToStop(reservation)}`);
  const isTaken = (one: NetworkVolume) =>
    one !== volume && one.plugin === volume.plugin && [one.provider?.id, one.successor?.id].includes(id);
  const owner = [...state.reservations.all()].find(({ networkVolumes }) => networkVolumes?.some(isTaken));
  const taken = owner?.networkVolumes?.find(isTaken);
  if (owner !== undefined && taken !== undefined) {
    // A volume cannot move with a reservation whose local data is lost, so this is its only way to another agent.
    if (!isReservationLost(owner) || taken.step !== 'free')
      return refuse(`${operation}: it belongs to ${owner.appId.slice(1)}. See: mesoctl volume list`);
    forgetNetworkVolume(context, owner, taken);
  }
  // Adopting the volume's own ID accepts its identity file.
  const known = [volume.provider, taken?.provider].find((one) => one?.id === id) ?? { id, size: volume.size };
  const successor = { ...known, context: request.context ?? known.context };
  recordNetworkVolume(context, reservation, { ...volume, successor });
  return { type: 'done' };
}

function refuse(message: string): AppChangeResult {
  return { type: 'refused', status: 409, message };
}
