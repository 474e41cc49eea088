/** Formats the due times of jobs. Pure. */
import { parseUtcOffset } from '../../../base/text/utc-offset.js';
import type { Schedule } from '../../spec/job-spec.js';

/**
 * Formats a due time as `2027-01-01 03:00:00 +01:00`. Uses the time zone of the job's first enabled schedule, or else
 * of its first schedule, so that the result matches the cron pattern. The default is UTC.
 */
export function dueTimeText(unixMs: number, schedules: readonly Schedule[]): string {
  const { timezone: timeZone = 'UTC' } = schedules.find(({ enabled }) => enabled) ?? schedules[0] ?? {};
  const offset = parseUtcOffset(timeZone) ?? zoneOffsetAt(unixMs, timeZone);
  const local = new Date(unixMs + offset * 60_000).toISOString();
  const hoursAndMinutes = new Date(Math.abs(offset) * 60_000).toISOString().slice(11, 16);
  return `${local.slice(0, 10)} ${local.slice(11, 19)} ${offset < 0 ? '-' : '+'}${hoursAndMinutes}`;
}

/** Returns the offset of `timeZone` at the given time, in minutes east of UTC. */
function zoneOffsetAt(unixMs: number, timeZone: string): number {
  try {
    const format = new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
    return parseUtcOffset(format.formatToParts(unixMs).find(({ type }) => type === 'timeZoneName')?.value ?? '') ?? 0;
  } catch {
    // The scheduler may have a newer time zone database than this client. The time is then shown in UTC.
    return 0;
  }
}
