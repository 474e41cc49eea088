/**
 * Queues agent registrations that arrive faster than the master can process them, as after an election. One batch is
 * admitted per event-loop tick, so scheduler calls, status updates and pongs do not wait behind thousands of
 * registrations.
 *
 * Invariants: the queue is FIFO. A channel has at most one entry, which a newer registration replaces in place. No
 * other frame of a channel overtakes its registration.
 */

export interface QueuedRegistration {
  readonly connectionId: number;
  readonly channel: number;
  /** Size of the record, used as an estimate of its processing cost. */
  readonly bytes: number;
  admit(): void;
}

/** Limits of one batch, about 5 ms of work. A single registration may exceed them. */
export const BATCH_LIMIT = { count: 32, bytes: 64 * 1024 };
/** A busy master still admits one batch per interval, so that agents can reregister under any load. */
export const BATCH_INTERVAL_WHEN_BUSY_MS = 10;
/**
 * Maximum number of overdue batches admitted together when a tick took longer than `BATCH_INTERVAL_WHEN_BUSY_MS`. The
 * core must be able to process that many within its time for one tick (master/term/event-loop.ts), or its queue grows.
 */
export const MAX_BATCHES_PER_TICK = 6;
/**
 * Queue limits, above which the oldest entries are admitted immediately. The count limit covers the memory overhead of
 * small entries.
 */
export const MAX_WAITING_BYTES = 512 * 1024 * 1024;
export const MAX_WAITING_COUNT = 200_000;

interface Entry {
  registration: QueuedRegistration;
  readonly sinceMs: number;
}

export class RegistrationQueue {
  readonly #isBusy: () => boolean;
  readonly #entries = new Set<Entry>();
  /** The iterator is reused, because a new one would scan all deleted entries of the Set. */
  #front = this.#entries.values();
  readonly #byConnection = new Map<number, Map<number, Entry>>();
  #waitingBytes = 0;
  /** No entry is older than this. */
  #frontSinceMs = 0;
  /** Remaining budget of the current batch. */
  #budget = { ...BATCH_LIMIT };
  #refilledMs = performance.now();
  /** Timer that refills the budget while the master is busy. */
  #pause: NodeJS.Timeout | undefined;
  #nextTick: NodeJS.Immediate | undefined;

  /** `isBusy` reports whether the master has a backlog. It is called once per tick. */
  constructor(isBusy: () => boolean) {
    this.#isBusy = isBusy;
  }

  get length(): number {
    return this.#entries.size;
  }

  /** An upper bound of how long the oldest registration has waited, in ms. */
  get delayMs(): number {
    return this.#entries.size === 0 ? 0 : performance.now() - this.#frontSinceMs;
  }

  /** Enqueues a registration. It is admitted immediately if the queue is empty and this tick has budget left. */
  join(registration: QueuedRegistration): void {
    const { bytes, channel, connectionId } = registration;
    const ofConnection = this.#byConnection.get(connectionId) ?? new Map<number, Entry>();
    const held = ofConnection.get(channel);
    const entry = held ?? { registration, sinceMs: performance.now() };
    if (this.#entries.size === 0) this.#frontSinceMs = entry.sinceMs;
    this.#waitingBytes += bytes - (held?.registration.bytes ?? 0);
    entry.registration = registration;
    this.#byConnection.set(connectionId, ofConnection.set(channel, entry));
    this.#entries.add(entry);
    this.#admitBatch();
  }

  /** Admits the channel's queued registration now, if any, so that a later frame cannot overtake it. */
  admitNow(connectionId: number, channel: number): void {
    const entry = this.#byConnection.get(connectionId)?.get(channel);
    if (entry !== undefined) this.#admit(entry);
  }

  /** Discards the queued registrations of one channel, or of the whole connection. */
  drop(connectionId: number, channel?: number): void {
    const entries = this.#byConnection.get(connectionId);
    const dropped = channel === undefined ? entries?.values() : [entries?.get(channel)];
    for (const entry of dropped ?? []) if (entry !== undefined) this.#remove(entry);
  }

  #admitBatch(): void {
    this.#nextTick ??= setImmediate(() => this.#onTick());
    while (this.#entries.size > 0 && (this.#hasBudget || this.#isOverfull)) {
      const { value: entry } = this.#front.next();
      if (entry === undefined) this.#front = this.#entries.values();
      else {
        this.#frontSinceMs = entry.sinceMs;
        this.#admit(entry);
      }
    }
  }

  get #hasBudget(): boolean {
    return this.#budget.count > 0 && this.#budget.bytes > 0;
  }

  get #isOverfull(): boolean {
    return this.#waitingBytes > MAX_WAITING_BYTES || this.#entries.size > MAX_WAITING_COUNT;
  }

  #onTick(): void {
    this.#nextTick = undefined;
    const hasWaiting = this.#entries.size > 0;
    if (hasWaiting && this.#isBusy()) this.#pause ??= this.#refillLater();
    else this.#refill(1);
    if (hasWaiting) this.#admitBatch();
  }

  #refillLater(): NodeJS.Timeout {
    return setTimeout(() => {
      const due = Math.floor((performance.now() - this.#refilledMs) / BATCH_INTERVAL_WHEN_BUSY_MS);
      this.#refill(Math.min(Math.max(due, 1), MAX_BATCHES_PER_TICK));
    }, BATCH_INTERVAL_WHEN_BUSY_MS);
  }

  #refill(batches: number): void {
    clearTimeout(this.#pause);
    this.#pause = undefined;
    this.#refilledMs = performance.now();
    this.#budget = { count: batches * BATCH_LIMIT.count, bytes: batches * BATCH_LIMIT.bytes };
  }

  #admit(entry: Entry): void {
    this.#remove(entry);
    this.#budget.count -= 1;
    this.#budget.bytes -= entry.registration.bytes;
    entry.registration.admit();
  }

  #remove(entry: Entry): void {
    const { bytes, channel, connectionId } = entry.registration;
    const ofConnection = this.#byConnection.get(connectionId);
    this.#entries.delete(entry);
    this.#waitingBytes -= bytes;
    ofConnection?.delete(channel);
    if (ofConnection?.size === 0) this.#byConnection.delete(connectionId);
  }
}
