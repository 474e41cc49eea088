/**
 * The registry's database schema and migrations. Rows carry checksums (sqlite/row-checksums.ts).
 *
 * A released format never changes: add a step to `MIGRATIONS` and a fixture of the old format instead. Do not reformat
 * the SQL, not even its whitespace, because masters compare it before accepting each other's snapshots.
 */
import type { Database } from 'better-sqlite3';
import { MesoError } from '../../../../base/error.js';
import type { Migration } from '../../../../raft/sqlite/log-database.js';
import { createRaftTables } from '../../../../raft/sqlite/raft-tables.js';

const CREATE = `
  CREATE TABLE agents (
    id   TEXT PRIMARY KEY,
    info BLOB NOT NULL,
    crc  INTEGER NOT NULL
  ) STRICT;
  CREATE TABLE frameworks (
    id              TEXT PRIMARY KEY,
    info            BLOB NOT NULL,
    crc             INTEGER NOT NULL,
    disconnected_at INTEGER
  , disconnected_crc INTEGER) STRICT;
  CREATE TABLE leader (
    one  INTEGER PRIMARY KEY CHECK (one = 1),
    info BLOB NOT NULL,
    crc  INTEGER NOT NULL
  ) STRICT;
  CREATE TABLE weights (
    role   TEXT PRIMARY KEY,
    weight REAL NOT NULL,
    crc    INTEGER NOT NULL
  ) STRICT;
  CREATE TABLE deactivated (
    id    TEXT PRIMARY KEY,
    drain BLOB,
    crc   INTEGER NOT NULL
  ) STRICT;
  CREATE TABLE machines (
    id   TEXT PRIMARY KEY,
    info BLOB NOT NULL,
    crc  INTEGER NOT NULL
  ) STRICT;
  CREATE TABLE schedule (
    one      INTEGER PRIMARY KEY CHECK (one = 1),
    schedule BLOB NOT NULL,
    crc      INTEGER NOT NULL
  ) STRICT;
  CREATE TABLE quotas (
    role   TEXT PRIMARY KEY,
    config BLOB NOT NULL,
    crc    INTEGER NOT NULL
  ) STRICT;
`;

/** Creates a table of timestamps by agent or framework id, ordered by a write sequence. */
function createTimes(database: Database, table: string): void {
  database.exec(`
    CREATE TABLE ${table} (
      id       TEXT PRIMARY KEY,
      at       INTEGER NOT NULL,
      sequence INTEGER NOT NULL,
      crc      INTEGER NOT NULL
    ) STRICT;
    CREATE UNIQUE INDEX ${table}_by_sequence ON ${table} (sequence);
  `);
}

/** Rejects the unreleased formats 1 and 2. They lack the `quotas` table, which a new file has by this step. */
function refuseUnreleased(database: Database, file: string): void {
  const isNew = database.prepare("SELECT 1 FROM sqlite_schema WHERE name = 'quotas'").get() !== undefined;
  if (isNew) return;
  throw new MesoError('WORK_DIR_OLDER', `${file} has a pre-release format that is no longer supported`, {
    details: { file },
    suggestions: ['move the work directory aside to start with an empty cluster state', 'choose another --work-dir'],
  });
}

/** Creates the tables for records (record-store.ts) and the store (store-operations.ts). */
function createDocuments(database: Database): void {
  database.exec(`
    CREATE TABLE records (
      kind  TEXT NOT NULL,
      id    TEXT NOT NULL,
      value BLOB NOT NULL,
      crc   INTEGER NOT NULL,
      PRIMARY KEY (kind, id)
    ) STRICT;
    CREATE TABLE store_entries (
      namespace TEXT NOT NULL,
      key       TEXT NOT NULL,
      revision  INTEGER NOT NULL,
      crc       INTEGER NOT NULL,
      value     BLOB NOT NULL,
      PRIMARY KEY (namespace, key)
    ) STRICT;
    CREATE TABLE store_namespaces (
      name   TEXT PRIMARY KEY,
      owner  TEXT NOT NULL,
      keys   INTEGER NOT NULL,
      bytes  INTEGER NOT NULL,
      leases INTEGER NOT NULL,
      crc    INTEGER NOT NULL
    ) STRICT;
    CREATE TABLE store_leases (
      namespace TEXT NOT NULL,
      name      TEXT NOT NULL,
      lease     BLOB NOT NULL,
      crc       INTEGER NOT NULL,
      PRIMARY KEY (namespace, name)
    ) STRICT;
    CREATE TABLE store_revision (
      one      INTEGER PRIMARY KEY CHECK (one = 1),
      revision INTEGER NOT NULL,
      crc      INTEGER NOT NULL
    ) STRICT;
  `);
}

/** Creates a table that stores records by kind and id. */
function createRecordTable(database: Database, table: string): void {
  database.exec(`
    CREATE TABLE ${table} (
      kind  TEXT NOT NULL,
      id    TEXT NOT NULL,
      value BLOB NOT NULL,
      crc   INTEGER NOT NULL,
      PRIMARY KEY (kind, id)
    ) STRICT;
  `);
}

/** Schema migrations. Step `i` upgrades format `i` to `i + 1`. Format 0 is an empty file. */
export const MIGRATIONS: readonly Migration[] = [
  (database) => {
    database.exec(CREATE);
    for (const table of ['unreachable', 'gone', 'tombstones']) createTimes(database, table);
    createRaftTables(database);
  },
  refuseUnreleased,
  refuseUnreleased,
  Object.assign(createDocuments, { isOnDemand: true }),
  Object.assign((database: Database) => createRecordTable(database, 'secrets'), { isOnDemand: true }),
  Object.assign((database: Database) => createRecordTable(database, 'teams'), { isOnDemand: true }),
];
/**
 * The format adopted on the first record or store write. Until then the registry stays at format 3, which the first
 * release can read.
 */
export const FORMAT_WITH_RECORDS_AND_STORE = 4;
/** The format adopted with the first secret. */
export const FORMAT_WITH_SECRETS = 5;
/** The format to which the registry upgrades when it first stores a record for which `isTeamKind` is true. */
export const FORMAT_WITH_TEAMS = 6;
