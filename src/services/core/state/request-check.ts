/** Feeds the comparison of two versions from the traffic store. It reads only the counts that may fail a release. */

import type { Instant } from '../../../base/clock.js';
import { VersionComparison } from '../../diagnosis/version-comparison.js';
import type { CheckedChange, FailedRequestCheck } from '../../records/request-checks.js';
import { addCounts, type RequestCounts } from '../../records/traffic.js';
import type { TrafficFilter, TrafficView } from '../model/traffic-store.js';

/** How far back the store's fine buckets reach. */
const HISTORY_MS = 300_000;
const NO_REQUESTS = { requests: 0, failures: 0 };

export class RequestCheck {
  readonly comparison: VersionComparison;
  /** When the canaries became ready, in monotonic ms. */
  canariesReadyAtMs: number | undefined;
  readonly #readOwn: (now: number) => RequestCounts;
  readonly #readOld: ((now: number) => RequestCounts) | undefined;

  constructor(
    traffic: TrafficView,
    readonly change: CheckedChange,
    now: number,
  ) {
    const { app, at, from, to } = change;
    const all = { app, judgesReleases: true } as const;
    const old = { ...all, configId: from };
    const baseline = traffic.total(old, at - HISTORY_MS, from === undefined ? at : now);
    const before = traffic.series(all, now, 'fine').filter((bucket) => bucket.at <= at);
    this.comparison = new VersionComparison(baseline, before);
    this.#readOwn = follow(traffic, { ...all, configId: to }, now);
    this.#readOld = from === undefined ? undefined : follow(traffic, old, now);
  }

  toStoredFailure(): FailedRequestCheck | undefined {
    const { evidence } = this.comparison;
    return evidence && { ...evidence, change: this.change };
  }

  update({ monotonicMs, unixMs }: Instant): void {
    this.comparison.observe(this.#readOwn(unixMs), this.#readOld?.(unixMs) ?? NO_REQUESTS, monotonicMs);
  }
}

/** Returns a function that reads the counts that have arrived since its previous call. */
function follow(traffic: TrafficView, filter: TrafficFilter, start: number): (now: number) => RequestCounts {
  let last = start;
  let seen = traffic.total(filter, start, start);
  return (now) => {
    // The bucket of the previous call may have grown since, so it is read again unless it has expired.
    const isRetained = now >= last && now - last < HISTORY_MS;
    const added = isRetained ? addCounts(traffic.total(filter, last, now), seen, -1) : traffic.total(filter, now, now);
    last = now;
    seen = traffic.total(filter, now, now);
    return added;
  };
}
