// A store watcher merges snapshot pages with changes in any feasible order. Its view converges to the store, and no
// key's revision decreases.
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { SnapshotMerger } from '../../../src/daemon/master/store/snapshot-merger.js';
import type * as store from '../../../src/wire/gen/mesoctl-store.js';

const KEYS = ['a', 'b', 'c', 'd', '\uffee', '\u{1f600}'];
const PAGE = 2;

/** A random step. Steps that are impossible in the current state are skipped. */
const step = fc.oneof(
  fc.record({
    kind: fc.constant('write' as const),
    keys: fc.uniqueArray(fc.constantFrom(...KEYS), { minLength: 1, maxLength: 3 }),
    isDeleted: fc.boolean(),
  }),
  fc.constantFrom(
    { kind: 'tell' as const },
    { kind: 'ask' as const },
    { kind: 'read' as const },
    { kind: 'answer' as const },
  ),
);

class WatchSimulation {
  readonly #cut = new SnapshotMerger();
  readonly #stored = new Map<string, store.Entry>();
  readonly #seen = new Map<string, store.Entry>();
  readonly #untold: (readonly store.Entry[])[] = [];
  #revision = 0;
  /** State of the page request in flight. */
  #page: store.Entries | 'asked' | undefined;
  #after: string | undefined;
  #isWhole = false;

  write(keys: readonly string[], isDeleted: boolean): void {
    this.#revision += 1;
    const value = isDeleted ? undefined : Buffer.from(String(this.#revision));
    const entries = keys.map((key): store.Entry => ({ key, value, revision: this.#revision }));
    for (const entry of entries)
      if (isDeleted) this.#stored.delete(entry.key);
      else this.#stored.set(entry.key, entry);
    this.#untold.push(entries);
  }

  tell(): void {
    const entries = this.#untold.shift();
    if (entries !== undefined) this.#see(this.#cut.pass(entries));
  }

  ask(): void {
    if (this.#page !== undefined || this.#isWhole) return;
    this.#cut.beginPage();
    this.#page = 'asked';
  }

  /** Simulates the log thread reading a page from its tables. */
  read(): void {
    if (this.#page !== 'asked') return;
    const after = Buffer.from(this.#after ?? '');
    const sorted = [...this.#stored.values()]
      .filter(({ key }) => Buffer.compare(Buffer.from(key), after) > 0)
      .sort((a, b) => Buffer.compare(Buffer.from(a.key), Buffer.from(b.key)));
    this.#page = { entries: sorted.slice(0, PAGE), more: sorted.length > PAGE, revision: this.#revision };
  }

  answer(): void {
    if (this.#page === undefined || this.#page === 'asked') return;
    const page = this.#page;
    this.#page = undefined;
    this.#after = page.entries?.at(-1)?.key;
    this.#isWhole = page.more !== true;
    this.#see(page.entries ?? []);
    this.#see(this.#cut.addPage(page));
  }

  finish(): void {
    while (!this.#isWhole) {
      this.ask();
      this.read();
      this.answer();
    }
    while (this.#untold.length > 0) this.tell();
    const shown = [...this.#seen.values()].filter(({ value }) => value !== undefined);
    const byKey = (entries: readonly store.Entry[]) => new Map(entries.map((entry) => [entry.key, entry]));
    expect(byKey(shown)).toEqual(byKey([...this.#stored.values()]));
  }

  #see(entries: readonly store.Entry[]): void {
    for (const entry of entries) {
      expect(Number(entry.revision)).toBeGreaterThan(Number(this.#seen.get(entry.key)?.revision ?? 0));
      this.#seen.set(entry.key, entry);
    }
  }
}

test('a store watcher converges to the store and never sees a revision go backwards', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      const story = new WatchSimulation();
      for (const each of steps)
        if (each.kind === 'write') story.write(each.keys, each.isDeleted);
        else story[each.kind]();
      story.finish();
    }),
    { numRuns: 2_000 },
  );
});
