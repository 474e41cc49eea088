/** Request counts in a fixed number of time buckets, of which the newest overwrites the oldest. Times are in Unix ms. */

import { LATENCY_BOUNDS_MS, type RequestCounts } from '../../records/traffic.js';

/** A row has the number of its bucket, the five counts of `RequestCounts` and the latency buckets. */
const COLUMNS = 6 + LATENCY_BOUNDS_MS.length + 1;
const MAX_COUNT = 2 ** 32 - 1;

export class CountRing {
  readonly #cells: Uint32Array;

  constructor(
    private readonly bucketMs: number,
    private readonly buckets: number,
  ) {
    this.#cells = new Uint32Array(buckets * COLUMNS);
  }

  /** Adds up the buckets that overlap the time from `fromMs` to `toMs`, both inclusive. */
  static sum(rings: readonly CountRing[], fromMs: number, toMs: number): RequestCounts {
    const sums = new Array<number>(COLUMNS).fill(0);
    for (const ring of rings) {
      const last = Math.floor(toMs / ring.bucketMs);
      const first = Math.max(Math.floor(fromMs / ring.bucketMs), last - ring.buckets + 1);
      for (let bucket = first; bucket <= last; bucket++) {
        const row = (bucket % ring.buckets) * COLUMNS;
        if (ring.#cells[row] !== bucket) continue;
        for (let i = 1; i < COLUMNS; i++) sums[i] = (sums[i] ?? 0) + (ring.#cells[row + i] ?? 0);
      }
    }
    const [, requests = 0, failures = 0, gatewayErrors, abandoned, rejected, ...latency] = sums;
    return { requests, failures, gatewayErrors, abandoned, rejected, latency };
  }

  add(
    { abandoned = 0, failures, gatewayErrors = 0, latency, rejected = 0, requests }: RequestCounts,
    atMs: number,
  ): void {
    const cells = this.#cells;
    const bucket = Math.floor(atMs / this.bucketMs);
    let cell = (bucket % this.buckets) * COLUMNS;
    if (cells[cell] !== bucket) cells.fill(0, cell, cell + COLUMNS);
    cells[cell] = bucket;
    for (const count of [requests, failures, gatewayErrors, abandoned, rejected, ...latency]) {
      cell++;
      cells[cell] = Math.min((cells[cell] ?? 0) + count, MAX_COUNT);
    }
  }
}
