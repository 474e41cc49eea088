/** Tracks one app's waiting instances during a placement pass. */

import { PRIORITY } from '../../../wire/claims.js';
import { type CountedConstraints, constraintFieldsOf } from '../counted-constraints.js';
import type { PlacementDemand, WaitingTask } from '../placement.js';
import type { ConstraintValues } from '../spread.js';

export class PendingApp {
  readonly demand: PlacementDemand;
  /** The agent fields that the app's constraints use. */
  readonly fields: readonly string[];
  readonly #waiting: readonly WaitingTask[];
  readonly #counted: CountedConstraints | undefined;
  readonly #priority: number;
  /** The position of a run's next task. It is -1 for apps, which precede runs. */
  #position = -1;
  #next = 0;
  #placed: number;
  #since = 0;
  #isReplacement = false;

  /** `counted` is undefined if no constraint depends on other instances. */
  constructor(demand: PlacementDemand, counted: CountedConstraints | undefined) {
    const { placed, spec, waiting } = demand;
    this.demand = demand;
    this.fields = constraintFieldsOf(spec.constraints);
    this.#waiting = waiting.some(({ isReplacement }) => isReplacement)
      ? [...waiting.filter((one) => one.isReplacement), ...waiting.filter((one) => !one.isReplacement)]
      : waiting;
    this.#placed = demand.placedCount ?? placed.length;
    this.#counted = counted;
    this.#priority = demand.traits?.priority ?? PRIORITY.default;
    this.#rank();
  }

  /** The next task to place, or undefined once all are placed. */
  get next(): WaitingTask | undefined {
    return this.#waiting[this.#next];
  }

  get left(): number {
    return this.#waiting.length - this.#next;
  }

  get launching(): number {
    return this.demand.launching + this.#next;
  }

  get isCounting(): boolean {
    return this.#counted !== undefined;
  }

  accepts(values: ConstraintValues): boolean {
    return this.#counted?.accept(values) ?? true;
  }

  /** Like `accepts`, but ignores whether spreading prefers another agent. */
  allows(values: ConstraintValues): boolean {
    return this.#counted?.allow(values) ?? true;
  }

  place(values: ConstraintValues): void {
    this.#counted?.add(values);
    this.#next++;
    this.#placed++;
    this.#rank();
  }

  #rank(): void {
    const { isReplacement = false, since = 0 } = this.next ?? {};
    this.#position = this.demand.positions?.[this.#next] ?? this.#position;
    this.#since = since;
    this.#isReplacement = isReplacement;
  }

  /**
   * Placement order: higher priority, then apps, then runs by position. Among apps: replacements of lost instances, then
   * fewest placed instances, then longest wait. Both must have a waiting task.
   */
  isBefore(other: PendingApp): boolean {
    if (this.#priority !== other.#priority) return this.#priority > other.#priority;
    if (this.#position !== other.#position) return this.#position < other.#position;
    if (this.#isReplacement !== other.#isReplacement) return this.#isReplacement;
    if (this.#placed !== other.#placed) return this.#placed < other.#placed;
    if (this.#since !== other.#since) return this.#since < other.#since;
    return this.demand.id < other.demand.id;
  }
}
