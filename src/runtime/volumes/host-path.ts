/**
 * Volumes that are files or directories of the machine. What a path means is settled once: its links are followed here, and the supervisor follows
 * none, so that nobody who may write on the way to it can lead it elsewhere.
 */
import { constants } from 'node:fs';
import { mkdir, open, realpath, stat } from 'node:fs/promises';
import { relative } from 'node:path';
import { MesoError, messageOf } from '../../base/error.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { isBelow } from '../path-below.js';
import { makeBelow } from '../sandbox/make-below.js';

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
    if (creationDir === undefined) throw refuse('is not there, and not below --host-path-volume-force-creation');
    return makeDirectory(given, creationDir).catch((cause) => {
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
async function makeDirectory(path: string, creationDir: string): Promise<string> {
  await mkdir(creationDir, { recursive: true });
  const top = await open(creationDir, constants.O_RDONLY | constants.O_DIRECTORY);
  await (await makeBelow(top, relative(creationDir, path).split('/'))).close();
  return realpath(path);
}
