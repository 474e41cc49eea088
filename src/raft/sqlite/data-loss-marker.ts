/**
 * A marker file for a directory that has lost acknowledged entries, usually because it was restored from a copy. The
 * loss is only detectable under the leader that received the acknowledgements, and the next leader would trust the
 * member. The marker makes the failure permanent.
 */
import { closeSync, existsSync, fsyncSync, openSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { MesoError } from '../../base/error.js';
import { syncDirectorySync } from '../../base/system/durable-file.js';

const NAME = 'forgotten-entries';

export function writeDataLossMarker(directory: string, why: string): void {
  const descriptor = openSync(join(directory, NAME), 'w', 0o600);
  try {
    writeSync(descriptor, why);
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
  syncDirectorySync(directory);
}

/** Throws WORK_DIR_CORRUPT if the directory has a data-loss marker. */
export function requireNoDataLossMarker(directory: string): void {
  const file = join(directory, NAME);
  if (!existsSync(file)) return;
  const why = readFileSync(file, 'utf8');
  throw new MesoError('WORK_DIR_CORRUPT', `the master with ${directory} has lost Raft log entries: ${why}`, {
    details: { directory },
    suggestions: [
      'treat a work directory that was restored from a copy as a lost disk: start this master with an empty --work-dir, its old --name and --join',
    ],
  });
}
