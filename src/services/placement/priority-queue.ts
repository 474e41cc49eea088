/** A binary heap of items that compare themselves. */
import { Heap } from '../../base/heap.js';

export class PriorityQueue<Item extends { isBefore(other: Item): boolean }> extends Heap<Item> {
  protected isBefore(a: Item, b: Item): boolean {
    return a.isBefore(b);
  }
}
