/**
 * Room on the disk that belongs to the checkpoint alone, so that an agent can write down how its tasks end when one of them
 * has filled the disk: free pages in the database, and a write-ahead log that never shrinks. Both are overwritten where they
 * are. A file to be deleted in need would not do: whoever filled the disk takes what it gives back.
 *
 * SQLite deletes the log when it closes the database. So the file is moved aside first, once all of it is in the database, and
 * back before the next start, its header wiped: SQLite passes over a log without one (walIndexRecover in wal.c). A version
 * that knows nothing of this makes a new log and loses only the room.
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

/** SQLite writes the log back and begins anew at 1000 pages of 4 KiB; half as much again is for one large transaction. */
const JOURNAL_BYTES = 6 * 1024 * 1024;
/** Some thousand ends of tasks. */
const FREE_BYTES = 4 * 1024 * 1024;
/** A small file system gives this part of itself to each of the two. */
const SMALL_PART = 32;
/** Each of the two takes at most this fraction of the free space. */
const MAX_SHARE_OF_FREE = 1 / 8;
const SLICE_BYTES = 256 * 1024;
const AUTOCHECKPOINT_PAGES = 1_000;
const WAL_HEADER_BYTES = 32;

const journalOf = (file: string) => `${file}-wal`;
const keptJournalOf = (file: string) => `${file}-room`;

/** Before the database is opened. What cannot be had is missed later, if ever. */
export function bringBackJournal(file: string): void {
  if (existsSync(journalOf(file)) || !existsSync(keptJournalOf(file))) return;
  try {
    const descriptor = openSync(keptJournalOf(file), 'r+');
    try {
      writeSync(descriptor, Buffer.alloc(WAL_HEADER_BYTES), 0, WAL_HEADER_BYTES, 0);
      fsyncSync(descriptor);
    } finally {
      closeSync(descriptor);
    }
    renameSync(keptJournalOf(file), journalOf(file));
  } catch {
    rmSync(keptJournalOf(file), { force: true });
  }
}

/** Before the database is closed; nothing is written to it in between. */
export function putJournalAside(database: Database, file: string): void {
  try {
    const [state] = database.pragma('wal_checkpoint(FULL)') as { busy: number; log: number; checkpointed: number }[];
    if (state?.busy === 0 && state.log >= 0 && state.log === state.checkpointed)
      renameSync(journalOf(file), keptJournalOf(file));
  } catch {
    // Not all of it is in the database: it stays where it is, as after a crash.
  }
}

/**
 * Reserves the space that is missing, in small steps so that commits can run in between. It reserves less on a disk that is nearly
 * full, and at most `maxBytes` each for the log and the database. Throws what SQLite and the file system throw.
 */
export function* makeRoom(
  database: Database,
  file: string,
  maxBytes = Number.POSITIVE_INFINITY,
): Generator<void, void> {
  const { blocks, bavail, bsize } = statfsSync(dirname(file));
  const sizeOf = (bytes: number) => Math.min(bytes, Math.floor((blocks * bsize) / SMALL_PART));
  const [journalBytes, freeBytes] = [sizeOf(JOURNAL_BYTES), sizeOf(FREE_BYTES)];
  const pageBytes = database.pragma('page_size', { simple: true }) as number;
  const pages = Math.floor((journalBytes / pageBytes) * (2 / 3));
  database.pragma(`wal_autocheckpoint = ${Math.max(1, Math.min(AUTOCHECKPOINT_PAGES, pages))}`);
  const limit = Math.min(maxBytes, Math.floor(bavail * bsize * MAX_SHARE_OF_FREE));
  yield* extendJournal(journalOf(file), Math.min(journalBytes, limit));
  const free = (database.pragma('freelist_count', { simple: true }) as number) * pageBytes;
  const wanted = Math.min(freeBytes, limit);
  if (free < wanted / 2) yield* freePages(database, wanted);
}

/** Moves the log into the database, so that the next commit overwrites the log instead of extending it. Returns false if that fails. */
export function rewindJournal(database: Database): boolean {
  try {
    database.pragma('wal_checkpoint(RESTART)');
    return true;
  } catch {
    return false;
  }
}

/** Nothing behind the last frame of a log is read. */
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

/** Pages that were written once and hold nothing any more. The table is never there for long, and no version reads it. */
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
