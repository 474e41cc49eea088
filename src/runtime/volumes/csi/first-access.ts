/**
 * Accesses a mounted volume in a subprocess. A dead server or disk blocks system calls indefinitely, and a few such calls
 * would exhaust the thread pool that performs all of the agent's file I/O.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { formatElapsedMs } from '../../../base/text/format.js';
import { runCommand } from '../../process/run-command.js';
import type { Owner } from '../../sandbox/mkdir-beneath.js';

/** A failed chown is ignored, because network shares may forbid it and manage access themselves. */
const SCRIPT = 'stat -f -- "$1" >/dev/null && { [ -z "$2" ] || chown -h -- "$2" "$1" || true; }';
const TIMEOUT_MS = 30_000;
const FIX = 'Check the storage and the plugin, and stop the tasks that use the volume so that it is mounted again';

/** Throws unless the file system responds. Gives its top directory to `owner`, if there is one. */
export async function checkAndChown(directory: string, owner: Owner | undefined): Promise<void> {
  const args = ['-c', SCRIPT, 'sh', directory, owner === undefined ? '' : `${owner.uid}:${owner.gid}`];
  // A process in uninterruptible sleep survives SIGKILL, so the deadline does not wait for its exit.
  const result = await Promise.race([
    runCommand('sh', args, { timeoutMs: 2 * TIMEOUT_MS }),
    delay(TIMEOUT_MS, undefined, { ref: false }),
  ]);
  if (result === undefined)
    throw new Error(`its file system did not respond within ${formatElapsedMs(TIMEOUT_MS)}. ${FIX}`);
  if (result.exitStatus !== 0) throw new Error(`its file system is not usable: ${result.stderr.trim()}. ${FIX}`);
}
