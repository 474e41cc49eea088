/**
 * Computes when a schedule is next due. Around daylight saving changes, a fixed time such as `30 2,4 * * *` runs at the
 * end of the gap if it is skipped, and only once if it occurs twice. Patterns with `*`, steps or ranges follow the wall
 * clock.
 */
import { Cron } from 'croner';
import { parseUtcOffset } from '../../../base/text/utc-offset.js';
import type { Schedule } from '../job-spec.js';
import { mustMatchBothDayFields } from './cron-dialect.js';
import { describeInvalidPattern, hasInvalidYear, toCroner } from './cron-syntax.js';

export type CronSpec = Pick<Schedule, 'cron' | 'dialect' | 'start' | 'timezone'>;

/**
 * LRU cache of parsed patterns, keyed by time zone, dialect and text. At about 100 kB each, they are too large to keep
 * per job.
 */
const patterns = new Map<string, Cron>();
/** Pattern cache size. Small enough that evicted patterns are still in V8's young generation and are freed promptly. */
const MAX_PATTERNS = 16;
/** Cache of valid time zone names. Validating one costs as much as computing a due time. */
const zones = new Set<string>();
const MAX_CACHED_ZONES = 1_000;
const TIMES_WRITTEN_OUT = /^\s*[\d,]+\s+[\d,]+\s/;

/**
 * Returns the first due time after `after` in Unix ms, or undefined if there is none. The schedule must have passed
 * `validateSchedule`.
 */
export function nextDue(when: CronSpec, after: number): number | undefined {
  const from = when.start === undefined ? after : Math.max(after, Date.parse(when.start) - 1);
  return patternOf(when).nextRun(new Date(from))?.getTime();
}

/** Returns an error if the schedule is invalid or never due after `after`; otherwise undefined. */
export function validateSchedule(
  when: CronSpec,
  after: number,
): { readonly key: 'cron' | 'timezone'; readonly message: string } | undefined {
  const { cron, timezone } = when;
  if (!isTimezone(timezone))
    return {
      key: 'timezone',
      message: `unknown time zone "${timezone}": use a name such as "Europe/Berlin", or an offset such as "GMT+2"`,
    };
  if (hasInvalidYear(when)) return { key: 'cron', message: describeInvalidPattern(when) };
  try {
    return nextDue(when, after) === undefined
      ? { key: 'cron', message: `"${cron}" matches no future time` }
      : undefined;
  } catch {
    return { key: 'cron', message: describeInvalidPattern(when) };
  }
}

function patternOf(when: CronSpec): Cron {
  const key = `${when.timezone} ${when.dialect} ${when.cron}`;
  const pattern = patterns.get(key) ?? parsePattern(when);
  patterns.delete(key);
  patterns.set(key, pattern);
  const [oldest = ''] = patterns.keys();
  if (patterns.size > MAX_PATTERNS) patterns.delete(oldest);
  return pattern;
}

function parsePattern(when: CronSpec): Cron {
  const { cron, timezone } = when;
  const { mode, pattern } = toCroner(cron);
  const utcOffset = parseUtcOffset(timezone);
  return new Cron(pattern, {
    ...(utcOffset === undefined ? { timezone } : { utcOffset }),
    mode,
    domAndDow: mustMatchBothDayFields(when),
    fixedTimeRule: TIMES_WRITTEN_OUT.test(cron) ? 'no-wildcard' : 'single-value',
    paused: true,
  });
}

function isTimezone(name: string): boolean {
  if (zones.has(name) || parseUtcOffset(name) !== undefined) return true;
  try {
    new Intl.DateTimeFormat('en', { timeZone: name }).format();
  } catch {
    return false;
  }
  if (name.trim() !== '' && zones.size < MAX_CACHED_ZONES) zones.add(name);
  return name.trim() !== '';
}
