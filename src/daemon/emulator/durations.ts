/** A compact histogram of durations. Quantiles are accurate to 2%, and the maximum is exact. */
const GROWTH = 1.02;
const SHORTEST_MS = 0.01;

/** Median, 99th percentile and maximum. Each is undefined if there are no samples. */
export type Quantiles = Readonly<Record<'p50Ms' | 'p99Ms' | 'longestMs', number | undefined>>;

/** Operations that were unfinished at the end of the run and are therefore missing from the quantiles. */
export interface UnfinishedDurations {
  readonly count: number;
  readonly longestMs: number | undefined;
}

export class DurationHistogram {
  readonly #counts: number[] = [];
  #count = 0;
  #longestMs = 0;

  get count(): number {
    return this.#count;
  }

  add(ms: number): void {
    const bucket = Math.max(0, Math.ceil(Math.log(ms / SHORTEST_MS) / Math.log(GROWTH)));
    this.#counts[bucket] = (this.#counts[bucket] ?? 0) + 1;
    this.#count += 1;
    this.#longestMs = Math.max(this.#longestMs, ms);
  }

  outstanding(): UnfinishedDurations {
    return { count: this.#count, longestMs: this.quantile(1) };
  }

  quantiles(): Quantiles {
    return { p50Ms: this.quantile(0.5), p99Ms: this.quantile(0.99), longestMs: this.quantile(1) };
  }

  /** Returns the quantile `part` (0 to 1) in ms, or undefined if there are no samples. */
  quantile(part: number): number | undefined {
    let missing = Math.max(1, Math.ceil(part * this.#count));
    for (const [bucket, count = 0] of this.#counts.entries()) {
      missing -= count;
      if (missing <= 0) return Math.min(SHORTEST_MS * GROWTH ** bucket, this.#longestMs);
    }
    return undefined;
  }
}
