// A `PagedMap` has the order of a `Map`, and changing an item changes the revision of its page.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { PagedItem, PagedMap, type PageView } from '../../../src/daemon/master/core/model/paged.js';

class NamedItem extends PagedItem {
  constructor(readonly name: string) {
    super();
  }
}

type Act = readonly ['add' | 'remove' | 'touch', number];

it('the pages of a PagedMap hold its items in order and change revision when an item changes', async () => {
  const act = fc.tuple(fc.constantFrom<Act[0]>('add', 'add', 'remove', 'touch'), fc.nat(2999));
  await fc.assert(
    fc.property(fc.array(act, { maxLength: 6000, size: 'max' }), (acts) => {
      const book = new PagedMap<NamedItem>();
      const plain = new Map<string, NamedItem>();
      /** The cached text of each page and the revision at which it was cached. */
      const kept = new WeakMap<PageView<NamedItem>, readonly [revision: number, text: string]>();
      for (const [what, number] of acts) {
        const name = String(number);
        if (what === 'add' && !plain.has(name)) {
          const thing = new NamedItem(name);
          book.set(name, thing);
          plain.set(name, thing);
        } else if (what === 'remove') expect(book.delete(name)).toBe(plain.delete(name));
        else book.get(name)?.touch();
      }
      const pages = [...book.pages];
      expect(pages.flatMap(({ items }) => items)).toEqual([...plain.values()]);
      expect([...book.keys()]).toEqual([...plain.keys()]);
      expect(pages.length).toBeLessThanOrEqual(1 + (2 * plain.size) / 128);
      const textOf = ({ items }: PageView<NamedItem>) => items.map((item) => `${item.name} ${item.revision}`).join();
      for (const page of pages) kept.set(page, [page.revision, textOf(page)]);
      for (const [what, number] of acts.slice(0, 20)) {
        if (what === 'remove') book.delete(String(number));
        else book.get(String(number))?.touch();
        for (const page of book.pages) {
          const [revision, text] = kept.get(page) ?? [];
          if (revision === page.revision) expect(textOf(page)).toBe(text);
        }
      }
    }),
    { numRuns: 50 },
  );
});
