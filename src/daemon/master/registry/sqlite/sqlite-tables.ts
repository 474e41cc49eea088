/** Implements the registry state machine's table interface with SQLite prepared statements. */
import { crc32 } from 'node:zlib';
import type { Database, Statement } from 'better-sqlite3';
import { getOrInsert } from '../../../../base/get-or-insert.js';
import { isRejection } from '../../../../base/rejection.js';
import { corruptFileError } from '../../../../raft/sqlite/log-error.js';
import type { StateMachineOptions } from '../../../../raft/sqlite/protocol.js';
import { decodeProtobuf, encodeProtobuf } from '../../../../wire/codec.js';
import * as maintenance from '../../../../wire/gen/maintenance.js';
import * as mesos from '../../../../wire/gen/mesos.js';
import * as quota from '../../../../wire/gen/quota.js';
import type { MessageType } from '../../../../wire/schema.js';
import type { AgentDeactivation } from '../../core/protocol.js';
import type { RegistryTableName, RegistryTables, TimestampTableName } from '../registry-tables.js';
import { bytesToLatin1, type EncodedAgents } from '../stored-agents.js';
import { disconnectedAtCrc, keyedCrc, timestampRowCrc, weightCrc } from './row-checksums.js';
import { SqliteRecords } from './sqlite-records.js';
import { SqliteStore } from './sqlite-store.js';

const TABLES: readonly RegistryTableName[] = [
  'agents',
  'frameworks',
  'deactivated',
  'machines',
  'quotas',
  'unreachable',
  'gone',
  'tombstones',
];
const TIME_TABLES: readonly TimestampTableName[] = ['unreachable', 'gone', 'tombstones'];

interface TimeStatements {
  readonly lastSequence: Statement<[], { readonly last: bigint }>;
  readonly put: Statement;
}

/** A row with a key and an encoded message. */
interface KeyedRow {
  readonly id: string;
  readonly message: Buffer | null;
  readonly crc: number;
}

/** SQLite-backed registry tables. Writes must run inside a transaction on the same database. */
export class SqliteRegistryTables implements RegistryTables {
  readonly records: SqliteRecords;
  readonly store: SqliteStore;
  readonly #database: Database;
  readonly #file: string;
  readonly #has: ReadonlyMap<string, Statement>;
  readonly #delete: ReadonlyMap<string, Statement>;
  readonly #times: ReadonlyMap<string, TimeStatements>;
  readonly #statements = new Map<string, Statement>();
  /**
   * Cache of the `agents` table, undefined until first read. It cannot diverge, because a failed transaction stops the
   * member.
   */
  #agents: Map<string, string> | undefined;

  constructor(options: StateMachineOptions) {
    const { database, file } = options;
    this.records = new SqliteRecords(options);
    this.store = new SqliteStore(options);
    this.#database = database;
    this.#file = file;
    const each = (sql: (table: RegistryTableName) => string) =>
      new Map(TABLES.map((table) => [table, database.prepare(`${sql(table)} WHERE ${keyColumn(table)} = ?`)]));
    this.#has = each((table) => `SELECT 1 FROM ${table}`);
    this.#delete = each((table) => `DELETE FROM ${table}`);
    this.#times = new Map(TIME_TABLES.map((table) => [table, timeStatements(database, table)]));
  }

  has(table: RegistryTableName, id: string): boolean {
    return table === 'agents' ? this.agents.has(id) : this.#has.get(table)?.get(id) !== undefined;
  }

  delete(table: RegistryTableName, id: string): void {
    this.#delete.get(table)?.run(id);
    if (table === 'agents') this.#agents?.delete(id);
  }

  /**
   * The encoded agents in row order. Every master caches them, because reading 100,000 rows would delay a new leader by
   * a second.
   */
  get agents(): EncodedAgents {
    return this.#agents ?? this.readAgents();
  }

