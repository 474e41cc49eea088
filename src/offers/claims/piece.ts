/**
 * Arithmetic on the piece of a claim. A piece is matched by resource name, so reserved and unreserved resources can
 * make it up together. Amounts are thousandths, in arrays with one element for each entry of the piece.
 */
import type { FrameworkRoleClient } from '../allocator/allocator-state.js';
import { isResourceVisible } from '../allocator/eligibility.js';
import type { ResourceEntry } from '../resources/resource-kind.js';
import { fromMilli, type RangeList, subtractRanges } from '../resources/resource-value.js';
import { entryQuantityMilli, Resources } from '../resources/resources.js';

type Amounts = readonly number[];

export class Piece {
  readonly #entries: readonly ResourceEntry[];
  readonly #sizes: Amounts;

  constructor(
    resources: Resources,
    private readonly client: FrameworkRoleClient,
  ) {
    // Exact elements come first, so that `take` does not use them up for a request of any elements.
    this.#entries = [...resources.entries].sort((a, b) => Number(isScalar(a)) - Number(isScalar(b)));
    this.#sizes = this.#entries.map(entryQuantityMilli);
  }

  /** Returns the amounts of `resources - used + freed` that pieces can use. Allocation roles are ignored. */
  measure(resources: Resources, used = Resources.empty, freed = Resources.empty): number[] {
    return this.#entries.map(
      (wanted) =>
        this.#amount(wanted, resources) - Math.max(0, this.#amount(wanted, used) - this.#amount(wanted, freed)),
    );
  }

  /** Returns the number of whole pieces in `amounts`. */
  countIn(amounts: Amounts): number {
    const count = this.#sizes.reduce((min, size, i) => Math.min(min, (amounts[i] ?? 0) / size), Infinity);
    return Math.max(0, Math.floor(count));
  }

  /** Returns what `amounts` lacks for `count` pieces, as the sum of the missing fractions of each resource. */
  shortfall(amounts: Amounts, count: number): number {
    return this.#sizes.reduce((sum, size, i) => sum + Math.max(0, count - (amounts[i] ?? 0) / size), 0);
  }

  /** Returns what `amounts` lacks for `count` pieces, by name, in natural units. */
  missing(amounts: Amounts, count: number): Map<string, number> {
    const missing = new Map<string, number>();
    for (const [i, wanted] of this.#entries.entries()) {
      const milli = count * entryQuantityMilli(wanted) - (amounts[i] ?? 0);
      if (milli > 0) missing.set(wanted.kind.name, fromMilli(milli));
    }
    return missing;
  }

  /** Returns the part of `free` that brings `held` closest to `count` pieces. Reserved resources are taken first. */
  take(free: Resources, count: number, held = Resources.empty): Resources {
    if (free.isEmpty) return free;
    let taken = Resources.empty;
    for (const wanted of this.#entries) {
      let lacking = count * entryQuantityMilli(wanted) - this.#amount(wanted, held);
      if (lacking <= 0) continue;
      const rest = free.subtract(taken);
      const takeFrom = (entry: ResourceEntry) => {
        const usable = lacking > 0 ? this.#usablePart(wanted, entry) : undefined;
        if (usable === undefined) return undefined;
        const part = truncate(usable, lacking);
        lacking -= entryQuantityMilli(part);
        return part;
      };
      taken = taken.add(rest.reserved().shrinkEach(takeFrom)).add(rest.unreserved().shrinkEach(takeFrom));
    }
    return taken;
  }

  #amount(wanted: ResourceEntry, resources: Resources): number {
    // A review measures every agent, and the cached sums spare it from reading their entries.
    const sum = wanted.kind.standard < 0 ? undefined : resources.standardMilli?.[wanted.kind.standard];
    if (sum !== undefined) return sum;
    let milli = 0;
    for (const entry of resources.entries) {
      const usable = this.#usablePart(wanted, entry);
      if (usable !== undefined) milli += entryQuantityMilli(usable);
    }
    return milli;
  }

  #usablePart(wanted: ResourceEntry, entry: ResourceEntry): ResourceEntry | undefined {
    if (entry.kind.name !== wanted.kind.name || !isClaimable(this.client, entry)) return undefined;
    if (isScalar(wanted)) return entry;
    const ranges = subtractRanges(entry.ranges, subtractRanges(entry.ranges, wanted.ranges));
    return { ...entry, milli: 0, ranges, items: entry.items.filter((item) => wanted.items.includes(item)) };
  }
}

/** Whether any task of the client could use the resource. A reservation with labels is meant for a particular task. */
export function isClaimable(client: FrameworkRoleClient, entry: ResourceEntry): boolean {
  const { standard, revocable, disk, reservations } = entry.kind;
  if (standard >= 0) return true;
  const hasLabels = (reservations.at(-1)?.labels?.labels?.length ?? 0) > 0;
  return !revocable && disk === undefined && !hasLabels && isResourceVisible(client, entry);
}

function isScalar({ kind }: ResourceEntry): boolean {
  return kind.type === 'SCALAR';
}

function truncate(entry: ResourceEntry, milli: number): ResourceEntry {
  if (isScalar(entry)) return { ...entry, milli: Math.min(entry.milli, milli) };
  const count = Math.ceil(fromMilli(milli));
  return { ...entry, ranges: firstValues(entry.ranges, count), items: entry.items.slice(0, count) };
}

function firstValues(ranges: RangeList, count: number): RangeList {
  const first: number[] = [];
  for (let i = 0, left = count; i < ranges.length && left > 0; i += 2) {
    const begin = ranges[i] ?? 0;
    const end = Math.min(ranges[i + 1] ?? 0, begin + left - 1);
    first.push(begin, end);
    left -= end - begin + 1;
  }
  return first;
}
