import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Heap } from '../../../src/base/heap.js';

interface Item {
  key: number;
  index: number;
}

class ItemHeap extends Heap<Item> {
  protected isBefore(a: Item, b: Item): boolean {
    return a.key < b.key;
  }

  protected override onMove(item: Item, index: number): void {
    item.index = index;
  }
}

function drain(heap: ItemHeap): (Item | undefined)[] {
  return Array.from({ length: heap.size }, () => heap.pop());
}

const operation = fc.tuple(fc.constantFrom('push', 'pop', 'remove', 'update', 'retain'), fc.nat(50), fc.nat());

test('Heap yields its items in order and reports their indexes after any sequence of operations', async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(50), { minLength: 30 }), fc.array(operation), (keys, operations) => {
      const heap = new ItemHeap();
      let model = keys.map((key) => ({ key, index: -1 }));
      for (const item of model) heap.push(item);
      for (const [kind, key, choice] of operations) {
        const chosen = model[choice % model.length];
        if (kind === 'push' || chosen === undefined) {
          const item = { key, index: -1 };
          model.push(item);
          heap.push(item);
        } else if (kind === 'update') {
          chosen.key = key;
          heap.update(chosen.index);
        } else if (kind === 'retain') {
          const keep = (item: Item) => item.key % 5 !== key % 5;
          heap.retain(keep);
          model = model.filter(keep);
        } else if (kind === 'remove') {
          heap.removeAt(chosen.index);
          model = model.filter((item) => item !== chosen);
        } else {
          const first = heap.pop();
          expect(first?.key).toBe(Math.min(...model.map((item) => item.key)));
          model = model.filter((item) => item !== first);
        }
      }
      expect(model.map((item) => item.index)).toEqual(model.map((item) => heap.indexOf(item)));
      expect(drain(heap).map((item) => item?.key)).toEqual(model.map((item) => item.key).sort((a, b) => a - b));
    }),
  );
});

test('Heap yields equal items in a fixed order, on which seeded simulations depend', () => {
  const heap = new ItemHeap();
  const items = Array.from({ length: 4 }, () => ({ key: 1, index: -1 }));
  for (const item of items) heap.push(item);
  expect(drain(heap).map((item) => items.indexOf(item as Item))).toEqual([0, 3, 2, 1]);
});

test('a cleared Heap has nothing to pop', () => {
  const heap = new ItemHeap();
  heap.push({ key: 1, index: -1 });
  heap.clear();
  expect([heap.first, heap.pop(), heap.size]).toEqual([undefined, undefined, 0]);
});
