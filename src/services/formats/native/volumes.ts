/** Converts `volumes` to the volumes of apps, jobs and pods, and back. Pure. */

import { BYTES_PER_MB } from '../../../base/byte-units.js';
import { groupBy } from '../../../base/group-by.js';
import { withoutUndefined } from '../../../base/json-object.js';
import type { Tmpfs } from '../../../wire/container-settings.js';
import type { AppSpec, AppVolume, ExternalVolume } from '../../spec/app-spec.js';
import type { PersistentVolume, SharedVolumeMount } from '../../spec/common-spec.js';
import { isDeepEqual } from '../../spec/configuration.js';
import type { ImageOptions } from '../../spec/images/image-options.js';
import { volumeClassOf } from '../../spec/network-volumes.js';
import type { PodContainer, PodSpec, PodVolume, VolumeMount } from '../../spec/pod-spec.js';
import type { PodDraft, VolumeDraft } from '../../spec/schemas/drafts.js';
import { splitSharedVolume } from '../../spec/shared-volumes.js';
import type { FieldPath } from '../../spec/spec-errors.js';
import { volumeNameOfPath } from '../marathon/short-forms.js';
import type { AppDocument, ContainerKeys, JobDocument, NativeDocument, VolumeKeys } from './document-schema.js';
import { compact, type DraftBuilder, shorten } from './draft-builder.js';
import { amountOf, formatUnlessDefault, SIZE, wholeAmountOf } from './units.js';

type Kind = NativeDocument['kind'];
type Volumes = ContainerKeys['volumes'];
type VolumeSettings = Pick<AppSpec, 'volumeClasses' | 'volumeProtection'>;

const DRIVER_PREFIX = 'dvdi/';
const SIZED_KEYS = ['name', 'disk', 'class', 'protect'];

/**
 * For each workload kind, maps the key that selects a volume type to that type's other allowed keys. `read_only` is
 * always allowed.
 */
const KEYS_OF_TYPE: Readonly<Record<Kind, Readonly<Record<string, readonly string[]>>>> = {
  app: { host: [], driver: ['name', 'options', 'protect'], size: SIZED_KEYS, tmpfs: [], name: [] },
  pod: { host: ['name'], size: SIZED_KEYS, name: [] },
  job: { tmpfs: [], host: [], name: [] },
};

const SUPPORTED_TYPES: Readonly<Record<Kind, string>> = {
  app: 'the volume of an app needs "size", "host", "driver", "tmpfs", or the "name" of a volume of its project',
  pod: 'the volume of a pod needs "size", "host", or a "name" that its containers share. It cannot have "driver" or "tmpfs"',
  job: 'a job can mount only a volume of its project, a path of the agent or a tmpfs, because it has no volumes of its own: write {host: PATH}',
};

const MISPLACED_KEYS: Readonly<Record<string, string>> = {
  class:
    'only a volume with "size" has a class, so remove this key from a "driver", "host" or "tmpfs". For a volume of the project, set it in the top-level "volumes"',
  protect:
    'only a volume with "size" or "driver" has this key. For a volume of the project, set it in the top-level "volumes"',
};

interface Mount extends VolumeKeys {
  readonly path: string;
  readonly at: FieldPath;
}

function readMounts(volumes: Volumes, kind: Kind, parent: FieldPath, builder: DraftBuilder): Mount[] {
  return Object.entries(volumes ?? {}).flatMap(([path, written]) => {
    const volume = compact<VolumeKeys>(typeof written === 'string' ? { size: written } : written);
    const at = [...parent, 'volumes', path];
    const [type, keys = []] = Object.entries(KEYS_OF_TYPE[kind]).find(([key]) => key in volume) ?? [];
    const others = Object.keys(volume).filter((key) => ![type, 'read_only', ...keys].includes(key));
    if (type === undefined || (kind === 'pod' && 'driver' in volume))
      return builder.fail(at, SUPPORTED_TYPES[kind]) ?? [];
    for (const key of others)
      builder.fail([...at, key], MISPLACED_KEYS[key] ?? `cannot be combined with "${type}": remove one of them`);
    if (type === 'driver' && volume.name === undefined) builder.fail(at, 'the volume of a driver needs "name"');
    return { ...volume, path, at };
  });
}

/**
 * Converts the `volumes` of an app or job to those of a draft, omitting tmpfs and shared volumes. A persistent volume
 * lives in the sandbox, so mounting it elsewhere takes a second entry.
 */
