/** What a client can know of a snapshot of the registry: it needs no SQLite. */
import { readSnapshotFile, type SnapshotFileInfo } from '../../../raft/sqlite/snapshot-file.js';

/** What it is of, when all of it is sound; of any format. Throws WORK_DIR_CORRUPT or DISK. */
export function verifySnapshot(file: string): SnapshotFileInfo {
  return readSnapshotFile(file);
}
