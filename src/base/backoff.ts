/** Exponential backoff. */
import type { Random } from './random.js';

/** Limits the exponent, because a first delay of 0 times an infinite power would be NaN. */
const MAX_DOUBLINGS = 30;

/** Returns `firstMs`, doubled once per attempt and capped at `maxMs`. `attempt` is zero-based. */
export function backoffMs(firstMs: number, maxMs: number, attempt: number): number {
  return Math.min(maxMs, firstMs * 2 ** Math.min(attempt, MAX_DOUBLINGS));
}

/** Returns the delay that follows `previousMs`, for callers that store the delay instead of counting attempts. */
export function nextBackoffMs(previousMs: number, maxMs: number, factor = 2): number {
  return Math.min(maxMs, previousMs * factor);
}

/** The range of an exponential backoff. */
export interface BackOffOptions {
  /** The first delay, before jitter. */
  readonly firstMs: number;
  /** The longest delay. */
  readonly maxMs: number;
}

/** A sequence of delays from `firstMs` to `maxMs`, with jitter so that clients do not retry together. */
export class BackOff {
  readonly #options: BackOffOptions;
  readonly #random: Random;
  #attempts = 0;

  constructor(options: BackOffOptions, random: Random) {
    this.#options = options;
    this.#random = random;
  }

  /** Returns the next delay: a random value between 50% and 100% of the current step. */
  nextMs(): number {
    const step = backoffMs(this.#options.firstMs, this.#options.maxMs, this.#attempts);
    this.#attempts += 1;
    return Math.round(step * (0.5 + this.#random.next() / 2));
  }

  /** Returns to the initial delay. Call it after a successful attempt. */
  reset(): void {
    this.#attempts = 0;
  }
}
