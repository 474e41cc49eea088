/**
 * Logs each reason for rejecting a driver at most once a minute. Drivers ignore responses and retry forever, so only
 * the log shows the reason.
 */
import type { Clock } from '../../base/clock.js';
import type { Logger } from '../../base/system/logger.js';
import { LogRateLimiter } from '../link/log-rate-limiter.js';

export class DriverRejectionLog {
  readonly #logger: Logger;
  readonly #clock: Clock;
  readonly #reminders = new Map<string, LogRateLimiter>();

  constructor(logger: Logger, clock: Clock) {
    this.#logger = logger;
    this.#clock = clock;
  }

  /** Logs a warning, or at debug level while rate-limited. `message` is the rate limit key and must be a constant. */
  tell(fields: object, message: string): void {
    const reminder = this.#reminders.get(message) ?? new LogRateLimiter(this.#clock);
    this.#reminders.set(message, reminder);
    this.#logger[reminder.isDue() ? 'warn' : 'debug'](fields, message);
  }
}
