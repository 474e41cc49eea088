/** Keeps services off their volumes while a restore has filled only some of them. */

import { MesoError } from '../../../base/error.js';
import type { VolumeRow } from '../../../views/fields/services/volume-rows.js';
import type { VolumeCatalog } from './volume-catalog.js';

/** Wraps an archive on its way to `importArchive`. */
type ArchiveWatcher = (archive: AsyncIterable<Buffer>) => AsyncIterable<Buffer>;

/**
 * Marks `targets`, the volumes that `restore` overwrites or replaces, and runs it. Each import clears its own mark. If
 * `restore` fails before it can have changed a volume, the marks that this call has set are withdrawn.
 */
export async function withUnfinishedRestore<T>(
  targets: readonly VolumeRow[],
  catalog: Pick<VolumeCatalog, 'callServices'>,
  restore: (watch: ArchiveWatcher) => Promise<T>,
): Promise<T> {
  // A scheduler that reports no version cannot mark volumes.
  const ids = targets.filter(({ data, isUnrestored }) => data !== undefined && !isUnrestored).map(({ id }) => id);
  // A single import is atomic.
  if (targets.length < 2 || ids.length === 0) return restore((archive) => archive);
  const mark = (isUnrestored: boolean) =>
    catalog.callServices((services, signal) => services.markRestore(ids, isUnrestored, signal));
  const archives = { begun: 0, sent: 0 };
  async function* countSent(archive: AsyncIterable<Buffer>) {
    yield* archive;
    archives.sent++;
  }
  await mark(true);
  try {
    return await restore((archive) => {
      archives.begun++;
      return countSent(archive);
    });
  } catch (error) {
    // An agent changes a volume only after it has received the whole archive, and has accepted it.
    const isRefused = error instanceof MesoError && (error.code === 'REFUSED' || error.code === 'BAD_INPUT');
    if (archives.sent === 0 || (archives.begun === 1 && isRefused)) await mark(false).catch(() => undefined);
    throw error;
  }
}
