/** Computes when a job is next due, and how late its run may start. Pure. */

import type { JobSpec, Schedule } from '../job-spec.js';
import type { CronSpec } from './next-due.js';

export type NextDueTimeFn = (when: CronSpec, after: number) => number | undefined;

/**
 * A run may always start this long after its due time, because timers are imprecise and many jobs may be due at once.
 */
export const MIN_ALLOWED_LATENESS_MS = 60_000;

/** Returns the next due time across all enabled schedules, or undefined if there is none. */
export function nextJobDueTime({ schedules }: JobSpec, after: number, nextDue: NextDueTimeFn): number | undefined {
  const times = schedules.flatMap((schedule) => (schedule.enabled ? (nextDue(schedule, after) ?? []) : []));
  return times.length === 0 ? undefined : Math.min(...times);
}

/** Returns the maximum allowed delay between a run's due time and its start, in ms. */
export function maxLatenessMs({ startingDeadlineSeconds }: Schedule): number {
  return Math.max(MIN_ALLOWED_LATENESS_MS, startingDeadlineSeconds * 1000);
}
