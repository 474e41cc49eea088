/**
 * The network and disk limits of a task, and the task labels that carry them, because Mesos has no fields for them.
 * Labels, definition keys and flags share one notation. Pure. See docs/reference/rate-limits.md.
 */
import { isRejection, type Rejection, reject } from '../base/rejection.js';
import { parseSize } from '../base/text/size.js';
import { quotedExcerpt } from './decode-error.js';
import type * as mesos from './gen/mesos.js';

interface RateUnit {
  /** Describes the accepted values in an error message. */
  readonly expected: string;
  readonly min: number;
  readonly max: number;
  /** Returns NaN for text in another notation. */
  parse(text: string): number;
  format(rate: number): string;
}

const BYTES_PER_NETWORK_UNIT: Readonly<Record<string, number>> = { G: 125e6, M: 125e3, k: 125 };

/** The range keeps the burst and the queue within the 32-bit fields of `tbf`. */
const NETWORK: RateUnit = {
  expected: 'a rate from 8kbit to 100Gbit, such as 100Mbit',
  min: 1000,
  max: 12.5e9,
  parse(text) {
    const [, count, prefix = ''] = /^(\d+(?:\.\d+)?)([kmg])bit$/i.exec(text) ?? [];
    return Number(count) * 125 * 1000 ** 'kmg'.indexOf(prefix.toLowerCase());
  },
  format: (rate) => `${inLargestUnit(rate, BYTES_PER_NETWORK_UNIT) ?? `${rate / 125}k`}bit`,
};

const DISK_BYTES: RateUnit = {
  expected: 'a size from 1K to 1T, such as 50M',
  min: 1024,
  max: 1024 ** 4,
  parse(text) {
    const bytes = parseSize(text);
    return isRejection(bytes) ? Number.NaN : bytes;
  },
  format: (rate) => inLargestUnit(rate, { T: 1024 ** 4, G: 1024 ** 3, M: 1024 ** 2, K: 1024 }) ?? `${rate}B`,
};

/** Some kernels reject a limit of 1 in io.max. */
const DISK_OPERATIONS: RateUnit = {
  expected: 'a whole number from 2 to 1000000000',
  min: 2,
  max: 1e9,
  parse: (text) => (/^\d+$/.test(text) ? Number(text) : Number.NaN),
  format: String,
};

export const RATE_UNITS = {
  net_out: NETWORK,
  net_in: NETWORK,
  disk_read: DISK_BYTES,
  disk_write: DISK_BYTES,
  disk_iops: DISK_OPERATIONS,
} as const;

export type RateLimitName = keyof typeof RATE_UNITS;
export const RATE_LIMIT_NAMES = Object.keys(RATE_UNITS) as readonly RateLimitName[];

/**
 * Whole bytes per second, also for the network. `disk_iops` is in operations per second, and applies to reads and to
 * writes separately. An absent rate is unlimited. The tasks of a pod share one set of limits.
 */
export type RateLimits = { readonly [Name in RateLimitName]?: number | undefined };

const UNLIMITED = 'unlimited';
const MAX_TEXT_LENGTH = 64;

function inLargestUnit(rate: number, units: Readonly<Record<string, number>>): string | undefined {
  const unit = Object.entries(units).find(([, size]) => rate % size === 0);
  return unit && `${rate / unit[1]}${unit[0]}`;
}

function labelKeyOf(name: RateLimitName): string {
  return `mesoctl.limits.${name}`;
}

/** Returns the agent features that the limits need. */
export function featuresOfRateLimits({ disk_iops, disk_read, disk_write, net_in, net_out }: RateLimits = {}) {
  return {
    'network-limits': (net_out ?? net_in) !== undefined,
    'disk-limits': (disk_read ?? disk_write ?? disk_iops) !== undefined,
  };
}

/** Returns the lower of a limit and its ceiling. Undefined means unlimited. */
export function lowerRate(rate: number | undefined, ceiling: number | undefined): number | undefined {
  return rate === undefined ? ceiling : Math.min(rate, ceiling ?? rate);
}

/** Formats the limits that are set, in the order of `RATE_LIMIT_NAMES`. */
export function formatRateLimits(limits: RateLimits = {}): { readonly [Name in RateLimitName]?: string } {
  return Object.fromEntries(
    RATE_LIMIT_NAMES.flatMap((name) =>
      limits[name] === undefined ? [] : [[name, formatRateLimit(name, limits[name])]],
    ),
  );
}

/** Parses a value such as `100Mbit`, `50M` or `500`. Returns undefined for `unlimited`. */
export function parseRateLimit(name: RateLimitName, text: string): number | Rejection | undefined {
  if (text === UNLIMITED) return undefined;
  const { expected, max, min, parse } = RATE_UNITS[name];
  const rate = text.length > MAX_TEXT_LENGTH ? Number.NaN : Math.round(parse(text));
  return rate >= min && rate <= max ? rate : reject('invalid', `${quotedExcerpt(text)} is not ${expected}`);
}

/** Formats a rate so that `parseRateLimit` returns it exactly. */
export function formatRateLimit(name: RateLimitName, rate: number): string {
  return RATE_UNITS[name].format(rate);
}

/** Parses the labels of a task. The first label of each name applies. Returns undefined if the task has no limit. */
export function parseRateLimitLabels(labels: mesos.Labels | undefined): RateLimits | Rejection | undefined {
  let limits: RateLimits | undefined;
  for (const name of RATE_LIMIT_NAMES) {
    const key = labelKeyOf(name);
    const label = labels?.labels?.find((one) => one.key === key);
    const rate = label && parseRateLimit(name, label.value ?? '');
    if (isRejection(rate)) return reject('invalid', `The label ${key} is invalid: ${rate.message}`);
    if (rate !== undefined) limits = { ...limits, [name]: rate };
  }
  return limits;
}

/**
 * Returns the labels that must precede a definition's own. A label of the definition with one of these names predates
 * the limits, so it is overridden with `unlimited`.
 */
export function rateLimitLabels(limits: RateLimits | undefined, own: Readonly<Record<string, string>>): mesos.Label[] {
  return RATE_LIMIT_NAMES.flatMap((name) => {
    const [key, rate] = [labelKeyOf(name), limits?.[name]];
    if (rate !== undefined) return { key, value: formatRateLimit(name, rate) };
    return Object.hasOwn(own, key) ? { key, value: UNLIMITED } : [];
  });
}
