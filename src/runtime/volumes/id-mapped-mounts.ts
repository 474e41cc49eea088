/**
 * ID-mapped mounts for persistent volumes. Volumes outlive containers and the namespaces/user setting, so files are
 * stored with their in-container ids and mapped by the mount, if the file system supports that. A container can then
 * create root-owned setuid files, so only root may reach the volumes from the host.
 */

import { chmod, stat } from 'node:fs/promises';
import { constants } from 'node:os';
import { MesoError } from '../../base/error.js';
import { describeErrno } from '../launcher/failure.js';
import { runCommand } from '../process/run-command.js';
import { isSubordinateId } from '../users/user-map.js';
import type { UserIds } from '../users/users.js';

const PROBE_TIMEOUT_MS = 10_000;
const { EINVAL, ENOSYS, EOPNOTSUPP, EPERM } = constants.errno;
/**
 * Errors which mean that ID-mapped mounts are unsupported. Other errors may be transient and must not disable a
 * container's user namespace.
 */
const UNSUPPORTED_ERRNOS: ReadonlySet<number> = new Set([EINVAL, ENOSYS, EOPNOTSUPP, EPERM]);
const CLOSED = 0o700;
const OPEN = 0o755;
/**
 * Matches the volume directories of volume.ts and captures their `roles` parent. MOUNT disks have operator-chosen paths
 * and do not match.
 */
const OWN_DIRECTORY = /^(.+\/volumes\/roles)\/[^/]+\/[^/]+$/;
const BELOW_ROLES = /^(.+?\/volumes\/roles)(?:\/[^/]+){1,2}/;

/**
 * Returns why the directories cannot have ID-mapped mounts, or undefined if they can. Throws MesoError if the probe is
 * inconclusive.
 */
export async function probeIdMappedMounts(
  directories: readonly string[],
  supervisorPath: string,
): Promise<string | undefined> {
  const { exitStatus, stderr, stdout } = await runCommand(supervisorPath, ['--ids', ...directories], {
    timeoutMs: PROBE_TIMEOUT_MS,
  });
  const [, number, path = ''] = /^(\d+) (.*)\n$/s.exec(stdout) ?? [];
  if (exitStatus === 0 && number === undefined) return undefined;
  const reason = number === undefined ? stderr.trim() : `${path}: ${describeErrno(Number(number))}`;
  if (!UNSUPPORTED_ERRNOS.has(Number(number)))
    throw new MesoError('LAUNCH_FAILED', `cannot find out how to mount the persistent volumes: ${reason}`);
  return `the disk cannot shift owners of ${reason}`;
}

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
 * Whether `path` is below a closed `volumes/roles` and outside the volumes that `user` or one of its groups owns. The
 * agent mounts host volumes as root, so the closed directory alone does not stop them. `path` has no symlinks.
 */
export async function isInForeignVolume(path: string, user: UserIds): Promise<boolean> {
  const [volume, roles] = BELOW_ROLES.exec(path) ?? [];
  if (volume === undefined || roles === undefined || (await modeOf(roles)) !== CLOSED) return false;
  const { gid, uid } = await stat(volume);
  return uid !== user.uid && !isSubordinateId(uid, user) && ![user.gid, ...user.groups].includes(gid);
}

function rolesDirsOf(directories: readonly string[]): ReadonlySet<string> {
  return new Set(directories.flatMap((path) => OWN_DIRECTORY.exec(path)?.[1] ?? []));
}

async function modeOf(path: string): Promise<number> {
  return (await stat(path)).mode & 0o777;
}