export function expandVolumes(volumes: Volumes, kind: Kind, builder: DraftBuilder): readonly VolumeDraft[] {
  const declared = new Declarations(builder);
  return readMounts(volumes, kind, [], builder).flatMap<VolumeDraft>((mount) => {
    const { at, driver, host, name = volumeNameOfPath(mount.path), options = {}, path, read_only } = mount;
    const place = { containerPath: path, mode: read_only === true ? 'RO' : 'RW' } as const;
    if (mount.tmpfs !== undefined || isShared(mount)) return [];
    if (host !== undefined) return builder.from(at, { ...place, hostPath: host });
    if (driver !== undefined) {
      const all = Object.entries({ ...options, driver }).map(([key, value]) => [DRIVER_PREFIX + key, value]);
      return builder.from(at, { ...place, external: { name, provider: 'dvdi', options: Object.fromEntries(all) } });
    }
    if (name === path && read_only === true)
      builder.fail([...at, 'read_only'], 'a volume in the sandbox is always writable: mount it at an absolute path');
    return [
      ...(declared.add(name, mount) ? [{ containerPath: name, persistent: persistentOf(mount) }] : []),
      ...(name === path ? [] : [{ ...place, hostPath: name }]),
    ].map((volume) => builder.from(at, volume));
  });
}

/**
 * Returns the `class` and `protect` keys of an app's volumes, or of those of a pod's containers, by volume name. Each entry of
 * `owners` has the path of its keys in the document.
 */
export function expandVolumeSettings(
  owners: readonly (readonly [Volumes, FieldPath])[],
  kind: Kind,
  builder: DraftBuilder,
): VolumeSettings {
  const classes = new Map<string, string>();
  const protection = new Map<string, boolean>();
  for (const [volumes = {}, parent] of owners)
    for (const [path, keys] of Object.entries(volumes)) {
      if (typeof keys === 'string') continue;
      const { protect, name = kind === 'pod' ? defaultPodVolumeName(path, undefined) : volumeNameOfPath(path) } = keys;
      if (keys.class !== undefined) classes.set(name, keys.class);
      if (protect === undefined) continue;
      if (protection.get(name) === !protect)
        builder.fail([...parent, 'volumes', path, 'protect'], `another mount of "${name}" has the opposite value`);
      protection.set(name, protect);
    }
  return {
    volumeClasses: classes.size === 0 ? undefined : Object.fromEntries(classes),
    volumeProtection: protection.size === 0 ? undefined : Object.fromEntries(protection),
  };
}

function protectKeyOf({ volumeProtection: protection = {} }: VolumeSettings, name: string): VolumeKeys {
  return Object.hasOwn(protection, name) ? { protect: protection[name] } : {};
}

function isShared({ name, read_only: _, ...others }: VolumeKeys): boolean {
  return name !== undefined && (others.size ?? others.host ?? others.driver ?? others.tmpfs) === undefined;
}

