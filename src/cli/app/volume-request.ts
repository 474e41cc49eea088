/** Applies `--volume` to the volumes of an app. A source that is a name, as in `pgdata:/var/lib/postgresql`, is a persistent volume. Pure. */
import { parseMegabytes } from '../../base/text/size.js';
import type { AppVolume } from '../../services/api/definitions.js';
import { invalidFlagError, unwrapParsedFlag } from '../args/bad-flag.js';
import { parseTaskVolume } from '../launch/request/task-volume.js';

export interface VolumeInput {
  readonly volumes?: readonly string[] | undefined;
  /** The size of the persistent volumes that `volumes` names, or of the app's only one. */
  readonly volumeSize?: string | undefined;
}

const DEFAULT_SIZE = '1G';

/**
 * Merges the `--volume` flags into `existing`, replacing any mount at the same path. Throws BAD_INPUT naming the
 * invalid flag.
 */
export function applyVolumeFlags(
  existing: readonly AppVolume[],
  { volumes = [], volumeSize }: VolumeInput,
  hasImage: boolean,
): readonly AppVolume[] {
  const size = Math.ceil(unwrapParsedFlag('--volume-size', parseMegabytes(volumeSize ?? DEFAULT_SIZE)));
  const given = volumes.map((text) =>
    unwrapParsedFlag('--volume', parseTaskVolume(text, { hasImage, allowsNames: true })),
  );
  const named = given.flatMap(({ source }) => source?.docker_volume?.name ?? []);
  const resized = volumeSize === undefined || named.length > 0 ? named : [onlyVolumeOf(existing)];
  if (new Set(given.map(({ container_path }) => container_path)).size < given.length)
    throw invalidFlagError('--volume', 'two volumes are mounted at the same path: remove one');
  const all = existing.map((one) =>
    volumeSize !== undefined && 'persistent' in one && resized.includes(one.containerPath)
      ? { ...one, persistent: { ...one.persistent, size } }
      : one,
  );
  for (const { container_path: containerPath, host_path, mode, source } of given) {
    const name = source?.docker_volume?.name;
    // A persistent volume is a sandbox directory, so it needs a second entry only to be mounted at another path.
    const isInPlace = name === containerPath;
    if (name !== undefined && !all.some((one) => 'persistent' in one && one.containerPath === name))
      all.push({
        containerPath: name,
        mode: isInPlace ? mode : 'RW',
        persistent: { size, type: 'root', constraints: [] },
      });
    if (!isInPlace) setMount(all, { containerPath, hostPath: name ?? host_path ?? '', mode });
  }
  return all;
}

function onlyVolumeOf(volumes: readonly AppVolume[]): string {
  const names = volumes.filter((one) => 'persistent' in one).map(({ containerPath }) => containerPath);
  if (names[0] === undefined)
    throw invalidFlagError('--volume-size', 'requires a persistent volume: add --volume NAME:PATH');
  if (names.length > 1)
    throw invalidFlagError(
      '--volume-size',
      `the app has the volumes ${names.join(', ')}: select one with --volume NAME:PATH`,
    );
  return names[0];
}

function setMount(volumes: AppVolume[], mount: AppVolume): void {
  const at = volumes.findIndex((one) => !('persistent' in one) && one.containerPath === mount.containerPath);
  volumes[at === -1 ? volumes.length : at] = mount;
}
