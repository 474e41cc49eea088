/**
 * Writes a container's stdout and stderr files and tracks how much of Docker's log they contain.
 *
 * Invariant: no entry is written twice. A file and its position record cannot change atomically, so the record stores
 * the file's size at a given entry, and bytes beyond that size are skipped on replay.
 */
import type { FileHandle } from 'node:fs/promises';
import type { EngineLogEntry } from '../engine/engine.js';
import { LogFile, type LogFileOptions, openSandboxDirectory } from './log-file.js';
import { LogEntryDeduplicator, resumeTimestampOf } from './log-position.js';
import {
  type OutputProgressRecord,
  readOutputProgress,
  type StreamProgressRecord,
  writeOutputProgress,
} from './output-record.js';

export interface OutputFilesOptions extends LogFileOptions {
  readonly sandboxDir: string;
  /** Path of the position record. It survives agent restarts and is deleted with the container. */
  readonly recordPath: string;
  /** Called whenever a possible gap is reported in the sandbox. */
  readonly onGap?: ((cause: string) => void) | undefined;
}

/** Amount of buffered output at which reading pauses until the disk catches up. */
const MAX_WAITING_BYTES = 256 * 1024;
const RECORD_INTERVAL_MS = 2_000;
/** The character that Docker's log substitutes for invalid UTF-8. */
const REPLACEMENT = Buffer.from('\ufffd');
/** Worst-case sizes for estimating an entry in Docker's JSON log. */
const ENTRY_OVERHEAD_BYTES = 100;
const ESCAPED_BYTES = 6;

export class OutputFiles {
  readonly #sandbox: FileHandle;
  readonly #streams: Readonly<Record<EngineLogEntry['name'], OutputStream>>;
  readonly #recordPath: string;
  #waitingBytes = 0;
  readonly #onGap: OutputFilesOptions['onGap'];
  /**
   * Upper bound on the log size of the entries read so far. It is set only during a read without a resume position,
   * where the size is the only sign that rotation may have deleted the start of the log.
   */
  #unanchoredBytes: number | undefined;
  /**
   * True if a copier process wrote the files and its end time is known. The file sizes then give the number of bytes
   * that Docker's log must contain up to that time.
   */
  #isCounted = false;
  #hasReplacement = false;
  /** The cause of a gap that has yet to be reported. */
  #gap: string | undefined;
  #writing: Promise<void> | undefined;
  #recordedAtMs = performance.now();

  private constructor(sandbox: FileHandle, options: OutputFilesOptions) {
    const stream = (name: string) => new OutputStream(new LogFile(sandbox, name, options));
    this.#sandbox = sandbox;
    this.#streams = { stdout: stream('stdout'), stderr: stream('stderr') };
    this.#recordPath = options.recordPath;
    this.#onGap = options.onGap;
  }

  /**
   * Opens the files and resumes from the position record, if any. `copierEndMs` is when the attach connection
   * ended, if that is known. Throws if the sandbox cannot be opened.
   */
  static async open(options: OutputFilesOptions, copierEndMs?: number): Promise<OutputFiles> {
    const streamedUntilMs = copierEndMs ?? Date.now();
    const files = new OutputFiles(await openSandboxDirectory(options.sandboxDir), options);
    const { stderr, stdout } = files.#streams;
    const record = await readOutputProgress(options.recordPath);
    if (record !== undefined)
      await Promise.all([stdout.resume(record.stdout, streamedUntilMs), stderr.resume(record.stderr, streamedUntilMs)]);
    files.#isCounted =
      copierEndMs !== undefined && (await stdout.file.totalBytes()) + (await stderr.file.totalBytes()) > 0;
    await files.#record();
    return files;
  }

  /** Prepares to reread the log. Returns the timestamp to read from, or undefined for the whole log. */
  begin(): string | undefined {
    const { stderr, stdout } = this.#streams;
    const start = resumeTimestampOf([stdout.position, stderr.position]);
    for (const stream of [stdout, stderr]) stream.begin(start);
    this.#unanchoredBytes = start === undefined && !this.#isCounted ? 0 : undefined;
    return start;
  }

