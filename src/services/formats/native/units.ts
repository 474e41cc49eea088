/** Reads and writes the sizes, durations and percentages of native documents, which are text with a unit. Pure. */
import { isRejection, type Rejection, reject } from '../../../base/rejection.js';
import { parseDuration } from '../../../base/text/duration.js';
import { parseMegabytes } from '../../../base/text/size.js';

export interface Unit {
  parse(text: string): number | Rejection;
  format(value: number): string;
}

/** Maximum input length, which limits the running time of the parsers' regular expressions. */
const MAX_LENGTH = 64;

/** A size in MB. */
export const SIZE = unit(
  'a size such as 512M or 2G',
  parseMegabytes,
  largestUnit({ T: 1024 ** 2, G: 1024, M: 1 }, 'M'),
);

/** A duration in seconds. */
export const DURATION = unit(
  'a duration such as 30s, 5m or 1h30m',
  (text) => {
    const ms = parseDuration(text, { bareMs: 1000 });
    return isRejection(ms) ? ms : round(ms / 1000);
  },
  largestUnit({ d: 86_400, h: 3600, m: 60 }, 's'),
);

/** The duration of a lease in seconds. */
export const LEASE = unit(
  'a duration from 5s to 24h',
  (text) => {
    const seconds = DURATION.parse(text);
    return !isRejection(seconds) && seconds >= 5 && seconds <= 86_400 ? seconds : reject('invalid', 'invalid lease');
  },
  DURATION.format,
);

/** A fraction from 0 to 1. */
export const PERCENTAGE = unit(
  'a percentage from 0% to 100%',
  (text) => {
    const percent = /^(0|\d+(\.\d+)?%)$/.test(text) ? Number.parseFloat(text) : Number.NaN;
    return percent <= 100 ? round(percent / 100) : reject('invalid', 'invalid percentage');
  },
  (fraction) => `${round(fraction * 100)}%`,
);

/** Parses already validated text, such as "2G", to a number in the given unit. */
export function amountOf({ parse }: Unit, text: string | undefined): number | undefined {
  return text === undefined ? undefined : (parse(text) as number);
}

/** Like `amountOf`, but rounds up, for settings that are stored as whole numbers. */
export function wholeAmountOf(of: Unit, text: string | undefined): number | undefined {
  const amount = amountOf(of, text);
  return amount && Math.ceil(amount);
}

/** Formats a value, or returns undefined if it is absent or equals `fallback`. */
export function formatUnlessDefault(
  { format }: Unit,
  value: number | undefined,
  fallback?: number,
): string | undefined {
  return value === undefined || value === fallback ? undefined : format(value);
}

function unit(example: string, parse: Unit['parse'], format: Unit['format']): Unit {
  return {
    format,
    parse(text) {
      if (text.length > MAX_LENGTH) return reject('invalid', `must be ${example}`);
      if (Number(text) > 0) return reject('invalid', `${text} needs a unit: write ${example}`);
      const value = parse(text);
      return isRejection(value) ? reject('invalid', `"${text}" is not ${example}`) : value;
    },
  };
}

/** Returns a formatter that uses the first unit that divides the value. */
function largestUnit(units: Readonly<Record<string, number>>, base: string): Unit['format'] {
  return (value) => {
    const [name, factor] = Object.entries(units).find(([, one]) => value > 0 && value % one === 0) ?? [base, 1];
    return `${(value / factor).toLocaleString('en-US', { useGrouping: false, maximumFractionDigits: 20 })}${name}`;
  };
}

/** Rounds away floating-point error, such as in the result of 0.07 * 100. */
function round(value: number): number {
  return Number(value.toPrecision(15));
}
