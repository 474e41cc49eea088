/** A set that yields items in random order, in time proportional to the number drawn. Pure. */
import type { Random } from '../../base/random.js';

export class Bag<Item> {
  readonly #items: Item[] = [];
  readonly #places = new Map<Item, number>();

  get size(): number {
    return this.#items.length;
  }

  add(item: Item): void {
    if (!this.#places.has(item)) this.#places.set(item, this.#items.push(item) - 1);
  }

  delete(item: Item): void {
    const place = this.#places.get(item);
    if (place === undefined) return;
    const last = this.#items.pop() as Item;
    this.#places.delete(item);
    if (last === item) return;
    this.#items[place] = last;
    this.#places.set(last, place);
  }

  /**
   * Yields up to `most` distinct items, using a lazy Fisher-Yates shuffle. The set must not change during iteration.
   */
  *draw(most: number, random: Random): Generator<Item, void> {
    const { length } = this.#items;
    const swapped = new Map<number, number>();
    for (let i = 0; i < Math.min(most, length); i++) {
      const j = i + Math.floor(random.next() * (length - i));
      yield this.#items[swapped.get(j) ?? j] as Item;
      swapped.set(j, swapped.get(i) ?? i);
    }
  }
}
