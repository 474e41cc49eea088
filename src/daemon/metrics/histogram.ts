/**
 * A duration histogram with fixed buckets, cumulative since startup. Prometheus can aggregate it across processes and
 * time ranges.
 */
const BOUNDS_SECONDS = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300] as const;

export class Histogram {
  readonly #counts = new Array<number>(BOUNDS_SECONDS.length).fill(0);
  #sum = 0;
  #count = 0;

  get sum(): number {
    return this.#sum;
  }

  get count(): number {
    return this.#count;
  }

  add(seconds: number): void {
    this.#sum += seconds;
    this.#count += 1;
    const index = BOUNDS_SECONDS.findIndex((bound) => seconds <= bound);
    if (index >= 0) this.#counts[index] = (this.#counts[index] ?? 0) + 1;
  }

  /** Yields each bucket's upper bound in seconds with its cumulative count. The last bound is infinity. */
  *buckets(): Generator<readonly [bound: number, count: number], void> {
    let count = 0;
    for (const [index, bound] of BOUNDS_SECONDS.entries()) {
      count += this.#counts[index] ?? 0;
      yield [bound, count];
    }
    yield [Number.POSITIVE_INFINITY, this.#count];
  }
}
