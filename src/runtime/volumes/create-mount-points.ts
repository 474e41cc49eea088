/**
 * Creates the mount points of volumes, or symbolic links if the container has no mount namespace, and missing source
 * directories in sandboxes. A task may modify the sandbox concurrently, so every step is relative to an open directory
 * and follows no link. The supervisor mounts by the same rule.
 */
import { constants } from 'node:fs';
import { type FileHandle, lstat, open, readlink, stat, symlink, unlink } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { getErrorMessage, MesoError } from '../../base/error.js';
import { isRejection } from '../../base/rejection.js';
import type { ContainerVolume } from '../containerizer.js';
import { mkdirBeneath, type Owner } from '../sandbox/mkdir-beneath.js';
import { openBelow, procFdPath } from '../sandbox/opened-node.js';
import { isAtOrBelow } from '../util/path-below.js';
import type { ResolvedVolume } from './volume-mounts.js';

const DIRECTORY = constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW;

export interface MountPointOptions {
  readonly sandboxDir: string;
  /**
   * The directory below which tasks control the path to the sandbox. Undefined if the agent controls the whole path.
   */
  readonly topDir?: string | undefined;
  readonly volumes: readonly ResolvedVolume[];
  /** Whether the container has a mount namespace. Without one, volumes are symbolic links. */
  readonly mounts: boolean;
  /** The task's user, who owns the created entries. */
  readonly owner: Owner;
  /** The owner of entries created in persistent volumes. Defaults to `owner`. */
  readonly ownerInVolumes?: Owner | undefined;
}

/** Creates the mount points for a container's volumes. Throws MesoError LAUNCH_FAILED. */
export async function createMountPoints(options: MountPointOptions): Promise<void> {
  const { mounts, owner, ownerInVolumes = owner, sandboxDir, topDir, volumes } = options;
  for (const volume of volumes) {
    const { containerPath, inside, isPersistent = false, source } = volume;
    const field =
      volume.isHostPath === undefined && inside === undefined ? 'disk.volume.container_path' : 'container.volumes';
    try {
      const isDirectory =
        inside === undefined
          ? (volume.isDirectory ?? (await stat(source)).isDirectory())
          : await makeSource(await openTop(source, topDir), inside.split('/'), isPersistent ? ownerInVolumes : owner);
      const location = locateMountPoint(volume, options);
      if (location === undefined) continue;
      const components = location.path.split('/');
      const last = mounts && isDirectory ? undefined : components.pop();
      const directory = await mkdirBeneath(await openTop(location.base, topDir), components, location.owner);
      try {
        const target = `${procFdPath(directory)}/${last}`;
        if (!mounts) await link(targetOf(volume, sandboxDir), target);
        else if (!isDirectory) await makeFile(target, location.owner);
      } finally {
        await directory.close();
      }
    } catch (error) {
      throw new MesoError('LAUNCH_FAILED', `cannot create ${field} '${containerPath}': ${getErrorMessage(error)}`, {
        cause: error,
      });
    }
  }
}

/** Returns where to create a volume's mount point, or undefined if the agent does not create it. */
function locateMountPoint(
  { containerPath, isSecret }: ResolvedVolume,
  { owner, ownerInVolumes = owner, sandboxDir, volumes }: MountPointOptions,
): { readonly base: string; readonly path: string; readonly owner: Owner } | undefined {
  // Absolute mount points are created along with the container's root file system.
  if (containerPath.startsWith('/')) return undefined;
  const outer =
    isSecret === true ? volumes.find((one) => containerPath.startsWith(`${one.containerPath}/`)) : undefined;
  if (outer === undefined) return { base: sandboxDir, path: containerPath, owner };
  // The agent must not write where the task's user might not be allowed to. The file must already exist there.
  if (outer.readOnly || outer.isHostPath === true || outer.image !== undefined) return undefined;
  return {
    // The trailing `/.` follows a link that the operator configured as the disk root.
    base: outer.inside === undefined ? `${outer.source}/.` : outer.source,
    path: join(outer.inside ?? '', relative(outer.containerPath, containerPath)),
    owner: outer.isPersistent === true ? ownerInVolumes : owner,
  };
}

/** Creates a missing source as a directory. Returns false if the source is an existing file. */
async function makeSource(top: FileHandle, components: readonly string[], owner: Owner): Promise<boolean> {
  const above = await mkdirBeneath(top, components.slice(0, -1), owner);
  const last = components.at(-1) ?? '';
  const found = await lstat(`${procFdPath(above)}/${last}`).catch(() => undefined);
  const isFile = found?.isFile() === true;
  await (isFile ? above : await mkdirBeneath(above, [last], owner)).close();
  return !isFile;
}

/** Creates a file as a mount point. Any existing entry is accepted, because the supervisor follows no links. */
async function makeFile(path: string, owner: Owner): Promise<void> {
  const made = await open(path, 'wx', 0o644).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'EEXIST') throw error;
  });
  if (made === undefined) return;
  try {
    if ((await made.stat()).uid !== owner.uid) await made.chown(owner.uid, owner.gid);
  } finally {
    await made.close();
  }
}

/** Creates a symbolic link, replacing one from an earlier container in the same sandbox. */
async function link(target: string, path: string): Promise<void> {
  const isLinked = await readlink(path).then(
    () => true,
    () => false,
  );
  if (isLinked) await unlink(path);
  await symlink(target, path);
}

/**
 * Returns a link's target. It is relative within the same or a parent sandbox, because the task's user may not traverse
 * the directories above.
 */
function targetOf({ containerPath, inside, source }: ContainerVolume, sandboxDir: string): string {
  const target = join(source, inside ?? '');
  return isAtOrBelow(sandboxDir, source) ? relative(dirname(join(sandboxDir, containerPath)), target) : target;
}

async function openTop(path: string, topDir: string | undefined): Promise<FileHandle> {
  if (topDir === undefined || path === topDir || !isAtOrBelow(path, topDir)) return open(path, DIRECTORY);
  const found = await openBelow(topDir, path.slice(topDir.length + 1).split('/'));
  if (isRejection(found)) throw new Error(found.message);
  return found;
}
