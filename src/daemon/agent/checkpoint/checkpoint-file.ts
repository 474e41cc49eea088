/**
 * Opens and locks the checkpoint file, and verifies its integrity and format. Every failure is a MesoError that names
 * the file and the fix.
 *
 * The lock is SQLite's file lock, which is released however the process exits. The pid file is used only in the error
 * message.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import Sqlite, { type Database } from 'better-sqlite3';
import { MesoError } from '../../../base/error.js';
import { syncDirectorySync } from '../../../base/system/durable-file.js';
import { corruptCheckpointError, toCheckpointError } from './checkpoint-error.js';
import { checkpointFile } from './location.js';
import { restorePreservedWalFile } from './reserved-space.js';
import { createTables, MOUNTS_CHECKPOINT_FORMAT } from './tables.js';

/**
 * Schema version of the tables and their messages, stored in user_version. Version 1 was never released; version 2 has
 * no executors table. The first network volume raises it to MOUNTS_CHECKPOINT_FORMAT.
 */
export const CHECKPOINT_FORMAT = 3;
/** "meso" in ASCII. Distinguishes a checkpoint from other SQLite files. */
const APPLICATION_ID = 0x6d65736f;
const OWNER = 'owner.pid';

/**
 * Opens and locks the checkpoint database, creating it if needed. Throws WORK_DIR_LOCKED, WORK_DIR_CORRUPT,
 * WORK_DIR_NEWER, WORK_DIR_OLDER, NOT_ALLOWED or DISK.
 */
export function openCheckpointFile(directory: string): Database {
  const file = checkpointFile(directory);
  let database: Database | undefined;
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    restorePreservedWalFile(file);
    database = new Sqlite(file, { timeout: 0 });
    lock(database, file);
    prepare(database, file);
    syncDirectorySync(directory);
    syncDirectorySync(dirname(directory));
    return database;
  } catch (error) {
    database?.close();
    throw toCheckpointError(file, error);
  }
}

function lock(database: Database, file: string): void {
  const owner = join(dirname(file), OWNER);
  try {
    database.pragma('locking_mode = EXCLUSIVE');
    database.exec('BEGIN EXCLUSIVE; COMMIT');
  } catch (error) {
    if (!String((error as { readonly code?: unknown }).code).startsWith('SQLITE_BUSY')) throw error;
    const pid = findOwner(owner);
    throw new MesoError(
      'WORK_DIR_LOCKED',
      `${file} is in use by another agent${pid === undefined ? '' : ` (${pid})`}`,
      {
        cause: error,
        details: { file, pid },
        suggestions: ['stop that agent, or choose another --work-dir'],
      },
    );
  }
  try {
    writeFileSync(owner, `${process.pid}\n`);
  } catch {
    // If the disk is full, a later WORK_DIR_LOCKED error only lacks the pid.
  }
}

function findOwner(path: string): string | undefined {
  try {
    const pid = readFileSync(path, 'utf8').trim();
    return pid === '' ? undefined : `pid ${pid}`;
  } catch {
    return undefined;
  }
}

function prepare(database: Database, file: string): void {
  const format = Number(database.pragma('user_version', { simple: true }));
  if (format > MOUNTS_CHECKPOINT_FORMAT)
    throw new MesoError(
      'WORK_DIR_NEWER',
      `${file} has format ${format}, but this version of mesoctl supports formats up to ${MOUNTS_CHECKPOINT_FORMAT}`,
      { details: { file, format }, suggestions: ['run the newer version of mesoctl that wrote this checkpoint'] },
    );
  const decision = String(database.pragma('quick_check(1)', { simple: true }));
  if (decision !== 'ok') throw corruptCheckpointError(file, decision);
  if (format === 0) create(database, file);
  else if (database.pragma('application_id', { simple: true }) !== APPLICATION_ID)
    throw corruptCheckpointError(file, 'not an agent checkpoint');
  else if (format === 2) upgrade(database);
  else if (format < 2) throw older(file, format);
  database.pragma('journal_mode = WAL');
}

function older(file: string, format: number): MesoError {
  return new MesoError('WORK_DIR_OLDER', `${file} has unsupported pre-release format ${format}`, {
    details: { file, format },
    suggestions: [
      'move the file aside to register as a new agent; existing tasks will be lost',
      'choose another --work-dir',
    ],
  });
}

function create(database: Database, file: string): void {
  const tables = database.prepare('SELECT count(*) FROM sqlite_schema').pluck().get();
  if (tables !== 0)
    throw corruptCheckpointError(file, 'not an agent checkpoint (the database has tables but no format version)');
  database.transaction(() => {
    createTables(database);
    database.pragma(`application_id = ${APPLICATION_ID}`);
    database.pragma(`user_version = ${CHECKPOINT_FORMAT}`);
  })();
}

/** Upgrades the schema in one transaction. Older agents refuse the file afterwards. */
function upgrade(database: Database): void {
  database.transaction(() => {
    createTables(database);
    database.pragma(`user_version = ${CHECKPOINT_FORMAT}`);
  })();
}
