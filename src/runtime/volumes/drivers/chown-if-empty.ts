/**
 * Changes the owner of an empty, root-owned volume so that a non-root task can write to it. A volume with data keeps
 * its owner.
 */
import { constants } from 'node:fs';
import { open, opendir } from 'node:fs/promises';
import type { Owner } from '../../sandbox/mkdir-beneath.js';
import { procFdPath } from '../../sandbox/opened-node.js';
import { LOST_AND_FOUND } from '../directory-io.js';

/**
 * Changes the owner of the top directory only. Errors are ignored, because network shares may forbid it and manage
 * access themselves.
 */
export async function chownIfEmpty(directory: string, { gid, uid }: Owner, addedMode = 0): Promise<void> {
  const top = await open(directory, constants.O_RDONLY | constants.O_DIRECTORY).catch(() => undefined);
  if (top === undefined) return;
  try {
    const stats = await top.stat();
    if (stats.uid !== 0 || !(await isEmpty(procFdPath(top)))) return;
    if (addedMode !== 0) await top.chmod((stats.mode & 0o7777) | addedMode);
    await top.chown(uid, gid);
  } catch {
    // The volume keeps its current owner.
  } finally {
    await top.close();
  }
}

async function isEmpty(path: string): Promise<boolean> {
  for await (const { name } of await opendir(path)) if (name !== LOST_AND_FOUND) return false;
  return true;
}
