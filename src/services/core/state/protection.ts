/**
 * Finds the `protect` key of a volume: true if its data matters, and false for a cache. Without the key, the result is
 * true for a volume with a class, and otherwise undefined. Pure.
 */

import type { Project } from '../../records/projects.js';
import { type Reservation, sharedVolumeIn } from '../../records/reservations.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { persistentVolumesOf } from '../../spec/app-traits.js';
import { listMounts } from '../../spec/mounts.js';
import { effectiveProtectionOf } from '../../spec/project-spec.js';
import { splitSharedVolume } from '../../spec/shared-volumes.js';
import { releasesInEffect } from '../model/releases.js';
import type { ServicesView } from '../model/view.js';

type Definitions = Pick<ServicesView, 'apps' | 'projects' | 'versionsOf'>;

/**
 * Returns the key of the reservation's volume with this container path. Without a path, the result is true if any of
 * its volumes is protected, and false if all of them are caches. A volume that the app no longer mounts keeps its last
 * key, because an instance of the earlier definition may still be waiting for it.
 */
export function protectionOf(
  view: Definitions,
  { appId, networkVolumes }: Pick<Reservation, 'appId' | 'networkVolumes'>,
  containerPath?: string,
): boolean | undefined {
  // The volume can outlive every definition that names its class.
  const hasClass = networkVolumes?.some(({ name }) => name === (containerPath ?? name)) || undefined;
  return definedProtectionOf(view, appId, containerPath) ?? hasClass;
}

function definedProtectionOf(view: Definitions, appId: string, containerPath: string | undefined): boolean | undefined {
  const shared = sharedVolumeIn({ appId });
  if (shared !== undefined) return sharedProtectionOf(view.projects.get(splitSharedVolume(shared).project), shared);
  const hasVolume = (one: AppSpec) =>
    persistentVolumesOf(one).some((volume) => volume.containerPath === (containerPath ?? volume.containerPath));
  const current = view.apps.get(appId)?.spec;
  const isFormer = current !== undefined && containerPath !== undefined && !hasVolume(current);
  const spec = isFormer ? view.versionsOf(appId).find((one) => hasVolume(one.spec))?.spec : current;
  if (spec === undefined || (spec.volumeProtection ?? spec.volumeClasses) === undefined) return undefined;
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
  return effectiveProtectionOf(release?.plan.spec.volumes[name]);
}
