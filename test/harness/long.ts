/** The settings of `npm run test:long`, which runs the same test files with larger counts and durations. */
import { isRejection } from '../../src/base/rejection.js';
import { parseDuration } from '../../src/base/text/duration.js';

export const isLong = process.env.MESOCTL_TEST_LONG === '1';

/** Returns how long a soak test runs, in ms: the value of `--duration`, or `fallback`, such as "20m". */
export function soakDurationMs(fallback: string): number {
  const durationMs = parseDuration(process.env.MESOCTL_TEST_DURATION ?? fallback);
  if (isRejection(durationMs)) throw new Error(`Invalid --duration: ${durationMs.message}`);
  return durationMs;
}