  /** Loads the agents from the table into the cache, verifying their checksums. */
  readAgents(): EncodedAgents {
    const agents = new Map<string, string>();
    for (const { id, message } of this.#keyed('SELECT id, info AS message, crc FROM agents ORDER BY rowid', 'agents'))
      agents.set(id, message?.toString('latin1') ?? '');
    this.#agents = agents;
    return agents;
  }

  putAgent(id: string, info: mesos.AgentInfo): void {
    const bytes = encodeProtobuf(mesos.AgentInfo, info);
    this.#run(
      'INSERT INTO agents VALUES (?, ?, ?) ON CONFLICT (id) DO UPDATE SET info = excluded.info, crc = excluded.crc',
      id,
      bytes,
      keyedCrc(id, bytes),
    );
    this.#agents?.set(id, bytesToLatin1(bytes));
  }

  /** Writes a timestamp. `sequence` records the write order, because clocks can stall or go backwards. */
  putTime(table: TimestampTableName, id: string, { nanoseconds }: mesos.TimeInfo): void {
    const at = BigInt(nanoseconds);
    const statements = this.#times.get(table);
    const sequence = (statements?.lastSequence.get()?.last ?? 0n) + 1n;
    statements?.put.run(id, at, sequence, timestampRowCrc(id, at, sequence));
  }

  deactivation(agentId: string): AgentDeactivation | undefined {
    return this.#deactivations('WHERE id = ?', agentId).get(agentId);
  }

  deactivations(): ReadonlyMap<string, AgentDeactivation> {
    return this.#deactivations('ORDER BY rowid');
  }

