/**
 * Formats counts, amounts, shares, durations, times and ids for all human-readable output. `size.ts` and `duration.ts`
 * parse the values that users can type back in. Times are Unix seconds, and a missing value is shown as `-`. Pure.
 */

import { BYTES_PER_MB } from '../byte-units.js';

const SIZE_UNITS = 'MGTP';
const MINUTE = 60;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;

/** Formats an integer with thousands separators: `98,311`. */
export function formatCount(value: number): string {
  // Avoid toLocaleString, whose first call spends many milliseconds loading locale data.
  return String(Math.round(value)).replaceAll(/\B(?=(\d{3})+$)/g, ',');
}

/** Formats a count with a singular or plural noun: `1 task`, `98,311 tasks`. */
export function formatCountWithNoun(count: number, noun: string): string {
  return `${formatCount(count)} ${noun}${count === 1 ? '' : 's'}`;
}

/** Formats CPUs or GPUs with up to two decimals below 10 (`0.25`), one below 100 (`25.5`), and none above (`4,812`). */
export function formatScalar(value: number): string {
  return value >= 100 ? formatCount(value) : String(Number(value.toFixed(value < 10 ? 2 : 1)));
}

/** Formats CPUs for a table column, so that decimal points line up: `12.0`, `0.5`. */
export function formatCpus(value: number): string {
  const text = formatScalar(value);
  return value >= 100 || text.includes('.') ? text : `${text}.0`;
}

/** Rounds to three decimals, the precision of Mesos scalars. */
export function roundToThousandths(value: number): number {
  return Number(value.toFixed(3));
}

/** Formats `part / whole` as `75%`, or `0%` if `whole` is zero. Never rounds up to 100% or down to 0%. */
export function formatPercent(part: number, whole = 1): string {
  if (whole <= 0 || part <= 0) return '0%';
  const percent = (100 * part) / whole;
  if (percent < 1) return '1%';
  return `${percent < 100 ? Math.min(99, Math.round(percent)) : Math.round(percent)}%`;
}

/** Formats a fraction from 0 to 1 as a percentage, such as `31.2%`. */
export function formatShare(share: number): string {
  return `${(100 * share).toFixed(1)}%`;
}

/** Formats a per-second rate: `12.4`, `38`, `0`. */
export function formatRate(perSecond: number): string {
  return perSecond >= 20 ? formatCount(perSecond) : String(Number(perSecond.toFixed(1)));
}

/** Formats a byte count: `812B`, `1.4K`, `64M`. */
export function formatBytes(bytes: number): string {
  if (bytes < 1024) return `${bytes}B`;
  return bytes < BYTES_PER_MB ? `${digits(bytes / 1024, 0)}K` : formatMegabytes(bytes / BYTES_PER_MB);
}

/** Formats megabytes as `512M`, `2.9T` or `128G`. Values below 100 get one decimal unless it is zero. */
export function formatMegabytes(mb: number): string {
  const unit = unitOf(mb);
  return `${digits(mb, unit)}${SIZE_UNITS[unit]}`;
}

/** Formats a part and its whole in the unit of the whole: `73/128G`. An unknown part is shown as `-`. */
export function formatMegabytesOfTotal(partMb: number | undefined, wholeMb: number): string {
  const unit = unitOf(wholeMb);
  return `${partMb === undefined ? '-' : digits(partMb, unit)}/${digits(wholeMb, unit)}${SIZE_UNITS[unit]}`;
}

/**
 * Formats sizes in one common unit without rounding, so that they can be compared or typed back in: `1.5G`, `8G`;
 * `7000M`, `8192M`.
 */
export function formatExactSizes(...sizesMb: readonly number[]): readonly string[] {
  let unit = unitOf(Math.max(...sizesMb));
  while (unit > 0 && !sizesMb.every((mb) => Number.isInteger((10 * mb) / 1024 ** unit))) unit--;
  return sizesMb.map((mb) => `${roundToThousandths(mb / 1024 ** unit)}${SIZE_UNITS[unit]}`);
}

/** Returns the index in `SIZE_UNITS` of the largest unit that fits. */
function unitOf(mb: number): number {
  let unit = 0;
  while (unit < SIZE_UNITS.length - 1 && mb >= 1024 ** (unit + 1)) unit++;
  return unit;
}

function digits(mb: number, unit: number): string {
  const value = mb / 1024 ** unit;
  return value >= 100 ? formatCount(value) : String(Number(value.toFixed(1)));
}

/** Formats an age: `4s`, `12m`, `1h20m`, `14h`, `6d`. Hours and days below 10 get a second unit. */
export function formatAge(seconds: number | undefined): string {
  if (seconds === undefined || !Number.isFinite(seconds)) return '-';
  const age = Math.max(0, Math.floor(seconds));
  if (age < 2 * MINUTE) return `${age}s`;
  if (age < HOUR) return `${Math.floor(age / MINUTE)}m`;
  return age < DAY ? twoUnits(age, [HOUR, 'h'], [MINUTE, 'm']) : twoUnits(age, [DAY, 'd'], [HOUR, 'h']);
}

