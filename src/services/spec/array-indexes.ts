/** The indexes of an array in Slurm's syntax, such as "1,5,10-20:5%2": a list of ranges with steps, and a limit on concurrent tasks. */
import { assert } from '../../base/assert.js';
import type { RunSpec } from './job-spec.js';

export const MAX_INDEXES = 100_000;
const MAX_INDEX = 2 ** 31 - 1;

interface IndexRange {
  readonly first: number;
  readonly step: number;
  readonly count: number;
}

/** A sorted set of indexes. The position of an index is the number of lower indexes in the set. */
export class ArrayIndexes {
  readonly count: number;
  /** Maximum number of concurrent tasks, from the "%N" suffix of the array expression. */
  readonly maxActive: number | undefined;
  readonly #ranges: (IndexRange & { readonly position: number })[] = [];

  /** Each range must begin after the end of the previous one. */
  constructor(ranges: readonly IndexRange[], maxActive?: number) {
    let position = 0;
    for (const range of ranges) {
      this.#ranges.push({ ...range, position });
      position += range.count;
    }
    this.count = position;
    this.maxActive = maxActive;
  }

  /** Returns the index at a position below `count`. */
  at(position: number): number {
    const range = this.#findRange('position', position);
    return range.first + (position - range.position) * range.step;
  }

  /** Returns the number of indexes below `index`, which need not be in the set. */
  positionOf(index: number): number {
    const { count, first, position, step } = this.#findRange('first', index);
    return position + Math.min(count, Math.ceil((index - first) / step));
  }

  has(index: number): boolean {
    return this.positionOf(index + 1) > this.positionOf(index);
  }

  *[Symbol.iterator](): Generator<number, void> {
    for (let position = 0; position < this.count; position++) yield this.at(position);
  }

  /** Returns the last range whose `key` is at most `value`, or an empty range. */
  #findRange(key: 'first' | 'position', value: number) {
    let [low, high] = [0, this.#ranges.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#ranges[middle]?.[key] ?? 0) <= value) low = middle + 1;
      else high = middle;
    }
    return this.#ranges[low - 1] ?? { first: value, step: 1, count: 0, position: 0 };
  }
}

/** Returns the indexes, or a validation error. Ranges may overlap and come in any order. */
export function parseArrayIndexes(text: string): ArrayIndexes | string {
  const [list = '', limit, ...rest] = text.split('%');
  if (rest.length > 0 || (limit !== undefined && !/^0*[1-9]\d{0,8}$/.test(limit)))
    return 'the limit after "%" must be a number of at least 1, as in 0-99%10';
  const ranges: IndexRange[] = [];
  let [count, highest, isSorted] = [0, -1, true];
  for (const part of list.split(',')) {
    const range = parseRange(part);
    if (typeof range === 'string') return range;
    count += range.count;
    if (count > MAX_INDEXES) return `an array can list at most ${MAX_INDEXES} indexes. Split it into several runs`;
    isSorted &&= range.first > highest;
    highest = lastOf(range);
    ranges.push(range);
  }
  return new ArrayIndexes(isSorted ? ranges : sortRanges(ranges), limit === undefined ? undefined : Number(limit));
}

/** Returns the indexes of a validated array, or the ranks of a gang. */
export function memberIndexesOf({ array, nodes = 1 }: RunSpec): ArrayIndexes {
  const indexes = parseArrayIndexes(array ?? `0-${nodes - 1}`);
  assert(typeof indexes !== 'string', 'the indexes of a stored array must be valid');
  return indexes;
}

/** Formats ascending indexes so that `parseArrayIndexes` reads them back. */
export function formatArrayIndexes(indexes: Iterable<number>, maxActive?: number): string {
  const parts = toRanges(indexes).map((range) => {
    const { count, first, step } = range;
    if (count === 1) return String(first);
    if (step === 1) return `${first}-${lastOf(range)}`;
    return count === 2 ? `${first},${lastOf(range)}` : `${first}-${lastOf(range)}:${step}`;
  });
  return `${parts.join(',')}${maxActive === undefined ? '' : `%${maxActive}`}`;
}

function parseRange(text: string): IndexRange | string {
  const match = /^(\d+)(?:-(\d+)(?::(\d+))?)?$/.exec(text);
  if (match === null) return 'expected indexes and ranges, such as 0-99, 1,5,7 or 10-20:5, with an optional %LIMIT';
  const [first, last, step] = [Number(match[1]), Number(match[2] ?? match[1]), Number(match[3] ?? 1)];
  if (Math.max(first, last, step) > MAX_INDEX) return `an index or step can be at most ${MAX_INDEX}`;
  if (last < first) return `the range ${first}-${last} is descending. Write ${last}-${first}`;
  if (step === 0) return `the step of the range ${first}-${last} must be at least 1`;
  return { first, step, count: Math.floor((last - first) / step) + 1 };
}

function lastOf({ count, first, step }: IndexRange): number {
  return first + (count - 1) * step;
}

function sortRanges(ranges: readonly IndexRange[]): readonly IndexRange[] {
  const all = ranges.flatMap(({ count, first, step }) => Array.from({ length: count }, (_, i) => first + i * step));
  return toRanges(new Set(Uint32Array.from(all).sort()));
}

function toRanges(indexes: Iterable<number>): readonly IndexRange[] {
  const ranges: { first: number; step: number; count: number }[] = [];
  for (const index of indexes) {
    const range = ranges.at(-1);
    if (range?.count === 1) range.step = index - range.first;
    if (range !== undefined && index === lastOf(range) + range.step) range.count++;
    else ranges.push({ first: index, step: 1, count: 1 });
  }
  return ranges;
}
