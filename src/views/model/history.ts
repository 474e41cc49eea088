/**
 * Records recent cluster activity: time series with one point per 5 s, and rates derived from the master's counters. A
 * new leader restarts its counters at zero, so its first sample becomes the new baseline. Uses master time. Pure.
 */
import type * as api from '../../wire/gen/mesoctl-api.js';
import type { Amounts } from '../fields/amounts.js';
import type { ClusterHistory, ClusterTotals } from './cluster-model.js';

const SAMPLE_SECONDS = 5;
const MAX_POINTS = 120;
const WINDOW_SECONDS = 300;

interface CountSample {
  readonly time: number;
  readonly launched: number;
  readonly sent: number;
  readonly finished: number;
  readonly failed: number;
  readonly lost: number;
  readonly accepted: number;
  readonly declined: number;
}

type Series = keyof Amounts | 'launchesPerSecond' | 'offersPerSecond';
const NO_SERIES: Readonly<Record<Series, readonly number[]>> = {
  cpus: [],
  mem_mb: [],
  disk_mb: [],
  gpus: [],
  launchesPerSecond: [],
  offersPerSecond: [],
};

export class HistoryRecorder {
  /** Counter samples, oldest first, at most one per second. Covers the last 5 minutes plus one earlier sample. */
  readonly #counts: CountSample[] = [];
  #series = NO_SERIES;
  #sampledAt: number | undefined;

  onCounts(counts: api.Counts, time: number): void {
    const sample = sampleOf(counts, time);
    const last = this.#counts.at(-1);
    if (last !== undefined && (sample.sent < last.sent || sample.launched < last.launched)) this.#counts.length = 0;
    else if (last !== undefined && time - last.time < 0.5 && this.#counts.length > 1) this.#counts.pop();
    this.#counts.push(sample);
    while ((this.#counts[1]?.time ?? time) <= time - WINDOW_SECONDS) this.#counts.shift();
  }

  /** Appends a point to each series if one is due, and returns whether it did. Gaps are not backfilled. */
  maybeSample(totals: ClusterTotals, now: number): boolean {
    const { total, allocated } = totals;
    if (this.#sampledAt !== undefined && now < this.#sampledAt + SAMPLE_SECONDS) return false;
    this.#sampledAt = Math.floor(now / SAMPLE_SECONDS) * SAMPLE_SECONDS;
    const { launchesPerSecond, offersPerSecond } = this.#rates(now);
    this.#series = {
      cpus: withPoint(this.#series.cpus, part(allocated.cpus, total.cpus)),
      mem_mb: withPoint(this.#series.mem_mb, part(allocated.mem_mb, total.mem_mb)),
      disk_mb: withPoint(this.#series.disk_mb, part(allocated.disk_mb, total.disk_mb)),
      gpus: withPoint(this.#series.gpus, part(allocated.gpus, total.gpus)),
      launchesPerSecond: withPoint(this.#series.launchesPerSecond, launchesPerSecond),
      offersPerSecond: withPoint(this.#series.offersPerSecond, offersPerSecond),
    };
    return true;
  }

  toHistory(now: number): ClusterHistory {
    return { ...this.#series, last5Minutes: this.#last5Minutes(now), now: this.#rates(now) };
  }

  #last5Minutes(now: number): ClusterHistory['last5Minutes'] {
    const newest = this.#counts.at(-1);
    const base = this.#baseOf(now - WINDOW_SECONDS);
    const since = (name: 'finished' | 'failed' | 'lost' | 'accepted' | 'declined') =>
      newest === undefined || base === undefined ? 0 : newest[name] - base[name];
    return {
      seconds: base === undefined ? 0 : Math.max(0, Math.min(WINDOW_SECONDS, Math.floor(now - base.time))),
      finished: since('finished'),
      failed: since('failed'),
      lost: since('lost'),
      accepted: since('accepted'),
      declined: since('declined'),
    };
  }

  /** Returns rates over the last 5 s. The master sends only changed counters, so time without a sample is idle time. */
  #rates(now: number): ClusterHistory['now'] {
    const newest = this.#counts.at(-1);
    const base = this.#baseOf(now - SAMPLE_SECONDS);
    if (newest === undefined || base === undefined) return { launchesPerSecond: 0, offersPerSecond: 0 };
    const seconds = Math.max(newest.time, Math.min(now, base.time + SAMPLE_SECONDS)) - base.time;
    if (seconds <= 0) return { launchesPerSecond: 0, offersPerSecond: 0 };
    return {
      launchesPerSecond: (newest.launched - base.launched) / seconds,
      offersPerSecond: (newest.sent - base.sent) / seconds,
    };
  }

  /** Returns the newest sample at or before `time`, or the oldest sample if there is none that early. */
  #baseOf(time: number): CountSample | undefined {
    for (let i = this.#counts.length - 1; i > 0; i--) {
      const sample = this.#counts[i];
      if (sample !== undefined && sample.time <= time) return sample;
    }
    return this.#counts[0];
  }
}

function sampleOf(counts: api.Counts, time: number): CountSample {
  return {
    time,
    launched: Number(counts.tasks_launched ?? 0),
    sent: Number(counts.offers_sent ?? 0),
    finished: Number(counts.tasks_finished ?? 0),
    failed: Number(counts.tasks_failed ?? 0) + Number(counts.tasks_error ?? 0),
    lost: Number(counts.tasks_lost ?? 0),
    accepted: Number(counts.offers_accepted ?? 0),
    declined: Number(counts.offers_declined ?? 0),
  };
}

function part(of: number, whole: number): number {
  return whole > 0 ? of / whole : 0;
}

function withPoint(series: readonly number[], point: number): readonly number[] {
  return [...series.slice(series.length >= MAX_POINTS ? 1 : 0), point];
}
