/**
 * Tracks the quota that remains over time under the limits of a role and its ancestors. Amounts are thousandths, and
 * times are Unix ms.
 */
import { buildTaskSize, SCALAR_NAMES } from '../capacity.js';
import type { ScalarMilliAmounts } from '../resource-profile.js';
import { type Load, Timeline, type Use } from './timeline.js';

type ResourceName = keyof ScalarMilliAmounts;

export interface Limit {
  /** Infinity for a resource without a limit. */
  readonly total: ScalarMilliAmounts;
  readonly uses: readonly Use[];
}

/** Equal tasks that need quota at the same time. */
export interface Need {
  readonly amounts: ScalarMilliAmounts;
  readonly nodes: number;
}

export class RoleLimits {
  readonly #lines: readonly { readonly total: ScalarMilliAmounts; readonly timeline: Timeline }[];

  constructor(
    private readonly limits: readonly Limit[],
    private readonly now: number,
  ) {
    this.#lines = limits.map(({ total, uses }) => {
      const finite = buildTaskSize((name) => Math.min(total[name], Number.MAX_SAFE_INTEGER));
      return { total, timeline: new Timeline(finite, uses, now) };
    });
  }

  /** Returns a copy without slots. */
  copy(): RoleLimits {
    return new RoleLimits(this.limits, this.now);
  }

  appliesTo({ amounts }: Load): boolean {
    return this.#timelinesFor(amounts).length > 0;
  }

  isExceededBy({ amounts, nodes }: Need): boolean {
    return this.limits.some(({ total }) => SCALAR_NAMES.some((name) => amounts[name] * nodes > total[name]));
  }

  freeNow(name: ResourceName): number {
    return Math.max(0, Math.min(...this.#lines.map(({ timeline }) => timeline.freeNow[name])));
  }

  /** Returns the resources of which too little is left for all of `needs` to start now. */
  listScarce(needs: readonly Need[]): readonly ResourceName[] {
    if (this.limits.length === 0) return [];
    return SCALAR_NAMES.filter(
      (name) => needs.reduce((sum, { amounts, nodes }) => sum + amounts[name] * nodes, 0) > this.freeNow(name),
    );
  }

  /** Whether `need` could start now, even if all of `others` did. */
  hasRoom(need: Need, others: readonly Need[] = []): boolean {
    return this.listScarce([need, ...others]).every((name) => need.amounts[name] === 0);
  }

  /** Returns the first start from `from` to `latest` that all limits allow, or infinity. */
  earliest(need: Need, durationMs: number, from: number, latest: number): number {
    const timelines = this.#timelinesFor(need.amounts);
    for (let start = from; ;) {
      const next = Math.max(start, ...timelines.map((one) => one.earliest(sumOf(need), durationMs, start, latest)));
      if (next === start || next === Infinity) return next;
      start = next;
    }
  }

  fits(need: Need, start: number, end: number): boolean {
    return this.earliest(need, end - start, start, start) === start;
  }

  fitsBesideOlder(need: Need, launchedAt: number): boolean {
    return this.#timelinesFor(need.amounts).every((timeline) => timeline.fitsBesideOlder(sumOf(need), launchedAt));
  }

  reserve(need: Need, start: number, end: number, count = 1): void {
    for (const timeline of this.#timelinesFor(need.amounts)) timeline.reserve(sumOf(need), start, end, count);
  }

  #timelinesFor(amounts: ScalarMilliAmounts): readonly Timeline[] {
    return this.#lines.flatMap(({ timeline, total }) =>
      SCALAR_NAMES.some((name) => amounts[name] > 0 && total[name] < Infinity) ? timeline : [],
    );
  }
}

/** Whether both need one of the `scarce` resources. */
export function competeFor(scarce: readonly ResourceName[], a: Load, b: Load): boolean {
  return scarce.some((name) => a.amounts[name] > 0 && b.amounts[name] > 0);
}

function sumOf({ amounts, nodes }: Need): Load {
  return { amounts: buildTaskSize((name) => amounts[name] * nodes) };
}
