/** Caches a value for a multiple of the time that it took to compute, so that its share of the CPU stays small. */

const REST_FACTOR = 300;
const MAX_AGE_MS = 300_000;

export class PacedCache<Value> {
  #last: { readonly value: Value; readonly untilMs: number } | undefined;

  constructor(private readonly compute: () => Promise<Value>) {}

  async get(): Promise<Value> {
    const startMs = performance.now();
    if (this.#last !== undefined && startMs < this.#last.untilMs) return this.#last.value;
    const value = await this.compute();
    // The first computation is slow only because its code and caches are cold.
    const tookMs = this.#last === undefined ? 0 : performance.now() - startMs;
    this.#last = { value, untilMs: startMs + Math.min(MAX_AGE_MS, REST_FACTOR * tookMs) };
    return value;
  }
}
