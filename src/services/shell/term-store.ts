/**
 * One scheduling term's access to the masters' store: recovered entries, the writer, free space and idempotency
 * receipts.
 */
import type { Clock } from '../../base/clock.js';
import { pause } from '../../base/system/pause.js';
import type { Lease, Store, StoreEntry } from '../../client/store.js';
import { type IdempotencyReceipt, IdempotencyReceipts } from '../store/receipts.js';
import {
  INGRESSES_PREFIX,
  INSTANCES_PREFIX,
  JOB_ARCHIVE_PREFIX,
  KNOWN_INGRESS_PREFIX,
  RECEIPT_PREFIX,
  VERSIONS_PREFIX,
} from '../store/record-keys.js';
import { isStaged, planRecoveryWrites } from '../store/staged-steps.js';
import { StoreUsageTracker } from '../store/store-space.js';
import type { KeyChanges } from '../store/value-parts.js';
import { hasCommittedStep, OrderedWrites, WRITE_SEQUENCE_KEY } from './ordered-writes.js';
import { StoreWriter } from './store-writer.js';

export interface TermStoreOptions {
  readonly store: Pick<Store, 'capacity' | 'list' | 'read' | 'write'>;
  readonly lease: Lease;
  readonly clock: Clock;
  /** Aborted when the term ends. */
  readonly signal: AbortSignal;
  /** Called with each entry as it arrives, while other pages are still being read. */
  readonly onRead?: ((entry: StoreEntry) => void) | undefined;
  onFailure(error: unknown): void;
}

/**
 * Interval for refreshing the capacity and expiring receipts. The capacity varies because other frameworks share the
 * store and a new leader may have a different limit.
 */
const MAINTENANCE_MS = 5_000;
/** Sorts after every key of the job archive, because job ids are ASCII. */
const JOB_ARCHIVE_END = `${JOB_ARCHIVE_PREFIX}\u00ff`;
/**
 * The key ranges that a takeover reads concurrently, because each page waits for a leader that is busy with returning
 * agents. Each has one of the kinds that fill a large store: apps, instances and histories. They omit the job archive.
 */
const KEY_RANGES: readonly KeyRange[] = [
  { upTo: INSTANCES_PREFIX },
  { after: INSTANCES_PREFIX, upTo: JOB_ARCHIVE_PREFIX },
  { after: JOB_ARCHIVE_END, upTo: VERSIONS_PREFIX },
  { after: VERSIONS_PREFIX },
];

/** The keys above `after`, up to and including `upTo`. */
interface KeyRange {
  readonly after?: string;
  readonly upTo?: string;
}

export class TermStore {
  readonly writer: StoreWriter;
  readonly space = new StoreUsageTracker();
  /** The stored addresses of ingresses, as of the start of the term. */
  readonly ingressEntries: readonly StoreEntry[];
  readonly knownIngressEntries: readonly StoreEntry[];
  readonly #options: TermStoreOptions;
  readonly #receipts: IdempotencyReceipts;

  /** Reads the store and recovers any interrupted step. `entries` are those that hold core records. */
  static async open(
    options: TermStoreOptions,
  ): Promise<{ readonly termStore: TermStore; readonly entries: readonly StoreEntry[] }> {
    const [all, capacity] = await Promise.all([readRecovered(options), options.store.capacity()]);
    const termStore = new TermStore(options, all);
    termStore.space.capacity = capacity ?? termStore.space.capacity;
    return {
      termStore,
      entries: all.filter((entry) => entry.key !== WRITE_SEQUENCE_KEY && !isReceipt(entry) && !isOfIngresses(entry)),
    };
  }

  private constructor(options: TermStoreOptions, entries: readonly StoreEntry[]) {
    this.#options = options;
    this.ingressEntries = entries.filter(({ key }) => key.startsWith(INGRESSES_PREFIX));
    this.knownIngressEntries = entries.filter(({ key }) => key.startsWith(KNOWN_INGRESS_PREFIX));
    this.space.record(new Map(entries.map(({ key, value }) => [key, value])));
    const receipts = entries.filter(isReceipt).sort((a, b) => a.revision - b.revision);
    this.#receipts = new IdempotencyReceipts(receipts, this.#nowMs);
    const sequence = sequenceEntryIn(entries)?.revision ?? 0;
    this.writer = new StoreWriter({ ...options, sequence, onQueued: (changes) => this.space.record(changes) });
  }

  /**
   * Like `StoreWriter.whenDurable`, but also confirms the lease, so that a process that lost it while paused does not
   * serve stale state.
   */
  async whenDurable(): Promise<boolean> {
    const isDurable = this.writer.whenDurable();
    return (await this.#options.lease.confirm()) && isDurable;
  }

  findReceipt(key: string): IdempotencyReceipt | undefined {
    return this.#receipts.find(key);
  }

  /** Adds a receipt, and returns the store changes to write atomically with the request's change. */
  addReceipt(receipt: IdempotencyReceipt): KeyChanges {
    return this.#receipts.add(receipt, this.space.receiptBudgetBytes, this.#nowMs);
  }

  /** Periodically expires receipts and refreshes the capacity until the term ends. Never rejects. */
  async maintain(): Promise<void> {
    const { signal } = this.#options;
    for (await pause(MAINTENANCE_MS, signal); !signal.aborted; await pause(MAINTENANCE_MS, signal)) {
      const expired = this.#receipts.expire(this.#nowMs);
      if (expired.size > 0) this.writer.write(expired, () => undefined);
      // During an election the last known capacity stays in force.
      await this.#readCapacity().catch(() => undefined);
    }
  }

  async #readCapacity(): Promise<void> {
    this.space.capacity = (await this.#options.store.capacity()) ?? this.space.capacity;
  }

  get #nowMs(): number {
    return this.#options.clock.now().monotonicMs;
  }
}

/** Reads all keys, after completing or discarding any step that the previous scheduler left partially written. */
async function readRecovered(options: TermStoreOptions): Promise<readonly StoreEntry[]> {
  const entries = await readAll(options);
  const staged = entries.filter(isStaged);
  if (staged.length === 0) return entries;
  const sequence = sequenceEntryIn(entries);
  const writes = new OrderedWrites({ ...options, sequence: sequence?.revision ?? 0 });
  for (const { changes, leavesCommittedStep } of planRecoveryWrites(staged, hasCommittedStep(sequence))) {
    options.signal.throwIfAborted();
    await writes.write(changes, leavesCommittedStep);
  }
  return readAll(options);
}

/** Returns the entries in key order. The ranges are consistent with each other, because only this term can write. */
async function readAll(options: TermStoreOptions): Promise<readonly StoreEntry[]> {
  return (await Promise.all(KEY_RANGES.map((range) => readRange(options, range)))).flat();
}

async function readRange(options: TermStoreOptions, { after, upTo }: KeyRange): Promise<readonly StoreEntry[]> {
  const entries: StoreEntry[] = [];
  for await (const entry of options.store.list('', after)) {
    options.signal.throwIfAborted();
    if (upTo !== undefined && entry.key > upTo) break;
    options.onRead?.(entry);
    entries.push(entry);
  }
  return entries;
}

function sequenceEntryIn(entries: readonly StoreEntry[]): StoreEntry | undefined {
  return entries.find(({ key }) => key === WRITE_SEQUENCE_KEY);
}

function isOfIngresses({ key }: StoreEntry): boolean {
  return key.startsWith(INGRESSES_PREFIX) || key.startsWith(KNOWN_INGRESS_PREFIX);
}

function isReceipt({ key }: StoreEntry): boolean {
  return key.startsWith(RECEIPT_PREFIX);
}
