/** The steps of a task that reads a repository. It sees only the snapshots of its own role. See DESIGN.md. */
import { getErrorMessage } from '../../../base/error.js';
import { formatBytes } from '../../../base/text/format.js';
import type { SnapshotListing } from '../../../wire/backup-snapshot.js';
import { mayBe, RESTIC_STATUS, type Restic } from './restic.js';

const PROGRESS_MS = 2_000;

export async function listSnapshots(restic: Pick<Restic, 'snapshots'>, role: string): Promise<SnapshotListing> {
  const unreadable: string[] = [];
  try {
    const all = await restic.snapshots((ids) => unreadable.push(...ids));
    return { snapshots: all.filter((one) => one.role === role), unreadable };
  } catch (error) {
    // This is the normal state before the first backup, so it must not fail the task.
    if (!mayBe(error, RESTIC_STATUS.noRepository)) throw error;
    return { snapshots: [], unreadable, missingRepository: getErrorMessage(error) };
  }
}

/** Yields a snapshot's archive, and logs the progress. Throws after the last chunk if the archive is incomplete. */
export async function* dumpSnapshot(
  restic: Pick<Restic, 'dump' | 'snapshots'>,
  { role, snapshotId }: { readonly role: string; readonly snapshotId: string },
  log: (line: string) => void,
): AsyncGenerator<Buffer> {
  const snapshot = (await restic.snapshots()).find((one) => one.snapshotId === snapshotId && one.role === role);
  if (snapshot === undefined) throw new Error(`the repository has no snapshot ${snapshotId} in role ${role}`);
  let [sent, loggedMs] = [0, performance.now()];
  for await (const chunk of restic.dump(snapshot)) {
    yield chunk;
    sent += chunk.length;
    if (performance.now() - loggedMs < PROGRESS_MS) continue;
    loggedMs = performance.now();
    log(`Restoring ${snapshot.name}: ${formatBytes(sent)} of ${formatBytes(Math.max(sent, snapshot.bytes))}`);
  }
}
