/** The names of shared volumes, such as "shop:pgdata", and how tasks mount them. Pure. */
import { toIdSegment } from './app-id.js';
import type { AppSpec } from './app-spec.js';
import type { SharedVolumeMount } from './common-spec.js';

type Workload = Pick<AppSpec, 'container' | 'sharedVolumes'>;

export function splitSharedVolume(volume: string): { readonly project: string; readonly name: string } {
  const at = volume.indexOf(':');
  return { project: volume.slice(0, at), name: volume.slice(at + 1) };
}

/** Returns `data` for `shop_data`, which is Docker's name for that volume of the project `shop`. Otherwise undefined. */
export function keyOfDockerVolume(project: string, name: string): string | undefined {
  const separator = [...name.matchAll(/_/g)].find(({ index }) => toIdSegment(name.slice(0, index)) === project);
  return separator && name.slice(separator.index + 1);
}

/** Returns the shared volumes that the workload mounts, each once. */
export function sharedVolumesOf({ sharedVolumes = [] }: Workload): readonly string[] {
  return [...new Set(sharedVolumes.map(({ volume }) => volume))];
}

/** Returns the first shared volume mount that has the same path as one of the container's volumes. */
export function findHiddenMount({ container, sharedVolumes }: Workload): SharedVolumeMount | undefined {
  const normalize = ({ containerPath }: { readonly containerPath: string }) => containerPath.replace(/\/+$/, '');
  return sharedVolumes?.find((mount) => container?.volumes.some((other) => normalize(other) === normalize(mount)));
}

/**
 * Returns the mount of a shared volume inside the task's sandbox. The task's other mounts of the volume use that
 * directory as their source.
 */
export function sandboxMountOf({ sharedVolumes = [] }: Workload, volume: string): SharedVolumeMount {
  const mounts = sharedVolumes.filter((mount) => mount.volume === volume);
  const [first, second] = mounts;
  if (first !== undefined && second === undefined && !first.containerPath.startsWith('/')) return first;
  const mode = mounts.some((mount) => mount.mode === 'RW') ? 'RW' : 'RO';
  return { volume, containerPath: `shared.${splitSharedVolume(volume).name}`, mode };
}
