/** Decides which of a project's abandoned volumes still matter. `projects/guard-volumes.ts` records them. Pure. */

import type { AbandonedVolume, Project, VolumeName } from '../../records/projects.js';
import { dataVersionOf, type ReservationStatus } from '../../records/reservations.js';
import type { AppSpec } from '../../spec/app-spec.js';
import type { JobSpec } from '../../spec/job-spec.js';
import { listMounts, type Mount } from '../../spec/mounts.js';
import type { ServicesView } from '../model/view.js';
import { sharedProtectionOf } from './protection.js';
import { hasContent, hasCurrentData } from './reservation-states.js';

type View = Pick<ServicesView, 'allReservations' | 'apps'>;

/** Returns undefined for a host path. */
export function volumeNameOf(appId: string, mount: Mount | undefined): VolumeName | undefined {
  return mount === undefined || mount.kind === 'host path' ? undefined : { kind: mount.kind, appId, name: mount.name };
}

/** Returns the name by which commands take the volume. */
export function formatVolumeName({ appId, kind, name }: VolumeName): string {
  return kind === 'own volume' ? `${appId.slice(1)}:${name}` : name;
}

export function findMountOf(spec: AppSpec | JobSpec | undefined, volume: VolumeName): Mount | undefined {
  if (spec === undefined || (volume.kind === 'own volume' && spec.id !== volume.appId)) return undefined;
  return listMounts(spec).find(
    ({ isWritable, kind, name }) => isWritable && kind === volume.kind && name === volume.name,
  );
}

export function reservationIdOf({ appId, kind, name }: VolumeName): string {
  return kind === 'shared volume' ? `/${name}` : appId;
}

/** Whether a task or an import has filled a copy of the volume that is not deleted. Only its driver knows that of a driver volume. */
export function hasVolumeData(view: Pick<View, 'allReservations'>, volume: VolumeName): boolean {
  const { kind, name } = volume;
  const isNamed = ({ containerPath }: { readonly containerPath: string }) => containerPath === name;
  const hasVolume = ({ formerVolumes, place, releasedVolumes, volumes }: ReservationStatus) =>
    !releasedVolumes?.includes(name) &&
    (volumes?.some(isNamed) ?? (formerVolumes?.includes(name) || place.volumes?.some(isNamed)));
  const isCopy = (one: ReservationStatus) =>
    one.appId === reservationIdOf(volume) && (kind === 'shared volume' || hasVolume(one));
  return kind === 'driver volume' || view.allReservations().some((one) => isCopy(one) && hasContent(one));
}

/** Lists the records whose app is deployed on the other volume, while the data that it left exists and is no cache. */
export function listAbandonedVolumes(view: View, project: Project | undefined): readonly AbandonedVolume[] {
  return (project?.[0].abandonedVolumes ?? []).filter(({ hasEnded, left, used }) => {
    const mount = findMountOf(view.apps.get(used.appId)?.spec, used);
    const isCache = [left, used].some(
      ({ kind, name }) => kind === 'shared volume' && sharedProtectionOf(project, name) === false,
    );
    return !hasEnded && mount !== undefined && mount.protect !== false && !isCache && hasVolumeData(view, left);
  });
}

/** Lists the copies of the other volume if the app has written to it and has left it again, as when it switches back. */
export function listInterimCopies(view: View, project: Project, { at, used }: AbandonedVolume) {
  const isMounted = Object.keys(project[0].steps).some((id) => findMountOf(view.apps.get(id)?.spec, used));
  if (used.kind === 'driver volume' || isMounted || !view.apps.has(used.appId) || !hasVolumeData(view, used)) return [];
  return view
    .allReservations()
    .filter((one) => one.appId === reservationIdOf(used) && hasCurrentData(one) && hasContent(one))
    .filter((one) => dataVersionOf(one).generation >= Math.floor(at));
}

/** Returns the current copy of a shared volume, if it has data. */
export function findCurrentCopy(view: Pick<View, 'allReservations'>, volume: VolumeName) {
  return view
    .allReservations()
    .find((one) => one.appId === reservationIdOf(volume) && hasCurrentData(one) && hasContent(one));
}

/** Whether a task has started on the other volume. Until then, an import may still give it the right data. */
export function hasStartedWithout([latest]: Project, { used }: AbandonedVolume): boolean {
  return Object.values(latest.writtenMounts?.[used.appId] ?? {}).includes(used.name);
}
