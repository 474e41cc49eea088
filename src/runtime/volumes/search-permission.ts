/**
 * Checks that a user can reach a host path. The supervisor mounts as root, which bypasses the permissions of the path's
 * ancestors. The check attempts real access as the user, because mode bits do not reflect ACLs or the rules of network
 * file systems.
 */
import { stat } from 'node:fs/promises';
import { constants } from 'node:os';
import { MesoError } from '../../base/error.js';
import { describeErrno } from '../launcher/failure.js';
import { runCommand } from '../process/run-command.js';
import { getSupervisorPath } from '../supervisor-path.js';
import { isSubordinateId } from '../users/user-map.js';
import type { UserIds } from '../users/users.js';
import { isAtOrBelow } from '../util/path-below.js';

const PROBE_TIMEOUT_MS = 10_000;

/**
 * Throws LAUNCH_FAILED unless `user` may search the existing ancestors of `path` that are at or below `top`. `what`
 * names the path in the error.
 */
export async function requireSearchPermission(path: string, user: UserIds, what: string, top = '/'): Promise<void> {
  // An agent without root needs no check, because it cannot mount on behalf of another user.
  if (process.getuid?.() !== 0) return;
  const names = path.split('/');
  const directories: string[] = [];
  for (let depth = 1; depth < names.length; depth++) {
    const directory = names.slice(0, depth).join('/') || '/';
    const owner = (await stat(directory).catch(() => undefined))?.uid;
    // Skip directories owned by the user's subordinate ids, which root in the user's containers can search.
    if (isAtOrBelow(directory, top) && (owner === undefined || !isSubordinateId(owner, user)))
      directories.push(directory);
  }
  const ids = [String(user.uid), [user.gid, ...user.groups].join()];
  const { exitStatus, stderr, stdout } = await runCommand(getSupervisorPath(), ['--search', ...ids, ...directories], {
    timeoutMs: PROBE_TIMEOUT_MS,
  });
  if (exitStatus !== 0) throw new MesoError('LAUNCH_FAILED', `${what} cannot be checked: ${stderr.trim()}`);
  const [errno = 0, index = 0] = stdout.split(' ').map(Number);
  if (errno === 0 || errno === constants.errno.ENOENT) return;
  throw new MesoError(
    'LAUNCH_FAILED',
    `${what} cannot be used: the task's host user (uid ${user.uid}) cannot search ${directories[index]}: ${describeErrno(errno)}. Grant it that permission, or run the task as another user`,
  );
}
