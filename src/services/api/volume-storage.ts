/** What the API reports about volumes on network storage. Pure. */

import {
  type FenceTest,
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
  /** True from `volume adopt` until the first confirmed mount. */
  readonly isAdopted?: true | undefined;
  readonly failure?: NetworkVolumeFailure | undefined;
  /** True if it is stranded, and leaves its agent without an operator. */
  readonly failsOver?: true | undefined;
  readonly fenceTest?: FenceTest | undefined;
}

export function toVolumeStorage(reservation: ReservationStatus, volume: NetworkVolume): VolumeStorage {
  const { className, failure, fenceTest, isAdopted, provider } = volume;
  const state = networkStateOf(reservation, volume);
  return {
    className,
    providerId: provider?.id,
    state,
    isAdopted,
    failure,
    failsOver: reservation.failsOver,
    fenceTest,
  };
}

/** Keeps only what explains the state of network volumes. Their parameters and contexts can hold credentials. */
export function withoutPluginData(reservation: ReservationStatus): ReservationStatus {
  const networkVolumes = reservation.networkVolumes?.map((volume): NetworkVolume => {
    const { className, epoch, failure, fsType, id, isReleased, name, plugin, providerName, size, step } = volume;
    return {
      name,
      id,
      className,
      plugin,
      parameters: {},
      providerName,
      fsType,
      size,
      step,
      epoch,
      isReleased,
      failure,
    };
  });
  return networkVolumes === undefined ? reservation : { ...reservation, networkVolumes };
}
