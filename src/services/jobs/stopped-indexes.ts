/**
 * Stops individual indexes of an array run. Member records are created in ascending order (member-set.ts), so an index
 * without a record is added to the run's `stoppedIndexes` and skipped when it is reached. Pure.
 */
import type { Run } from '../records/jobs.js';
import { ArrayIndexes, formatArrayIndexes, parseArrayIndexes } from '../spec/array-indexes.js';
import type { MemberSet } from './member-set.js';
import type { MemberTable } from './member-table.js';

/**
 * Maximum number of indexes that are stopped before they have a record. One step may have to store all their outcomes.
 */
const MAX_NOTED_INDEXES = 5_000;
const NONE = new ArrayIndexes([]);
const parsed = new WeakMap<MemberSet, { readonly text: string; readonly indexes: ArrayIndexes }>();

export function stoppedIndexesOf({ stoppedIndexes: text }: Run, set: MemberSet): ArrayIndexes {
  if (text === undefined) return NONE;
  if (parsed.get(set)?.text !== text) parsed.set(set, { text, indexes: parseArrayIndexes(text) as ArrayIndexes });
  return parsed.get(set)?.indexes ?? NONE;
}

/** Counts the members that have no record yet and were not stopped. */
export function countFreshMembers(run: Run, set: MemberSet): number {
  const left = set.indexes.count - set.created;
  const stopped = stoppedIndexesOf(run, set);
  return left === 0 ? 0 : left - stopped.count + stopped.positionOf(set.indexes.at(set.created));
}

/** Returns the run with its current counts. A stopped index counts as stopped even before it has a record. */
export function withMemberCounts(run: Run, set: MemberSet): Run {
  const { counts } = set;
  const noted = counts.total - set.created - countFreshMembers(run, set);
  return { ...run, members: { ...counts, waiting: counts.waiting - noted, stopped: counts.stopped + noted } };
}

/**
 * Parses `text` as the array indexes to stop. Returns their live members, and the run with the indexes that have no
 * member yet added to `stoppedIndexes`. Returns an error message if the request is invalid.
 */
export function selectIndexesToStop(
  run: Run,
  members: MemberTable,
  text: string,
): { readonly run: Run; readonly live: readonly Run[] } | string {
  const refusal = `cannot stop indexes of ${run.id}`;
  if (run.spec.run.array === undefined) return `${refusal}: it is not an array`;
  const set = members.of(run);
  const wanted = parseArrayIndexes(text);
  if (typeof wanted === 'string') return `${refusal}: ${wanted}`;
  const own = [...wanted].filter((index) => set.indexes.has(index));
  if (own.length === 0) return `${refusal}: it has none of these indexes`;
  const noted = [...new Set([...own, ...stoppedIndexesOf(run, set)])].filter(
    (index) => set.indexes.positionOf(index) >= set.created,
  );
  if (noted.length > MAX_NOTED_INDEXES)
    return `${refusal}: more than ${MAX_NOTED_INDEXES} of them have not started. Stop the run, and submit the indexes that you need`;
  const stoppedIndexes = formatArrayIndexes(noted.sort((a, b) => a - b)) || undefined;
  return {
    run: withMemberCounts({ ...run, stoppedIndexes }, set),
    live: own.flatMap((index) => set.live.get(index) ?? []),
  };
}
