/**
 * A Mesos-style timer metric: the last duration and its distribution over a sliding window (`X_ms`, `X_ms/p99`, ...).
 * See docs/reference/protocol.md#metrics.
 *
 * The window advances in twelfths. Values go into buckets that are 2% wide, which gives constant-time recording,
 * limited memory and a quantile error of at most 1%.
 */
import type { Clock } from '../../base/clock.js';
import { systemClock } from '../../base/system/clock.js';
import { Histogram } from './histogram.js';

const QUANTILES: readonly (readonly [string, number])[] = [
  ['p50', 0.5],
  ['p90', 0.9],
  ['p95', 0.95],
  ['p99', 0.99],
  ['p999', 0.999],
  ['p9999', 0.9999],
];

const HOUR_MS = 3_600_000;
const SLICES = 12;
const BUCKET_WIDTH = Math.log(1.02);
const MIN_MS = 0.001;

interface Slice {
  readonly number: number;
  readonly buckets: Map<number, number>;
  min: number;
  max: number;
}

export interface TimingOptions {
  readonly clock?: Clock | undefined;
  /** Length of the sliding window. Defaults to one hour. */
  readonly windowMs?: number | undefined;
}

export class TimingWindow {
  /** Histogram of all values since startup. */
  readonly histogram = new Histogram();
  readonly #name: string;
  readonly #clock: Clock;
  readonly #sliceMs: number;
  #slices: Slice[] = [];
  #last: number | undefined;

  /** `name` is the metric name without the `_ms` suffix. */
  constructor(name: string, { clock = systemClock, windowMs = HOUR_MS }: TimingOptions = {}) {
    this.#name = `${name}_ms`;
    this.#clock = clock;
    this.#sliceMs = windowMs / SLICES;
  }

  record(durationMs: number): void {
    this.#last = durationMs;
    this.histogram.add(durationMs / 1000);
    const slice = this.#currentSlice();
    slice.min = Math.min(slice.min, durationMs);
    slice.max = Math.max(slice.max, durationMs);
    const bucket = Math.round(Math.log(Math.max(durationMs, MIN_MS)) / BUCKET_WIDTH);
    slice.buckets.set(bucket, (slice.buckets.get(bucket) ?? 0) + 1);
  }

  /**
   * Adds the timer's metrics to `into`; before the first value, only a count of 0. Old values expire only when a new
   * one is recorded.
   */
  collect(into: Map<string, number>): void {
    const buckets = this.#buckets();
    const count = buckets.reduce((sum, [, values]) => sum + values, 0);
    into.set(`${this.#name}/count`, count);
    if (this.#last === undefined) return;
    into.set(this.#name, this.#last);
    const min = Math.min(...this.#slices.map((slice) => slice.min));
    const max = Math.max(...this.#slices.map((slice) => slice.max));
    into.set(`${this.#name}/min`, min);
    into.set(`${this.#name}/max`, max);
    for (const [label, part] of QUANTILES)
      into.set(`${this.#name}/${label}`, Math.min(max, Math.max(min, quantile(buckets, part * count))));
  }

  #currentSlice(): Slice {
    const number = Math.floor(this.#clock.now().monotonicMs / this.#sliceMs);
    const newest = this.#slices.at(-1);
    if (newest?.number === number) return newest;
    const slice = { number, buckets: new Map<number, number>(), min: Number.POSITIVE_INFINITY, max: 0 };
    this.#slices = [...this.#slices.filter((old) => old.number > number - SLICES), slice];
    return slice;
  }

  /** Returns the bucket counts of the whole window, in ascending order of duration. */
  #buckets(): readonly (readonly [bucket: number, values: number])[] {
    const sum = new Map<number, number>();
    for (const { buckets } of this.#slices)
      for (const [bucket, values] of buckets) sum.set(bucket, (sum.get(bucket) ?? 0) + values);
    return [...sum].sort(([a], [b]) => a - b);
  }
}

/** Returns the value at the one-based `rank`. */
function quantile(buckets: readonly (readonly [bucket: number, values: number])[], rank: number): number {
  let seen = 0;
  for (const [bucket, values] of buckets) {
    seen += values;
    if (seen >= rank) return Math.exp(bucket * BUCKET_WIDTH);
  }
  return Math.exp((buckets.at(-1)?.[0] ?? 0) * BUCKET_WIDTH);
}
