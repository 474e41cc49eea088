/**
 * Volumes that are files or directories of the machine. What a path means is settled once: its links are followed here, and the supervisor follows
 * none, so that nobody who may write on the way to it can lead it elsewhere.
 */
import { constants, existsSync } from 'node:fs';
import { mkdir, open, realpath, stat } from 'node:fs/promises';
import { dirname, relative } from 'node:path';
import { MesoError, messageOf } from '../../base/error.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { isBelow } from '../path-below.js';
import { makeBelow, type Owner } from '../sandbox/make-below.js';
import { pathOfHandle } from '../sandbox/opened-node.js';

/** What a volume names of the machine; undefined: it is of another kind. */
export function hostPathOf({ host_path, source }: mesos.Volume): string | undefined {
  return host_path?.startsWith('/') === true ? host_path : source?.host_path?.path;
}

export interface HostPathRules {
  /** Directories in which one that is missing is made. */
  readonly creationDirs: readonly string[];
  /** What tasks must not see. */
  readonly hiddenDirs: readonly string[];
  /** Programs with an image have no devices but their own. */
  readonly devices: boolean;
  /** Set for Docker semantics, which create a missing directory. A `hostUser` other than the agent's gets one only in a directory that it owns. */
  readonly createsMissing?: { readonly hostUser: Owner | undefined } | undefined;
}

/** Throws MesoError LAUNCH_FAILED. */
export function checkHostPath(given: string): void {
  if (!given.startsWith('/') || given.split('/').includes('..'))
    throw new MesoError('LAUNCH_FAILED', `the volume '${given}' of this machine is no absolute path without '..'`);
}

/** The path without links of what is there. Throws MesoError LAUNCH_FAILED. */
export async function findHostPath(given: string, rules: HostPathRules): Promise<string> {
  const refuse = (why: string, cause?: unknown) =>
    new MesoError('LAUNCH_FAILED', `the volume '${given}' of this machine ${why}`, { cause });
  checkHostPath(given);
  const found = await realpath(given).catch(async (error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw refuse(`cannot be used: ${messageOf(error)}`, error);
    const creationDir = rules.creationDirs.find((directory) => isBelow(given, directory));
    if (creationDir === undefined && rules.createsMissing === undefined)
      throw refuse('is not there, and not below --host-path-volume-force-creation');
    const made =
      creationDir === undefined
        ? makeAsDocker(given, rules)
        : makeDirectory(given, creationDir, rules.createsMissing?.hostUser);
    return made.catch((cause) => {
      throw refuse(`is not there and cannot be made: ${messageOf(cause)}`, cause);
    });
  });
  if (rules.hiddenDirs.some((directory) => isBelow(found, directory))) throw refuse('is hidden from tasks');
  const facts = await stat(found);
  if (!rules.devices && (facts.isBlockDevice() || facts.isCharacterDevice()))
    throw refuse('is a device, which a container with an image does not get by a volume');
  return found;
}

/** With all above it in the directory that operators allow. A link on the way is not followed. */
async function makeDirectory(path: string, creationDir: string, owner: Owner | undefined): Promise<string> {
  await mkdir(creationDir, { recursive: true });
  const top = await open(creationDir, constants.O_RDONLY | constants.O_DIRECTORY);
  await (await makeBelow(top, relative(creationDir, path).split('/'), owner)).close();
  return realpath(path);
}

/** Creates the path below its nearest existing ancestor, which is checked after it is opened. */
async function makeAsDocker(path: string, { createsMissing, hiddenDirs }: HostPathRules): Promise<string> {
  const owner = createsMissing?.hostUser;
  let ancestor = dirname(path);
  while (!existsSync(ancestor)) ancestor = dirname(ancestor);
  const top = await open(ancestor, constants.O_RDONLY | constants.O_DIRECTORY);
  try {
    const resolved = await realpath(pathOfHandle(top));
    if (hiddenDirs.some((directory) => isBelow(resolved, directory)))
      throw new Error(`${ancestor} is hidden from tasks`);
    if (owner !== undefined && (await top.stat()).uid !== owner.uid)
      throw new Error(
        `the task may not run as root, and its user does not own ${ancestor}. Create the directory, or see --host-path-volume-force-creation`,
      );
    await (await makeBelow(top, relative(ancestor, path).split('/'), owner)).close();
  } finally {
    await top.close();
  }
  return realpath(path);
}
