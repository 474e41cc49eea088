/**
 * Converts Chronos-style unbounded ISO 8601 intervals, `R/START/PERIOD`, to cron patterns where an equivalent exists.
 */
import { type Rejection, reject } from '../../../base/rejection.js';
import { type CronSpec, nextDue, validateSchedule } from './next-due.js';

const INTERVAL = /^R(\d*)\/([^/]*)\/([^/]*)$/i;
const START = /^(\d{4}-\d{2}-\d{2}T\d{2}:\d{2})(?::00(?:\.0+)?)?(Z?)$/i;
const PERIOD = /^P(?:(\d+)([YMWD])|T(\d+)([HM]))$/i;
const LAST_DAY_OF_ALL_MONTHS = 28;

export function isInterval(text: string): boolean {
  return /^\s*R\d*\//i.test(text);
}

/**
 * Converts an interval to a cron pattern. START is in the schedule's time zone unless it ends in Z. Patterns take
 * effect immediately, so START may not be later than the first match after `now`.
 */
export function isoIntervalToCron({ cron, timezone }: CronSpec, now: number): CronSpec | Rejection {
  const [, times, start = '', period = ''] = INTERVAL.exec(cron.trim()) ?? [];
  const [, clock, zulu] = START.exec(start) ?? [];
  const [, days, unitOfDays, hours, unitOfHours] = PERIOD.exec(period) ?? [];
  if (clock === undefined || (days ?? hours) === undefined)
    return refuse(cron, 'write R/2026-01-02T03:04:00Z/P1D, or a cron pattern');
  if (times !== '') return refuse(cron, 'a limited number of repetitions is not supported; remove the number after R');
  if (timezone !== 'UTC' && (zulu !== '' || hours !== undefined))
    return refuse(cron, `the interval does not follow local time in ${timezone}; set the time zone to UTC`);
  const at = new Date(`${clock}:00Z`);
  if (Number.isNaN(at.getTime())) return refuse(cron, 'the start time is invalid');
  const pattern = periodToCron(at, Number(days ?? hours), `${unitOfDays ?? `T${unitOfHours}`}`.toUpperCase());
  if (pattern === undefined) return refuse(cron, 'the period has no equivalent cron pattern');
  const when = { cron: pattern, timezone };
  const beginsAt =
    validateSchedule(when, now) === undefined ? nextDue({ cron: `${clock}:00`, timezone }, now) : undefined;
  if (beginsAt !== undefined && beginsAt > (nextDue(when, now) ?? 0))
    return refuse(cron, 'the start time is more than one period in the future; create the job later');
  return when;
}

/** Returns the pattern that repeats the UTC fields of `at`. `unit` is an ISO 8601 designator, with T before H and M(inutes). */
export function periodToCron(at: Date, count: number, unit: string): string | undefined {
  const [minute, hour, day, month] = [at.getUTCMinutes(), at.getUTCHours(), at.getUTCDate(), at.getUTCMonth() + 1];
  const isInAllMonths = day <= LAST_DAY_OF_ALL_MONTHS;
  switch (unit) {
    case 'TM':
      return count > 0 && 60 % count === 0 ? `${every(minute, count, 60)} * * * *` : undefined;
    case 'TH':
      return count > 0 && 24 % count === 0 ? `${minute} ${every(hour, count, 24)} * * *` : undefined;
    case 'D':
      if (count === 7) return `${minute} ${hour} * * ${at.getUTCDay()}`;
      return count === 1 ? `${minute} ${hour} * * *` : undefined;
    case 'W':
      return count === 1 ? `${minute} ${hour} * * ${at.getUTCDay()}` : undefined;
    case 'M':
      return count === 1 && isInAllMonths ? `${minute} ${hour} ${day} * *` : undefined;
    case 'Y':
      return count === 1 && isInAllMonths ? `${minute} ${hour} ${day} ${month} *` : undefined;
    default:
      return undefined;
  }
}

/** Returns a cron field that matches `first` and every `step` before and after it. */
function every(first: number, step: number, end: number): string {
  if (step === 1) return '*';
  const values: number[] = [];
  for (let value = first % step; value < end; value += step) values.push(value);
  return values.join(',');
}

function refuse(text: string, why: string): Rejection {
  return reject('invalid', `unsupported schedule "${text}": ${why}`);
}
