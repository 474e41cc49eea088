/** Converts Mesos durations to ms. */
import type * as mesos from '../../../../wire/gen/mesos.js';

const NANOSECONDS_PER_MS = 1_000_000;

/** Returns the duration in ms, clamped to 0, or undefined if there is none. */
export function durationMs(duration: mesos.DurationInfo | undefined): number | undefined {
  return duration === undefined ? undefined : Math.max(0, Number(duration.nanoseconds) / NANOSECONDS_PER_MS);
}
