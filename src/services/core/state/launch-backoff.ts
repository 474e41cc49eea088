/**
 * Launch backoff of one app after unexpected task exits, kept in memory for each configuration. Tasks that start and
 * fail together increase it only once. It uses monotonic time, so clock changes do not affect it.
 */

import { nextBackoffMs } from '../../../base/backoff.js';
import type { Instant } from '../../../base/clock.js';
import type { AppSpec } from '../../spec/app-spec.js';

type BackOffSpec = Pick<AppSpec, 'backoffSeconds' | 'backoffFactor' | 'maxLaunchDelaySeconds'>;

interface Delay {
  readonly ms: number;
  /** End of the backoff, in monotonic ms. */
  readonly until: number;
  readonly failedAt: number;
}

/** Launch outcomes of one configuration's tasks. */
export interface LaunchOutcomeCounts {
  readonly failures: number;
  /** Tasks that were killed because a health check failed. */
  readonly unhealthy: number;
  readonly hasRun: boolean;
}

const NO_ATTEMPTS: LaunchOutcomeCounts = { failures: 0, unhealthy: 0, hasRun: false };

export class LaunchBackoff {
  readonly #launchBackoff = new Map<string, Delay>();
  readonly #attempts = new Map<string, LaunchOutcomeCounts>();

  /**
   * Records a task failure and returns the delay before the next launch, in ms. `launchedAt` is the failed task's
   * launch time in Unix ms.
   */
  failed(configId: string, spec: BackOffSpec, launchedAt: number, { monotonicMs: at, unixMs }: Instant): number {
    const attempts = this.attemptsOf(configId);
    this.#attempts.set(configId, { ...attempts, failures: attempts.failures + 1 });
    const last = this.#launchBackoff.get(configId);
    const longest = spec.maxLaunchDelaySeconds * 1000;
    const hasExpired = last === undefined || at > last.until + longest;
    const ageMs = Math.max(0, unixMs - launchedAt);
    if (!hasExpired && at - ageMs < last.failedAt) return Math.max(0, last.until - at);
    const ms = hasExpired
      ? Math.min(longest, spec.backoffSeconds * 1000)
      : nextBackoffMs(last.ms, longest, spec.backoffFactor);
    this.#launchBackoff.set(configId, { ms, until: at + ms, failedAt: at });
    return ms;
  }

  /** Counts a task that was killed because it failed its health check or did not start in time. */
  killedAsUnready(configId: string): void {
    const attempts = this.attemptsOf(configId);
    this.#attempts.set(configId, { ...attempts, unhealthy: attempts.unhealthy + 1 });
  }

  ran(configId: string): void {
    const attempts = this.attemptsOf(configId);
    if (!attempts.hasRun) this.#attempts.set(configId, { ...attempts, hasRun: true });
  }

  attemptsOf(configId: string): LaunchOutcomeCounts {
    return this.#attempts.get(configId) ?? NO_ATTEMPTS;
  }

  /**
   * Returns the remaining backoff in ms, or 0. It is rounded down, so it is 0 once a timer of that length has fired.
   */
  leftMs(configId: string, monotonicMs: number): number {
    return Math.max(0, Math.floor((this.#launchBackoff.get(configId)?.until ?? 0) - monotonicMs));
  }

  reset(): void {
    this.#launchBackoff.clear();
    this.#attempts.clear();
  }
}