/** Returns an app's or job's mounts of shared project volumes. */
export function expandSharedVolumes({ name, volumes = {} }: AppDocument | JobDocument, builder: DraftBuilder) {
  const [project] = name.replace(/^\//, '').split(/[/.]/);
  return Object.entries(volumes).flatMap<SharedVolumeMount>(([containerPath, keys]) => {
    if (typeof keys === 'string' || !isShared(keys)) return [];
    const mode = keys.read_only === true ? 'RO' : 'RW';
    return builder.from(['volumes', containerPath], {
      volume: `${project}:${keys.name}`,
      containerPath,
      mode,
    } as const);
  });
}

export function printSharedVolumes(mounts: readonly SharedVolumeMount[] = []): Volumes {
  return toVolumes(
    mounts.map(({ containerPath, mode, volume }) => [
      containerPath,
      { name: splitSharedVolume(volume).name, read_only: mode === 'RO' },
    ]),
  );
}

/** Converts the tmpfs entries of `volumes` to the `tmpfs` image option, which is stored as Docker parameters. */
export function expandTmpfs(volumes: Volumes = {}): ImageOptions['tmpfs'] {
  const entries = Object.entries(volumes).flatMap(([path, volume]): [string, Tmpfs][] => {
    if (typeof volume === 'string' || volume.tmpfs === undefined) return [];
    const { read_only: readOnly, tmpfs } = volume;
    const { size, ...others } = typeof tmpfs === 'object' ? tmpfs : { size: tmpfs === true ? undefined : tmpfs };
    const megabytes = amountOf(SIZE, size);
    return [
      [path, withoutUndefined({ ...others, readOnly, sizeBytes: megabytes && Math.ceil(megabytes * BYTES_PER_MB) })],
    ];
  });
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

/**
 * Whether the native `volumes` key can express these tmpfs mounts exactly, and no volume in `others` uses the same
 * path.
 */
export function hasVolumeKeys(mounts: NonNullable<ImageOptions['tmpfs']>, others: readonly AppVolume[] = []): boolean {
  const isSame = isDeepEqual(expandTmpfs(printTmpfs(mounts)), mounts);
  return isSame && !others.some(({ containerPath }) => Object.hasOwn(mounts, containerPath));
}

export function printTmpfs(mounts: ImageOptions['tmpfs'] = {}): Volumes {
  return toVolumes(
    Object.entries(mounts).map(([path, { readOnly, sizeBytes, ...others }]) => {
      const keys = compact({ size: formatUnlessDefault(SIZE, sizeBytes && sizeBytes / BYTES_PER_MB), ...others });
      return [path, { tmpfs: Object.keys(keys).length === 0 || shorten(keys, 'size'), read_only: readOnly }];
    }),
  );
}

/** Returns the volumes of a pod, and the mounts of each of its containers. */
export function expandPodVolumes(containers: Readonly<Record<string, ContainerKeys>>, builder: DraftBuilder) {
  const declared = new Declarations(builder);
  const volumes: PodDraft['volumes'][number][] = [];
  const mounts = Object.entries(containers).map(([container, own]) =>
    readMounts(own.volumes, 'pod', ['containers', container], builder).map((mount) => {
      const { at, host, path, read_only, size } = mount;
      const name = mount.name ?? defaultPodVolumeName(path, host);
      if (declared.add(name, mount))
        volumes.push(builder.from(at, { name, host, persistent: size ? persistentOf(mount) : undefined }));
      return builder.from(at, { name, mountPath: path, readOnly: read_only });
    }),
  );
  return { volumes, mounts };
}

/** Checks that all mounts with the same volume name define the volume consistently. */
class Declarations {
  readonly #first = new Map<string, Mount>();
  readonly #builder: DraftBuilder;

  constructor(builder: DraftBuilder) {
    this.#builder = builder;
  }

  /**
   * Records a mount, and reports an error if it conflicts with an earlier one. Returns true for a volume's first mount.
   */
  add(name: string, mount: Mount): boolean {
    const first = this.#first.get(name);
    if (first === undefined) {
      this.#first.set(name, mount);
      return true;
    }
    const sourceOf = (one: Mount) => JSON.stringify([one.host, one.class, one.size && persistentOf(one)]);
    const other = `the volume at "${first.path}"`;
    if (sourceOf(first) !== sourceOf(mount))
      this.#builder.fail(
        mount.at,
        `${other} is also named "${name}", but differs: repeat its keys, or set another "name"`,
      );
    else if (mount.host === undefined && mount.name === undefined)
      this.#builder.fail(
        mount.at,
        `${other} is also named "${name}": set "name" to that to share it, or to another name`,
      );
    return false;
  }
}

function persistentOf({ disk = 'root', size }: VolumeKeys) {
  return { size: wholeAmountOf(SIZE, size) ?? 0, type: disk };
}

/** Derives the name of a pod's volume from its host path or mount path. The name must be a DNS label. */
function defaultPodVolumeName(path: string, host: string | undefined): string {
  const words = (host === undefined ? path : `host/${host}`).toLowerCase().match(/[a-z0-9]+/g) ?? ['volume'];
  return words.join('-').slice(-63).replace(/^-/, '');
}

/** Returns the native keys of a persistent volume, or undefined if they cannot express all its settings. */
function printPersistent({ constraints, maxSize, profileName, size, type }: PersistentVolume): VolumeKeys | undefined {
  if (constraints.length > 0 || (maxSize ?? profileName) !== undefined) return undefined;
  return { size: SIZE.format(size), disk: type === 'root' ? undefined : type };
}

function printExternal({ name, options, shared, size }: ExternalVolume): VolumeKeys | undefined {
  const entries = Object.entries(options);
  const isPlain = entries.every(([key, value]) => key.startsWith(DRIVER_PREFIX) && typeof value === 'string');
  if (!isPlain || (shared ?? size) !== undefined) return undefined;
  const { driver, ...others } = Object.fromEntries(
    entries.map(([key, value]) => [key.slice(DRIVER_PREFIX.length), value]),
  );
  return { driver, name, options: others };
}

