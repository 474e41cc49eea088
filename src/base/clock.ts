/** A point in time on both clocks. Cores receive it as an argument and never read a clock themselves. */
export interface Instant {
  /** Monotonic time in ms. Only differences are meaningful. */
  readonly monotonicMs: number;
  /** Wall-clock time in Unix ms, possibly fractional. Use it only for display and protocol timestamps. */
  readonly unixMs: number;
}

export interface Clock {
  now(): Instant;
}
