/**
 * Filtered views of collections, for callers with restricted visibility. Nothing is copied: a page is filtered on
 * demand and again only after it changes. A filtered item keeps its identity until the item changes, so the response
 * cache works as it does for unfiltered views.
 */
import type { PagedView, PageView, Revised } from '../model/paged.js';

/** Returns the visible form of an item: the item itself, a redacted version, or undefined if it is hidden. */
export type Show<Item> = (item: Item) => Item | undefined;

/** Memoizes `show` per item and revision. */
export function showOnce<Item extends Revised>(show: Show<Item>): Show<Item> {
  const shown = new WeakMap<Item, { readonly revision: number; readonly as: Item | undefined }>();
  return (item) => {
    const known = shown.get(item);
    if (known?.revision === item.revision) return known.as;
    const as = show(item);
    shown.set(item, { revision: item.revision, as });
    return as;
  };
}

/** Lazily iterates over the visible items of a collection. */
export class SeenIterable<Item> implements Iterable<Item> {
  constructor(
    private readonly items: () => Iterable<Item>,
    private readonly show: Show<Item>,
  ) {}

  get size(): number {
    let size = 0;
    for (const _item of this) size++;
    return size;
  }

  *[Symbol.iterator](): Iterator<Item> {
    for (const item of this.items()) {
      const shown = this.show(item);
      if (shown !== undefined) yield shown;
    }
  }
}

export class SeenMap<Item> implements ReadonlyMap<string, Item> {
  constructor(
    protected readonly book: ReadonlyMap<string, Item>,
    protected readonly show: (item: Item, key: string) => Item | undefined,
  ) {}

  get(key: string): Item | undefined {
    const item = this.book.get(key);
    return item === undefined ? undefined : this.show(item, key);
  }

  has(key: string): boolean {
    return this.get(key) !== undefined;
  }

  get size(): number {
    let size = 0;
    for (const _item of this.entries()) size++;
    return size;
  }

  *entries(): MapIterator<[string, Item]> {
    for (const [key, item] of this.book) {
      const shown = this.show(item, key);
      if (shown !== undefined) yield [key, shown];
    }
  }

  *keys(): MapIterator<string> {
    for (const [key] of this.entries()) yield key;
  }

  *values(): MapIterator<Item> {
    for (const [, item] of this.entries()) yield item;
  }

  [Symbol.iterator](): MapIterator<[string, Item]> {
    return this.entries();
  }

  forEach(callback: (value: Item, key: string, map: ReadonlyMap<string, Item>) => void): void {
    for (const [key, item] of this.entries()) callback(item, key, this);
  }
}

export class SeenBook<Item extends Revised> extends SeenMap<Item> implements PagedView<Item> {
  readonly pages: Iterable<PageView<Item>>;

  constructor(book: PagedView<Item>, show: Show<Item>) {
    super(book, show);
    this.pages = new SeenPages(book.pages, show);
  }
}

export class SeenPages<Item extends Revised> implements Iterable<PageView<Item>> {
  readonly #pages: Iterable<PageView<Item>>;
  readonly #show: Show<Item>;
  readonly #seen = new WeakMap<PageView<Item>, SeenPage<Item>>();

  constructor(pages: Iterable<PageView<Item>>, show: Show<Item>) {
    this.#pages = pages;
    this.#show = show;
  }

  *[Symbol.iterator](): Iterator<PageView<Item>> {
    for (const page of this.#pages) {
      const known = this.#seen.get(page) ?? new SeenPage(page, this.#show);
      this.#seen.set(page, known);
      yield known;
    }
  }
}

class SeenPage<Item extends Revised> implements PageView<Item> {
  #items: { readonly revision: number; readonly items: readonly Item[] } | undefined;

  constructor(
    private readonly page: PageView<Item>,
    private readonly show: Show<Item>,
  ) {}

  get revision(): number {
    return this.page.revision;
  }

  get items(): readonly Item[] {
    const { revision } = this.page;
    if (this.#items?.revision !== revision)
      this.#items = { revision, items: this.page.items.flatMap((item) => this.show(item) ?? []) };
    return this.#items.items;
  }
}
