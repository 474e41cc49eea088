/** Keeps services off their volumes while a restore has filled only some of them. */

import { MesoError } from '../../../base/error.js';
import type { VolumeRow } from '../../fields/services/volume-rows.js';
import type { VolumeCatalog } from './volume-catalog.js';

/** Called before each import. The returned function must be called once the agent may have the whole archive. */
type ArchiveWatcher = () => () => void;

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
  if (targets.length < 2 || ids.length === 0) return restore(() => () => undefined);
  const mark = (isUnrestored: boolean) =>
    catalog.callServices((services, signal) => services.markRestore(ids, isUnrestored, signal));
  const archives = { begun: 0, sent: 0 };
  await mark(true);
  try {
    return await restore(() => {
      archives.begun++;
      return () => void archives.sent++;
    });
  } catch (error) {
    // An agent changes a volume only after it has received the whole archive, and has accepted it.
    const isRefused = error instanceof MesoError && (error.code === 'REFUSED' || error.code === 'BAD_INPUT');
    if (archives.sent === 0 || (archives.begun === 1 && isRefused)) await mark(false).catch(() => undefined);
    throw error;
  }
}
