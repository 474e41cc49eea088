/**
 * Writes a snapshot without blocking the log. A second connection holds a read transaction, which WAL mode keeps
 * consistent, and copies rows in slices of a few milliseconds. The snapshot is aborted if the WAL grows too large in
 * the meantime.
 */
import { createHash } from 'node:crypto';
import { rmSync, statSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { setImmediate as nextTurn } from 'node:timers/promises';
import Sqlite, { type Database } from 'better-sqlite3';
import { MesoError } from '../../base/error.js';
import { listStateMachineTables, readFormatVersion } from './log-database.js';
import { translateFileError } from './log-error.js';
import { encodeTrailer, SNAPSHOT_IO_BLOCK_BYTES, type SnapshotFileInfo } from './snapshot-file.js';

const SLICE_MS = 2;

export interface SnapshotJob {
  /** The member's database. The snapshot captures its contents at the start of the job. */
  readonly sourceFile: string;
  /** The output file, which must not exist. It is deleted if the job fails. */
  readonly path: string;
  readonly info: Omit<SnapshotFileInfo, 'format' | 'sizeBytes' | 'databaseBytes'>;
  /** Whether to fsync the finished file. */
  readonly isDurable: boolean;
  readonly maxWalBytes: number;
  nowMs(): number;
  /** Whether the member is shutting down, which aborts the job. */
  isAbandoned(): boolean;
}

/** Writes a snapshot. The read transaction starts synchronously. Rejects with DISK, or with REFUSED if aborted. */
export async function writeSnapshot(job: SnapshotJob): Promise<SnapshotFileInfo> {
  let source: Database | undefined;
  try {
    source = openSource(job.sourceFile);
    const format = readFormatVersion(source);
    await copyTables(source, job, format);
    source.close();
    return await seal(job, format);
  } catch (error) {
    source?.close();
    rmSync(job.path, { force: true });
    throw translateFileError(job.path, error);
  }
}

function openSource(file: string): Database {
  const source = new Sqlite(file, { readonly: true, timeout: 0 });
  // SQLite defers the start of a transaction until its first read, so force one.
  source.exec('BEGIN');
  source.prepare('SELECT count(*) FROM sqlite_schema').get();
  return source;
}

class Pace {
  #untilMs: number;

  constructor(private readonly job: SnapshotJob) {
    this.#untilMs = job.nowMs() + SLICE_MS;
  }

  get isOver(): boolean {
    return this.job.nowMs() >= this.#untilMs;
  }

  /** Yields to the event loop, then throws if the snapshot must be aborted. */
  async pause(): Promise<void> {
    await nextTurn();
    if (this.job.isAbandoned()) throw new MesoError('REFUSED', 'snapshot aborted: the master is shutting down');
    const walBytes = statSync(`${this.job.sourceFile}-wal`, { throwIfNoEntry: false })?.size ?? 0;
    if (walBytes > this.job.maxWalBytes)
      throw new MesoError('REFUSED', 'snapshot aborted: the write-ahead log exceeded its size limit', {
        details: { walBytes },
      });
    this.#untilMs = this.job.nowMs() + SLICE_MS;
  }
}

async function copyTables(source: Database, job: SnapshotJob, format: number): Promise<void> {
  const pace = new Pace(job);
  const target = new Sqlite(job.path);
  try {
    // No journal is needed, because the file is not a valid snapshot until its trailer is written.
    target.pragma('journal_mode = OFF');
    target.pragma('synchronous = OFF');
    target.pragma('cache_size = -2000');
    target.exec('BEGIN');
    createAll(source, target, 'table');
    for (const table of listStateMachineTables(source)) await copyTable(source, target, table, pace);
    createAll(source, target, 'index');
    target.pragma(`user_version = ${format}`);
    target.exec('COMMIT');
  } finally {
    target.close();
  }
}

function createAll(source: Database, target: Database, type: 'table' | 'index'): void {
  const statements = source
    .prepare<[string], string>('SELECT sql FROM sqlite_schema WHERE type = ? AND sql IS NOT NULL ORDER BY rowid')
    .pluck();
  for (const sql of statements.all(type)) target.exec(sql);
}

async function copyTable(source: Database, target: Database, table: string, pace: Pace): Promise<void> {
  const name = `"${table.replaceAll('"', '""')}"`;
  const rows = source.prepare<[], unknown[]>(`SELECT * FROM ${name}`).raw().safeIntegers();
  const insert = target.prepare(
    `INSERT INTO ${name} VALUES (${rows
      .columns()
      .map(() => '?')
      .join(', ')})`,
  );
  for (const row of rows.iterate()) {
    insert.run(row);
    // Check the time after every row, because row sizes vary a thousandfold.
    if (pace.isOver) await pace.pause();
  }
}

/** Appends the snapshot trailer and checksum to the copied database. */
async function seal(job: SnapshotJob, format: number): Promise<SnapshotFileInfo> {
  const pace = new Pace(job);
  const handle = await open(job.path, 'r+');
  try {
    const databaseBytes = (await handle.stat()).size;
    const hash = createHash('sha256');
    const block = Buffer.alloc(SNAPSHOT_IO_BLOCK_BYTES);
    for (let at = 0; at < databaseBytes;) {
      const { bytesRead } = await handle.read(block, 0, SNAPSHOT_IO_BLOCK_BYTES, at);
      if (bytesRead === 0)
        throw new MesoError('DISK', `${job.path} was truncated while the snapshot was being written`);
      hash.update(block.subarray(0, bytesRead));
      at += bytesRead;
      if (pace.isOver) await pace.pause();
    }
    const info = { ...job.info, format, databaseBytes };
    const trailer = encodeTrailer(info, hash);
    await handle.write(trailer, 0, trailer.length, databaseBytes);
    if (job.isDurable) await handle.sync();
    return { ...info, sizeBytes: databaseBytes + trailer.length };
  } finally {
    await handle.close();
  }
}
