/**
 * Rate-limits failed logins per user name and client address. After too many recent failures, even correct passwords
 * are rejected for a while. Unknown names are treated the same, to prevent user enumeration.
 *
 * Invariant: a client cannot evict its own entries by trying other names, because one address may fill only a tenth of
 * the table.
 */

const MAX_FAILURES = 10;
const WINDOW_MS = 60_000;
const MAX_KEYS = 10_000;
const MAX_FAILURES_PER_ADDRESS = MAX_KEYS / 10;

export const LOGIN_RETRY_AFTER_SECONDS = WINDOW_MS / 1000;

export class LoginRateLimiter {
  readonly #pairs = new Tally();
  readonly #addresses = new Tally();

  /** `maxFailures` is the number of failures allowed per minute for each pair of name and address. */
  constructor(private readonly maxFailures = MAX_FAILURES) {}

  /**
   * Returns whether an attempt is allowed now. It is recorded as failed until `recordSuccess`, because checks are slow and
   * many can run concurrently.
   */
  tryAttempt(name: string, address: string, nowMs: number): boolean {
    const pair = pairOf(name, address);
    if (this.#pairs.count(pair, nowMs) >= this.maxFailures) return false;
    if (this.#addresses.count(address, nowMs) >= MAX_FAILURES_PER_ADDRESS) return false;
    this.#pairs.add(pair, nowMs);
    this.#addresses.add(address, nowMs);
    return true;
  }

  /** Removes the last attempt after it succeeded. Earlier failures remain. */
  recordSuccess(name: string, address: string): void {
    this.#pairs.removeLast(pairOf(name, address));
    this.#addresses.removeLast(address);
  }

  /** Returns the number of attempts left before the limit applies. */
  remainingAttempts(name: string, address: string, nowMs: number): number {
    return Math.max(0, this.maxFailures - this.#pairs.count(pairOf(name, address), nowMs));
  }
}

/** Sliding-window event counts by key. */
class Tally {
  /** Event times, oldest first. Keys are in least-recently-used order. */
  readonly #times = new Map<string, number[]>();

  count(key: string, nowMs: number): number {
    const times = this.#times.get(key) ?? [];
    const outdated = times.findIndex((atMs) => atMs > nowMs - WINDOW_MS);
    times.splice(0, outdated < 0 ? times.length : outdated);
    return times.length;
  }

  add(key: string, nowMs: number): void {
    const times = this.#times.get(key) ?? [];
    times.push(nowMs);
    this.#times.delete(key);
    this.#times.set(key, times);
    const [oldest] = this.#times.keys();
    if (this.#times.size > MAX_KEYS && oldest !== undefined) this.#times.delete(oldest);
  }

  removeLast(key: string): void {
    const times = this.#times.get(key);
    times?.pop();
    if (times?.length === 0) this.#times.delete(key);
  }
}

/** Builds an unambiguous key, since addresses contain no spaces. Long names are truncated. */
function pairOf(name: string, address: string): string {
  return `${address} ${name.slice(0, 256)}`;
}
