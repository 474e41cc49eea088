/**
 * Reserves disk space for the checkpoint, so that the agent can record task exits after a task has filled the disk. The
 * reserve consists of free database pages and a write-ahead log (WAL) that never shrinks; both are overwritten in
 * place. Deleting a ballast file would not work, because the task would take the freed space.
 *
 * SQLite deletes the WAL on close. The WAL is therefore flushed and renamed before closing, and restored before the
 * next open with its header zeroed, which makes SQLite ignore the content (walIndexRecover in wal.c). An older agent
 * creates a new WAL and loses only the reserve.
 */
import {
  closeSync,
  existsSync,
  fstatSync,
  fsyncSync,
  openSync,
  renameSync,
  rmSync,
  statfsSync,
  writeSync,
} from 'node:fs';
import { dirname } from 'node:path';
import type { Database } from 'better-sqlite3';

/**
 * Reserved WAL size. SQLite flushes and restarts the WAL at 1000 pages of 4 KiB; another 50% covers one large
 * transaction.
 */
const JOURNAL_BYTES = 6 * 1024 * 1024;
/** Reserved size of free database pages, enough for a few thousand task exits. */
const FREE_BYTES = 4 * 1024 * 1024;
/** The WAL and the free pages are each limited to the file system size divided by this number. */
const DISK_SIZE_DIVISOR = 32;
/** The WAL and the free pages each take at most this fraction of the free space. */
const MAX_SHARE_OF_FREE = 1 / 8;
const SLICE_BYTES = 256 * 1024;
/** The size of the page cache while free pages are created. They would otherwise stay in memory. */
const FILLING_CACHE_PAGES = 100;
const AUTOCHECKPOINT_PAGES = 1_000;
const WAL_HEADER_BYTES = 32;

const journalOf = (file: string) => `${file}-wal`;
const savedJournalOf = (file: string) => `${file}-room`;

/** Restores the saved WAL file before the database is opened. A failure only loses the reserve. */
export function restorePreservedWalFile(file: string): void {
  if (existsSync(journalOf(file)) || !existsSync(savedJournalOf(file))) return;
  try {
    const descriptor = openSync(savedJournalOf(file), 'r+');
    try {
      writeSync(descriptor, Buffer.alloc(WAL_HEADER_BYTES), 0, WAL_HEADER_BYTES, 0);
      fsyncSync(descriptor);
    } finally {
      closeSync(descriptor);
    }
    renameSync(savedJournalOf(file), journalOf(file));
  } catch {
    rmSync(savedJournalOf(file), { force: true });
  }
}

/**
 * Flushes and renames the WAL so that SQLite does not delete it. The caller must close the database without further
 * writes.
 */
export function preserveWalFile(database: Database, file: string): void {
  try {
    const [state] = database.pragma('wal_checkpoint(FULL)') as { busy: number; log: number; checkpointed: number }[];
    if (state?.busy === 0 && state.log >= 0 && state.log === state.checkpointed)
      renameSync(journalOf(file), savedJournalOf(file));
  } catch {
    // The WAL was not fully flushed, so it stays in place, as after a crash.
  }
}

/**
 * Tops up the reserved disk space in small steps, so that commits can run in between. Reserves at most `maxBytes` each
 * for the WAL and the database, and less on a nearly full disk. Propagates SQLite and file system errors.
 */
export function* reserveCheckpointSpace(
  database: Database,
  file: string,
  maxBytes = Number.POSITIVE_INFINITY,
): Generator<void, void> {
  const { blocks, bavail, bsize } = statfsSync(dirname(file));
  const sizeOf = (bytes: number) => Math.min(bytes, Math.floor((blocks * bsize) / DISK_SIZE_DIVISOR));
  const [journalBytes, freeBytes] = [sizeOf(JOURNAL_BYTES), sizeOf(FREE_BYTES)];
  const pageBytes = database.pragma('page_size', { simple: true }) as number;
  const pages = Math.floor((journalBytes / pageBytes) * (2 / 3));
  database.pragma(`wal_autocheckpoint = ${Math.max(1, Math.min(AUTOCHECKPOINT_PAGES, pages))}`);
  const limit = Math.min(maxBytes, Math.floor(bavail * bsize * MAX_SHARE_OF_FREE));
  yield* extendJournal(journalOf(file), Math.min(journalBytes, limit));
  const free = (database.pragma('freelist_count', { simple: true }) as number) * pageBytes;
  const wanted = Math.min(freeBytes, limit);
  if (free >= wanted / 2) return;
  const cacheSize = database.pragma('cache_size', { simple: true }) as number;
  database.pragma(`cache_size = ${FILLING_CACHE_PAGES}`);
  try {
    yield* freePages(database, wanted);
  } finally {
    database.pragma(`cache_size = ${cacheSize}`);
  }
}

/** Checkpoints the WAL, so that the next commit overwrites it instead of extending it. Returns false on failure. */
export function flushAndRestartWal(database: Database): boolean {
  try {
    database.pragma('wal_checkpoint(RESTART)');
    return true;
  } catch {
    return false;
  }
}

/** Pads the WAL with zeros. SQLite ignores everything after the last frame. */
function* extendJournal(path: string, bytes: number): Generator<void, void> {
  const descriptor = openSync(path, 'a');
  try {
    for (let size = fstatSync(descriptor).size; size < bytes; size = fstatSync(descriptor).size) {
      writeSync(descriptor, Buffer.alloc(Math.min(SLICE_BYTES, bytes - size)));
      yield;
    }
  } finally {
    closeSync(descriptor);
  }
}

/** Creates free pages by filling and dropping a temporary table, which no agent version reads. */
function* freePages(database: Database, bytes: number): Generator<void, void> {
  database.exec('DROP TABLE IF EXISTS room; CREATE TABLE room (filler BLOB NOT NULL) STRICT');
  try {
    const fill = database.prepare('INSERT INTO room VALUES (zeroblob(?))');
    for (let filled = 0; filled < bytes; filled += SLICE_BYTES) {
      fill.run(Math.min(SLICE_BYTES, bytes - filled));
      yield;
    }
    database.pragma('wal_checkpoint(FULL)');
  } finally {
    database.exec('DROP TABLE room');
  }
}
