import type { Instant } from './clock.js';

/**
 * A deterministic, synchronous state machine with no I/O, clock or randomness of its own
 * (src/DESIGN.md#cores-and-shells). The shell writes all `persist` effects of a batch in one transaction and
 * then performs the `afterPersist` effects. `now` effects need not wait. Effects of one kind run in array order.
 */
export interface Core<Event, Effect> {
  step(events: readonly Event[], now: Instant): readonly Effect[];
  /**
   * Returns the monotonic time in ms at which the core must be stepped even without events, or undefined if it has no
   * deadline.
   */
  nextDeadlineMs(): number | undefined;
}

/** Asks the shell to write a log record. */
export interface LogEffect {
  readonly type: 'now';
  readonly kind: 'log';
  readonly level: 'debug' | 'info' | 'warn' | 'error';
  readonly message: string;
  readonly fields: Readonly<Record<string, unknown>>;
}
