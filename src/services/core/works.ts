/**
 * Runs work that is too long for one step. Each item is a named generator that advances once per step. Starting work
 * under an existing name replaces the old generator.
 */
export class Works {
  readonly #works = new Map<string, Iterator<void, void>>();

  begin(name: string, work: Iterator<void, void>): void {
    this.#works.set(name, work);
  }

  /** Advances each generator once. Returns whether any work remains. */
  run(): boolean {
    for (const [name, work] of this.#works) {
      const { done } = work.next();
      if (done === true && this.#works.get(name) === work) this.#works.delete(name);
    }
    return this.#works.size > 0;
  }
}