function toVolumes(entries: readonly (readonly [path: string, keys: VolumeKeys])[]): Volumes {
  return Object.fromEntries(
    entries.map(([path, keys]) => [path, shorten(compact(keys, { read_only: false }), 'size')]),
  );
}

/** Returns `volumes` for an app or job, and the volumes that this key cannot express. */
export function printVolumes(
  all: readonly AppVolume[] = [],
  settings: VolumeSettings = {},
): { volumes: Volumes; others: readonly AppVolume[] } {
  const byPath = groupBy(all, ({ containerPath }) => containerPath);
  const isAlone = ({ containerPath }: AppVolume) => byPath.get(containerPath)?.length === 1;
  const persistentAt = (name: string) => {
    const [volume] = byPath.get(name) ?? [];
    const keys = volume && isAlone(volume) && 'persistent' in volume ? printPersistent(volume.persistent) : undefined;
    return keys && { ...keys, class: volumeClassOf(settings, name), ...protectKeyOf(settings, name) };
  };
  const mountsOf = groupBy(all.filter(isAlone), (volume) => ('hostPath' in volume ? volume.hostPath : undefined));
  const keysOf = (volume: AppVolume): VolumeKeys | undefined => {
    if ('persistent' in volume) return persistentAt(volume.containerPath);
    if ('external' in volume) {
      const keys = printExternal(volume.external);
      return keys && { ...keys, ...protectKeyOf(settings, volume.external.name) };
    }
    if ('secret' in volume) return undefined;
    const { containerPath, hostPath } = volume;
    if (hostPath.startsWith('/')) return { host: hostPath };
    const persistent = persistentAt(hostPath);
    const isImplied = hostPath === volumeNameOfPath(containerPath) && mountsOf.get(hostPath)?.length === 1;
    return persistent && { name: isImplied ? undefined : hostPath, ...persistent };
  };
  const entries: [string, VolumeKeys][] = [];
  const others = all.filter((volume) => {
    const keys = isAlone(volume) ? keysOf(volume) : undefined;
    const isMountedElsewhere = 'persistent' in volume && mountsOf.has(volume.containerPath);
    if (keys !== undefined && !isMountedElsewhere)
      entries.push([volume.containerPath, { ...keys, read_only: 'mode' in volume && volume.mode === 'RO' }]);
    return keys === undefined;
  });
  return { volumes: toVolumes(entries), others };
}

/**
 * Returns the pod volumes that the native `volumes` key cannot express, and a function that splits a container's mounts
 * into native `volumes` and the rest.
 */
export function printPodVolumes({ containers, volumes }: PodSpec, settings: VolumeSettings) {
  const clashing = new Set(
    containers
      .flatMap(({ volumeMounts }) => [...groupBy(volumeMounts, ({ mountPath }) => mountPath).values()])
      .flatMap((mounts) => (mounts.length > 1 ? mounts.map(({ name }) => name) : [])),
  );
  const keysOf = ({ host, name, persistent, secret }: PodVolume): VolumeKeys | undefined => {
    if (secret !== undefined || clashing.has(name) || host?.startsWith('/') === false) return undefined;
    const keys = persistent === undefined ? { host } : printPersistent(persistent);
    return keys && { ...keys, class: volumeClassOf(settings, name), ...protectKeyOf(settings, name) };
  };
  const keysByName = new Map(volumes.map((volume) => [volume.name, keysOf(volume)]));
  const mountsByName = groupBy(
    containers.flatMap(({ volumeMounts }) => volumeMounts),
    ({ name }) => name,
  );
  const entryOf = ({ mountPath, name, readOnly }: VolumeMount): [string, VolumeKeys][] => {
    const keys = keysByName.get(name);
    if (keys === undefined) return [];
    const mayOmitName = keys.host !== undefined || (keys.size !== undefined && mountsByName.get(name)?.length === 1);
    const isImplied = mayOmitName && name === defaultPodVolumeName(mountPath, keys.host);
    return [[mountPath, { name: isImplied ? undefined : name, ...keys, read_only: readOnly }]];
  };
  const isForeign = ({ name }: { readonly name: string }) => keysByName.get(name) === undefined;
  return {
    others: volumes.filter(isForeign),
    ofContainer: ({ volumeMounts }: PodContainer) => ({
      volumes: toVolumes(volumeMounts.flatMap(entryOf)),
      others: volumeMounts.filter(isForeign).map((mount) => ({ ...mount, readOnly: mount.readOnly || undefined })),
    }),
  };
}
