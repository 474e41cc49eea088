/**
 * Applies transactions to the checkpoint tables and reads them. A transaction with durability `process` is not synced.
 * It survives a process crash at once, and a power failure after the next synced transaction, because the WAL preserves
 * order.
 */
import type { Database, Statement } from 'better-sqlite3';
import { assertPresent } from '../../../base/assert.js';
import { getOrInsert } from '../../../base/get-or-insert.js';
import type { Durability } from '../core/protocol.js';
import { type EncodedRowsByTable, KEY_COLUMNS, type RowChange, TABLE_NAMES, type TableName } from './rows.js';

/**
 * The format of a checkpoint that has ever had a network volume. Earlier releases refuse it, because they would treat the
 * volume as a local one. A file of an earlier format may lack the table `mounts`.
 */
export const MOUNTS_CHECKPOINT_FORMAT = 4;

const NUMERIC_COLUMNS: ReadonlySet<string> = new Set(['slot', 'position']);

/** Precomputed upsert SQL. Building and looking up the string per row would add 20% to SQLite's own cost. */
const PUTS = byTable(
  (table, columns) =>
    `INSERT INTO ${table} VALUES (${'?, '.repeat(columns.length)}?) ON CONFLICT DO UPDATE SET record = excluded.record`,
);
/** DELETE statements per table, indexed by key prefix length. */
const REMOVALS = byTable((table, columns) => {
  const conditions = columns.map((name) => `${name} = ?`);
  const wheres = conditions.map((_, last) => ` WHERE ${conditions.slice(0, last + 1).join(' AND ')}`);
  return ['', ...wheres].map((where) => `DELETE FROM ${table}${where}`);
});

function byTable<T>(make: (table: TableName, columns: readonly string[]) => T): Readonly<Record<TableName, T>> {
  return Object.fromEntries(TABLE_NAMES.map((table) => [table, make(table, KEY_COLUMNS[table])])) as Record<
    TableName,
    T
  >;
}

/** Creates the tables that are missing from a new or older file. */
export function createTables(database: Database): void {
  for (const table of TABLE_NAMES) {
    const columns = KEY_COLUMNS[table];
    const definitions = columns.map((name) => `${name} ${NUMERIC_COLUMNS.has(name) ? 'INTEGER' : 'TEXT'} NOT NULL`);
    database.exec(
      `CREATE TABLE IF NOT EXISTS ${table} (${definitions.join(', ')}, record BLOB NOT NULL, PRIMARY KEY (${columns.join(', ')}))
       STRICT, WITHOUT ROWID`,
    );
  }
}

export class CheckpointTables {
  readonly #database: Database;
  readonly #statements = new Map<string, Statement>();
  readonly #applyAll: (changes: readonly RowChange[]) => void;
  #synchronous: Durability | undefined;

  constructor(database: Database) {
    this.#database = database;
    this.#applyAll = database.transaction((changes: readonly RowChange[]) => {
      for (const change of changes) this.#apply(change);
    });
  }

  /** Applies the changes in one transaction. Throws SQLite errors. */
  commit(changes: readonly RowChange[], durability: Durability): void {
    if (this.#synchronous !== durability) {
      this.#database.pragma(`synchronous = ${durability === 'machine' ? 'FULL' : 'NORMAL'}`);
      this.#synchronous = durability;
    }
    this.#applyAll(changes);
  }

  readAll(): EncodedRowsByTable {
    return {
      agent: this.#read('agent'),
      frameworks: this.#read('frameworks'),
      executors: this.#read('executors'),
      tasks: this.#read('tasks'),
      updates: this.#read('updates'),
      containers: this.#read('containers'),
      resources: this.#read('resources'),
      operations: this.#read('operations'),
      mounts: this.#hasMountsFormat() ? this.#read('mounts') : [],
    };
  }

  #hasMountsFormat(): boolean {
    return this.#database.pragma('user_version', { simple: true }) === MOUNTS_CHECKPOINT_FORMAT;
  }

  #apply(change: RowChange): void {
    const { key, table } = change;
    if (table === 'mounts' && !this.#hasMountsFormat()) {
      createTables(this.#database);
      this.#database.pragma(`user_version = ${MOUNTS_CHECKPOINT_FORMAT}`);
    }
    if (change.kind === 'put') this.#prepare(PUTS[table]).run(...key, change.record);
    else
      this.#prepare(
        assertPresent(REMOVALS[table][key.length], 'a row key must not have more columns than the primary key'),
      ).run(...key);
  }

  #read(table: TableName): readonly Uint8Array[] {
    const order = KEY_COLUMNS[table].join(', ');
    return this.#prepare(`SELECT record FROM ${table} ORDER BY ${order}`).pluck().all() as Uint8Array[];
  }

  #prepare(sql: string): Statement {
    return getOrInsert(this.#statements, sql, () => this.#database.prepare(sql));
  }
}
