/**
 * SQLite backend of the store. The log worker writes it when applying an entry and reads it on demand. It may be a
 * hundred times as large as the rest of the registry, so it is neither cached in memory nor loaded by a new leader. Its
 * tables are created on the first write.
 */
import type { Database } from 'better-sqlite3';
import { isRejection } from '../../../../base/rejection.js';
import { corruptFileError } from '../../../../raft/sqlite/log-error.js';
import type { StateMachineOptions } from '../../../../raft/sqlite/protocol.js';
import { decodeProtobuf, encodeProtobuf } from '../../../../wire/codec.js';
import type * as registry from '../../../../wire/gen/mesoctl-registry.js';
import * as store from '../../../../wire/gen/mesoctl-store.js';
import type { NamespaceUsage, StoreTables } from '../store-operations.js';
import { FORMAT_WITH_RECORDS_AND_STORE } from './registry-schema.js';
import { columnsCrc, keyedCrc, storeEntryCrc } from './row-checksums.js';

interface EntryRow {
  readonly namespace: string;
  readonly key: string;
  readonly revision: number;
  readonly crc: number;
  readonly value: Buffer;
}

/** A raw row: the rowid, followed by the columns of `EntryRow`. */
type NumberedRow = readonly [number, string, string, number, number, Buffer];

interface NamespaceRow extends NamespaceUsage {
  readonly name: string;
  readonly crc: number;
}

interface LeaseRow {
  readonly namespace: string;
  readonly name: string;
  readonly lease: Buffer;
  readonly crc: number;
}

const NO_TOTALS = { namespaces: 0, bytes: 0, leases: 0 };
/** Target size of a result page, somewhat above the largest value. */
const PAGE_BYTES = 1024 * 1024;
const MAX_PAGE_ENTRIES = 1000;

/** SQLite-backed store tables. Writes must run inside a transaction on the same database. */
export class SqliteStore implements StoreTables {
  readonly #options: StateMachineOptions;
  #statements: ReturnType<typeof prepare> | undefined;

  constructor(options: StateMachineOptions) {
    this.#options = options;
    const table = options.database.prepare("SELECT 1 FROM sqlite_schema WHERE name = 'store_entries'").get();
    if (table !== undefined) this.#statements = prepare(options.database);
  }

  revision(): number {
    const row = this.#statements?.revision.get();
    if (row !== undefined && columnsCrc(row.revision) !== row.crc) throw this.#corrupt('the revision of the store');
    return row?.revision ?? 0;
  }

  putRevision(revision: number): void {
    this.#writable().putRevision.run(revision, columnsCrc(revision));
  }

  namespace(name: string): NamespaceUsage | undefined {
    const row = this.#statements?.namespace.get(name);
    return row && this.#verifiedNamespace(row);
  }

  putNamespace(name: string, namespace: NamespaceUsage | undefined): void {
    if (namespace === undefined) {
      this.#statements?.deleteNamespace.run(name);
      return;
    }
    const { bytes, keys, leases, owner } = namespace;
    this.#writable().putNamespace.run(name, owner, keys, bytes, leases, columnsCrc(name, owner, keys, bytes, leases));
  }

  totals(owners?: readonly string[]): typeof NO_TOTALS {
    return this.#statements?.totals.get({ owners: owners === undefined ? null : JSON.stringify(owners) }) ?? NO_TOTALS;
  }

  find(namespace: string, key: string): { readonly revision: number; readonly bytes: number } | undefined {
    return this.#statements?.find.get(namespace, key);
  }

  put(namespace: string, key: string, value: Uint8Array | undefined, revision: number): void {
    if (value === undefined) this.#statements?.delete.run(namespace, key);
    else this.#writable().put.run(namespace, key, revision, storeEntryCrc(namespace, key, revision, value), value);
  }

  lease(namespace: string, name: string): store.Lease | undefined {
    const row = this.#statements?.lease.get(namespace, name);
    return row && this.#decodedLease(row);
  }

