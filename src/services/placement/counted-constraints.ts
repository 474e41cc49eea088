/**
 * Constraints that depend on the app's other instances: UNIQUE, MAX_PER, GROUP_BY, and CLUSTER without a value. Each
 * counts instances per field value. The counters add the placements of one pass to those before it.
 */

import type { Constraint } from '../spec/common-spec.js';
import { isAgentOnlyConstraint } from './fixed-constraints.js';
import type { PlacementDemand } from './placement.js';
import { type ConstraintValues, type FieldCounts, isGroupByWithoutCount, SpreadBalancer } from './spread.js';

export interface AppPlacements {
  /** Placed instances that are not about to stop. */
  readonly placed: readonly { readonly values: ConstraintValues }[];
  /** Returns the number of further placed instances for each value of a field. */
  readonly countsOf?: PlacementDemand['countsOf'];
  /** The instances that still run but are about to stop. GROUP_BY ignores them, because their replacements belong in the same group. */
  readonly departing?: readonly { readonly values: ConstraintValues }[] | undefined;
  /** Total number of instances once all waiting instances are placed. */
  readonly total: number;
  /** Returns the constraint values of the candidate agents for GROUP_BY without a group count. */
  candidates(): readonly ConstraintValues[];
}

export class CountedConstraints {
  readonly #counters: readonly Counter[];
  readonly #spread: SpreadBalancer | undefined;

  constructor(constraints: readonly Constraint[], placements: AppPlacements) {
    this.#counters = constraints
      .filter((constraint) => !isAgentOnlyConstraint(constraint))
      .map((constraint) => new Counter(constraint, placements));
    const fields = this.#counters.filter(({ isSpread }) => isSpread);
    if (fields.length === 0) return;
    const candidates = () => placements.candidates();
    this.#spread = new SpreadBalancer(fields, { candidates, isAllowed: (values) => this.allow(values) });
  }

  /** Returns fields and values that already have too many instances for `accept`, or with `isSpreading` false for `allow`. */
  listFullValues(isSpreading: boolean): readonly (readonly [field: string, value: string])[] {
    const lowest = isSpreading ? this.#spread?.lowestLoad() : undefined;
    return this.#counters.flatMap((counter) => {
      const max = lowest?.[this.#spread?.fields.indexOf(counter) ?? -1] ?? Infinity;
      const full = counter.listValues().filter((value) => !counter.accepts(value) || counter.countOf(value) > max);
      return full.map((value) => [counter.field, value] as const);
    });
  }

  /** Whether the next instance may go to an agent with these values now. */
  accept(values: ConstraintValues): boolean {
    return this.allow(values) && (this.#spread?.accepts(values) ?? true);
  }

  /** Like `accept`, but ignores whether spreading prefers another agent. An agent that lacks a counted field is never allowed. */
  allow(values: ConstraintValues): boolean {
    return this.#counters.every((counter) => counter.accepts(values[counter.field]));
  }

  add(values: ConstraintValues): void {
    // An instance that breaks a constraint, such as a second value for CLUSTER, can make other agents allowed again.
    if (this.#spread !== undefined && !this.allow(values)) this.#spread.invalidate();
    for (const counter of this.#counters) counter.add(values[counter.field]);
  }
}

/** Returns the counters for a demand's next tasks. Without `candidates`, spreading prefers no agent. */
export function countedConstraintsOf(
  { countsOf, departing, placed, placedCount = placed.length, spec, waiting }: PlacementDemand,
  candidates: AppPlacements['candidates'] = () => [],
): CountedConstraints {
  const total = Math.max(spec.instances, placedCount + waiting.length);
  return new CountedConstraints(spec.constraints, { placed, countsOf, departing, total, candidates });
}

export function constraintFieldsOf(constraints: readonly Constraint[]): readonly string[] {
  return [...new Set(constraints.map(([field]) => field))];
}

export function hasCountedConstraints(constraints: readonly Constraint[]): boolean {
  return constraints.some((constraint) => !isAgentOnlyConstraint(constraint));
}

class Counter implements FieldCounts {
  readonly field: string;
  readonly isSpread: boolean;
  readonly #indexed: ReadonlyMap<string, number> | undefined;
  readonly #added = new Map<string, number>();
  /** The number of values that have an instance. */
  #size: number;
  readonly #accepts: (count: number) => boolean;
  /** For GROUP_BY: the number of values that have more than their even share of instances. */
  #aboveShare = 0;
  readonly #share: number;

  constructor(constraint: Constraint, { countsOf, departing = [], placed, total }: AppPlacements) {
    const [field, operator, value = ''] = constraint;
    this.field = field;
    this.isSpread = isGroupByWithoutCount(constraint);
    this.#indexed = countsOf?.(field);
    this.#size = this.#indexed?.size ?? 0;
    const groups = operator === 'GROUP_BY' ? wholeNumber(value) : 0;
    this.#share = groups > 0 ? Math.floor(total / groups) : Number.POSITIVE_INFINITY;
    this.#accepts = this.#ruleOf(operator, wholeNumber(value), total);
    if (groups > 0) for (const count of this.#indexed?.values() ?? []) if (count > this.#share) this.#aboveShare++;
    for (const { values } of placed) this.add(values[field]);
    if (operator !== 'GROUP_BY') for (const { values } of departing) this.add(values[field]);
  }

  #ruleOf(operator: Constraint[1], limit: number, total: number): (count: number) => boolean {
    switch (operator) {
      case 'UNIQUE':
        return (count) => count === 0;
      case 'MAX_PER':
        return (count) => count < limit;
      case 'CLUSTER':
        return (count) => count > 0 || this.#size === 0;
      case 'GROUP_BY': {
        if (limit === 0) return () => true;
        const rest = total % limit;
        return (count) => {
          if (count === 0 && this.#size >= limit) return false;
          return count < this.#share || (count === this.#share && this.#aboveShare < rest);
        };
      }
      default:
        return () => true;
    }
  }

  accepts(value: string | undefined): boolean {
    return value !== undefined && this.#accepts(this.countOf(value));
  }

  countOf(value = ''): number {
    return (this.#indexed?.get(value) ?? 0) + (this.#added.get(value) ?? 0);
  }

  listValues(): readonly string[] {
    return [...new Set([...(this.#indexed?.keys() ?? []), ...this.#added.keys()])];
  }

  add(value: string | undefined): void {
    if (value === undefined) return;
    this.#added.set(value, (this.#added.get(value) ?? 0) + 1);
    const count = this.countOf(value);
    if (count === 1) this.#size++;
    if (count === this.#share + 1) this.#aboveShare++;
  }
}

/** Parses a non-negative integer. Returns 0 if `value` is not one. */
function wholeNumber(value: string): number {
  return /^\d{1,9}$/.test(value.trim()) ? Number(value) : 0;
}
