/**
 * Translates between the shared volumes of a Compose service and the form in which 0.2.0 writes the same named volumes:
 * a persistent volume in the sandbox, and mounts that have it as `hostPath`. Pure.
 */
import type { AppSpec, AppVolume } from '../../spec/app-spec.js';
import type { SharedVolumeMount } from '../../spec/common-spec.js';
import { COMPOSE_PROJECT_LABEL, isImpliedVolume } from '../../spec/project-spec.js';
import { splitSharedVolume } from '../../spec/shared-volumes.js';
import type { AppJson } from './app-schema.js';

/** Returns a Compose service's mounts of the shared volumes that its file names. */
export function namedMountsOf({ labels, sharedVolumes = [] }: AppSpec): readonly SharedVolumeMount[] {
  if (labels[COMPOSE_PROJECT_LABEL] === undefined) return [];
  return sharedVolumes.filter(({ volume }) => !isImpliedVolume(splitSharedVolume(volume).name));
}

/** Adds the form of 0.2.0 for each named volume. `sizeOf` returns MB. */
export function withEarlierVolumes(spec: AppSpec, sizeOf: (volume: string) => number): AppSpec {
  const added = new Map<string, AppVolume>();
  for (const { containerPath, mode, volume } of namedMountsOf(spec)) {
    const { name } = splitSharedVolume(volume);
    added.set(containerPath, { containerPath, hostPath: name, mode });
    added.set(name, {
      containerPath: name,
      mode: 'RW',
      persistent: { type: 'root', size: sizeOf(volume), constraints: [] },
    });
  }
  const { container } = spec;
  return container
    ? { ...spec, container: { ...container, volumes: [...container.volumes, ...added.values()] } }
    : spec;
}

/**
 * Returns the volumes of a request that omits or repeats the stored `sharedVolumes`. A new persistent volume with
 * the name or else the path of a named volume means that volume, whose data it would otherwise hide.
 */
export function inheritSharedVolumes({ container }: AppJson, existing: AppSpec | undefined) {
  const named = existing === undefined ? [] : namedMountsOf(existing);
  const given = named.length === 0 ? [] : (container?.volumes ?? []);
  const persistent = new Set(given.flatMap((one) => (one.persistent ? one.containerPath : [])));
  // The app's own volumes are not new.
  for (const one of existing?.container?.volumes ?? []) persistent.delete(one.containerPath);
  const meant = new Map<string | undefined, string>();
  for (const { containerPath, volume } of named) {
    const { name } = splitSharedVolume(volume);
    const { hostPath = '' } = given.find((one) => one.containerPath === containerPath) ?? {};
    if (persistent.has(name)) meant.set(name, volume);
    else if (persistent.has(hostPath) && !meant.has(hostPath)) meant.set(hostPath, volume);
  }
  const stored = existing?.sharedVolumes as AppJson['sharedVolumes'];
  if (container === undefined || meant.size === 0) return { fields: { sharedVolumes: stored }, warnings: [] };
  const mounts = given.flatMap(({ containerPath, hostPath, mode = 'RW' }) => {
    const volume = meant.get(hostPath);
    return volume === undefined ? [] : { volume, containerPath, mode };
  });
  const others = (stored ?? []).filter(({ volume }) => !mounts.some((one) => one.volume === volume));
  const volumes = given.filter((one) => !meant.has(one.hostPath ?? one.containerPath));
  return {
    fields: { container: { ...container, volumes }, sharedVolumes: [...others, ...mounts] },
    warnings: Array.from(meant.values(), (volume) => ({
      at: ['container', 'volumes'],
      why: `the data stays in the volume ${volume}, which all instances share, and which keeps its size`,
    })),
  };
}
