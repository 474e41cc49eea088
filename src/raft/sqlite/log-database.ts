/**
 * Opens a member's database, and returns it only if it is intact, exclusively locked and in a known format. Every
 * failure is a MesoError that names the file and the fix.
 *
 * The lock is an open transaction in a separate, empty database, so it is released however the process dies. The pid
 * file is only for error messages. The log database itself stays readable, so that a second connection can write
 * snapshots. With WAL and synchronous=FULL, a completed commit survives a power failure.
 */
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, readSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { crc32 } from 'node:zlib';
import Sqlite, { type Database } from 'better-sqlite3';
import { MesoError } from '../../base/error.js';
import { syncDirectorySync } from '../../base/system/durable-file.js';
import { LOCK_FILES } from './lock-files.js';
import { corruptFileError, isSqliteError, newerFormatError, translateFileError } from './log-error.js';
import { moveFileWithoutOverwrite } from './publish-file.js';
import { RAFT_TABLE_PREFIX, RaftTables } from './raft-tables.js';
import { findWalDamage } from './wal-check.js';

/** Size of the SQLite database header. */
const HEADER_BYTES = 100;

/**
 * WAL size in pages that triggers a checkpoint. A lower value reduces throughput, and a higher one increases latency.
 */
const CHECKPOINT_PAGES = 4_000;
/** Size to which the WAL is truncated after it grew while a snapshot was being written. */
const WAL_SIZE_LIMIT_BYTES = 64 * 1024 * 1024;
/** How long to wait for a lock, which an operator's sqlite3 shell may hold. */
const BUSY_TIMEOUT_MS = 5_000;

/**
 * A schema migration. Migration `i` upgrades format `i` to `i + 1`, and format 0 is an empty file. Released migrations
 * never change.
 */
export interface Migration {
  (database: Database, file: string): void;
  /**
   * Defers the migration until the state machine needs the new format, so that older releases can still read the
   * database until then. Only trailing migrations may set this.
   */
  readonly isOnDemand?: boolean;
}

export interface LogDatabaseOptions {
  /** Path of the database. Its directory is created if necessary and must not be shared. */
  readonly file: string;
  /** All migrations in order. Their count is the latest format. One of them must call `createRaftTables`. */
  readonly migrations: readonly Migration[];
}

export interface LogDatabase {
  readonly database: Database;
  readonly file: string;
  readonly tables: RaftTables;
  /** Closes the database and releases the directory lock. */
  close(): void;
}

/**
 * Locks the directory and opens the log database, creating it if needed. Throws WORK_DIR_LOCKED, WORK_DIR_CORRUPT,
 * WORK_DIR_NEWER, NOT_ALLOWED or DISK.
 */
export function openLogDatabase({ file, migrations }: LogDatabaseOptions): LogDatabase {
  const directory = dirname(file);
  let lock: Database | undefined;
  let database: Database | undefined;
  const close = () => {
    database?.close();
    lock?.close();
  };
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    lock = lockDirectory(directory, file);
    if (existsSync(file)) checkFiles(file);
    else createDatabase(file, migrations);
    database = openDatabase(file, directory);
    const format = requireSupportedFormat(database, file, migrations.length);
    checkIntegrity(database, file, format);
    migrate(database, file, migrations);
    syncDirectorySync(directory);
    const tables = new RaftTables(database, file);
    checkSchema(database, tables, file, readFormatVersion(database));
    // Empty the WAL. The WAL check assumes that no stale frames of an unfinished transaction follow a later one.
    database.pragma('wal_checkpoint(TRUNCATE)');
    return { database, file, tables, close };
  } catch (error) {
    close();
    throw translateFileError(file, error);
  }
}

function lockDirectory(directory: string, file: string): Database {
  const lock = new Sqlite(join(directory, LOCK_FILES.lock), { timeout: 0 });
  try {
    lock.pragma('journal_mode = MEMORY');
    lock.exec('BEGIN EXCLUSIVE');
  } catch (error) {
    lock.close();
    throw isBusy(error) ? locked(directory, file, error) : error;
  }
  writeFileSync(join(directory, LOCK_FILES.pid), `${process.pid}\n`);
  return lock;
}

/**
 * Creates the database under a temporary name and publishes it when complete. A truncated file therefore always means
 * corruption, and is never mistaken for a new member that has not voted.
 */
function createDatabase(file: string, migrations: readonly Migration[]): void {
  const part = `${file}.part`;
  for (const leftover of [part, `${part}-journal`, `${file}-wal`, `${file}-shm`]) rmSync(leftover, { force: true });
  const database = new Sqlite(part);
  try {
    database.pragma('synchronous = FULL');
    migrate(database, file, migrations);
  } finally {
    database.close();
  }
  moveFileWithoutOverwrite(part, file);
}

