/**
 * Restricts access to persistent volumes from the host. A volume can have the permissive mode of an image's directory
 * and can contain root-owned setuid files, so its parent directory is closed to all users except root.
 */
import { chmod, stat } from 'node:fs/promises';
import type { Owner } from '../sandbox/mkdir-beneath.js';
import { isSubordinateId } from '../users/user-map.js';
import type { UserIds } from '../users/users.js';
import { inspectHostPaths } from './host-access.js';

const CLOSED = 0o700;
const OPEN = 0o755;
/**
 * Matches the volume directories of volume.ts and captures their `roles` parent. MOUNT disks have operator-chosen paths
 * and do not match.
 */
const OWN_DIRECTORY = /^(.+\/volumes\/roles)\/[^/]+\/[^/]+$/;
const BELOW_ROLES = /^(.+?\/volumes\/roles)(?:\/[^/]+){1,2}/;

/**
 * Restricts the volumes' parent directories to root, unless `isNeeded` reports that tasks reach volumes through
 * symbolic links.
 */
export async function restrictVolumeAccess(directories: readonly string[], isNeeded: () => boolean): Promise<void> {
  for (const path of rolesDirsOf(directories))
    if ((await modeOf(path)) !== CLOSED && !isNeeded()) await chmod(path, CLOSED);
}

export async function allowVolumeAccess(directories: readonly string[]): Promise<void> {
  for (const path of rolesDirsOf(directories)) if ((await modeOf(path)) === CLOSED) await chmod(path, OPEN);
}

/**
 * Returns the persistent volume that contains the host path `path`. Returns undefined if there is none, or if access
 * to the `volumes/roles` directory above the volume is not restricted.
 */
export async function findRestrictedVolume(
  path: string,
  signal: AbortSignal | undefined,
): Promise<{ readonly directory: string; readonly owner: Owner } | undefined> {
  const [directory, roles] = BELOW_ROLES.exec(path) ?? [];
  if (directory === undefined || roles === undefined) return undefined;
  const [parent, volume] = await inspectHostPaths([roles, directory], signal);
  if (typeof parent !== 'object' || (parent.permissions & 0o777) !== CLOSED) return undefined;
  return { directory, owner: typeof volume === 'object' ? volume : { uid: 0, gid: 0 } };
}

/** Whether a file belongs to `user`, or to a user of its containers. */
export function isOwnedBy({ uid }: Owner, user: Owner): boolean {
  return uid === user.uid || isSubordinateId(uid, user);
}

export function isInGroupOf({ gid }: Owner, user: UserIds): boolean {
  return gid === user.gid || user.groups.includes(gid);
}

function rolesDirsOf(directories: readonly string[]): ReadonlySet<string> {
  return new Set(directories.flatMap((path) => OWN_DIRECTORY.exec(path)?.[1] ?? []));
}

async function modeOf(path: string): Promise<number> {
  return (await stat(path)).mode & 0o777;
}
