/**
 * Maps a persistent volume to its host directory and describes how a task mounts it. Pure. See
 * docs/reference/protocol.md#persistent-volumes.
 */
import { isRejection, type Rejection, reject } from '../../base/rejection.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { isPathComponent } from '../sandbox/paths.js';

/**
 * The disk of a volume. On `root` and `path` disks each volume has a subdirectory; on a `mount` disk it is the whole
 * mount point.
 */
export type VolumeDisk =
  | { readonly kind: 'root' }
  | { readonly kind: 'path'; readonly root: string }
  | { readonly kind: 'mount'; readonly root: string };

export interface Volume {
  readonly role: string;
  readonly id: string;
  readonly backingDisk: VolumeDisk;
}

/** One task's mount of a persistent volume. */
export interface VolumeUse {
  readonly volume: Volume;
  /** The normalized mount point, relative to the sandbox. */
  readonly containerPath: string;
  readonly readOnly: boolean;
  /** Whether other tasks may use the volume. Its owner is not changed while they do. */
  readonly shared: boolean;
}

const CONTAINER_PATH = 'disk.volume.container_path';
/** Log files that the supervisor opens in every sandbox. */
const LOG_NAMES: readonly string[] = ['stdout', 'stderr'];

/**
 * Returns the persistent volume of a resource, or undefined if it is not one. `resource` must be in reservation stack
 * format.
 */
export function parsePersistentVolume(resource: mesos.Resource): Volume | Rejection | undefined {
  const { disk } = resource;
  if (disk?.persistence === undefined) return undefined;
  const { id } = disk.persistence;
  const role = resource.reservations?.at(-1)?.role ?? '*';
  if (!isPathComponent(id) || !isPathComponent(roleDirectory(role)))
    return reject('invalid', `the volume ID '${id}' or its role '${role}' is not a valid directory name`);
  const backingDisk = diskOf(disk.source);
  return isRejection(backingDisk) ? backingDisk : { role, id, backingDisk };
}

/** Returns a key that identifies a volume on an agent, independent of its size. */
export function volumeKey({ role, id, backingDisk }: Volume): string {
  return JSON.stringify([role, id, backingDisk.kind, backingDisk.kind === 'root' ? '' : backingDisk.root]);
}

export function describeVolume({ role, id }: Pick<Volume, 'role' | 'id'>): string {
  return `volume '${id}' of role '${role}'`;
}

/** Returns the disks that can hold volumes on an agent with these resources. */
export function findVolumeDisks(resources: readonly mesos.Resource[]): readonly VolumeDisk[] {
  const disks = new Map<string, VolumeDisk>([['root', { kind: 'root' }]]);
  for (const { disk } of resources) {
    const backingDisk = diskOf(disk?.source);
    if (!isRejection(backingDisk)) disks.set(JSON.stringify(backingDisk), backingDisk);
  }
  return [...disks.values()];
}

/** Returns the root directory of a disk. */
export function diskRootDirectory(workDir: string, backingDisk: VolumeDisk): string {
  return backingDisk.kind === 'root' ? workDir : absoluteRoot(workDir, backingDisk.root);
}

/** Returns the directory that holds a disk's volumes. */
export function volumesDirectory(workDir: string, backingDisk: VolumeDisk): string {
  const root = diskRootDirectory(workDir, backingDisk);
  return backingDisk.kind === 'mount' ? root : `${root}/volumes`;
}

/** The directory that holds the volume's data. */
export function volumeDirectory(workDir: string, { role, id, backingDisk }: Volume): string {
  const directory = volumesDirectory(workDir, backingDisk);
  return backingDisk.kind === 'mount' ? directory : `${directory}/roles/${roleDirectory(role)}/${id}`;
}

/**
 * Returns the persistent volume mounts of a task's resources, or a rejection. Resources must be in reservation stack
 * format; those that are not volumes are ignored.
 */
export function parseVolumeUses(resources: readonly mesos.Resource[]): readonly VolumeUse[] | Rejection {
  const uses: VolumeUse[] = [];
  for (const resource of resources) {
    const use = volumeUseOf(resource);
    if (isRejection(use)) return use;
    if (use !== undefined) uses.push(use);
  }
  return validateNoMountOverlap(uses) ?? uses;
}

function volumeUseOf(resource: mesos.Resource): VolumeUse | Rejection | undefined {
  const volume = parsePersistentVolume(resource);
  if (volume === undefined || isRejection(volume)) return volume;
  const mounted = resource.disk?.volume;
  const containerPath = parseContainerPath(mounted?.container_path ?? '');
  if (isRejection(containerPath)) return containerPath;
  return { volume, containerPath, readOnly: mounted?.mode === 'RO', shared: resource.shared !== undefined };
}

/** Returns a rejection for the first two mount points that are equal or nested. */
export function validateNoMountOverlap(
  uses: readonly Pick<VolumeUse, 'containerPath'>[],
  field = CONTAINER_PATH,
  mayNest: (innerPath: string, outerPath: string) => boolean = () => false,
): Rejection | undefined {
  const paths = uses.map(({ containerPath }) => containerPath).sort();
  for (const [i, path] of paths.entries()) {
    const inside = paths
      .slice(i + 1)
      .find((other) => other === path || (other.startsWith(`${path}/`) && !mayNest(other, path)));
    if (inside !== undefined) return reject('invalid', `${field}: the volumes '${path}' and '${inside}' overlap`);
  }
  return undefined;
}

/** Validates and normalizes a mount point in the sandbox. `field` names it in errors. */
export function parseContainerPath(given: string, field = CONTAINER_PATH): string | Rejection {
  const refuse = (why: string) => reject('invalid', `${field} '${given}' ${why}`);
  if (given.startsWith('/'))
    return refuse('must be relative: a task without an image mounts its volumes in its sandbox');
  const path = parseRelativePath(given, field);
  if (isRejection(path)) return path;
  if (path === '') return refuse('must not be the sandbox itself');
  return LOG_NAMES.includes(path.split('/')[0] ?? '') ? refuse("is reserved for the task's output") : path;
}

/** Validates and normalizes a relative path. The empty string stands for the base directory. */
export function parseRelativePath(given: string, field: string): string | Rejection {
  const refuse = (why: string) => reject('invalid', `${field} '${given}' ${why}`);
  if (given.startsWith('/')) return refuse('must be relative');
  const components = given.split('/').filter((component) => component !== '' && component !== '.');
  if (components.includes('..')) return refuse("must not contain '..'");
  return components.every(isPathComponent) ? components.join('/') : refuse('is not a valid directory name');
}

function diskOf(source: mesos.Resource_DiskInfo_Source | undefined): VolumeDisk | Rejection {
  switch (source?.type) {
    case undefined:
      return { kind: 'root' };
    case 'PATH':
      return source.path?.root === undefined
        ? reject('invalid', 'disk.source.path.root is missing')
        : { kind: 'path', root: source.path.root };
    case 'MOUNT':
      return source.mount?.root === undefined
        ? reject('invalid', 'disk.source.mount.root is missing')
        : { kind: 'mount', root: source.mount.root };
    default:
      return reject('unimplemented', `persistent volumes on ${source?.type} disks are not supported`);
  }
}

/** Replaces slashes with spaces. Role names contain no spaces, so directories cannot collide. */
function roleDirectory(role: string): string {
  return role.replaceAll('/', ' ');
}

function absoluteRoot(workDir: string, root: string): string {
  const path = root.startsWith('/') ? root : `${workDir}/${root}`;
  return path.length > 1 && path.endsWith('/') ? path.slice(0, -1) : path;
}
