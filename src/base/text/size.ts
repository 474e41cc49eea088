/** Parses sizes such as `64MB`, `8GiB`, `8Gi` and `2G`. All units are powers of 1024, as in Mesos. Pure. */

import { BYTES_PER_MB } from '../byte-units.js';
import { type Rejection, reject } from '../rejection.js';

/** Sanity limit, far above any real machine. */
const MAX_MEGABYTES = 1e12;
const UNITS = 'kmgtp';

/** Parses a size into bytes, possibly fractional. A bare number is rejected unless `bareBytes` gives its unit. */
export function parseSize(text: string, { bareBytes }: { readonly bareBytes?: number } = {}): number | Rejection {
  const [, count, unit] = /^(\d+(?:\.\d+)?|\.\d+)\s*(b|[kmgtp](?:i?b|i)?)?$/i.exec(text.trim()) ?? [];
  const perUnit = unit === undefined ? bareBytes : 1024 ** (UNITS.indexOf(unit.charAt(0).toLowerCase()) + 1);
  if (count === undefined || perUnit === undefined)
    return reject('invalid', `"${text}" is not a size: write a number and a unit, for example 64MB or 2GB`);
  return Number(count) * perUnit;
}

/**
 * Parses a size into megabytes, the unit of `mem`, `disk` and bare numbers. Rejects non-zero values below the Mesos
 * precision of 0.001.
 */
export function parseMegabytes(text: string): number | Rejection {
  const bytes = parseSize(text, { bareBytes: BYTES_PER_MB });
  const megabytes = typeof bytes === 'number' ? bytes / BYTES_PER_MB : Number.NaN;
  if (Number.isNaN(megabytes) || megabytes > MAX_MEGABYTES)
    return reject('invalid', `"${text}" is not a size: write 512, 512M or 2G`);
  if (megabytes > 0 && megabytes < 0.0005)
    return reject('invalid', `"${text}" is less than a thousandth of a megabyte: write 512, 512M or 2G`);
  return megabytes;
}
