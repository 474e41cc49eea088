/**
 * Stores a container's lifetime usage in at most 120 points. When it is full, adjacent points are merged and the span
 * of each point doubles.
 */
import type { UsageReading } from '../oversubscription/gauges.js';

/** The usage since the previous point. */
export interface UsagePoint {
  /** Sample time, in Unix seconds. */
  readonly at: number;
  /** Average number of cores used. Undefined for the first point. */
  readonly cpus: number | undefined;
  /** Peak sampled memory. Undefined without memory accounting. */
  readonly memBytes: number | undefined;
  readonly workingSetBytes?: number | undefined;
}

interface Reading extends UsageReading {
  readonly at: number;
}

const MAX_POINTS = 120;
const FIRST_SPAN_SECS = 2;
/** Maximum interval between samples, to catch memory peaks within a long span. */
const MAX_SAMPLE_INTERVAL_SECS = 10;

export class UsageTimeSeries {
  /** The first reading, followed by the last reading of each span. */
  #readings: Reading[] = [];
  #spanSecs = FIRST_SPAN_SECS;

  get #intervalSecs(): number {
    return Math.min(this.#spanSecs, MAX_SAMPLE_INTERVAL_SECS);
  }

  isDue(now: number): boolean {
    const last = this.#readings.at(-1);
    return last === undefined || Math.abs(now - last.at) >= this.#intervalSecs;
  }

  add(reading: Reading): void {
    // If the clock was set back, shifts the stored readings back too, so that they stay in chronological order.
    const step = reading.at - (this.#readings.at(-1)?.at ?? reading.at);
    if (step < 0) this.#readings = this.#readings.map((one) => ({ ...one, at: one.at + step - this.#intervalSecs }));
    const [before, last] = this.#readings.slice(-2);
    const isSameSpan = before !== undefined && last !== undefined && reading.at <= before.at + this.#spanSecs;
    if (isSameSpan) this.#readings[this.#readings.length - 1] = joined(last, reading);
    else this.#readings.push(reading);
    if (this.#readings.length > MAX_POINTS) this.#halve();
  }

  /** The usage samples, oldest first. */
  get points(): readonly UsagePoint[] {
    return this.#readings.map(({ at, cpuSecs, memBytes, workingSetBytes }, index) => {
      const before = this.#readings[index - 1];
      const cpus = before === undefined ? undefined : Math.max(0, (cpuSecs - before.cpuSecs) / (at - before.at));
      return { at, cpus, memBytes, workingSetBytes };
    });
  }

  #halve(): void {
    const [first, ...spans] = this.#readings;
    const pairs = spans.flatMap((reading, index) => {
      const next = spans[index + 1];
      if (index % 2 === 1) return [];
      return next === undefined ? [reading] : [joined(reading, next)];
    });
    this.#readings = first === undefined ? [] : [first, ...pairs];
    this.#spanSecs *= 2;
  }
}

/** Merges two readings into the later CPU counter and the higher memory value. */
function joined(earlier: Reading, later: Reading): Reading {
  const memBytes = later.memBytes === undefined ? undefined : Math.max(earlier.memBytes ?? 0, later.memBytes);
  const workingSetBytes = later.workingSetBytes && Math.max(earlier.workingSetBytes ?? 0, later.workingSetBytes);
  return { ...later, memBytes, workingSetBytes };
}