  putLease(namespace: string, name: string, lease: store.Lease | undefined): void {
    if (lease === undefined) {
      this.#statements?.deleteLease.run(namespace, name);
      return;
    }
    const bytes = encodeProtobuf(store.Lease, lease);
    this.#writable().putLease.run(namespace, name, bytes, keyedCrc(`${namespace}/${name}`, bytes));
  }

  leases(): registry.HeldLease[] {
    return (this.#statements?.leases.all() ?? []).map((row) => {
      const { token, ttl_ms } = this.#decodedLease(row);
      return { lease: { namespace: row.namespace, name: row.name, token }, ttl_ms };
    });
  }

  namespaces(): registry.StoreNamespace[] {
    return (this.#statements?.namespaces.all() ?? []).map((row) => {
      const { bytes, keys, leases } = this.#verifiedNamespace(row);
      return { name: row.name, bytes, keys, leases };
    });
  }

  /** Returns one page of the requested entries. */
  read(query: store.Read): store.Entries {
    const { keys_only: keysOnly = false, limit = MAX_PAGE_ENTRIES } = query;
    const entries: store.Entry[] = [];
    let bytes = 0;
    let more = false;
    for (const row of this.#rowsOf(query)) {
      more = entries.length >= limit || bytes >= PAGE_BYTES;
      if (more) break;
      const { key, revision, value } = this.#verified(row);
      entries.push(keysOnly ? { key, revision } : { key, value, revision });
      // Count values even with `keys_only`, because they were still read.
      bytes += key.length + value.length;
    }
    return { entries, more, revision: this.revision() };
  }

  check(): void {
    const { leases, namespaces } = this.#statements ?? {};
    this.#checkEntries();
    for (const row of leases?.all() ?? []) this.#decodedLease(row);
    for (const row of namespaces?.all() ?? []) this.#verifiedNamespace(row);
    this.revision();
  }

  /** Verifies all entries in batches. Row by row takes 50% longer, and there may be hundreds of thousands. */
  #checkEntries(): void {
    let last: number | undefined = 0;
    while (last !== undefined) {
      const rows: readonly NumberedRow[] = this.#statements?.some.all(last) ?? [];
      for (const [, namespace, key, revision, crc, value] of rows)
        this.#verified({ namespace, key, revision, crc, value });
      last = rows.at(-1)?.[0];
    }
  }

  /** Yields the requested rows in key order. */
  *#rowsOf({ after = '', keys = [], namespace, prefix = '' }: store.Read): Generator<EntryRow> {
    const statements = this.#statements;
    if (statements === undefined) return;
    if (keys.length > 0) {
      for (const key of keys.map((text) => Buffer.from(text)).sort(Buffer.compare)) {
        const row = statements.get.get(namespace, key.toString(), after);
        if (row !== undefined) yield row;
      }
      return;
    }
    for (const row of statements.from.iterate(namespace, prefix, after)) {
      if (!row.key.startsWith(prefix)) return;
      yield row;
    }
  }

  #writable(): ReturnType<typeof prepare> {
    if (this.#statements === undefined) {
      const { database, raiseFormat } = this.#options;
      raiseFormat(FORMAT_WITH_RECORDS_AND_STORE);
      this.#statements = prepare(database);
    }
    return this.#statements;
  }

  #verified(row: EntryRow): EntryRow {
    const { crc, key, namespace, revision, value } = row;
    if (storeEntryCrc(namespace, key, revision, value) !== crc)
      throw this.#corrupt(`the key ${namespace}/${key} of the store`);
    return row;
  }

  #verifiedNamespace({ bytes, crc, keys, leases, name, owner }: NamespaceRow): NamespaceUsage {
    if (columnsCrc(name, owner, keys, bytes, leases) !== crc) throw this.#corrupt(`the namespace ${name} of the store`);
    return { owner, keys, bytes, leases };
  }

  #decodedLease({ crc, lease, name, namespace }: LeaseRow): store.Lease {
    const id = `${namespace}/${name}`;
    const decoded = keyedCrc(id, lease) === crc ? decodeProtobuf(store.Lease, lease) : undefined;
    if (decoded === undefined || isRejection(decoded)) throw this.#corrupt(`the lease ${id}`);
    return decoded;
  }

  #corrupt(what: string): Error {
    return corruptFileError(this.#options.file, `${what} has a wrong checksum`);
  }
}

