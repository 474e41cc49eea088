/**
 * A member's Raft log and state machine in one SQLite database. It is synchronous and runs in the log worker, where an
 * fsync cannot delay a heartbeat. It executes the core's storage effects (core/protocol.ts) in call order.
 *
 * Invariants: entries run from base + 1 to `lastIndex` without gaps; base <= applied <= lastIndex; the log, vote, state
 * machine tables and applied index share transactions. A `persist` must not be acknowledged before `commit` returns.
 * Apply results may be reported immediately, because a crash replays them from the log. The first error closes the
 * store and rolls back uncommitted changes.
 */
import { readdirSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { assert, assertPresent } from '../../base/assert.js';
import { BYTES_PER_MB } from '../../base/byte-units.js';
import { MesoError } from '../../base/error.js';
import { syncDirectorySync } from '../../base/system/durable-file.js';
import type { BootstrapState } from '../core/bootstrap/protocol.js';
import { type Configuration, EMPTY_CONFIGURATION } from '../core/configuration.js';
import type { Entry, PersistBatch, SnapshotInfo } from '../core/protocol.js';
import { requireNoDataLossMarker, writeDataLossMarker } from './data-loss-marker.js';
import { type LoadedLog, loadLog } from './load-log.js';
import { type LogDatabase, type Migration, migrate, openLogDatabase, readFormatVersion } from './log-database.js';
import { translateFileError } from './log-error.js';
import { LogRetentionPins } from './log-retention-pins.js';
import type {
  LogWorkerReply,
  StateMachine,
  StateMachineNotice,
  StateMachineOptions,
  StoredMemberIdentity,
} from './protocol.js';
import { moveFileWithoutOverwrite } from './publish-file.js';
import { entrySizeOnDisk, type LastAppliedEntry, type LastCompactedEntry, putInitialRaftRows } from './raft-tables.js';
import { SnapshotCache } from './snapshot-cache.js';
import { replaceStateTables, SnapshotReceiver } from './snapshot-receiver.js';
import { writeSnapshot } from './snapshot-writer.js';
import { UnappliedTail } from './unapplied-tail.js';

/**
 * Time budget of one apply slice; persists run between slices. `APPLY_READ_BYTES` is roughly what one slice can apply.
 */
const APPLY_SLICE_MS = 5;
const APPLY_READ_BYTES = 64 * 1024;
/** Number of entries applied between clock checks. */
const ENTRIES_PER_CLOCK_CHECK = 32;
/** Number of entries deleted in one compaction batch. */
const COMPACT_BATCH_SIZE = 2_000;
const MAX_COMPACTIONS_PER_SLICE = 4;

export interface LogStoreLimits {
  /** How many applied entries and bytes the log retains for lagging followers. The smaller limit applies. */
  readonly keepEntries: number;
  readonly keepBytes: number;
  /** Size of the log tail that `load` returns in memory. */
  readonly recentBytes: number;
  /** Factor by which the retention limits may be exceeded while a snapshot is being sent. */
  readonly holdFactor: number;
  /** How long the entries after a snapshot are retained once it has been sent. */
  readonly holdMs: number;
  /**
   * WAL size at which a snapshot in progress is aborted. The WAL grows for as long as the snapshot is being written.
   */
  readonly maxSnapshotWalBytes: number;
}

const DEFAULT_LIMITS: LogStoreLimits = {
  keepEntries: 100_000,
  keepBytes: 64 * BYTES_PER_MB,
  recentBytes: 8 * BYTES_PER_MB,
  holdFactor: 4,
  holdMs: 60_000,
  maxSnapshotWalBytes: 512 * BYTES_PER_MB,
};

export interface LogStoreOptions {
  readonly file: string;
  readonly migrations: readonly Migration[];
  createStateMachine(options: StateMachineOptions): StateMachine;
  /** Generates a unique random id for a member or snapshot. */
  newId(): string;
  /** Returns the monotonic time in ms. */
  nowMs(): number;
  readonly limits?: Partial<LogStoreLimits> | undefined;
}

export interface ApplyBatchResult {
  readonly index: number;
  readonly results: readonly { readonly index: number; readonly term: number; readonly result: Uint8Array }[];
  /** Set if an applied entry wrote the notice, even with an unchanged value. */
  readonly notice: StateMachineNotice;
  /** Delta of the shared state, if an applied entry changed it. */
  readonly shared: Uint8Array | undefined;
  /** The new base index, if the log was compacted. */
  readonly compacted: number | undefined;
}

export class LogStore {
  readonly #opened: LogDatabase;
  readonly #options: LogStoreOptions;
  readonly #limits: LogStoreLimits;
  readonly #snapshots: SnapshotCache;
  readonly #receiver: SnapshotReceiver;
  readonly #tail = new UnappliedTail();
  readonly #pins: LogRetentionPins;
  #machine: StateMachine;
  #identity: StoredMemberIdentity;
  #base: LastCompactedEntry;
  #applied: LastAppliedEntry;
  #lastIndex: number;
  #bytes: number;
  /** The configuration entries in the log, in order, excluding the base. */
  #configurations: { readonly index: number; readonly configuration: Configuration }[];
  #notice: StateMachineNotice;
  #loaded: LoadedLog | undefined;
  #writing: Promise<SnapshotInfo | undefined> | undefined;
  #failure: Error | undefined;
  #isClosed = false;

  private constructor(opened: LogDatabase, options: LogStoreOptions) {
    this.#opened = opened;
    this.#options = options;
    this.#limits = { ...DEFAULT_LIMITS, ...options.limits };
    const directory = dirname(opened.file);
    this.#snapshots = new SnapshotCache(directory);
    this.#receiver = new SnapshotReceiver(directory);
    this.#pins = new LogRetentionPins(this.#limits.holdMs, options.nowMs);
    const { database, tables, file } = opened;
    if (tables.isUntouched()) putNewMember(opened, options.newId());
    this.#identity = tables.getIdentity();
    const loaded = loadLog(database, tables, file, this.#limits.recentBytes);
    this.#loaded = loaded;
    this.#base = loaded.stored.base;
    this.#applied = loaded.applied;
    this.#lastIndex = loaded.stored.lastIndex;
    this.#bytes = loaded.bytes;
    this.#configurations = [...loaded.stored.configurations];
    this.#machine = this.#createMachine();
    this.#notice = this.#encodeNotice();
  }

  /** Opens the log store. Throws WORK_DIR_LOCKED, WORK_DIR_CORRUPT, WORK_DIR_NEWER, NOT_ALLOWED or DISK. */
  static open(options: LogStoreOptions): LogStore {
    requireNoDataLossMarker(dirname(options.file));
    const opened = openLogDatabase(options);
    try {
      removeLeftovers(dirname(opened.file));
      return new LogStore(opened, options);
    } catch (error) {
      opened.close();
      throw translateFileError(opened.file, error);
    }
  }

  get file(): string {
    return this.#opened.file;
  }
  get applied(): number {
    return this.#applied.index;
  }
  get lastIndex(): number {
    return this.#lastIndex;
  }
  get baseIndex(): number {
    return this.#base.index;
  }
  /** The state machine's latest notice, such as the leader's address. */
  get notice(): StateMachineNotice {
    return this.#notice;
  }
  /** The full shared state that every member's main thread mirrors. */
  get shared(): Uint8Array | undefined {
    return this.#machine.encodeShared?.();
  }
  /** Whether a transaction is open and waiting for `commit`. */
  get isOpen(): boolean {
    return this.#failure === undefined && !this.#isClosed && this.#opened.database.inTransaction;
  }

  /** Returns the state that was read at startup. May be called only once. */
  load(): Omit<Extract<LogWorkerReply, { readonly kind: 'opened' }>, 'kind'> {
    const { stored } = assertPresent(this.#loaded, 'the log must be loaded only once');
    this.#loaded = undefined;
    const { tables } = this.#opened;
    const [replaced, predecessorId] = [tables.getPredecessorVoters(), tables.findPredecessor()];
    return { identity: this.#identity, stored, notice: this.#notice, shared: this.shared, replaced, predecessorId };
  }

  /**
   * Writes a batch, which is durable after `commit`. A batch that installs a snapshot commits immediately and returns
   * the snapshot's index.
   */
  persist(batch: PersistBatch): number | undefined {
    return this.#guard(() => {
      if (batch.chunk !== undefined) this.#receiver.write(batch.chunk);
      if (batch.install !== undefined) return this.#install(batch, batch.install);
      this.#begin();
      this.#write(batch);
      return undefined;
    });
  }

  commit(): void {
    this.#guard(() => {
      if (this.#opened.database.inTransaction) this.#opened.database.exec('COMMIT');
    });
  }

  /**
   * Applies one time slice (at least one entry) of the committed entries up to `index`. Returns the results from index
   * `resultsFrom` on.
   */
  apply(index: number, resultsFrom = 0): ApplyBatchResult {
    return this.#guard(() => {
      assert(index <= this.#lastIndex, 'committed entries must be in the log');
      if (index <= this.applied)
        return { index: this.applied, results: [], notice: undefined, shared: undefined, compacted: undefined };
      this.#begin();
      const results = this.#applySlice(index, resultsFrom);
      this.#tail.evictTo(this.applied);
      const notice = this.#maybeNotice();
      const shared = this.#machine.takeShared?.();
      this.#opened.tables.putApplied(this.#applied);
      return { index: this.applied, results, notice, shared, compacted: this.#maybeCompact() };
    });
  }

  /** Reads about `maxBytes` of entries, and at least one. Returns none if `fromIndex` is not in the log. */
  readLog(fromIndex: number, toIndex: number, maxBytes: number): readonly Entry[] {
    return this.#guard(() => {
      const to = Math.min(toIndex, this.#lastIndex);
      if (fromIndex <= this.#base.index || fromIndex > to) return [];
      return this.#opened.tables.readEntries(fromIndex, to, maxBytes);
    });
  }

  /**
   * Writes the bootstrap state, which is durable after `commit`. `configuration` becomes the base of a new member's
   * log.
   */
  saveBootstrapState(bootstrapState: BootstrapState, configuration: Configuration | undefined): void {
    this.#guard(() => {
      this.#begin();
      this.#identity = { ...this.#identity, bootstrapState };
      this.#opened.tables.putIdentity(this.#identity);
      if (configuration === undefined) return;
      assert(this.#lastIndex === 0, 'the first configuration requires an empty log');
      this.#base = { index: 0, term: 0, configuration };
      this.#opened.tables.putBase(this.#base);
    });
  }

  saveName(name: string): void {
    this.#guard(() => {
      this.#begin();
      this.#identity = { ...this.#identity, name };
      this.#opened.tables.putIdentity(this.#identity);
    });
  }

  readState(): { readonly index: number; readonly state: Uint8Array } {
    return this.#guard(() => ({ index: this.applied, state: this.#machine.encodeState() }));
  }

  /** See `StateMachine.query`. */
  query(data: Uint8Array): Uint8Array {
    return this.#guard(() => assertPresent(this.#machine.query?.(data), 'the state machine must support queries'));
  }

  /**
   * Opens a snapshot for sending, reusing a recent one if possible. Resolves to undefined after a retryable failure.
   * Only one snapshot is written at a time.
   */
  openSnapshot(): Promise<SnapshotInfo | undefined> {
    const known = this.#snapshots.reuse(this.#base.index);
    if (known !== undefined) return Promise.resolve(known);
    if (this.#writing !== undefined) return this.#writing.then(() => this.#snapshots.reuse(this.#base.index));
    if (this.applied === 0 || this.#identity.bootstrapState.kind !== 'member') return Promise.resolve(undefined);
    this.#writing = this.#createCachedSnapshot().finally(() => {
      this.#writing = undefined;
    });
    return this.#writing;
  }

  /** Reads a chunk of a snapshot. Returns undefined if the snapshot is not open. */
  readSnapshot(id: string, offset: number, maxBytes: number): Uint8Array | undefined {
    return this.#guard(() => this.#snapshots.read(id, offset, maxBytes));
  }

  closeSnapshot(id: string): void {
    this.#guard(() => {
      const index = this.#snapshots.release(id);
      if (index !== undefined) this.#pins.release(index);
    });
  }

  /**
   * Saves a durable snapshot of the applied state to a new file. On failure, rejects with REFUSED, DISK or NOT_ALLOWED
   * and writes nothing to `path`; the store stays usable.
   */
  async saveSnapshot(path: string): Promise<SnapshotInfo> {
    const id = this.#options.newId();
    const part = `${path}.${id}.part`;
    const info = await this.#writeSnapshot(id, part, true);
    moveFileWithoutOverwrite(part, path);
    return info;
  }

  /** Marks the directory as having lost data, and throws the error that every later start will report. */
  markDataLoss(why: string): void {
    this.#guard(() => {
      const directory = dirname(this.file);
      writeDataLossMarker(directory, why);
      requireNoDataLossMarker(directory);
    });
  }

  /** Commits the open transaction and closes the store. */
  close(): void {
    if (this.#isClosed) return;
    try {
      this.commit();
    } finally {
      this.#end();
    }
  }

  /** Closes the store without committing, as a crash would. */
  abandon(): void {
    if (!this.#isClosed) this.#end();
  }

  /* ---------------------------------------------------------------- internals */

  #begin(): void {
    if (!this.#opened.database.inTransaction) this.#opened.database.exec('BEGIN IMMEDIATE');
  }

  #guard<T>(action: () => T): T {
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#isClosed) throw new MesoError('DISK', `${this.file} is closed`);
    try {
      return action();
    } catch (error) {
      this.#failure = translateFileError(this.file, error);
      this.#end();
      throw this.#failure;
    }
  }

  #end(): void {
    this.#isClosed = true;
    this.#snapshots.close();
    this.#receiver.discard();
    // Closing rolls back any open transaction.
    this.#opened.close();
  }

  #createMachine(): StateMachine {
    const { database, file } = this.#opened;
    const raiseFormat = (format: number) => migrate(database, file, this.#options.migrations, format);
    const machine = this.#options.createStateMachine({ database, file, raiseFormat });
    machine.check();
    return machine;
  }

  #write({ hardState, entries }: PersistBatch): void {
    if (hardState !== undefined) this.#opened.tables.putHardState(hardState);
    const first = entries[0];
    if (first === undefined) return;
    if (first.index <= this.#lastIndex) this.#truncateFrom(first.index);
    for (const entry of entries) {
      assert(entry.index === this.#lastIndex + 1, 'the log must have no gaps');
      this.#lastIndex = entry.index;
      this.#bytes += entrySizeOnDisk(entry);
      if (entry.body.kind === 'configuration')
        this.#configurations.push({ index: entry.index, configuration: entry.body.configuration });
    }
    this.#opened.tables.putEntries(entries);
    this.#tail.append(entries);
  }

  #truncateFrom(index: number): void {
    const { tables } = this.#opened;
    assert(index > this.applied, 'applied entries must not be truncated');
    this.#bytes -= tables.bytesBetween(index, this.#lastIndex);
    tables.deleteFrom(index);
    this.#tail.truncateFrom(index);
    this.#configurations = this.#configurations.filter((known) => known.index < index);
    this.#lastIndex = index - 1;
  }

  #applySlice(index: number, resultsFrom: number): ApplyBatchResult['results'] {
    const results: { index: number; term: number; result: Uint8Array }[] = [];
    const untilMs = this.#options.nowMs() + APPLY_SLICE_MS;
    // Limit a slice to one term, so that its notice has an unambiguous term.
    let term: number | undefined;
    let seen = 0;
    while (this.applied < index) {
      for (const entry of this.#unapplied(index)) {
        term ??= entry.term;
        if (entry.term !== term) return results;
        if (entry.body.kind === 'data') {
          const result = this.#machine.apply({ index: entry.index, term, data: entry.body.data });
          if (entry.index >= resultsFrom) results.push({ index: entry.index, term, result });
        }
        this.#applied = { ...this.#applied, index: entry.index, term };
        seen += 1;
        if (seen % ENTRIES_PER_CLOCK_CHECK === 0 && this.#options.nowMs() >= untilMs) return results;
      }
      if (this.#options.nowMs() >= untilMs) return results;
    }
    return results;
  }

  /** Returns the next unapplied entries, up to `index` at most. */
  #unapplied(index: number): Iterable<Entry> {
    const from = this.applied + 1;
    return this.#tail.take(from, index) ?? this.#opened.tables.readEntries(from, index, APPLY_READ_BYTES);
  }

  #encodeNotice(): StateMachineNotice {
    const data = this.#machine.encodeNotice();
    return data === undefined ? undefined : { term: this.#applied.noticeTerm, data };
  }

  #maybeNotice(): StateMachineNotice {
    const data = this.#machine.takeNotice();
    if (data === undefined) return undefined;
    this.#applied = { ...this.#applied, noticeTerm: this.#applied.term };
    this.#notice = { term: this.#applied.term, data };
    return this.#notice;
  }

  #configurationAt(index: number): Configuration {
    return this.#configurations.findLast((known) => known.index <= index)?.configuration ?? this.#base.configuration;
  }

  /* ---------------------------------------------------------------- compaction */

  #maybeCompact(): number | undefined {
    const before = this.#base.index;
    for (let pass = 0; pass < MAX_COMPACTIONS_PER_SLICE; pass++) {
      const to = this.#compactable();
      if (to <= this.#base.index) break;
      this.#compactTo(to);
    }
    return this.#base.index > before ? this.#base.index : undefined;
  }

  /**
   * Returns the index up to which the log may be compacted. Entries pinned by a snapshot stay unless the log exceeds
   * `holdFactor` times its limits.
   */
  #compactable(): number {
    const held = this.#pins.oldest(this.#snapshots.oldestIndex) ?? this.applied;
    return Math.max(
      this.#findCut(Math.min(held, this.applied), 1),
      this.#findCut(this.applied, this.#limits.holdFactor),
    );
  }

  /**
   * Returns the next compaction point, at most `limit`, with the retention limits multiplied by `factor`. It covers a
   * full batch or the excess bytes.
   */
  #findCut(limit: number, factor: number): number {
    const { keepEntries, keepBytes } = this.#limits;
    const base = this.#base.index;
    const to = Math.min(limit, base + COMPACT_BATCH_SIZE);
    if (this.applied - base >= keepEntries * factor + COMPACT_BATCH_SIZE) return to;
    const surplus = this.#bytes - keepBytes * factor;
    // Delete an extra eighth, so that not every slice has to compact.
    return surplus <= 0 ? base : this.#opened.tables.findCut(base + 1, to, surplus + keepBytes / 8);
  }

  #compactTo(index: number): void {
    const { tables } = this.#opened;
    const [entry] = tables.readEntries(index, index, 1);
    const { term } = assertPresent(entry, 'an entry to compact must be in the log');
    this.#bytes -= tables.bytesBetween(this.#base.index + 1, index);
    this.#base = { index, term, configuration: this.#configurationAt(index) };
    this.#configurations = this.#configurations.filter((known) => known.index > index);
    tables.deleteTo(index);
    tables.putBase(this.#base);
  }

  /* ---------------------------------------------------------------- snapshots */

  async #createCachedSnapshot(): Promise<SnapshotInfo | undefined> {
    const id = this.#options.newId();
    try {
      // Pin the log before the first await, so that it cannot be compacted in between.
      this.#pins.begin(this.applied);
      const info = await this.#writeSnapshot(id, this.#snapshots.pathOf(id), false);
      return this.#guard(() => {
        this.#snapshots.add(info);
        return info;
      });
    } catch {
      return undefined;
    }
  }

  async #writeSnapshot(id: string, path: string, isDurable: boolean): Promise<SnapshotInfo> {
    const { bootstrapState } = this.#identity;
    if (bootstrapState.kind !== 'member')
      throw new MesoError('REFUSED', 'cannot save a snapshot: this master has not joined a cluster yet');
    this.commit();
    const { index, term, noticeTerm } = this.#applied;
    const configuration = this.#configurationAt(index);
    const { sizeBytes } = await writeSnapshot({
      sourceFile: this.file,
      path,
      info: { clusterId: bootstrapState.clusterId, index, term, configuration, noticeTerm },
      isDurable,
      maxWalBytes: this.#limits.maxSnapshotWalBytes,
      nowMs: () => this.#options.nowMs(),
      isAbandoned: () => this.#isClosed,
    });
    return { id, index, term, configuration, sizeBytes };
  }

  /** Installs a received snapshot, replacing the state machine tables, log and vote in one transaction. */
  #install(batch: PersistBatch, snapshot: SnapshotInfo): number {
    const { bootstrapState } = this.#identity;
    assert(bootstrapState.kind === 'member', 'only members may receive snapshots');
    assert(snapshot.index > this.applied, 'an installed snapshot must be ahead of the applied index');
    this.commit();
    const { index, term, configuration } = snapshot;
    const { database, tables, file } = this.#opened;
    const { migrations } = this.#options;
    const target = { clusterId: bootstrapState.clusterId, migrations, format: readFormatVersion(database) };
    const { noticeTerm, format } = this.#receiver.finish(snapshot, target);
    database.prepare('ATTACH ? AS received').run(this.#receiver.path);
    this.#begin();
    migrate(database, file, migrations, format);
    replaceStateTables(database, 'received', this.#receiver.path);
    tables.deleteTo(this.#lastIndex);
    this.#base = { index, term, configuration };
    this.#applied = { index, term, noticeTerm };
    tables.putBase(this.#base);
    tables.putApplied(this.#applied);
    this.#lastIndex = index;
    this.#bytes = 0;
    this.#configurations = [];
    this.#tail.clear();
    this.#write(batch);
    database.exec('COMMIT');
    database.exec('DETACH received');
    this.#receiver.discard();
    this.#machine = this.#createMachine();
    this.#notice = this.#encodeNotice();
    return index;
  }
}

function putNewMember({ database, tables }: LogDatabase, memberId: string): void {
  database.transaction(() =>
    putInitialRaftRows(tables, {
      identity: { memberId, name: '', bootstrapState: { kind: 'empty' } },
      hardState: { term: 0, vote: undefined, commit: 0 },
      base: { index: 0, term: 0, configuration: EMPTY_CONFIGURATION },
      applied: { index: 0, term: 0, noticeTerm: 0 },
    }),
  )();
}

/** Deletes temporary snapshot files left by a crash. */
function removeLeftovers(directory: string): void {
  const names = readdirSync(directory).filter(
    (name) => SnapshotCache.isLeftover(name) || SnapshotReceiver.isLeftover(name),
  );
  for (const name of names) rmSync(join(directory, name), { force: true });
  if (names.length > 0) syncDirectorySync(directory);
}