  /**
   * Finishes the read that `begin` started, and checks for a gap. A log of at most `retainedBytes` cannot have lost
   * entries to rotation.
   */
  async end(retainedBytes: number): Promise<void> {
    await this.#writing;
    const gaps = Object.values(this.#streams).map((stream) => stream.end());
    if (gaps.includes(true) || (this.#unanchoredBytes ?? 0) > retainedBytes)
      this.#gap = "the last copied byte was not found in Docker's log";
    if (this.#gap === undefined && (this.#isCounted || this.#unanchoredBytes)) await this.#record();
    this.#unanchoredBytes = undefined;
    this.#isCounted = false;
  }

  /**
   * Reports a possible gap in the output: writes the loss marker files, notifies any attached client, and appends a
   * message to the sandbox's `stderr`.
   */
  async reportGap(cause: string): Promise<void> {
    const streams = Object.values(this.#streams);
    await Promise.all(streams.flatMap(({ file }) => [file.markLoss(), file.flagCursor()]));
    await this.#streams.stderr.file.append(Buffer.from(`mesoctl: some output may be missing or repeated: ${cause}\n`));
    await this.#record();
    this.#onGap?.(cause);
  }

  /** Queues an entry. Returns a promise to await if the buffer is full. */
  add({ data, name, time }: EngineLogEntry): Promise<void> | undefined {
    const length = this.#streams[name].add(data, time);
    if (length > 0 && !this.#hasReplacement && data.includes(REPLACEMENT)) {
      this.#hasReplacement = true;
      this.#gap ??= "Docker's log replaces bytes that are not UTF-8";
    }
    if (this.#unanchoredBytes !== undefined)
      this.#unanchoredBytes += ENTRY_OVERHEAD_BYTES + ESCAPED_BYTES * data.length;
    this.#waitingBytes += length;
    if (this.#waitingBytes > 0) this.#writing ??= this.#write();
    return this.#waitingBytes < MAX_WAITING_BYTES ? undefined : this.#writing;
  }

  /** Resolves when all queued entries are written and any gap is reported. */
  async settle(): Promise<void> {
    await this.#writing;
    const gap = this.#gap;
    this.#gap = undefined;
    if (gap !== undefined) await this.reportGap(gap);
  }

  async close(): Promise<void> {
    const { stderr, stdout } = this.#streams;
    await this.settle();
    await this.#record();
    await Promise.allSettled([stdout.file.close(), stderr.file.close()]);
    await this.#sandbox.close();
  }

  /** Writes queued output in sequential batches. */
  async #write(): Promise<void> {
    const { stderr, stdout } = this.#streams;
    while (this.#waitingBytes > 0) {
      this.#waitingBytes = 0;
      const haveRotated = await Promise.all([stdout.write(), stderr.write()]);
      const isDue = performance.now() - this.#recordedAtMs >= RECORD_INTERVAL_MS;
      if (isDue || haveRotated.includes(true)) await this.#record();
    }
    this.#writing = undefined;
  }

  async #record(): Promise<void> {
    const { stderr, stdout } = this.#streams;
    const record: OutputProgressRecord = { stdout: await stdout.describe(), stderr: await stderr.describe() };
    this.#recordedAtMs = performance.now();
    // A failed write only makes the agent reread more of the log after a restart.
    await writeOutputProgress(this.#recordPath, record).catch(() => undefined);
  }
}

class OutputStream {
  #reader = new LogEntryDeduplicator(undefined, undefined);
  /** Position of the last entry written to the file. */
  #written: StreamProgressRecord['position'];
  #waiting: Buffer[] = [];
  /** Bytes in the file beyond the recovered record. Docker replays them, so they are skipped. */
  #surplus = 0;
  /**
   * Cutoff time (Unix ms) after which entries are new regardless of the surplus, because Docker may have deleted the
   * start of its log.
   */
  #streamedUntilMs = Number.POSITIVE_INFINITY;
  /** The recovered record, which stays valid until the replay reaches the end of the file. */
  #inherited: StreamProgressRecord | undefined;
  #hasGap = false;

  constructor(readonly file: LogFile) {}

  get position(): StreamProgressRecord['position'] {
    return this.#reader.position;
  }

  async resume(record: StreamProgressRecord, streamedUntilMs: number): Promise<void> {
    this.#written = record.position;
    this.#reader = new LogEntryDeduplicator(record.position, undefined);
    if (record.mark !== undefined) this.#surplus = await this.file.writtenSince(record.mark);
    if (record.isStreamed === true) {
      this.#surplus = await this.file.totalBytes();
      this.#streamedUntilMs = streamedUntilMs;
    }
    if (this.#surplus > 0) this.#inherited = record;
  }

  /**
   * Finishes a read of Docker's log. Returns true if output that was already in the sandbox file was not found in the
   * log, which indicates a gap.
   */
  end(): boolean {
    this.#reader.end();
    const hasGap = this.#reader.takeGap() || this.#hasGap || this.#surplus > 0;
    if (this.#surplus > 0) this.#settle(this.position);
    this.#surplus = 0;
    this.#hasGap = false;
    return hasGap;
  }

  begin(start: string | undefined): void {
    this.#hasGap ||= this.#reader.takeGap();
    this.#reader = new LogEntryDeduplicator(this.position, start);
  }

  /** Queues the new part of an entry and returns its length in bytes. */
  add(data: Buffer, time: string): number {
    if (!this.#reader.take(time)) return 0;
    if (this.#surplus > 0 && Date.parse(time) > this.#streamedUntilMs) {
      this.#surplus = 0;
      this.#hasGap = true;
    }
    // Docker replaces invalid UTF-8, which changes byte counts, so skip copied output by its timestamp instead.
    if (this.#inherited?.isStreamed === true && data.subarray(0, this.#surplus).includes(REPLACEMENT))
      this.#surplus = Number.POSITIVE_INFINITY;
    const fresh = data.subarray(this.#surplus);
    this.#surplus -= data.length - fresh.length;
    if (fresh.length > 0) this.#waiting.push(fresh);
    else if (this.#inherited !== undefined && this.#surplus === 0) this.#settle(this.position);
    return fresh.length;
  }

  /** Writes the queued data and returns whether the file rotated. */
  async write(): Promise<boolean> {
    const { position } = this;
    const data = Buffer.concat(this.#waiting);
    this.#waiting = [];
    if (data.length === 0) return false;
    const hasRotated = await this.file.append(data);
    this.#settle(position);
    return hasRotated;
  }

  async describe(): Promise<StreamProgressRecord> {
    return this.#inherited ?? { position: this.#written, mark: await this.file.mark() };
  }

  #settle(position: StreamProgressRecord['position']): void {
    this.#written = position;
    this.#inherited = undefined;
  }
}
