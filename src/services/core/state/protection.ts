/** Finds the `protect` key of a volume: true if its data matters, false for a cache, and undefined without the key. Pure. */

import type { Project } from '../../records/projects.js';
import { type Reservation, sharedVolumeIn } from '../../records/reservations.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { persistentVolumesOf } from '../../spec/app-traits.js';
import { listMounts } from '../../spec/mounts.js';
import { splitSharedVolume } from '../../spec/shared-volumes.js';
import { releasesInEffect } from '../model/releases.js';
import type { ServicesView } from '../model/view.js';

/**
 * Returns the key of the reservation's volume with this container path. Without a path, the result is true if any of
 * its volumes is protected, and false if all of them are caches. A volume that the app no longer mounts keeps its last
 * key, because an instance of the earlier definition may still be waiting for it.
 */
export function protectionOf(
  view: Pick<ServicesView, 'apps' | 'projects' | 'versionsOf'>,
  { appId }: Pick<Reservation, 'appId'>,
  containerPath?: string,
): boolean | undefined {
  const shared = sharedVolumeIn({ appId });
  if (shared !== undefined) return sharedProtectionOf(view.projects.get(splitSharedVolume(shared).project), shared);
  const hasVolume = (one: AppSpec) =>
    persistentVolumesOf(one).some((volume) => volume.containerPath === (containerPath ?? volume.containerPath));
  const current = view.apps.get(appId)?.spec;
  const isFormer = current !== undefined && containerPath !== undefined && !hasVolume(current);
  const spec = isFormer ? view.versionsOf(appId).find((one) => hasVolume(one.spec))?.spec : current;
  if (spec?.volumeProtection === undefined) return undefined;
  const keys = listMounts(spec).flatMap(({ kind, name, protect }) =>
    kind === 'own volume' && name === (containerPath ?? name) ? [protect] : [],
  );
  if (keys.includes(true)) return true;
  return keys.length > 0 && !keys.includes(undefined) ? false : undefined;
}

/** Returns the key of a shared volume such as "shop:pgdata", from the newest release in effect that declares it. */
export function sharedProtectionOf(project: Project | undefined, volume: string): boolean | undefined {
  if (project === undefined) return undefined;
  const { name } = splitSharedVolume(volume);
  const release = [...releasesInEffect(project), ...project].find(({ plan }) => Object.hasOwn(plan.spec.volumes, name));
  return release?.plan.spec.volumes[name]?.protect;
}
