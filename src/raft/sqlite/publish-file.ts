/** Atomically moves a complete, synced file to its final name without overwriting an existing file. */
import { linkSync, lstatSync, renameSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { MesoError } from '../../base/error.js';
import { syncDirectorySync } from '../../base/system/durable-file.js';
import { translateFileError } from './log-error.js';

/** Errors from link(2) on file systems without hard links: FAT, and many network and FUSE file systems. */
const NO_HARD_LINKS: ReadonlySet<string | undefined> = new Set(['EPERM', 'EOPNOTSUPP', 'ENOTSUP', 'ENOSYS', 'EMLINK']);

/**
 * Moves the temporary file `part` to `path`. Throws REFUSED if `path` exists, or DISK or NOT_ALLOWED. `part` is always
 * removed.
 */
export function moveFileWithoutOverwrite(part: string, path: string): void {
  try {
    if (!maybeLink(part, path)) moveToFreeName(part, path);
  } catch (error) {
    throw (error as NodeJS.ErrnoException).code === 'EEXIST' ? taken(path) : translateFileError(path, error);
  } finally {
    rmSync(part, { force: true });
  }
  syncDirectorySync(dirname(path));
}

/** Creates a hard link. Returns false if the error may mean that hard links are unsupported. */
function maybeLink(part: string, path: string): boolean {
  try {
    linkSync(part, path);
    return true;
  } catch (error) {
    if (NO_HARD_LINKS.has((error as NodeJS.ErrnoException).code)) return false;
    throw error;
  }
}

/**
 * Renames `part` unless `path` exists. Node has no non-replacing rename, so this can race, but only with a simultaneous
 * save to the same name; log directories are locked.
 */
function moveToFreeName(part: string, path: string): void {
  if (lstatSync(path, { throwIfNoEntry: false }) !== undefined) throw taken(path);
  renameSync(part, path);
}

function taken(path: string): MesoError {
  return new MesoError('REFUSED', `${path} already exists`, { suggestions: ['choose another file name'] });
}
