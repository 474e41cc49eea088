/** Many durations in little memory, for their quantiles: each is known to within 2 %, the longest exactly. */
const GROWTH = 1.02;
const SHORTEST_MS = 0.01;

/** undefined: there are none. */
export type Quantiles = Readonly<Record<'p50Ms' | 'p99Ms' | 'longestMs', number | undefined>>;

/** Of what had not come to its end when the run did, and is in no quantile. */
export interface Outstanding {
  readonly count: number;
  readonly longestMs: number | undefined;
}

export class Durations {
  readonly #counts: number[] = [];
  #count = 0;
  #longestMs = 0;

  get count(): number {
    return this.#count;
  }

  add(ms: number): void {
    const place = Math.max(0, Math.ceil(Math.log(ms / SHORTEST_MS) / Math.log(GROWTH)));
    this.#counts[place] = (this.#counts[place] ?? 0) + 1;
    this.#count += 1;
    this.#longestMs = Math.max(this.#longestMs, ms);
  }

  outstanding(): Outstanding {
    return { count: this.#count, longestMs: this.quantile(1) };
  }

  quantiles(): Quantiles {
    return { p50Ms: this.quantile(0.5), p99Ms: this.quantile(0.99), longestMs: this.quantile(1) };
  }

  /** What at least `part` of them do not exceed, ms; undefined: there are none. */
  quantile(part: number): number | undefined {
    let missing = Math.max(1, Math.ceil(part * this.#count));
    for (const [place, count = 0] of this.#counts.entries()) {
      missing -= count;
      if (missing <= 0) return Math.min(SHORTEST_MS * GROWTH ** place, this.#longestMs);
    }
    return undefined;
  }
}
