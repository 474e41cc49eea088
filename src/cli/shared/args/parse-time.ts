/** Parses times such as `in 2h`, `sat 02:00` and `2026-12-01 14:00`. The local time zone is the default. */

import { isRejection, type Rejection, reject } from '../../../base/rejection.js';
import { parseDuration } from '../../../base/text/duration.js';

const DAYS = ['sun', 'mon', 'tue', 'wed', 'thu', 'fri', 'sat'] as const;
export const TIME_FORMAT_EXAMPLES =
  'now, in 2h, 14:00, tomorrow 02:00, sat 02:00, 2026-12-01 14:00, 2026-12-01T14:00:00Z';

/** Upper limit for times. Masters use 64-bit nanoseconds, so a later time would overflow into the past. */
const LAST_MS = Date.UTC(2262, 0);

const CLOCK = /^(?:(?<day>today|tomorrow|yesterday|[a-z]{3})[a-z]* +)?(?<h>\d{1,2}):(?<m>\d\d)(?::(?<s>\d\d))?$/;
const DATE =
  /^(?<date>\d{4}-\d\d-\d\d)(?:[t ]+(?<h>\d{1,2}):(?<m>\d\d)(?::(?<s>\d\d))?(?:\.\d+)?)? *(?<zone>z|utc|[+-]\d\d:?\d\d)?$/;

/** Parses a time into Unix milliseconds. A time of day means its next occurrence. */
export function parseTimeExpression(written: string, nowMs: number): number | Rejection {
  const ms = readTimeExpression(written, nowMs);
  return isRejection(ms) || ms < LAST_MS
    ? ms
    : reject('invalid', `"${written}" is too far in the future: the latest supported year is 2261`);
}

/** Parses a time such as `03:12`, `yesterday 23:00` or `2h ago`. A time of day means its last occurrence. */
export function parsePastTime(written: string, nowMs: number): number | Rejection {
  const text = written.trim().toLowerCase();
  const duration = text === 'now' ? 0 : parseDuration(text.replace(/ +ago$/, ''));
  if (!isRejection(duration)) return Math.max(0, nowMs - duration);
  const [clock, date] = [CLOCK.exec(text)?.groups, DATE.exec(text)?.groups];
  const ms = clock === undefined ? date && dateTime(date) : clockTime(clock, nowMs, -1);
  if (ms === undefined)
    return reject(
      'invalid',
      `invalid time "${written}": use a form such as 2h, 03:12, yesterday 23:00, sat 02:00, 2026-12-01 14:00`,
    );
  return ms <= nowMs ? ms : reject('invalid', `"${written}" is in the future`);
}

/**
 * Rewrites a time limit in Slurm's notation, such as `1:30:00`, `2-12` or `2-12:30:00`, as a duration with units. Other text
 * is returned unchanged. That includes `1:30`, which could mean minutes or hours.
 */
export async function normalizeTimeLimit(written: string): Promise<string> {
  const [, days, hours, minutes, seconds] = /^(?:(\d+)-)?(\d+)(?::([0-5]\d))?(?::([0-5]\d))?$/.exec(written) ?? [];
  return (days ?? seconds) === undefined ? written : `${days ?? 0}d${hours}h${minutes ?? 0}m${seconds ?? 0}s`;
}

function readTimeExpression(written: string, nowMs: number): number | Rejection {
  const text = written.trim().toLowerCase();
  if (text === 'now') return nowMs;
  const duration = parseDuration(text.replace(/^in +/, ''));
  if (!isRejection(duration)) return nowMs + duration;
  const clock = CLOCK.exec(text)?.groups;
  const date = DATE.exec(text)?.groups;
  const ms = clock !== undefined ? clockTime(clock, nowMs) : date !== undefined ? dateTime(date) : undefined;
  return ms ?? reject('invalid', `invalid time "${written}": use a form such as ${TIME_FORMAT_EXAMPLES}`);
}

type Parts = Readonly<Record<string, string | undefined>>;

function clockTime({ day, h, m, s }: Parts, nowMs: number, direction: 1 | -1 = 1): number | undefined {
  const [hours, minutes, seconds] = [Number(h), Number(m), Number(s ?? 0)];
  if (hours > 23 || minutes > 59 || seconds > 59) return undefined;
  const now = new Date(nowMs);
  const on = (days: number) =>
    new Date(now.getFullYear(), now.getMonth(), now.getDate() + days, hours, minutes, seconds).getTime();
  if (day === 'today') return on(0);
  if (day === (direction === 1 ? 'tomorrow' : 'yesterday')) return on(direction);
  const nearest = (days: number, period: number) =>
    on((on(days) - nowMs) * direction >= 0 ? days : days + period * direction);
  if (day === undefined) return nearest(0, 1);
  const wanted = DAYS.indexOf(day as (typeof DAYS)[number]);
  if (wanted < 0) return undefined;
  return nearest(wanted - now.getDay(), DAYS.length);
}

function dateTime({ date = '', h = '0', m = '00', s = '00', zone }: Parts): number | undefined {
  const [year = 0, month = 0, day = 0] = date.split('-').map(Number);
  const fields = [year, month - 1, day, Number(h), Number(m), Number(s)] as const;
  const isReal = month >= 1 && month <= 12 && day >= 1 && day <= new Date(Date.UTC(year, month, 0)).getUTCDate();
  if (!isReal || Number(h) > 23 || Number(m) > 59 || Number(s) > 59) return undefined;
  return zone === undefined ? new Date(...fields).getTime() : Date.UTC(...fields) - zoneMs(zone);
}

function zoneMs(zone: string): number {
  const [, sign = '', hours = 0, minutes = 0] = /^([+-])(\d\d):?(\d\d)$/.exec(zone) ?? [];
  return (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000;
}
