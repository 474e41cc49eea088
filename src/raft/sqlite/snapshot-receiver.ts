/**
 * Receives a snapshot into a file and installs its tables. Each chunk is synced before it is acknowledged. The
 * installing transaction only reads the file and writes a single database, so a crash leaves either the old or the new
 * state. A leftover file is deleted at the next start.
 */
import { closeSync, fdatasyncSync, ftruncateSync, openSync, rmSync, truncateSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import Sqlite, { type Database } from 'better-sqlite3';
import { assert } from '../../base/assert.js';
import type { PersistBatch, SnapshotInfo } from '../core/protocol.js';
import {
  computeSchemaCrc,
  listStateMachineTables,
  type Migration,
  migrate,
  readFormatVersion,
  requireSupportedFormat,
} from './log-database.js';
import { corruptSnapshotError } from './log-error.js';
import { readSnapshotFile, type SnapshotFileInfo } from './snapshot-file.js';

const RECEIVED = 'received.snapshot';

/** The database into which a snapshot is installed. */
export interface SnapshotTarget {
  readonly clusterId: string;
  readonly migrations: readonly Migration[];
  /** The current format of the target database. */
  readonly format: number;
}

type Chunk = NonNullable<PersistBatch['chunk']>;

export class SnapshotReceiver {
  readonly path: string;
  #receiving: { readonly id: string; readonly descriptor: number; bytes: number } | undefined;

  constructor(directory: string) {
    this.path = join(directory, RECEIVED);
  }

  static isLeftover(name: string): boolean {
    return name.startsWith(RECEIVED);
  }

  /** Writes a chunk and syncs it to disk. */
  write({ snapshot, offset, data }: Chunk): void {
    if (offset === 0) this.#begin(snapshot.id);
    const receiving = this.#receiving;
    assert(receiving?.id === snapshot.id && receiving.bytes === offset, 'snapshot chunks must be written in order');
    for (let done = 0; done < data.length;)
      done += writeSync(receiving.descriptor, data, done, data.length - done, offset + done);
    fdatasyncSync(receiving.descriptor);
    receiving.bytes += data.length;
  }

  /**
   * Verifies the received file and migrates it to the target's format if that is newer. Returns its metadata with the
   * resulting format.
   */
  finish(snapshot: SnapshotInfo, { clusterId, migrations, format }: SnapshotTarget): SnapshotFileInfo {
    const receiving = this.#receiving;
    assert(
      receiving?.id === snapshot.id && receiving.bytes === snapshot.sizeBytes,
      'a snapshot must be complete before it is installed',
    );
    this.#end();
    const info = readSnapshotFile(this.path);
    if (info.clusterId !== clusterId)
      throw corruptSnapshotError(this.path, `it belongs to another cluster (${info.clusterId})`);
    if (info.index !== snapshot.index || info.term !== snapshot.term)
      throw corruptSnapshotError(
        this.path,
        `unexpected index or term (index ${info.index}, expected ${snapshot.index})`,
      );
    return { ...info, format: convertSnapshotToDatabase(this.path, info, migrations, format) };
  }

  /** Closes and deletes the received file. */
  discard(): void {
    this.#end();
    rmSync(this.path, { force: true });
  }

  #begin(id: string): void {
    this.#end();
    const descriptor = openSync(this.path, 'w', 0o600);
    ftruncateSync(descriptor);
    this.#receiving = { id, descriptor, bytes: 0 };
  }

  #end(): void {
    if (this.#receiving !== undefined) closeSync(this.#receiving.descriptor);
    this.#receiving = undefined;
  }
}

/**
 * Strips the trailer from a verified snapshot and migrates it to at least `wanted` and this build's minimum format.
 * Returns the resulting format.
 */
export function convertSnapshotToDatabase(
  path: string,
  { databaseBytes, format }: SnapshotFileInfo,
  migrations: readonly Migration[],
  wanted = 0,
): number {
  truncateSync(path, databaseBytes);
  const database = new Sqlite(path);
  try {
    database.pragma('journal_mode = MEMORY');
    const found = requireSupportedFormat(database, path, migrations.length);
    if (found !== format)
      throw corruptSnapshotError(path, `the database has format ${found}, but the trailer specifies ${format}`);
    migrate(database, path, migrations);
    migrate(database, path, migrations, wanted);
    return readFormatVersion(database);
  } finally {
    database.close();
  }
}

/**
 * Replaces the contents of every state machine table with those in the attached database `name`. Runs in the caller's
 * transaction.
 */
export function replaceStateTables(database: Database, name: string, path: string): void {
  if (computeSchemaCrc(database, name) !== computeSchemaCrc(database, 'main'))
    throw corruptSnapshotError(path, 'the schema does not match the format version');
  for (const table of listStateMachineTables(database)) {
    const quoted = `"${table.replaceAll('"', '""')}"`;
    database.exec(`DELETE FROM main.${quoted}; INSERT INTO main.${quoted} SELECT * FROM ${name}.${quoted};`);
  }
}
