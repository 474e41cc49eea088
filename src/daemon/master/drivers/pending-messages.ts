/**
 * Buffers driver messages that cannot be processed yet. They were already answered with 202, and drivers retry only
 * registrations.
 */
import type { Clock } from '../../../base/clock.js';

const MAX_COUNT = 10_000;
const MAX_BYTES = 32 * 1024 * 1024;
/** Older messages are dropped, because their sender has given up on them. */
const MAX_AGE_MS = 60_000;

export class PendingMessages<T> {
  readonly #clock: Clock;
  readonly #entries: { readonly item: T; readonly bytes: number; readonly untilMs: number }[] = [];
  #bytes = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Buffers an item. Returns false if the buffer is full. */
  add(item: T, bytes: number): boolean {
    const nowMs = this.#dropOld();
    if (this.#entries.length >= MAX_COUNT || this.#bytes + bytes > MAX_BYTES) return false;
    this.#entries.push({ item, bytes, untilMs: nowMs + MAX_AGE_MS });
    this.#bytes += bytes;
    return true;
  }

  /** Removes and returns all unexpired items in arrival order. */
  takeAll(): readonly T[] {
    this.#dropOld();
    this.#bytes = 0;
    return this.#entries.splice(0).map(({ item }) => item);
  }

  #dropOld(): number {
    const nowMs = this.#clock.now().monotonicMs;
    const fresh = this.#entries.findIndex(({ untilMs }) => untilMs > nowMs);
    for (const { bytes } of this.#entries.splice(0, fresh === -1 ? this.#entries.length : fresh)) this.#bytes -= bytes;
    return nowMs;
  }
}
