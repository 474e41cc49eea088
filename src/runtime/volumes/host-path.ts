/**
 * Host path volumes. Symbolic links are resolved once here and never by the supervisor, so a user who can write to a
 * parent directory cannot redirect the mount.
 */

import { constants, existsSync } from 'node:fs';
import { mkdir, open, realpath, stat } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { getErrorMessage, MesoError } from '../../base/error.js';
import { grantsHostPath } from '../../security/rules/team-policy.js';
import type { TeamPolicy } from '../../wire/gen/mesoctl-teams.js';
import { mkdirBeneath, type Owner } from '../sandbox/mkdir-beneath.js';
import { procFdPath } from '../sandbox/opened-node.js';
import type { UserIds } from '../users/users.js';
import { isAtOrBelow } from '../util/path-below.js';
import { assertHostPathSyntax } from './requested-volumes.js';
import { requireSearchPermission } from './search-permission.js';
import { findRestrictedVolume, isInGroupOf, isOwnedBy } from './volume-access.js';

export interface HostPathRules {
  /** Directories below which missing host paths are created. */
  readonly creationDirs: readonly string[];
  /** Directories that must be hidden from tasks. */
  readonly hiddenDirs: readonly string[];
  /** Whether device files are allowed. They are not for containers with an image. */
  readonly devices: boolean;
  /** The user that the task was authorized as. Undefined if it is the agent's own. */
  readonly hostUser?: UserIds | undefined;
  /**
   * Whether to create a missing directory, as Docker semantics require. A `hostUser` other than the agent's must own
   * the directory in which it is created.
   */
  readonly createsMissing?: boolean | undefined;
  /** Whether a volume driver chose the path, so that the user needs no access to its ancestors. */
  readonly isDriverVolume?: boolean | undefined;
  /** The policy of the task's team. If set, it must allow the host path after symlinks are resolved. */
  readonly teamPolicy?: TeamPolicy | undefined;
  readonly readOnly?: boolean | undefined;
}

/** Validates a host path, creates it if allowed, and returns its real path. Throws LAUNCH_FAILED. */
export async function resolveOrCreateHostPath(given: string, rules: HostPathRules): Promise<string> {
  const what = `the host path '${given}' of a volume`;
  const refuse = (why: string, cause?: unknown) => new MesoError('LAUNCH_FAILED', `${what} ${why}`, { cause });
  const requireAccess = async (path: string) => {
    const { hostUser: user, isDriverVolume } = rules;
    if (user === undefined) return;
    // If the path is in a persistent volume below a restricted directory, require the user to be the volume's owner or
    // in its group. Search permission is then checked only from the volume downwards.
    const volume = await findRestrictedVolume(path);
    const owner = volume === undefined ? undefined : await stat(volume).catch(() => ({ uid: 0, gid: 0 }));
    if (owner !== undefined && !isOwnedBy(owner, user) && !isInGroupOf(owner, user))
      throw refuse("would expose persistent volumes of other users: run the task as the volume's owner or as root");
    if (isDriverVolume !== true) await requireSearchPermission(path, user, what, volume);
  };
  assertHostPathSyntax(given);
  const found = await realpath(given).catch(async (error: NodeJS.ErrnoException) => {
    await requireAccess(given);
    if (error.code !== 'ENOENT') throw refuse(`cannot be used: ${getErrorMessage(error)}`, error);
    const creationDir = rules.creationDirs.find((directory) => isAtOrBelow(given, directory));
    if (creationDir === undefined && rules.createsMissing !== true)
      throw refuse('does not exist, and is not below --host-path-volume-force-creation');
    const made =
      creationDir === undefined
        ? makeAsDocker(given, rules)
        : makeDirectory(given, creationDir, rules.createsMissing === true ? rules.hostUser : undefined);
    return made.catch((cause) => {
      throw refuse(`does not exist and cannot be created: ${getErrorMessage(cause)}`, cause);
    });
  });
  if (rules.teamPolicy !== undefined && !grantsHostPath(rules.teamPolicy, found, rules.readOnly !== true))
    throw refuse(`resolves to ${found}, which the team's "host_paths" do not grant`);
  if (rules.hiddenDirs.some((directory) => isAtOrBelow(found, directory))) throw refuse('is hidden from tasks');
  await requireAccess(found);
  const stats = await stat(found);
  if (!rules.devices && (stats.isBlockDevice() || stats.isCharacterDevice()))
    throw refuse('is a device, which cannot be mounted into a container with an image');
  return found;
}

/** Creates `path` and its parents below `creationDir`, without following links. */
async function makeDirectory(path: string, creationDir: string, owner: Owner | undefined): Promise<string> {
  await mkdir(creationDir, { recursive: true });
  const top = await open(creationDir, constants.O_RDONLY | constants.O_DIRECTORY);
  await (await mkdirBeneath(top, relative(creationDir, path).split('/'), owner)).close();
  return realpath(path);
}

/** Creates the path below its nearest existing ancestor, which is checked after it is opened. */
async function makeAsDocker(path: string, { hiddenDirs, hostUser: owner, teamPolicy }: HostPathRules): Promise<string> {
  let ancestor = dirname(path);
  while (!existsSync(ancestor)) ancestor = dirname(ancestor);
  const top = await open(ancestor, constants.O_RDONLY | constants.O_DIRECTORY);
  try {
    const resolved = await realpath(procFdPath(top));
    if (hiddenDirs.some((directory) => isAtOrBelow(resolved, directory)))
      throw new Error(`${ancestor} is hidden from tasks`);
    if (teamPolicy !== undefined && !grantsHostPath(teamPolicy, join(resolved, relative(ancestor, path)), true))
      throw new Error(`the team's "host_paths" do not grant writing to ${resolved}`);
    if (owner !== undefined && (await top.stat()).uid !== owner.uid)
      throw new Error(
        `the task may not run as root, and its user does not own ${ancestor}. Create the directory, or see --host-path-volume-force-creation`,
      );
    await (await mkdirBeneath(top, relative(ancestor, path).split('/'), owner)).close();
  } finally {
    await top.close();
  }
  return realpath(path);
}
