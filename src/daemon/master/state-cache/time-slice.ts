/** A time budget for rendering within one event-loop tick. */
export class TimeSlice {
  readonly #endsMs: number;

  constructor(budgetMs: number) {
    this.#endsMs = performance.now() + budgetMs;
  }

  hasTime(): boolean {
    return performance.now() < this.#endsMs;
  }
}
