/**
 * Host path volumes. Symbolic links are resolved once here and never by the supervisor, so a user who can write to a
 * parent directory cannot redirect the mount.
 */

import { constants } from 'node:os';
import { join, relative } from 'node:path';
import { assertPresent } from '../../base/assert.js';
import { getErrorMessage, MesoError } from '../../base/error.js';
import { grantsHostPath } from '../../security/rules/team-policy.js';
import type { TeamPolicy } from '../../wire/gen/mesoctl-teams.js';
import { describeErrno } from '../launcher/failure.js';
import type { UserIds } from '../users/users.js';
import { isAtOrBelow } from '../util/path-below.js';
import { type HostFile, inspectHostPath, inspectHostPaths, listAncestors, makeHostDirectories } from './host-access.js';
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
  /** Cancels the launch. */
  readonly signal?: AbortSignal | undefined;
}

/** Validates a host path, and creates it if allowed. Throws LAUNCH_FAILED. */
export async function resolveOrCreateHostPath(given: string, rules: HostPathRules): Promise<HostFile> {
  const { hostUser: user, isDriverVolume, signal } = rules;
  const what = `the host path '${given}' of a volume`;
  const refuse = (why: string, cause?: unknown) => new MesoError('LAUNCH_FAILED', `${what} ${why}`, { cause });
  const requireAccess = async (path: string) => {
    if (user === undefined) return;
    // If the path is in a persistent volume below a restricted directory, require the user to be the volume's owner or
    // in its group. Search permission is then checked only from the volume downwards.
    const volume = await findRestrictedVolume(path, signal);
    if (volume !== undefined && !isOwnedBy(volume.owner, user) && !isInGroupOf(volume.owner, user))
      throw refuse("would expose persistent volumes of other users: run the task as the volume's owner or as root");
    if (isDriverVolume !== true) await requireSearchPermission(path, user, what, { signal, top: volume?.directory });
  };
  assertHostPathSyntax(given);
  let found = await inspectHostPath(given, signal);
  if (typeof found === 'number') await requireAccess(given);
  if (found === constants.errno.ENOENT) {
    const creationDir = rules.creationDirs.find((directory) => isAtOrBelow(given, directory));
    if (creationDir === undefined && rules.createsMissing !== true)
      throw refuse('does not exist, and is not below --host-path-volume-force-creation');
    const made = creationDir === undefined ? makeAsDocker(given, rules) : makeBelow(creationDir, given, rules);
    await made.catch((cause) => {
      throw refuse(`does not exist and cannot be created: ${getErrorMessage(cause)}`, cause);
    });
    found = await inspectHostPath(given, signal);
  }
  if (typeof found === 'number') throw refuse(`cannot be used: ${describeErrno(found)}`);
  const { isDevice, realPath } = found;
  if (rules.teamPolicy !== undefined && !grantsHostPath(rules.teamPolicy, realPath, rules.readOnly !== true))
    throw refuse(`resolves to ${realPath}, which the team's "host_paths" do not grant`);
  if (rules.hiddenDirs.some((directory) => isAtOrBelow(realPath, directory))) throw refuse('is hidden from tasks');
  await requireAccess(realPath);
  if (!rules.devices && isDevice) throw refuse('is a device, which cannot be mounted into a container with an image');
  return found;
}

/** Creates `creationDir` for the agent's user, and then `path` below it, without following links below it. */
async function makeBelow(creationDir: string, path: string, rules: HostPathRules): Promise<void> {
  const { createsMissing, hostUser, signal } = rules;
  const { ancestor, realPath } = await findNearest([...listAncestors(creationDir), creationDir], signal);
  const missing = relative(ancestor, creationDir);
  if (missing !== '') await makeHostDirectories({ top: realPath, relativePath: missing }, signal);
  const owner = createsMissing === true ? hostUser : undefined;
  await makeHostDirectories({ top: join(realPath, missing), relativePath: relative(creationDir, path), owner }, signal);
}

/** Creates the path below its nearest existing ancestor. */
async function makeAsDocker(path: string, rules: HostPathRules): Promise<void> {
  const { hiddenDirs, hostUser: owner, signal, teamPolicy } = rules;
  const { ancestor, realPath: top, uid } = await findNearest(listAncestors(path), signal);
  const relativePath = relative(ancestor, path);
  if (hiddenDirs.some((directory) => isAtOrBelow(top, directory))) throw new Error(`${ancestor} is hidden from tasks`);
  if (teamPolicy !== undefined && !grantsHostPath(teamPolicy, join(top, relativePath), true))
    throw new Error(`the team's "host_paths" do not grant writing to ${top}`);
  if (owner !== undefined && uid !== owner.uid)
    throw new Error(
      `the task may not run as root, and its user does not own ${ancestor}. Create the directory, or see --host-path-volume-force-creation`,
    );
  await makeHostDirectories({ top, uidOfTop: owner?.uid, relativePath, owner }, signal);
}

/** Returns the last of `ancestors` that exists. The first one is the root. */
async function findNearest(ancestors: readonly string[], signal: AbortSignal | undefined) {
  const found = await inspectHostPaths(ancestors, signal);
  const existing = ancestors.flatMap((ancestor, at) =>
    typeof found[at] === 'object' ? { ...found[at], ancestor } : [],
  );
  return assertPresent(existing.at(-1), 'the root directory exists');
}
