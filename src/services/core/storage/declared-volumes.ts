/** Keeps the network volumes of a reservation in line with the definitions. */

import { formatVolumeId } from '../../placement/reserved-resources.js';
import type { NetworkVolume } from '../../records/network-volumes.js';
import { type Reservation, sharedVolumeIn } from '../../records/reservations.js';
import { persistentVolumesOf } from '../../spec/app-traits.js';
import { volumeClassOf } from '../../spec/network-volumes.js';
import { recordNetworkState } from '../reservations/transitions.js';
import { declaredSetOf, sharedClassOf, specsOn } from '../state/network-groups.js';
import { hasUnfinishedImport, presenceOf, reservationUseOf } from '../state/reservation-states.js';
import type { ServicesState } from '../state/services-state.js';
import type { ServicesContext } from '../step/context.js';

type Declaration = Pick<NetworkVolume, 'className' | 'id' | 'name' | 'size'>;

/** Adds the volumes that the reservation lacks, updates their sizes, and drops the unwanted ones that were never created. */
export function followDeclarations(context: ServicesContext, reservation: Reservation): void {
  const { state } = context;
  const { networkVolumes: known = [], place, releasedVolumes } = reservation;
  const presence = presenceOf(reservation);
  const isPresent = presence === 'creating' || presence === 'created';
  const declared = isPresent ? declarationsOf(state, reservation) : [];
  if (known.length + declared.length === 0) return;
  const kept = known.flatMap((volume) => {
    const wanted = declared.find(({ name }) => name === volume.name);
    const isNeeded = wanted !== undefined || (isPresent && place.volumes?.some(({ id }) => id === volume.id));
    if (!isNeeded && (volume.provider ?? volume.creation) === undefined) return [];
    return releasedVolumes?.includes(volume.name) ? { ...volume, isReleased: true as const } : withSize(volume, wanted);
  });
  const added = declared
    .filter(({ name }) => !known.some((volume) => volume.name === name))
    .flatMap((declaration) => newVolume(context, declaration) ?? []);
  recordNetworkState(context, reservation, { networkVolumes: [...kept, ...added] });
}

function declarationsOf(state: ServicesState, reservation: Reservation): readonly Declaration[] {
  const { instanceId, networkVolumes, place, size = 0, wantedSize = 0 } = reservation;
  const shared = sharedVolumeIn(reservation);
  if (shared !== undefined) {
    const [placed] = place.volumes ?? [];
    const isNew = presenceOf(reservation) === 'creating';
    const className = networkVolumes?.[0]?.className ?? (isNew ? sharedClassOf(state, shared) : undefined);
    const largest = Math.max(size, wantedSize, declaredSetOf(state, reservation)?.volumes.get(shared) ?? 0);
    return placed && className ? [{ name: placed.containerPath, id: placed.id, className, size: largest }] : [];
  }
  const specs = specsOn(state, reservation);
  // The first placement of an instance may have used an earlier definition, and the others get only what is current.
  const wanted = followsApp(state, reservation) ? specs.slice(0, 1) : [];
  const isPlaced = (name: string) => place.volumes?.some(({ containerPath }) => containerPath === name);
  const isKnown = (name: string) => networkVolumes?.some((volume) => volume.name === name);
  const all = specs.flatMap((spec) =>
    persistentVolumesOf(spec).flatMap(({ containerPath: name, persistent }) => {
      const className = volumeClassOf(spec, name);
      const isWanted = wanted.includes(spec) || (isPlaced(name) && !isKnown(name));
      return className && isWanted
        ? { name, className, size: persistent.size, id: formatVolumeId(instanceId, name) }
        : [];
    }),
  );
  return all.filter((one) => all.find(({ name }) => name === one.name) === one);
}

/** Whether the reservation gets the volumes and sizes of its app's current definition. Spares and paused updates wait. */
function followsApp(state: ServicesState, reservation: Reservation): boolean {
  const { app, instances, rollout } = state.appEntry(reservation.appId) ?? {};
  if (app === undefined || app.isDeleting) return false;
  if (reservationUseOf(reservation) !== 'active') return app.spec.instances === 0 || hasUnfinishedImport(reservation);
  const isHalted = rollout?.state === 'paused' || rollout?.state === 'blocked';
  return !isHalted || instances?.get(reservation.instanceId)?.configId === app.lastConfigChangeAt;
}

/** A size that the provider has not granted is withdrawn with the definition that asked for it. */
function withSize(volume: NetworkVolume, wanted: Declaration | undefined): NetworkVolume {
  const { failure, provider, step } = volume;
  if (wanted === undefined || step === 'creating' || step === 'expanding') return volume;
  const size = Math.max(wanted.size, Math.min(volume.size, provider?.size ?? 0));
  if (size === volume.size) return volume;
  return { ...volume, size, failure: failure?.operation === 'expand' ? undefined : failure };
}

function newVolume({ options, state }: ServicesContext, declaration: Declaration): NetworkVolume | undefined {
  const storageClass = state.storageClasses.get(declaration.className);
  if (storageClass === undefined) return undefined;
  const { fsType, parameters, plugin } = storageClass;
  const { restoreCount } = state.restoreRecord.toVerifiedFields();
  const providerName = `mesoctl-${options.uuid()}`;
  return { ...declaration, fsType, parameters, plugin, providerName, restoreCount, step: 'free' };
}
