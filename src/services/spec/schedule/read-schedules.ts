/** Validates the schedules of a job, and converts ISO 8601 intervals to cron patterns. */
import { isRejection } from '../../../base/rejection.js';
import type { Schedule } from '../job-spec.js';
import { SpecErrors } from '../spec-errors.js';
import { isInterval, isoIntervalToCron } from './iso-interval.js';
import { nextDue, validateSchedule } from './next-due.js';

/**
 * Validates schedules and converts intervals to cron patterns. A pattern already in `stored` remains valid after its
 * last due time.
 */
export function readSchedules(
  schedules: readonly Schedule[],
  now: number,
  stored: readonly Schedule[] = [],
): readonly Schedule[] | SpecErrors {
  const read: Schedule[] = [];
  for (const [i, schedule] of schedules.entries()) {
    const invalid = (key: string, why: string) => new SpecErrors('rule', [{ at: ['schedules', i, key], why }]);
    const when = isInterval(schedule.cron) ? isoIntervalToCron(schedule, now) : schedule;
    if (isRejection(when)) return invalid('cron', when.message);
    const error = validateSchedule(when, stored.some(({ cron }) => cron === when.cron) ? 0 : now);
    if (error !== undefined) return invalid(error.key, error.message);
    const { start, ...plain } = { ...schedule, cron: when.cron };
    // Chronos advances the start after each run. A new start that delays nothing must not make a repeated import differ.
    const keepsStart =
      start !== undefined &&
      (stored.some((one) => one.start === start) || Date.parse(start) > (nextDue(plain, now) ?? 0));
    read.push(keepsStart ? { ...plain, start } : plain);
  }
  return read;
}
