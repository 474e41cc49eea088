/** Decides which of a project's abandoned volumes still matter. `projects/guard-volumes.ts` records them. Pure. */

import type { AbandonedVolume, Project, VolumeName } from '../../records/projects.js';
import type { ReservationStatus } from '../../records/reservations.js';
import type { AppSpec } from '../../spec/app-spec.js';
import type { JobSpec } from '../../spec/job-spec.js';
import { listMounts, type Mount } from '../../spec/mounts.js';
import type { ServicesView } from '../model/view.js';
import { sharedProtectionOf } from './protection.js';
import { hasContent } from './reservation-states.js';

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
  return (project?.[0].abandonedVolumes ?? []).filter(({ left, used }) => {
    const mount = findMountOf(view.apps.get(used.appId)?.spec, used);
    const isCache = [left, used].some(
      ({ kind, name }) => kind === 'shared volume' && sharedProtectionOf(project, name) === false,
    );
    return mount !== undefined && mount.protect !== false && !isCache && hasVolumeData(view, left);
  });
}

/** Whether a task has started on the other volume. Until then, an import may still give it the right data. */
export function hasStartedWithout([latest]: Project, { used }: AbandonedVolume): boolean {
  return Object.values(latest.writtenMounts?.[used.appId] ?? {}).includes(used.name);
}