/** Formats an elapsed time: `2ms`, `0.4s`, `9.5s`. From 10 s it uses `formatAge`: `12s`, `1h20m`. */
export function formatElapsedMs(ms: number): string {
  if (ms >= 10_000) return formatAge(ms / 1000);
  return ms > 0 && ms < 100 ? `${Math.max(1, Math.round(ms))}ms` : `${Number((Math.max(0, ms) / 1000).toFixed(1))}s`;
}

type Unit = readonly [seconds: number, name: string];

function twoUnits(seconds: number, [large, largeName]: Unit, [small, smallName]: Unit): string {
  const whole = Math.floor(seconds / large);
  const rest = Math.floor((seconds % large) / small);
  return whole < 10 && rest > 0 ? `${whole}${largeName}${rest}${smallName}` : `${whole}${largeName}`;
}

/** Formats the time elapsed from `at` to `now`. Returns `-` if `at` is unset or 0. */
export function formatAgeSince(at: number | undefined, now: number): string {
  return at === undefined || at <= 0 ? '-' : formatAge(now - at);
}

/** Formats Unix seconds as a local date and time, such as `2026-11-22 14:02:31 +01:00`. */
export function formatLocalDateTime(at: number | undefined): string {
  if (at === undefined || at <= 0 || !Number.isFinite(at)) return '-';
  const date = new Date(at * 1000);
  const day = [date.getFullYear(), two(date.getMonth() + 1), two(date.getDate())].join('-');
  const offset = -date.getTimezoneOffset();
  const zone = `${offset < 0 ? '-' : '+'}${two(Math.floor(Math.abs(offset) / 60))}:${two(Math.abs(offset) % 60)}`;
  return `${day} ${formatTimeOfDay(at)} ${zone}`;
}

/** Formats Unix seconds as a local time of day, such as `14:02:31`. */
export function formatTimeOfDay(at: number): string {
  const date = new Date(at * 1000);
  return [two(date.getHours()), two(date.getMinutes()), two(date.getSeconds())].join(':');
}

/** Formats a timestamp and its age, such as `2026-11-22 14:02:31 +01:00 (12m)`. */
export function formatTimeAndAge(at: number | undefined, now: number): string {
  return at === undefined || at <= 0 ? '-' : `${formatLocalDateTime(at)} (${formatAgeSince(at, now)})`;
}

function two(value: number): string {
  return String(value).padStart(2, '0');
}

/**
 * Matches ids generated by a master. They share a 36-character prefix, so `9d4b…f0ca-S9` is printed as `S9`, or as
 * `f0ca-S9` when ids from several masters are listed together.
 */
const GENERATED = /^([0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{8}([0-9a-f]{4}))-([SO]?\d+)$/;

/** Returns the suffix of a master-generated id. Other ids are returned unchanged. */
export function shortId(id: string): string {
  return GENERATED.exec(id)?.[3] ?? id;
}

/**
 * Returns a function that abbreviates ids. It keeps part of the prefix if `ids` come from several masters. Setup is
 * O(ids).
 */
export function shortIdFormatter(ids: Iterable<string>): (id: string) => string {
  const prefixes = new Set<string>();
  for (const id of ids) {
    const prefix = GENERATED.exec(id)?.[1];
    if (prefix !== undefined) prefixes.add(prefix);
    if (prefixes.size > 1) return shortIdWithGeneration;
  }
  return shortId;
}

function shortIdWithGeneration(id: string): string {
  const match = GENERATED.exec(id);
  return match === null ? id : `${match[2]}-${match[3]}`;
}

/** Returns `shop/web` for the app `/shop/web`, and `shop/migrate` for the job `shop.migrate`. `id` must be a stored ID. */
export function workloadName(id: string): string {
  return id.startsWith('/') ? id.slice(1) : id.replaceAll('.', '/');
}

/** Like `workloadName`, for an object of any kind. The dots of other names, such as a host's, stay. */
export function subjectName(kind: string, id: string): string {
  return kind === 'job' || id.startsWith('/') ? workloadName(id) : id;
}

/** Copies a verdict, advice or explanation for display. If its subject is a job, the name replaces the ID in all texts. */
export function withJobName<Texts>(texts: Texts, subject?: { kind: string; name: string }): Texts {
  if (!texts || subject?.kind !== 'job') return texts;
  const rename = (text: string) =>
    text.replace(/(?<!\S)[\w.-]*\w/g, (word) => (word === subject.name ? workloadName(word) : word));
  return JSON.parse(JSON.stringify(texts), (_, value) => (typeof value === 'string' ? rename(value) : value));
}

/** Abbreviates a digest, alone or in an image reference, to its first 12 hex digits, as Docker does. */
export function shortImageName(reference: string): string {
  return reference.replace(/(sha256:[\da-f]{12})[\da-f]{52}/g, '$1');
}
