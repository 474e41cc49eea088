/** Selects the first `limit` items of an order, and stores at most twice as many. */
export class FirstItems<Item> {
  readonly #items: Item[] = [];
  /** No item that follows this one can be among the first. */
  #cutoff: Item | undefined;

  constructor(
    private readonly limit: number,
    private readonly compare: (a: Item, b: Item) => number,
  ) {}

  add(item: Item): void {
    if (this.#cutoff !== undefined && this.compare(item, this.#cutoff) >= 0) return;
    if (this.#items.push(item) >= 2 * this.limit) this.sorted();
  }

  /** Returns the first of the items that were added so far. */
  sorted(): readonly Item[] {
    this.#items.sort(this.compare).splice(this.limit);
    this.#cutoff = this.#items[this.limit - 1];
    return this.#items;
  }
}
