/** A binary-heap priority queue whose items can be set aside for one offer and restored for the next. */
export interface Prioritized<Self> {
  isBefore(other: Self): boolean;
}

export class PriorityQueue<Item extends Prioritized<Item>> {
  readonly #heap: Item[] = [];
  readonly #aside: Item[] = [];

  get first(): Item | undefined {
    return this.#heap[0];
  }

  setFirstAside(): void {
    const first = this.removeFirst();
    if (first !== undefined) this.setAside(first);
  }

  /** Sets aside an item that is not in the heap. */
  setAside(item: Item): void {
    this.#aside.push(item);
  }

  takeBack(): void {
    while (this.#aside.length > 0) {
      const item = this.#aside.pop();
      if (item !== undefined) this.add(item);
    }
  }

  add(item: Item): void {
    this.#siftUp(item, this.#heap.length);
  }

  /** Restores heap order after an item's priority has increased. Ignores items that are not in the heap. */
  raise(item: Item): void {
    const at = this.#heap.indexOf(item);
    if (at >= 0) this.#siftUp(item, at);
  }

  #siftUp(item: Item, from: number): void {
    const heap = this.#heap;
    let at = from;
    while (at > 0) {
      const above = (at - 1) >> 1;
      const parent = heap[above];
      if (parent === undefined || !item.isBefore(parent)) break;
      heap[at] = parent;
      at = above;
    }
    heap[at] = item;
  }

  removeFirst(): Item | undefined {
    const heap = this.#heap;
    const removed = heap[0];
    const last = heap.pop();
    if (last === undefined || heap.length === 0) return removed;
    let at = 0;
    for (;;) {
      let below = 2 * at + 1;
      const [left, right] = [heap[below], heap[below + 1]];
      if (left === undefined) break;
      const first = right?.isBefore(left) === true ? right : left;
      if (first === right) below++;
      if (!first.isBefore(last)) break;
      heap[at] = first;
      at = below;
    }
    heap[at] = last;
    return removed;
  }
}
