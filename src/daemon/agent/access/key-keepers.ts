/**
 * Users that no task may run as: whoever is the owner of a master's keys on this machine can read them, and with them everything in the cluster
 * is his.
 */
import { existsSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import type { UserIds } from '../../../runtime/users.js';
import { securityDirectory } from '../../security/key-files.js';
import { findLocalMasters } from '../../security/local-masters.js';

/** Of the agent itself, to be hidden from tasks; none where the cluster is not secured. */
export function ownKeyDirectories(workDir: string): readonly string[] {
  return [securityDirectory(workDir)].filter((directory) => existsSync(directory));
}

/** What `user` keeps; undefined: no such thing. Tasks of the agent's own user are no worse than the agent. */
export async function findKeptKeys(workDir: string, { uid }: UserIds): Promise<string | undefined> {
  if (uid === process.getuid?.()) return undefined;
  for (const master of await findLocalMasters(workDir)) {
    const found = await stat(securityDirectory(master)).catch(() => undefined);
    if (found?.uid === uid) return 'the keys of a master here';
  }
  return undefined;
}
