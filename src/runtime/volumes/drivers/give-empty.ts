/**
 * A new volume belongs to root, and a task of somebody else could not write there: whoever finds it empty gets it. What holds anything stays whose
 * it is.
 */
import { constants } from 'node:fs';
import { open, opendir } from 'node:fs/promises';
import type { Owner } from '../../sandbox/make-below.js';
import { pathOfHandle } from '../../sandbox/opened-node.js';

/** Made by mkfs. */
const LOST_AND_FOUND = 'lost+found';

/** Its top directory. Shares may forbid it: then it is for their owner to say who may write. */
export async function giveEmpty(directory: string, { gid, uid }: Owner, addedMode = 0): Promise<void> {
  const top = await open(directory, constants.O_RDONLY | constants.O_DIRECTORY).catch(() => undefined);
  if (top === undefined) return;
  try {
    const stats = await top.stat();
    if (stats.uid !== 0 || !(await isEmpty(pathOfHandle(top)))) return;
    if (addedMode !== 0) await top.chmod((stats.mode & 0o7777) | addedMode);
    await top.chown(uid, gid);
  } catch {
    // See above.
  } finally {
    await top.close();
  }
}

async function isEmpty(path: string): Promise<boolean> {
  for await (const { name } of await opendir(path)) if (name !== LOST_AND_FOUND) return false;
  return true;
}
