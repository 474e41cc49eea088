/**
 * When a schedule is due. Where the clock is put forward, a time that is skipped comes at the end of the gap; where it is put back, a time that
 * comes twice counts once. That holds for times written out, as in `30 2,4 * * *`; what repeats within the day, as `*`, steps and ranges say,
 * follows the clock on the wall.
 */
import { Cron } from 'croner';
import { type Rejection, reject } from '../../../base/rejection.js';
import type { Schedule } from '../job-spec.js';

export type When = Pick<Schedule, 'cron' | 'timezone'>;

/** Parsed patterns by zone and text, least recently used first. Each takes about 100 kB, so jobs must not have one each. */
const patterns = new Map<string, Cron>();
/** Few enough that evicted patterns are still in V8's young generation, where they are freed at once. */
const MAX_PATTERNS = 16;
/** Names of time zones that exist; asking takes as long as a due time. */
const zones = new Set<string>();
const MOST_ZONES = 1_000;
const TIMES_WRITTEN_OUT = /^\s*[\d,]+\s+[\d,]+\s/;

/** Unix ms, the first after `after`; undefined: never again. The schedule is one that `faultOf` has no fault in. */
export function nextDue(when: When, after: number): number | undefined {
  return patternOf(when).nextRun(new Date(after))?.getTime();
}

/** What keeps it from ever being due; undefined: nothing. */
export function faultOf(when: When, after: number): Rejection | undefined {
  const { cron, timezone } = when;
  if (!isTimezone(timezone))
    return reject('invalid', `"${timezone}" is no time zone: write one like "Europe/Berlin", or "UTC"`);
  try {
    if (nextDue(when, after) !== undefined) return undefined;
  } catch {
    return reject(
      'invalid',
      `"${cron}" is no schedule: write minute, hour, day of the month, month and day of the week, as in "0 2 * * *"`,
    );
  }
  return reject('invalid', `"${cron}" never comes`);
}

function patternOf(when: When): Cron {
  const { cron, timezone } = when;
  const key = `${timezone} ${cron}`;
  const fixedTimeRule = TIMES_WRITTEN_OUT.test(cron) ? 'no-wildcard' : 'single-value';
  const pattern = patterns.get(key) ?? new Cron(cron, { timezone, mode: '5-part', fixedTimeRule, paused: true });
  patterns.delete(key);
  patterns.set(key, pattern);
  const [oldest = ''] = patterns.keys();
  if (patterns.size > MAX_PATTERNS) patterns.delete(oldest);
  return pattern;
}

function isTimezone(name: string): boolean {
  if (zones.has(name)) return true;
  try {
    new Intl.DateTimeFormat('en', { timeZone: name }).format();
  } catch {
    return false;
  }
  if (name.trim() !== '' && zones.size < MOST_ZONES) zones.add(name);
  return name.trim() !== '';
}
