/** Caches a computed value for each page of a collection, and recomputes it only when the page changes. */
import type { PageView } from './paged.js';

export class PerPageCache<Item, Value> {
  readonly #compute: (items: readonly Item[]) => Value;
  readonly #known = new WeakMap<PageView<Item>, { readonly revision: number; readonly value: Value }>();

  constructor(compute: (items: readonly Item[]) => Value) {
    this.#compute = compute;
  }

  *of(pages: Iterable<PageView<Item>>): IterableIterator<Value> {
    for (const page of pages) yield this.#ofPage(page);
  }

  #ofPage(page: PageView<Item>): Value {
    const { revision } = page;
    const known = this.#known.get(page);
    if (known?.revision === revision) return known.value;
    const value = this.#compute(page.items);
    this.#known.set(page, { revision, value });
    return value;
  }
}
