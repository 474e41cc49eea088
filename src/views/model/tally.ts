/** Counts items by kind. Kinds with a count of zero are omitted from `counts`. Pure. */
import { addToCount } from '../../base/group-by.js';
export class Tally<Kind> {
  readonly #counts = new Map<Kind, number>();

  /** A copy of the current counts, unaffected by later changes. */
  get counts(): ReadonlyMap<Kind, number> {
    return new Map(this.#counts);
  }

  has(kind: Kind): boolean {
    return this.#counts.has(kind);
  }

  add(kind: Kind, by: number): void {
    addToCount(this.#counts, kind, by);
  }

  sum(): number {
    let sum = 0;
    for (const count of this.#counts.values()) sum += count;
    return sum;
  }
}