/**
 * Prepares the store's statements. Rows must not be written during an open iteration, and this module never does so.
 */
function prepare(database: Database) {
  return {
    find: database.prepare<[string, string], { revision: number; bytes: number }>(
      'SELECT revision, octet_length(key) + octet_length(value) AS bytes FROM store_entries WHERE namespace = ? AND key = ?',
    ),
    get: database.prepare<[string, string, string], EntryRow>(
      'SELECT * FROM store_entries WHERE namespace = ? AND key = ? AND key > ?',
    ),
    from: database.prepare<[string, string, string], EntryRow>(
      'SELECT * FROM store_entries WHERE namespace = ? AND key >= ? AND key > ? ORDER BY key',
    ),
    some: database
      .prepare<[number], NumberedRow>(
        'SELECT rowid, namespace, key, revision, crc, value FROM store_entries WHERE rowid > ? ORDER BY rowid LIMIT 100',
      )
      .raw(),
    put: database.prepare<[string, string, number, number, Uint8Array]>(
      `INSERT INTO store_entries VALUES (?, ?, ?, ?, ?) ON CONFLICT (namespace, key)
       DO UPDATE SET revision = excluded.revision, crc = excluded.crc, value = excluded.value`,
    ),
    delete: database.prepare<[string, string]>('DELETE FROM store_entries WHERE namespace = ? AND key = ?'),
    namespace: database.prepare<[string], NamespaceRow>('SELECT * FROM store_namespaces WHERE name = ?'),
    namespaces: database.prepare<[], NamespaceRow>('SELECT * FROM store_namespaces ORDER BY name'),
    totals: database.prepare<[{ owners: string | null }], typeof NO_TOTALS>(
      `SELECT count(*) AS namespaces, coalesce(sum(bytes), 0) AS bytes, coalesce(sum(leases), 0) AS leases
       FROM store_namespaces WHERE @owners IS NULL OR owner IN (SELECT value FROM json_each(@owners))`,
    ),
    putNamespace: database.prepare<[string, string, number, number, number, number]>(
      `INSERT INTO store_namespaces VALUES (?, ?, ?, ?, ?, ?) ON CONFLICT (name)
       DO UPDATE SET owner = excluded.owner, keys = excluded.keys, bytes = excluded.bytes, leases = excluded.leases, crc = excluded.crc`,
    ),
    deleteNamespace: database.prepare<[string]>('DELETE FROM store_namespaces WHERE name = ?'),
    lease: database.prepare<[string, string], LeaseRow>('SELECT * FROM store_leases WHERE namespace = ? AND name = ?'),
    leases: database.prepare<[], LeaseRow>('SELECT * FROM store_leases ORDER BY namespace, name'),
    putLease: database.prepare<[string, string, Uint8Array, number]>(
      `INSERT INTO store_leases VALUES (?, ?, ?, ?) ON CONFLICT (namespace, name)
       DO UPDATE SET lease = excluded.lease, crc = excluded.crc`,
    ),
    deleteLease: database.prepare<[string, string]>('DELETE FROM store_leases WHERE namespace = ? AND name = ?'),
    revision: database.prepare<[], { revision: number; crc: number }>('SELECT revision, crc FROM store_revision'),
    putRevision: database.prepare<[number, number]>('INSERT OR REPLACE INTO store_revision VALUES (1, ?, ?)'),
  };
}
