/** Converts the ISO 8601 schedule of a Chronos job to the keys of a cron schedule. Pure. */
import { periodToCron } from '../../spec/schedule/iso-interval.js';
import { type CronSpec, nextDue, validateSchedule } from '../../spec/schedule/next-due.js';

const INTERVAL =
  /^R\/(?:(\d{4}-\d\d-\d\d)(?:T(\d\d:\d\d)(?::(\d\d)(?:\.\d+)?)?(?:Z|([+-]\d\d(?::?\d\d)?))?)?)?\/(P.+)$/;
const DURATION = /^P(?=.*\d)(?:(\d+)W)?(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d+)?)S)?)?$/;
const [MINUTE, HOUR, DAY] = [60, 3_600, 86_400];
/** The start of a schedule that has none: a Monday that is also the first day of a year. */
const DEFAULT_DATE = '2001-01-01';

/** Parses an ISO 8601 duration into seconds. Undefined if it is invalid, or has months or years. */
export function parseIsoDuration(text: string): number | undefined {
  const parts = DURATION.exec(text);
  if (parts === null) return undefined;
  return [7 * DAY, DAY, HOUR, MINUTE, 1].reduce((sum, unit, i) => sum + unit * Number(parts[i + 1] ?? 0), 0);
}

/** A schedule without an equivalent is returned as written, so that it can be printed and edited, but not deployed. */
export function convertChronosSchedule(text: string, zone: string | undefined, warn: (why: string) => void): CronSpec {
  const [, date, clock = '00:00', seconds = '00', offset, period = ''] = INTERVAL.exec(text) ?? [];
  // Chronos keeps the written date and time, and replaces their offset with `scheduleTimeZone`.
  const timezone = zone || (offset === undefined ? 'UTC' : `GMT${offset}`);
  const local = new Date(`${date ?? DEFAULT_DATE}T${clock}:00Z`);
  const cron = Number.isNaN(local.getTime()) ? undefined : cronOf(local, period);
  if (cron === undefined) {
    warn('no cron pattern is equivalent. Run "mesoctl app convert", and write a pattern into its output');
    return { cron: text, timezone };
  }
  if (seconds !== '00') warn('the seconds are dropped: runs start on the minute');
  if (date !== undefined) return { cron, timezone, start: toInstant(local, timezone) };
  warn(`it has no start time, so the job runs at "${cron}" instead of immediately`);
  return { cron, timezone };
}

function cronOf(local: Date, period: string): string | undefined {
  if (period === 'P1M' || period === 'P1Y') return periodToCron(local, 1, period.slice(-1));
  const seconds = parseIsoDuration(period) ?? 0;
  if (seconds % DAY === 0) return periodToCron(local, seconds / DAY, 'D');
  if (seconds % HOUR === 0) return periodToCron(local, seconds / HOUR, 'TH');
  return seconds % MINUTE === 0 ? periodToCron(local, seconds / MINUTE, 'TM') : undefined;
}

/** Returns the time at which the clocks of `timezone` show the UTC fields of `local`. */
function toInstant(local: Date, timezone: string): string | undefined {
  const cron = `${local.getUTCMinutes()} ${local.getUTCHours()} ${local.getUTCDate()} * *`;
  const before = local.getTime() - DAY * 1000;
  const at =
    validateSchedule({ cron, timezone }, before) === undefined ? nextDue({ cron, timezone }, before) : undefined;
  return new Date(at ?? local).toISOString();
}
