/** Determines whether a volume has any file, while tasks may be changing it. */
import type { Dirent, OpenDirOptions } from 'node:fs';
import { constants, open, opendir } from 'node:fs/promises';
import { findErrno } from '../../../base/error.js';
import { joinPathBytes, procFdPath } from '../../sandbox/opened-node.js';

/** Limits the time and the descriptors that a task's tree can cost. A larger tree counts as data. */
const LIMITS = { directories: 10_000, depth: 128 };
const RAW_NAMES = { encoding: 'buffer' } as unknown as OpenDirOptions;

interface FileSearch {
  /** Whether a name at the top of the volume is not a part of its data. */
  isExcluded(name: string): boolean;
  /** Makes the path of the file durable, so that a power cut cannot leave the volume without it. */
  readonly syncs: boolean;
}

/** Whether there is an entry other than a directory at any depth. Stops at the first, and follows no link. */
export function hasAnyFile(volumeDir: string, { isExcluded, syncs }: FileSearch): Promise<boolean> {
  let directories = 0;

  async function search(path: string | Buffer, depth: number): Promise<boolean> {
    if (depth > LIMITS.depth || ++directories > LIMITS.directories) return true;
    const directory = await open(path, constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW);
    try {
      const isFound = await searchEntries(procFdPath(directory), depth);
      if (isFound && syncs) await directory.sync();
      return isFound;
    } finally {
      await directory.close();
    }
  }

  async function searchEntries(path: string, depth: number): Promise<boolean> {
    for await (const entry of await opendir(path, RAW_NAMES)) {
      const { name } = entry as unknown as Dirent<Buffer>;
      if (depth === 0 && isExcluded(name.toString())) continue;
      if (!entry.isDirectory() || (await search(joinPathBytes(path, name), depth + 1).catch(falseIfDeleted)))
        return true;
    }
    return false;
  }

  return search(volumeDir, 0);
}

function falseIfDeleted(error: unknown): false {
  if (findErrno(error) !== 'ENOENT') throw error;
  return false;
}
