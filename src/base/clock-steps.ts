/** Detects forward steps of the wall clock, so that irreversible decisions can wait for a possible correction. Pure. */
import type { Instant } from './clock.js';

/**
 * The minimum amount by which the wall clock must gain on the monotonic clock between two readings to count as a step.
 */
const MIN_STEP_MS = 60_000;

/** How long the wall clock must run without a forward step before a record is deleted because of its age. */
export const SETTLE_BEFORE_DELETION_MS = 86_400_000;

export class ClockStepDetector {
  readonly #settleMs: number;
  /** The wall clock minus the monotonic clock at the last call. */
  #offsetMs: number;
  /** The time, in monotonic ms, after which the last wall-clock step is treated as permanent. */
  #settledAtMs = Number.NEGATIVE_INFINITY;

  /**
   * `settleMs` is how long a forward step must last to be treated as permanent. `trusted` is a clock reading known to
   * be correct. Without it, the first reading counts as a step, because the machine may have booted with a wrong clock.
   */
  constructor(settleMs: number, trusted?: Instant) {
    this.#settleMs = settleMs;
    this.#offsetMs = trusted === undefined ? Number.NEGATIVE_INFINITY : trusted.unixMs - trusted.monotonicMs;
  }

  /** Returns the time until the wall clock has run for `settleMs` without a forward step, or 0 if it has. */
  unsettledForMs({ monotonicMs, unixMs }: Instant): number {
    const offsetMs = unixMs - monotonicMs;
    if (offsetMs - this.#offsetMs >= MIN_STEP_MS) this.#settledAtMs = monotonicMs + this.#settleMs;
    this.#offsetMs = offsetMs;
    return Math.max(0, this.#settledAtMs - monotonicMs);
  }
}
