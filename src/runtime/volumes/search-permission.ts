/**
 * Checks that a user can reach a host path. The supervisor mounts as root, which bypasses the permissions of the path's
 * ancestors. The check attempts real access as the user, because mode bits do not reflect ACLs or the rules of network
 * file systems.
 */
import { constants } from 'node:os';
import { MesoError } from '../../base/error.js';
import { describeErrno } from '../launcher/failure.js';
import { isSubordinateId } from '../users/user-map.js';
import type { UserIds } from '../users/users.js';
import { isAtOrBelow } from '../util/path-below.js';
import { accessHostPath, inspectHostPaths, listAncestors } from './host-access.js';

/**
 * Throws LAUNCH_FAILED unless `user` may search the existing ancestors of `path` that are at or below `top`. `what`
 * names the path in the error.
 */
export async function requireSearchPermission(
  path: string,
  user: UserIds,
  what: string,
  { signal, top = '/' }: { readonly signal?: AbortSignal | undefined; readonly top?: string | undefined } = {},
): Promise<void> {
  // An agent without root needs no check, because it cannot mount on behalf of another user.
  if (process.getuid?.() !== 0) return;
  const ancestors = listAncestors(path).filter((directory) => isAtOrBelow(directory, top));
  const found = await inspectHostPaths(ancestors, signal);
  // Skip directories owned by the user's subordinate ids, which root in the user's containers can search.
  const directories = ancestors.filter(
    (_, at) => typeof found[at] !== 'object' || !isSubordinateId(found[at].uid, user),
  );
  const ids = [String(user.uid), [user.gid, ...user.groups].join()];
  const output = await accessHostPath(path, ['--search', ...ids, ...directories], signal);
  const [errno = 0, index = 0] = output.split(' ').map(Number);
  if (errno === 0 || errno === constants.errno.ENOENT) return;
  throw new MesoError(
    'LAUNCH_FAILED',
    `${what} cannot be used: the task's host user (uid ${user.uid}) cannot search ${directories[index]}: ${describeErrno(errno)}. Grant it that permission, or run the task as another user`,
  );
}
