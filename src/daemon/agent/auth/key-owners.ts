/**
 * Protects daemon keys from tasks. No task may run as the user that owns a local master's keys, because they give
 * control of the whole cluster.
 */
import { existsSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import type { UserIds } from '../../../runtime/users/users.js';
import { securityDirectory } from '../../auth/nodes/key-files.js';
import { findLocalMasterDirs } from '../../auth/nodes/local-masters.js';

/** Returns the agent's key directories, which are hidden from tasks. Empty in an unsecured cluster. */
export function ownKeyDirectories(workDir: string): readonly string[] {
  return [securityDirectory(workDir)].filter((directory) => existsSync(directory));
}

/**
 * Returns a function that describes the master keys that a user owns, or returns undefined. The agent's own user is exempt,
 * because its tasks gain nothing that the agent lacks. Concurrent launches share one search, and so stay in one batch.
 */
export function ownedMasterKeysFinder(workDir: string): (user: UserIds) => Promise<string | undefined> {
  let search: Promise<readonly number[]> | undefined;
  return async ({ uid }) => {
    if (uid === process.getuid?.()) return undefined;
    search ??= findMasterKeyOwners(workDir).finally(() => {
      search = undefined;
    });
    return (await search).includes(uid) ? 'the private keys of a master on this host' : undefined;
  };
}

async function findMasterKeyOwners(workDir: string): Promise<readonly number[]> {
  const owners: number[] = [];
  for (const master of await findLocalMasterDirs(workDir)) {
    const found = await stat(securityDirectory(master)).catch(() => undefined);
    if (found !== undefined) owners.push(found.uid);
  }
  return owners;
}
