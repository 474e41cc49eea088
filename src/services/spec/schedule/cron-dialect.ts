/**
 * How a pattern that restricts both the day of the month and the day of the week is read. Pure.
 *
 * - `metronome`: a day must match both fields.
 * - `vixie`: a day must match either field, or both if one of them starts with `*`.
 * - No dialect: a day must match either field. Schedules that earlier releases stored have none.
 */
import type { CronDialect, Schedule } from '../job-spec.js';

type Pattern = Pick<Schedule, 'cron' | 'dialect'>;

export function splitFields(cron: string): readonly string[] {
  return cron.trim().split(/\s+/);
}

function dayFieldsOf(cron: string): readonly string[] {
  const [, , dayOfMonth = '*', , dayOfWeek = '*'] = splitFields(cron);
  return [dayOfMonth, dayOfWeek];
}

function restrictsBothDays(cron: string): boolean {
  return dayFieldsOf(cron).every((field) => field !== '*' && field !== '?');
}

export function mustMatchBothDayFields({ cron, dialect }: Pattern): boolean {
  if (dialect === undefined || !restrictsBothDays(cron)) return false;
  return dialect === 'metronome' || dayFieldsOf(cron).some((field) => field.startsWith('*'));
}

/** Whether Metronome and Vixie cron run the pattern on different days. */
export function differsBetweenDialects(cron: string): boolean {
  return restrictsBothDays(cron) && !mustMatchBothDayFields({ cron, dialect: 'vixie' });
}

/** Returns the dialect to store, or undefined if it has no effect, so that equivalent definitions compare as equal. */
export function dialectToStore(cron: string, dialect: CronDialect): CronDialect | undefined {
  const hasYear = splitFields(cron).length === 6;
  return mustMatchBothDayFields({ cron, dialect }) || (dialect === 'metronome' && hasYear) ? dialect : undefined;
}

/** Whether `cron` has the same day fields as `before`, and their meaning depends on the dialect. */
export function keepsAmbiguousDayFields(cron: string, before: Pattern): boolean {
  return restrictsBothDays(cron) && dayFieldsOf(cron).join(' ') === dayFieldsOf(before.cron).join(' ');
}
