/** Exponential backoff from `firstMs` to `maxMs`, with jitter so that clients do not retry together. */
import type { Random } from '../base/random.js';
import { clampTimerDelay } from '../base/timer-delay.js';

export interface BackOffOptions {
  readonly firstMs: number;
  readonly maxMs: number;
}

/** The reconnect backoff that Mesos recommends for schedulers (docs/protocol.md#event-streams). */
export const RECONNECT_BACK_OFF: BackOffOptions = { firstMs: 200, maxMs: 15_000 };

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
    const step = Math.min(this.#options.maxMs, this.#options.firstMs * 2 ** Math.min(this.#attempts, 30));
    this.#attempts += 1;
    return Math.round(step * (0.5 + this.#random.next() / 2));
  }

  /** Returns to the initial delay. Call it after a successful attempt. */
  reset(): void {
    this.#attempts = 0;
  }
}

/** Resolves after `ms`, or immediately and without an error when `signal` aborts. */
export function pause(ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted === true) return resolve();
    const finish = () => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', finish);
      resolve();
    };
    const timer = setTimeout(finish, clampTimerDelay(ms));
    signal?.addEventListener('abort', finish, { once: true });
  });
}
