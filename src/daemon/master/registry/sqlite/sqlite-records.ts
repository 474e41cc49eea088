/**
 * Stores records in SQLite and tracks the changes not yet sent to the main thread. Each table is created with its first
 * record, so a registry without such records stays readable by older masters.
 */
import type { Database } from 'better-sqlite3';
import { corruptFileError } from '../../../../raft/sqlite/log-error.js';
import type { StateMachineOptions } from '../../../../raft/sqlite/protocol.js';
import { encodeProtobuf } from '../../../../wire/codec.js';
import * as registry from '../../../../wire/gen/mesoctl-registry.js';
import type { RecordTable } from '../record-operations.js';
import { isSecretKind, isTeamKind } from '../record-store.js';
import { FORMAT_WITH_RECORDS_AND_STORE, FORMAT_WITH_SECRETS, FORMAT_WITH_TEAMS } from './registry-schema.js';
import { recordCrc } from './row-checksums.js';

const TABLES = ['records', 'secrets', 'teams'] as const;
const FORMAT_OF = { records: FORMAT_WITH_RECORDS_AND_STORE, secrets: FORMAT_WITH_SECRETS, teams: FORMAT_WITH_TEAMS };
type TableName = (typeof TABLES)[number];
type Statements = ReturnType<typeof prepare>;

interface RecordRow {
  readonly kind: string;
  readonly id: string;
  readonly value: Buffer;
  readonly crc: number;
}

/** SQLite-backed record table. Writes must run inside a transaction on the same database. */
export class SqliteRecords implements RecordTable {
  readonly #options: StateMachineOptions;
  readonly #changed = new Map<string, registry.StoredRecord>();
  readonly #statements: Partial<Record<TableName, Statements>> = {};

  constructor(options: StateMachineOptions) {
    this.#options = options;
    const findTable = options.database.prepare('SELECT 1 FROM sqlite_schema WHERE name = ?');
    for (const table of TABLES)
      if (findTable.get(table) !== undefined) this.#statements[table] = prepare(options.database, table);
  }

  get(kind: string, id: string): Uint8Array | undefined {
    const row = this.#statements[tableOf(kind)]?.find.get(kind, id);
    return row === undefined ? undefined : this.#verified(row).value;
  }

  put(kind: string, id: string, value: Uint8Array | undefined): void {
    if (value === undefined) this.#statements[tableOf(kind)]?.delete.run(kind, id);
    else this.#writable(tableOf(kind)).put.run(kind, id, value, recordCrc(kind, id, value));
    this.#changed.set(`${kind}/${id}`, { kind, id, value });
  }

  /** Returns all records sorted by table, kind and id, verifying their checksums. */
  all(): readonly registry.StoredRecord[] {
    return TABLES.flatMap((table) => this.#statements[table]?.all.all() ?? []).map((row) => this.#verified(row));
  }

  encodeAll(): Uint8Array {
    const records = [...this.all()];
    return encodeProtobuf(registry.Records, { is_all: true, records });
  }

  takeChanged(): Uint8Array | undefined {
    if (this.#changed.size === 0) return undefined;
    const records = [...this.#changed.values()];
    this.#changed.clear();
    return encodeProtobuf(registry.Records, { records });
  }

  #writable(table: TableName): Statements {
    const known = this.#statements[table];
    if (known !== undefined) return known;
    const { database, raiseFormat } = this.#options;
    raiseFormat(FORMAT_OF[table]);
    const statements = prepare(database, table);
    this.#statements[table] = statements;
    return statements;
  }

  #verified({ kind, id, value, crc }: RecordRow): {
    readonly kind: string;
    readonly id: string;
    readonly value: Buffer;
  } {
    if (recordCrc(kind, id, value) !== crc)
      throw corruptFileError(this.#options.file, `the ${kind} ${id} in ${tableOf(kind)} has a wrong checksum`);
    return { kind, id, value };
  }
}

function tableOf(kind: string): TableName {
  if (isTeamKind(kind)) return 'teams';
  return isSecretKind(kind) ? 'secrets' : 'records';
}

function prepare(database: Database, table: TableName) {
  return {
    find: database.prepare<[string, string], RecordRow>(`SELECT * FROM ${table} WHERE kind = ? AND id = ?`),
    all: database.prepare<[], RecordRow>(`SELECT * FROM ${table} ORDER BY kind, id`),
    put: database.prepare<[string, string, Uint8Array, number]>(
      `INSERT INTO ${table} VALUES (?, ?, ?, ?) ON CONFLICT (kind, id) DO UPDATE SET value = excluded.value, crc = excluded.crc`,
    ),
    delete: database.prepare<[string, string]>(`DELETE FROM ${table} WHERE kind = ? AND id = ?`),
  };
}
