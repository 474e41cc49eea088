/** Decides when a real or emulated agent sends a usage report. Times are monotonic ms. */
import type { Random } from '../../base/random.js';
import type { Report, Report_Group } from '../../wire/gen/mesoctl-usage.js';

export class UsageReportSchedule {
  #intervalMs = 0;
  #dueMs = Number.POSITIVE_INFINITY;
  #wasEmpty = true;

  /**
   * Starts reporting at the leader's interval. A random first delay spreads the reports of agents that registered
   * together.
   */
  start(intervalMs: number, nowMs: number, random: Random): void {
    this.#intervalMs = intervalMs;
    this.#dueMs = nowMs + intervalMs * random.next();
  }

  /** Stops the reports. Call it when the link is lost, because the next leader may be too old to support them. */
  stop(): void {
    this.#dueMs = Number.POSITIVE_INFINITY;
  }

  /**
   * Returns a report if one is due. An idle agent sends a single empty report, to clear its previous load, and then no
   * more.
   */
  poll(nowMs: number, take: () => Report_Group[]): Report | undefined {
    if (nowMs < this.#dueMs) return undefined;
    this.#dueMs = nowMs + this.#intervalMs - ((nowMs - this.#dueMs) % this.#intervalMs);
    const groups = take();
    const isIdle = this.#wasEmpty && groups.length === 0;
    this.#wasEmpty = groups.length === 0;
    return isIdle ? undefined : { interval_ms: this.#intervalMs, groups };
  }
}
