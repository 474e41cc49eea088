/**
 * GROUP_BY without a number (`spread` in files). The next instance goes to the value with the fewest instances, among the agents that can take it.
 * With several fields the first one decides and the others break ties, so two fields never block each other.
 */
import type { Constraint } from '../spec/common-spec.js';

/** An agent's value for each constraint field, as stored in `InstancePlacement`. */
export type ConstraintValues = Readonly<Record<string, string>>;

export function isGroupByWithoutCount([, operator, value = '']: Constraint): boolean {
  return operator === 'GROUP_BY' && !(Number(value) > 0);
}

/** The number of an app's instances for each value of one field. */
export interface FieldCounts {
  readonly field: string;
  countOf(value: string | undefined): number;
}

interface SpreadBalancerInput {
  /** Returns the constraint values of the eligible agents. It is called at most once. */
  candidates(): readonly ConstraintValues[];
  /** Whether the app's other constraints allow an agent. Once it is false for an agent, it must stay false until `invalidate` is called. */
  isAllowed(values: ConstraintValues): boolean;
}

/** An agent's load: for each field in order, the number of instances that share the agent's value. */
type Load = readonly number[];

/** A prime above any number of agents. Steps of this size visit all candidates, and neighbors in a rack far apart. */
const STRIDE = 15_485_863;

/** The distinct values of each field in a list of candidates. */
const valuesByField = new WeakMap<readonly ConstraintValues[], Map<string, readonly string[]>>();

export class SpreadBalancer {
  #candidates: readonly ConstraintValues[] | undefined;
  #cursor = 0;
  /** The minimum load, which is valid while `holder` still has it. Loads only grow, so it is a lower bound after that. */
  #lowest: { readonly load: Load; readonly holder?: ConstraintValues } | undefined;

  constructor(
    readonly fields: readonly FieldCounts[],
    private readonly input: SpreadBalancerInput,
  ) {}

  /** Whether placing an instance on an agent with these values keeps the spread as even as possible. */
  accepts(values: ConstraintValues): boolean {
    const load = this.#loadOf(values);
    return compare(load, this.#lowest?.load ?? []) <= 0 || compare(load, this.lowestLoad()) <= 0;
  }

  invalidate(): void {
    this.#lowest = undefined;
  }

  /** Returns the minimum load of the allowed candidates. The search ends at the first one that reaches a lower bound. */
  lowestLoad(): Load {
    const { holder, load: before = [] } = this.#lowest ?? {};
    if (before[0] === Infinity) return before;
    if (holder !== undefined && this.input.isAllowed(holder) && compare(this.#loadOf(holder), before) === 0)
      return before;
    this.#candidates ??= this.input.candidates();
    const candidates = this.#candidates;
    const minima = this.fields.map((counts) => minCountOf(counts, candidates));
    const bound = compare(minima, before) >= 0 ? minima : before;
    this.#lowest = { load: [Infinity] };
    for (let left = candidates.length; left > 0 && compare(this.#lowest.load, bound) > 0; left--) {
      this.#cursor = (this.#cursor + STRIDE) % candidates.length;
      const values = candidates[this.#cursor] ?? {};
      const load = this.#loadOf(values);
      if (compare(load, this.#lowest.load) < 0 && this.input.isAllowed(values)) this.#lowest = { load, holder: values };
    }
    return this.#lowest.load;
  }

  #loadOf(values: ConstraintValues): Load {
    return this.fields.map((counts) => counts.countOf(values[counts.field]));
  }
}

function minCountOf(counts: FieldCounts, candidates: readonly ConstraintValues[]): number {
  const { field } = counts;
  const known = valuesByField.get(candidates) ?? new Map<string, readonly string[]>();
  const values = known.get(field) ?? [...new Set(candidates.flatMap((one) => one[field] ?? []))];
  valuesByField.set(candidates, known.set(field, values));
  let min = Infinity;
  for (let i = 0; i < values.length && min > 0; i++)
    min = Math.min(min, counts.countOf(values[(i * STRIDE) % values.length]));
  return min;
}

function compare(a: Load, b: Load): number {
  for (const [i, count] of a.entries()) if (count !== b[i]) return count - (b[i] ?? 0);
  return 0;
}
