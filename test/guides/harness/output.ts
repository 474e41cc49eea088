/** Compares the output of a command with the output that a page shows, and selects the lines to record. */
import { stripVTControlCharacters } from 'node:util';
import { distance } from 'fastest-levenshtein';
import type { Options } from './page.js';

type Tolerance = Pick<Options, 'varies' | 'isUnordered'>;

/** A line that stands for any number of lines. */
const CUT = '...';
const DURATION = String.raw`\d+(?:\.\d+)? ?(?:[nµm]?s|[mhd]|mins?|secs?|seconds?|minutes?|hours?|days?)`;
/** Text that differs between any two runs. */
const ALWAYS_VARIES: readonly RegExp[] = [
  /\b[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}(?:-[SO]?\d+)?/,
  /\b(?:[0-9A-F]{2}:){15,}[0-9A-F]{2}\b/i,
  /\b\d{8}T\d{6}Z(?:-[0-9a-z]{6})?/,
  /(?<![0-9a-z])[0-9a-f]{7,}(?![0-9a-z])/,
  /\b\d{4}[-/]\d\d[-/]\d\d(?:[T ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:?\d\d)?)?/,
  /\b\d\d\/[A-Z][a-z]{2}\/\d{4}[: ]\d\d:\d\d:\d\d/,
  /\b(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun)\b/,
  /(?<![\d.])\d\d?:\d\d(?::\d\d(?:\.\d+)?)?\b/,
  new RegExp(String.raw`(?<![\w.])${DURATION}(?: ?${DURATION})*\b`),
  /\b(?:31\d{3}|32000)\b/,
  /\b\d+ of \d+ offers\b/,
  /(?<=\b(?:pid|PID|process)[ =:]+)\d+/,
];

/** Whether a command prints this line at all depends on how long the download takes. */
const DOWNLOAD_PROGRESS = /^mesoctl: fetching .*\n/gm;

/** Returns the lines of an output as a page shows them. Tokens are shortened, so that no page seems to leak one. */
export function linesOf(output: string): string[] {
  const text = stripVTControlCharacters(output)
    .replace(DOWNLOAD_PROGRESS, '')
    .replace(/\b(mc[a-z]_)[\w.-]{16,}/g, '$1...');
  return text.trim() === '' ? [] : text.replace(/^\n+|\s+$/g, '').split(/[ \t\r]*\n/);
}

function normalize(lines: readonly string[], { varies }: Tolerance): string[] {
  const patterns = [...varies, ...ALWAYS_VARIES].map(
    (pattern) => new RegExp(pattern, `${pattern.flags.replace('g', '')}g`),
  );
  return lines.map((line) =>
    patterns
      .reduce((text, pattern) => text.replace(pattern, '*'), line)
      .replace(/\s+/g, ' ')
      .trim(),
  );
}

const isCut = (line: string) => line.trim() === CUT;

/** Returns whether `actual` is the output that `shown` describes. */
export function matches(shown: readonly string[], actual: readonly string[], tolerance: Tolerance): boolean {
  const [left, right] = [shown, select(shown, actual, tolerance)].map((lines) => {
    const normalized = normalize(lines, tolerance);
    return (tolerance.isUnordered ? normalized.sort() : normalized).join('\n');
  });
  return left === right;
}

/** Returns the lines of `actual` that a page should show in place of `shown`: it keeps the cuts where they are. */
export function select(shown: readonly string[], actual: readonly string[], tolerance: Tolerance): string[] {
  const keptCount = shown.filter((line) => !isCut(line)).length;
  if (keptCount === shown.length || keptCount > actual.length) return [...actual];
  const [wanted, found] = [normalize(shown, tolerance), normalize(actual, tolerance)];
  const indexes = tolerance.isUnordered ? alignUnordered(wanted, found) : align(wanted, found);
  return shown.map((line, i) => (isCut(line) ? line : (actual[indexes[i] ?? 0] ?? '')));
}

/** Returns an index of `found` for each line of `wanted`, such that their total edit distance is smallest. */
function align(wanted: readonly string[], found: readonly string[]): number[] {
  // costs[i][j] is the smallest distance between the lines of `wanted` from i on and the lines of `found` from j on.
  const costs = Array.from({ length: wanted.length + 1 }, () => new Array<number>(found.length + 2).fill(Infinity));
  const cost = (i: number, j: number) => costs[i]?.[j] ?? Infinity;
  costs[wanted.length]?.fill(0, found.length, found.length + 1);
  for (const [i, line] of [...wanted.entries()].reverse()) {
    const row = costs[i] ?? [];
    for (let j = found.length; j >= 0; j--)
      row[j] = isCut(line)
        ? Math.min(cost(i + 1, j), cost(i, j + 1))
        : distance(line, found[j] ?? '') + cost(i + 1, j + 1);
  }
  let j = 0;
  return wanted.map((line, i) => {
    if (!isCut(line)) return j++;
    while (cost(i + 1, j) > cost(i, j)) j++;
    return j;
  });
}

function alignUnordered(wanted: readonly string[], found: readonly string[]): number[] {
  const unused = [...found.keys()];
  return wanted.map((line) => {
    if (isCut(line)) return 0;
    const distances = unused.map((index) => distance(line, found[index] ?? ''));
    return unused.splice(distances.indexOf(Math.min(...distances)), 1)[0] ?? 0;
  });
}
