/** Parses and formats durations in common and Mesos notation. Pure. */
import { type Rejection, reject } from '../rejection.js';

const MS_OF_UNIT: Readonly<Record<string, number>> = unitTable([
  [1e-6, 'ns'],
  [1e-3, 'us', 'µs'],
  [1, 'ms', 'msec', 'msecs'],
  [1000, 's', 'sec', 'secs', 'second', 'seconds'],
  [60_000, 'm', 'min', 'mins', 'minute', 'minutes'],
  [3_600_000, 'h', 'hr', 'hrs', 'hour', 'hours'],
  [86_400_000, 'd', 'day', 'days'],
  [604_800_000, 'w', 'week', 'weeks'],
]);

function unitTable(rows: readonly (readonly [ms: number, ...names: string[]])[]): Record<string, number> {
  return Object.fromEntries(rows.flatMap(([ms, ...names]) => names.map((name) => [name, ms])));
}

/** The longest Mesos duration (64-bit nanoseconds, about 292 years), in whole seconds expressed as ms. */
const MAX_DURATION_MS = 9_223_372_035_000;

const PART = /(\d+(?:\.\d+)?|\.\d+)\s*([a-zµ]+)\s*/gi;

/**
 * Parses "10secs" and "1.5hrs" (Mesos units), "10s", "30 min" or "1h30m" into ms. A bare number is rejected unless
 * `bareMs` gives its unit.
 */
export function parseDuration(text: string, { bareMs }: { readonly bareMs?: number } = {}): number | Rejection {
  const trimmed = text.trim();
  if (bareMs !== undefined && /^(\d+(\.\d+)?|\.\d+)$/.test(trimmed)) return Number(trimmed) * bareMs;
  const parts = [...trimmed.matchAll(PART)];
  const isWhole = parts.length > 0 && parts.map(([part]) => part).join('') === trimmed;
  const ms = parts.reduce((sum, [, count, unit = '']) => sum + Number(count) * (msOf(unit) ?? Number.NaN), 0);
  if (isWhole && !Number.isNaN(ms)) return Math.min(ms, MAX_DURATION_MS);
  return reject(
    'invalid',
    `"${text}" is not a duration: write a number and a unit, for example 500ms, 10secs, 5mins or 1h30m`,
  );
}

function msOf(unit: string): number | undefined {
  const name = unit.toLowerCase();
  return Object.hasOwn(MS_OF_UNIT, name) ? MS_OF_UNIT[name] : undefined;
}

const MESOS_UNITS: readonly (readonly [string, number])[] = [
  ['weeks', 604_800_000],
  ['days', 86_400_000],
  ['hrs', 3_600_000],
  ['mins', 60_000],
  ['secs', 1000],
  ['ms', 1],
];

/** Formats a duration as Mesos does ("5secs", "1mins", "1.5hrs"), using the largest unit that fits. */
export function formatDuration(ms: number): string {
  for (const [unit, perUnit] of MESOS_UNITS) if (ms >= perUnit) return `${Number((ms / perUnit).toFixed(6))}${unit}`;
  return ms === 0 ? '0ns' : `${Math.round(ms * 1e6)}ns`;
}
