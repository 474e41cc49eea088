/**
 * Runs work that is too long for one step. Each item is a named generator that advances once per step. Starting work
 * under an existing name replaces the old generator.
 */
export class IncrementalWork {
  readonly #generators = new Map<string, Iterator<void, void>>();

  begin(name: string, work: Iterator<void, void>): void {
    this.#generators.set(name, work);
  }

  cancel(name: string): void {
    this.#generators.delete(name);
  }

  /** Advances each generator once. Returns whether any work remains. */
  run(): boolean {
    for (const [name, work] of this.#generators) {
      const { done } = work.next();
      if (done === true && this.#generators.get(name) === work) this.#generators.delete(name);
    }
    return this.#generators.size > 0;
  }
}
