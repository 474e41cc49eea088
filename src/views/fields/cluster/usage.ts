/** The rows of `mesoctl usage` and of the web UI's usage page, and their CSV form. Pure. */
import { formatCount, formatCountWithNoun } from '../../../base/text/format.js';
import type { Amounts, Usage, Usage_Total } from '../../../wire/gen/mesoctl-usage.js';
import { DAY_MS, formatDay, USAGE_RETENTION_DAYS } from '../../../wire/usage.js';

const HOUR = 3600;
const GIB_HOUR = 1024 * HOUR;
/** Matches what a spreadsheet may read as a formula, a number, a Boolean or a date. */
const NOT_TEXT =
  /^(?:[^\p{L}/*(]|\((?!other\)$)|(?:true|false)$|(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*[-./ ]?\d)/iu;

export const USAGE_COLUMNS = [
  { key: 'allocated_cpu_hours', heading: 'CPU hours' },
  { key: 'used_cpu_hours', heading: 'CPU used' },
  { key: 'allocated_mem_gib_hours', heading: 'GiB hours' },
  { key: 'used_mem_gib_hours', heading: 'GiB used' },
  { key: 'gpu_hours', heading: 'GPU hours' },
  { key: 'used_gpu_hours', heading: 'GPU used' },
] as const;

export type KnownUsageKey = Exclude<(typeof USAGE_COLUMNS)[number]['key'], 'used_gpu_hours'>;
/** `used_gpu_hours` is null if GPUs were allocated but never measured. */
export type UsageHours = Readonly<Record<KnownUsageKey, number> & { used_gpu_hours: number | null }>;

export interface UsageRow {
  readonly names: readonly string[];
  readonly hours: UsageHours;
}

/** Returns the start date of the period of `days` days that ends today, limited to the retention period. */
export function firstDayOf(days: number, nowMs: number): string {
  return formatDay(nowMs - (Math.min(days, USAGE_RETENTION_DAYS) - 1) * DAY_MS);
}

/** Converts usage totals to rows. They are sorted by day if grouped by day, then by allocated CPU, highest first. */
export function toUsageRows(totals: readonly Usage_Total[] | undefined, by: readonly string[]): UsageRow[] {
  const dayOf = ({ names }: UsageRow) => names[by.indexOf('day')] ?? '';
  return (totals ?? [])
    .map(({ amounts, names = [] }) => ({ names, hours: toHours(amounts) }))
    .sort((a, b) => dayOf(a).localeCompare(dayOf(b)) || b.hours.allocated_cpu_hours - a.hours.allocated_cpu_hours);
}

function toHours(amounts: Amounts): UsageHours {
  const round = (value: number) => Number(value.toFixed(6));
  const usedGpuSeconds = amounts.gpu_seconds === 0 ? 0 : amounts.used_gpu_seconds;
  return {
    allocated_cpu_hours: round(amounts.allocated_cpu_seconds / HOUR),
    used_cpu_hours: round(amounts.used_cpu_seconds / HOUR),
    allocated_mem_gib_hours: round(amounts.allocated_mem_mb_seconds / GIB_HOUR),
    used_mem_gib_hours: round(amounts.used_mem_mb_seconds / GIB_HOUR),
    gpu_hours: round(amounts.gpu_seconds / HOUR),
    used_gpu_hours: usedGpuSeconds === undefined ? null : round(usedGpuSeconds / HOUR),
  };
}

export function formatHours(hours: number | null): string {
  if (hours === null) return '-';
  return hours === 0 || hours >= 100 ? formatCount(Math.round(hours)) : hours.toFixed(hours < 1 ? 3 : 1);
}

export function describeUnreportedAgents({ unreported_agents: count = 0 }: Usage): string | undefined {
  if (count === 0) return undefined;
  return `usage is unknown on ${formatCountWithNoun(count, 'agent')} of an earlier version, and is not included`;
}

/**
 * Formats the rows as RFC 4180 CSV. A name gets a leading apostrophe if a spreadsheet would read it as a formula,
 * number, Boolean or date despite the quotes.
 */
export function formatUsageCsv(rows: readonly UsageRow[], by: readonly string[]): string {
  const cell = (name: string, at: number) =>
    by[at] === 'day'
      ? name
      : `"${NOT_TEXT.test(name) ? "'" : ''}${name.replaceAll('"', '""').replaceAll(/[;\t\r](?=[\s"]*[-=+@])/g, "$&'")}"`;
  const keys = USAGE_COLUMNS.map(({ key }) => key);
  const lines = rows.map(({ hours, names }) => [...names.map(cell), ...keys.map((key) => hours[key])]);
  return [[...by, ...keys], ...lines].map((cells) => `${cells.join()}\r\n`).join('');
}
