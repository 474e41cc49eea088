/** What the API reports about volumes on network storage. Pure. */

import {
  type NetworkVolume,
  type NetworkVolumeFailure,
  type NetworkVolumeState,
  networkStateOf,
} from '../records/network-volumes.js';
import type { ReservationStatus } from '../records/reservations.js';

/** The network storage of a volume. An orphan has only `providerId`, because the scheduler has no record of it. */
export interface VolumeStorage {
  readonly className?: string | undefined;
  /** Undefined until the provider has created the volume. */
  readonly providerId?: string | undefined;
  readonly state?: NetworkVolumeState | undefined;
  readonly destination?: { readonly agentId: string; readonly host: string } | undefined;
  /** True from `volume adopt` until the first confirmed mount. */
  readonly isAdopted?: true | undefined;
  readonly failure?: NetworkVolumeFailure | undefined;
}

export function toVolumeStorage(reservation: ReservationStatus, volume: NetworkVolume): VolumeStorage {
  const { className, failure, isAdopted, provider } = volume;
  const { move } = reservation;
  const destination = move && { agentId: move.agentId, host: move.host };
  return {
    className,
    providerId: provider?.id,
    state: networkStateOf(reservation, volume),
    destination,
    isAdopted,
    failure,
  };
}

/** Omits the parameters, contexts and node IDs of network volumes, which can hold addresses and credentials of the storage. */
export function withoutPluginData(reservation: ReservationStatus): ReservationStatus {
  const networkVolumes = reservation.networkVolumes?.map((volume): NetworkVolume => {
    const { className, failedAgentIds, failure, fsType, id, isAdopted, name, plugin, size, step } = volume;
    const provider = volume.provider && { ...volume.provider, context: undefined };
    return {
      name,
      id,
      className,
      plugin,
      parameters: {},
      fsType,
      size,
      step,
      provider,
      isAdopted,
      failedAgentIds,
      failure,
    };
  });
  return networkVolumes === undefined ? reservation : { ...reservation, networkVolumes };
}
