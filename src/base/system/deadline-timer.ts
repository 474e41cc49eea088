/**
 * A Node timer that tracks the next deadline of a core (base/core.ts). It is re-armed only when the deadline changes
 * and does not fire after `stop`.
 */
import type { Clock } from '../clock.js';
import { clampTimerDelay } from '../timer-delay.js';

export class DeadlineTimer {
  readonly #clock: Clock;
  readonly #onDue: () => void;
  #timer: NodeJS.Timeout | undefined;
  #deadlineMs: number | undefined;

  constructor(clock: Clock, onDue: () => void) {
    this.#clock = clock;
    this.#onDue = onDue;
  }

  /** Sets the deadline in monotonic ms. Undefined cancels the timer. */
  follow(deadlineMs: number | undefined): void {
    if (deadlineMs === this.#deadlineMs) return;
    clearTimeout(this.#timer);
    this.#deadlineMs = deadlineMs;
    if (deadlineMs === undefined) return;
    const delayMs = Math.ceil(deadlineMs - this.#clock.now().monotonicMs);
    this.#timer = setTimeout(() => this.#fire(), clampTimerDelay(Math.max(delayMs, 0)));
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#deadlineMs = undefined;
  }

  // Clear the deadline first, so that the timer is re-armed if the core reports the same deadline again.
  #fire(): void {
    this.#deadlineMs = undefined;
    this.#onDue();
  }
}
