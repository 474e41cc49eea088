/** Rate limit for logging an ongoing condition: once immediately, then once a minute. */
import type { Clock } from '../../base/clock.js';

const INTERVAL_MS = 60_000;

export class LogRateLimiter {
  readonly #clock: Clock;
  #nextMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns true at most once per interval. */
  isDue(): boolean {
    const nowMs = this.#clock.now().monotonicMs;
    if (nowMs < this.#nextMs) return false;
    this.#nextMs = nowMs + INTERVAL_MS;
    return true;
  }

  /** Call it when the condition has cleared, so that the next occurrence is logged immediately. */
  reset(): void {
    this.#nextMs = Number.NEGATIVE_INFINITY;
  }
}
