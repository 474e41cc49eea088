/** Translates the extra syntax of cron-utils (Metronome's parser) for croner, and locates invalid fields. Pure. */
import { CronPattern } from 'croner';
import type { Schedule } from '../job-spec.js';
import { splitFields } from './cron-dialect.js';

const FIELDS = [
  { name: 'minute', last: 59, values: '0-59' },
  { name: 'hour', last: 23, values: '0-23' },
  { name: 'day-of-month', last: 31, values: '1-31, L, LW or a form like 15W' },
  { name: 'month', last: 12, values: '1-12 or JAN-DEC' },
  { name: 'day-of-week', last: 6, values: '0-7, SUN-SAT or a form like 1#2 or 5L' },
  { name: 'year', last: 2099, values: 'four-digit years' },
] as const;
const DAY_OF_WEEK = 4;
const YEAR = 5;
const WEEKDAYS = ['SUN', 'MON', 'TUE', 'WED', 'THU', 'FRI', 'SAT'];

/** Returns croner's seven fields, from second to year. Other text, such as `@daily`, is left to croner. */
export function toCroner(cron: string): { readonly pattern: string; readonly mode: '5-part' | '7-part' } {
  const fields = splitFields(cron);
  if (!hasCronFields(fields)) return { pattern: cron, mode: '5-part' };
  const translated = FIELDS.map((_, index) =>
    (fields[index] ?? '*')
      .split(',')
      .map((item) => translateItem(item, index))
      .join(','),
  );
  return { pattern: `0 ${translated.join(' ')}`, mode: '7-part' };
}

function hasCronFields({ length }: readonly string[]): boolean {
  return length === FIELDS.length || length === FIELDS.length - 1;
}

function translateItem(item: string, index: number): string {
  const [, start, step] = /^(\d*|\*)\/(\d+)$/.exec(item) ?? [];
  if (start === undefined) return index === DAY_OF_WEEK ? splitWrappingRange(item) : item;
  const last = FIELDS[index]?.last;
  if (start !== '' && start !== '*') return `${start}-${last}/${step}`;
  return index === YEAR ? `1970-${last}/${step}` : `*/${step}`;
}

/** Splits a weekday range that wraps around the week: `FRI-MON` becomes `5-7,0-1`. */
function splitWrappingRange(item: string): string {
  const ends = item.split('-').map((day) => (/^[0-7]$/.test(day) ? Number(day) : WEEKDAYS.indexOf(day.toUpperCase())));
  const [from = -1, to = -1] = ends;
  return ends.length === 2 && to >= 0 && from > to ? `${from}-7,0-${to}` : item;
}

/**
 * Whether the pattern has a sixth field that is not a year. Only Metronome's dialect also allows `*` there, because
 * six-field patterns from other tools often start with seconds.
 */
export function hasInvalidYear({ cron, dialect }: Pick<Schedule, 'cron' | 'dialect'>): boolean {
  const year = splitFields(cron)[YEAR];
  return year !== undefined && !(dialect === 'metronome' ? /^(\d{4}|[*/])/ : /^\d{4}/).test(year);
}

/** Explains a pattern that is known to be invalid. */
export function describeInvalidPattern(schedule: Pick<Schedule, 'cron' | 'dialect'>): string {
  const fields = splitFields(schedule.cron);
  const prefix = `invalid cron pattern "${schedule.cron}"`;
  const usage = 'write minute, hour, day of the month, month and day of the week, as in "0 2 * * *"';
  if (!hasCronFields(fields)) return `${prefix}: ${usage}`;
  if (hasInvalidYear(schedule))
    return `${prefix}: the year field "${fields[YEAR]}" is not a year. Seconds are not supported: ${usage}`;
  const index = fields.findIndex((text, at) => !isValidField(text, at));
  const field = FIELDS[index];
  if (field === undefined) return `${prefix}: ${usage}`;
  return `${prefix}: the ${field.name} field "${fields[index]}" is invalid. Use ${field.values}, in lists, ascending ranges or steps`;
}

function isValidField(text: string, index: number): boolean {
  try {
    new CronPattern(toCroner(FIELDS.map((_, at) => (at === index ? text : '*')).join(' ')).pattern);
    return true;
  } catch {
    return false;
  }
}
