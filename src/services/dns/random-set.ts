/** A set that yields items in random order, in time proportional to the number drawn. Pure. */
import type { Random } from '../../base/random.js';

export class RandomSet<Item> {
  readonly #items: Item[] = [];
  readonly #indexes = new Map<Item, number>();

  get size(): number {
    return this.#items.length;
  }

  add(item: Item): void {
    if (!this.#indexes.has(item)) this.#indexes.set(item, this.#items.push(item) - 1);
  }

  delete(item: Item): void {
    const index = this.#indexes.get(item);
    if (index === undefined) return;
    const last = this.#items.pop() as Item;
    this.#indexes.delete(item);
    if (last === item) return;
    this.#items[index] = last;
    this.#indexes.set(last, index);
  }

  /**
   * Yields up to `limit` distinct items, using a lazy Fisher-Yates shuffle. The set must not change during iteration.
   */
  *draw(limit: number, random: Random): Generator<Item, void> {
    const { length } = this.#items;
    const swapped = new Map<number, number>();
    for (let i = 0; i < Math.min(limit, length); i++) {
      const j = i + Math.floor(random.next() * (length - i));
      yield this.#items[swapped.get(j) ?? j] as Item;
      swapped.set(j, swapped.get(i) ?? i);
    }
  }
}
