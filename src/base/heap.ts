/**
 * A binary min-heap. `push`, `pop`, `removeAt` and `update` are O(log n).
 *
 * A subclass defines the order. It is a method rather than a callback, because V8 inlines the methods of a few classes
 * at one call site, but not several callbacks. Equal items leave in a deterministic order, but not first in, first out.
 */
export abstract class Heap<Item> {
  readonly #items: Item[] = [];

  /** Whether `a` must leave the heap before `b`. False for equal items. */
  protected abstract isBefore(a: Item, b: Item): boolean;

  /** Reports an item's new index. A subclass that stores it can remove and update items without searching. */
  protected onMove(_item: Item, _index: number): void {}

  get size(): number {
    return this.#items.length;
  }

  get first(): Item | undefined {
    return this.#items[0];
  }

  at(index: number): Item | undefined {
    return this.#items[index];
  }

  push(item: Item): void {
    this.#siftUp(item, this.#items.push(item) - 1);
  }

  pop(): Item | undefined {
    const first = this.#items[0];
    this.removeAt(0);
    return first;
  }

  /** Returns the item's index, or -1 if it is not in the heap. O(n). */
  indexOf(item: Item): number {
    return this.#items.indexOf(item);
  }

  removeAt(index: number): void {
    const last = this.#items.pop() as Item;
    if (index < this.#items.length) this.#sift(last, index);
  }

  /** Restores the order after the priority of the item at `index` has changed. */
  update(index: number): void {
    this.#sift(this.#items[index] as Item, index);
  }

  /** Removes the items that `keep` rejects. O(n). */
  retain(keep: (item: Item) => boolean): void {
    const items = this.#items;
    let size = 0;
    for (const item of items) if (keep(item)) this.#place(item, size++);
    items.length = size;
    for (let index = (size >> 1) - 1; index >= 0; index--) this.#siftDown(items[index] as Item, index);
  }

  clear(): void {
    this.#items.length = 0;
  }

  #sift(item: Item, index: number): void {
    if (index > 0 && this.isBefore(item, this.#items[(index - 1) >> 1] as Item)) this.#siftUp(item, index);
    else this.#siftDown(item, index);
  }

  #siftUp(item: Item, from: number): void {
    const items = this.#items;
    let index = from;
    while (index > 0) {
      const parent = (index - 1) >> 1;
      if (!this.isBefore(item, items[parent] as Item)) break;
      this.#place(items[parent] as Item, index);
      index = parent;
    }
    this.#place(item, index);
  }

  #siftDown(item: Item, from: number): void {
    const items = this.#items;
    const size = items.length;
    let index = from;
    for (let child = 2 * index + 1; child < size; child = 2 * index + 1) {
      if (child + 1 < size && this.isBefore(items[child + 1] as Item, items[child] as Item)) child++;
      if (!this.isBefore(items[child] as Item, item)) break;
      this.#place(items[child] as Item, index);
      index = child;
    }
    this.#place(item, index);
  }

  #place(item: Item, index: number): void {
    this.#items[index] = item;
    this.onMove(item, index);
  }
}