  putDeactivation(agentId: string, { drain }: AgentDeactivation): void {
    const bytes = drain === undefined ? null : encodeProtobuf(mesos.DrainInfo, drain);
    this.#run(
      `INSERT INTO deactivated VALUES (?, ?, ?)
       ON CONFLICT (id) DO UPDATE SET drain = excluded.drain, crc = excluded.crc`,
      agentId,
      bytes,
      keyedCrc(agentId, bytes),
    );
  }

  putFramework(id: string, info: mesos.FrameworkInfo): void {
    const bytes = encodeProtobuf(mesos.FrameworkInfo, info);
    this.#run(
      `INSERT INTO frameworks VALUES (?, ?, ?, NULL, NULL)
       ON CONFLICT (id) DO UPDATE SET info = excluded.info, crc = excluded.crc, disconnected_at = NULL, disconnected_crc = NULL`,
      id,
      bytes,
      keyedCrc(id, bytes),
    );
  }

  putDisconnectedAt(frameworkId: string, { nanoseconds }: mesos.TimeInfo): void {
    const at = BigInt(nanoseconds);
    this.#run(
      'UPDATE frameworks SET disconnected_at = ?, disconnected_crc = ? WHERE id = ?',
      at,
      disconnectedAtCrc(frameworkId, at),
      frameworkId,
    );
  }

  putMaster(info: mesos.MasterInfo): void {
    const bytes = encodeProtobuf(mesos.MasterInfo, info);
    this.#run('INSERT OR REPLACE INTO leader VALUES (1, ?, ?)', bytes, crc32(bytes));
  }

  keepNewestTombstones(count: number): void {
    this.#run(
      'DELETE FROM tombstones WHERE sequence <= ' +
        '(SELECT sequence FROM tombstones ORDER BY sequence DESC LIMIT 1 OFFSET ?)',
      count,
    );
  }

  putWeight(role: string, weight: number): void {
    this.#run(
      'INSERT INTO weights VALUES (?, ?, ?) ON CONFLICT (role) DO UPDATE SET weight = excluded.weight, crc = excluded.crc',
      role,
      weight,
      weightCrc(role, weight),
    );
  }

  putQuota(role: string, config: quota.QuotaConfig): void {
    const bytes = encodeProtobuf(quota.QuotaConfig, config);
    this.#run(
      'INSERT INTO quotas VALUES (?, ?, ?) ON CONFLICT (role) DO UPDATE SET config = excluded.config, crc = excluded.crc',
      role,
      bytes,
      keyedCrc(role, bytes),
    );
  }

  quotas(): ReadonlyMap<string, quota.QuotaConfig> {
    const rows = this.#keyed('SELECT role AS id, config AS message, crc FROM quotas ORDER BY rowid', 'quotas');
    return new Map(rows.map(({ id, message }) => [id, this.#decode(quota.QuotaConfig, message, id, 'quotas')]));
  }

  machines(): ReadonlyMap<string, mesos.MachineInfo> {
    const rows = this.#keyed('SELECT id, info AS message, crc FROM machines ORDER BY rowid', 'machines');
    return new Map(rows.map(({ id, message }) => [id, this.#decode(mesos.MachineInfo, message, id, 'machines')]));
  }

  putMachine(key: string, info: mesos.MachineInfo): void {
    const bytes = encodeProtobuf(mesos.MachineInfo, info);
    this.#run(
      'INSERT INTO machines VALUES (?, ?, ?) ON CONFLICT (id) DO UPDATE SET info = excluded.info, crc = excluded.crc',
      key,
      bytes,
      keyedCrc(key, bytes),
    );
  }

  schedule(): maintenance.Schedule | undefined {
    const [row] = this.#keyed("SELECT 'it' AS id, schedule AS message, crc FROM schedule", 'schedule');
    return row && this.#decode(maintenance.Schedule, row.message, row.id, 'schedule');
  }

  putSchedule(schedule: maintenance.Schedule | undefined): void {
    if (schedule === undefined) {
      this.#run('DELETE FROM schedule');
      return;
    }
    const bytes = encodeProtobuf(maintenance.Schedule, schedule);
    this.#run('INSERT OR REPLACE INTO schedule VALUES (1, ?, ?)', bytes, keyedCrc('it', bytes));
  }

  #deactivations(clause: string, ...values: readonly string[]): ReadonlyMap<string, AgentDeactivation> {
    const sql = `SELECT id, drain AS message, crc FROM deactivated ${clause}`;
    return new Map(
      this.#keyed(sql, 'deactivated', ...values).map(({ id, message }) => [
        id,
        message === null ? {} : { drain: this.#decode(mesos.DrainInfo, message, id, 'deactivated') },
      ]),
    );
  }

  /** Runs a query and verifies each row's checksum. */
  #keyed(sql: string, table: string, ...values: readonly string[]): readonly KeyedRow[] {
    const rows = this.#prepared(sql).all(...values) as readonly KeyedRow[];
    for (const { id, message, crc } of rows)
      if (keyedCrc(id, message) !== crc) throw corruptFileError(this.#file, `${id} in ${table} has a wrong checksum`);
    return rows;
  }

  #decode<T extends object>(type: MessageType<T>, bytes: Buffer | null, id: string, table: string): T {
    const message = decodeProtobuf(type, bytes ?? Buffer.alloc(0));
    if (isRejection(message)) throw corruptFileError(this.#file, `${id} in ${table}: ${message.message}`);
    return message;
  }

  #run(sql: string, ...values: readonly (string | number | bigint | Uint8Array | null)[]): void {
    this.#prepared(sql).run(...values);
  }

  #prepared(sql: string): Statement {
    return getOrInsert(this.#statements, sql, () => this.#database.prepare(sql));
  }
}

function keyColumn(table: RegistryTableName): string {
  return table === 'quotas' ? 'role' : 'id';
}

function timeStatements(database: Database, table: TimestampTableName): TimeStatements {
  return {
    lastSequence: database
      .prepare<[], { readonly last: bigint }>(`SELECT coalesce(max(sequence), 0) AS last FROM ${table}`)
      .safeIntegers(),
    put: database.prepare(`INSERT OR REPLACE INTO ${table} VALUES (?, ?, ?, ?)`),
  };
}