/** Detects header and WAL corruption that SQLite would silently accept. */
function checkFiles(file: string): void {
  const header = Buffer.alloc(HEADER_BYTES);
  const descriptor = openSync(file, 'r');
  try {
    if (readSync(descriptor, header, 0, HEADER_BYTES, 0) < HEADER_BYTES)
      throw corruptFileError(file, 'the file is truncated');
  } finally {
    closeSync(descriptor);
  }
  // The write and read format versions must be equal and known, or SQLite would open the file read-only.
  const [mayWrite, mayRead] = [header[18], header[19]];
  if (mayWrite !== mayRead || mayWrite === undefined || mayWrite < 1 || mayWrite > 2)
    throw corruptFileError(file, 'invalid SQLite header');
  const damage = findWalDamage(`${file}-wal`);
  if (damage !== undefined) throw corruptFileError(file, damage);
}

/**
 * Opens and configures the database. It may be busy, because masters that predate the lock file lock the database
 * itself.
 */
function openDatabase(file: string, directory: string): Database {
  const database = new Sqlite(file, { timeout: 0 });
  try {
    database.pragma('journal_mode = WAL');
    database.pragma('synchronous = FULL');
    database.pragma(`journal_size_limit = ${WAL_SIZE_LIMIT_BYTES}`);
    database.pragma(`wal_autocheckpoint = ${CHECKPOINT_PAGES}`);
    database.exec('BEGIN IMMEDIATE; COMMIT');
    database.pragma(`busy_timeout = ${BUSY_TIMEOUT_MS}`);
    return database;
  } catch (error) {
    database.close();
    throw isBusy(error) ? locked(directory, file, error) : error;
  }
}

function isBusy(error: unknown): boolean {
  return isSqliteError(error) && error.code.startsWith('SQLITE_BUSY');
}

function locked(directory: string, file: string, cause: unknown): MesoError {
  const owner = readOwner(join(directory, LOCK_FILES.pid));
  return new MesoError(
    'WORK_DIR_LOCKED',
    `${file} is in use by another master${owner === undefined ? '' : ` (pid ${owner})`}`,
    { cause, details: { file, pid: owner }, suggestions: ['stop that master, or choose another --work-dir'] },
  );
}

function readOwner(path: string): number | undefined {
  try {
    const pid = Number(readFileSync(path, 'utf8'));
    return Number.isSafeInteger(pid) && pid > 0 ? pid : undefined;
  } catch {
    return undefined;
  }
}

export function readFormatVersion(database: Database): number {
  return database.pragma('user_version', { simple: true }) as number;
}

export function requireSupportedFormat(database: Database, file: string, known: number): number {
  const format = readFormatVersion(database);
  if (format < 0 || format > known) throw newerFormatError(file, format, known);
  return format;
}

/** Runs the full integrity check, including indexes, because the state machine looks up rows through them. */
function checkIntegrity(database: Database, file: string, format: number): void {
  const result = database.pragma('integrity_check(1)', { simple: true });
  if (result !== 'ok') throw corruptFileError(file, String(result));
  const tables = database.prepare("SELECT count(*) FROM sqlite_schema WHERE type = 'table'").pluck().get();
  if (format === 0 && tables !== 0)
    throw corruptFileError(file, "the database has tables but no format version, so it is not a master's Raft log");
  if (format > 0 && tables === 0) throw corruptFileError(file, 'the database has a format version but no tables');
}

/** Returns the format that every database is migrated to, which excludes on-demand migrations. */
function defaultFormat(migrations: readonly Migration[]): number {
  return migrations.filter(({ isOnDemand = false }) => !isOnDemand).length;
}

/**
 * Migrates to format `to` in one transaction, joining the caller's if there is one, so a crash leaves either the old or
 * the new format. Never downgrades.
 */
export function migrate(
  database: Database,
  file: string,
  migrations: readonly Migration[],
  to = defaultFormat(migrations),
): void {
  const format = readFormatVersion(database);
  if (format >= to) return;
  database.transaction(() => {
    for (const step of migrations.slice(format, to)) step(database, file);
    database.pragma(`user_version = ${to}`);
    new RaftTables(database, file).putFormat(to, computeSchemaCrc(database, 'main'));
  })();
}

/** Verifies the format and schema checksum. A flipped bit in either would cause valid rows to be misread. */
function checkSchema(database: Database, tables: RaftTables, file: string, format: number): void {
  const stored = tables.findFormat();
  if (stored?.format !== format || stored.schemaCrc !== computeSchemaCrc(database, 'main'))
    throw corruptFileError(file, 'the schema does not match the format version');
}

/** Returns the CRC-32 of all CREATE statements in the attached database `name`. */
export function computeSchemaCrc(database: Database, name: string): number {
  const rows = database
    .prepare<[], string>(
      `SELECT type || ' ' || name || ' ' || tbl_name || ' ' || coalesce(sql, '') FROM ${name}.sqlite_schema ORDER BY type, name`,
    )
    .pluck()
    .all();
  return crc32(rows.join('\n'));
}

/** Names of all tables of the state machine. */
export function listStateMachineTables(database: Database): readonly string[] {
  return database
    .prepare<[], string>(
      "SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE 'sqlite#_%' ESCAPE '#' ORDER BY name",
    )
    .pluck()
    .all()
    .filter((name) => !name.startsWith(RAFT_TABLE_PREFIX));
}
