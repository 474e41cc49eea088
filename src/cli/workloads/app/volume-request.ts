/** Applies `--volume` to a document. A source that is a name, as in `pgdata:/var/lib/postgresql`, is a persistent volume. Pure. */

import { invalidFlagError, unwrapParsedFlag } from '../../../base/flags/bad-flag.js';
import { parseMegabytes } from '../../../base/text/size.js';
import { volumeNameOfPath } from '../../../services/formats/marathon/short-forms.js';
import type { VolumeKeys } from '../../../services/formats/native/document-schema.js';
import { SIZE } from '../../../services/formats/native/units.js';
import { isImpliedVolume } from '../../../services/spec/project-spec.js';
import { parseTaskVolume } from '../launch/request/task-volume.js';
import { foreignSetting, setForeignSetting, type Workload } from './foreign-settings.js';

export interface VolumeInput {
  readonly volumes?: readonly string[] | undefined;
  /** The size of the persistent volumes that `volumes` names, or of the app's only one. */
  readonly volumeSize?: string | undefined;
}

const DEFAULT_SIZE = '1G';

/**
 * Adds the volumes to `document`, replacing any mount at the same path. Returns the new sizes in MB of shared volumes
 * by name, which the document cannot express. Throws BAD_INPUT naming the invalid flag.
 */
export function applyVolumeFlags(
  document: Workload,
  { volumes = [], volumeSize }: VolumeInput,
): ReadonlyMap<string, number> {
  if (volumes.length === 0 && volumeSize === undefined) return new Map();
  const size = Math.ceil(unwrapParsedFlag('--volume-size', parseMegabytes(volumeSize ?? DEFAULT_SIZE)));
  const options = { hasImage: document.image !== undefined, allowsNames: true };
  const given = volumes.map((text) => unwrapParsedFlag('--volume', parseTaskVolume(text, options)));
  const paths = new Set(given.map(({ container_path }) => container_path));
  if (paths.size < given.length)
    throw invalidFlagError('--volume', 'two volumes are mounted at the same path: remove one');

  const mounts = new Map(Object.entries(document.volumes ?? {}).map(([path, one]) => [path, withName(path, one)]));
  const persistent = new Map(
    [...mounts.values()].flatMap(({ name = '', read_only: _, ...keys }) =>
      keys.size ? [[name, { ...keys, name }]] : [],
    ),
  );
  const foreign = (foreignSetting(document, 'volumes') ?? []).filter(
    (one) => 'persistent' in one || !paths.has(one.containerPath),
  );
  const foreignNames = foreign.flatMap((one) => ('persistent' in one ? one.containerPath : []));
  const named = given.flatMap(({ source }) => source?.docker_volume?.name ?? []);
  const shared = [...mounts.values()].flatMap(({ driver, name, size }) => (name && !driver && !size ? name : []));
  const own = [...persistent.keys(), ...foreignNames];
  const candidates = [own, shared.filter((name) => !isImpliedVolume(name)), shared].find((names) => names.length > 0);
  const resized = volumeSize === undefined ? [] : named.length > 0 ? named : [onlyOf([...new Set(candidates)])];

  for (const { container_path: path, host_path: host, mode, source } of given) {
    const name = source?.docker_volume?.name;
    const read_only = mode === 'RO' || undefined;
    if (name === undefined) mounts.set(path, { host, read_only });
    else if (shared.includes(name) && !own.includes(name)) mounts.set(path, { name, read_only });
    else if (!foreignNames.includes(name))
      mounts.set(path, { size: SIZE.format(size), ...persistent.get(name), name, read_only });
    else if (name !== path) {
      mounts.delete(path);
      foreign.push({ containerPath: path, hostPath: name, mode });
    }
  }
  // A persistent volume that has lost its last mount is mounted in the sandbox instead, so that its data is kept.
  for (const [name, keys] of persistent)
    if (![...mounts.values()].some((one) => one.size && one.name === name)) mounts.set(name, keys);
  for (const one of mounts.values()) if (one.size && resized.includes(one.name ?? '')) one.size = SIZE.format(size);
  document.volumes = Object.fromEntries(mounts);
  setForeignSetting(
    document,
    'volumes',
    foreign.map((one) =>
      'persistent' in one && resized.includes(one.containerPath)
        ? { ...one, persistent: { ...one.persistent, size } }
        : one,
    ),
  );
  return new Map(resized.flatMap((name) => (shared.includes(name) ? [[name, size]] : [])));
}

function withName(path: string, written: string | VolumeKeys): VolumeKeys {
  const keys = typeof written === 'string' ? { size: written } : written;
  return keys.size === undefined ? keys : { name: volumeNameOfPath(path), ...keys };
}

function onlyOf(names: readonly string[]): string {
  if (names[0] === undefined)
    throw invalidFlagError('--volume-size', 'requires a persistent volume: add --volume NAME:PATH');
  if (names.length > 1)
    throw invalidFlagError(
      '--volume-size',
      `the app has the volumes ${names.join(', ')}: select one with --volume NAME:PATH`,
    );
  return names[0];
}
