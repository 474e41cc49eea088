/**
 * A map that allocates its table only for a second entry. A `Map` takes at least 200 bytes, and most of those of an agent
 * or an allocation have one entry or none. An iterator may miss changes that are made after its creation.
 */
export class LazyMap<Key extends string, Value extends object> implements ReadonlyMap<Key, Value> {
  /** The key of the only entry, while there is no table. */
  #key: Key | undefined;
  /** The value of `#key`, or otherwise the table. One field holds both, because every agent has five of these maps. */
  #content: Value | Map<Key, Value> | undefined;

  get #table(): Map<Key, Value> | undefined {
    return this.#key === undefined ? (this.#content as Map<Key, Value> | undefined) : undefined;
  }

  get size(): number {
    return this.#key === undefined ? (this.#table?.size ?? 0) : 1;
  }
  get(key: Key): Value | undefined {
    return key === this.#key ? (this.#content as Value) : this.#table?.get(key);
  }
  has(key: Key): boolean {
    return this.get(key) !== undefined;
  }

  set(key: Key, value: Value): void {
    if (this.#content === undefined || key === this.#key) {
      this.#key = key;
      this.#content = value;
      return;
    }
    this.#content = (this.#table ?? new Map(this.entries())).set(key, value);
    this.#key = undefined;
  }

  delete(key: Key): boolean {
    const table = this.#table;
    const isDeleted = table?.delete(key) ?? key === this.#key;
    if (isDeleted && (table?.size ?? 0) === 0) {
      this.#key = undefined;
      this.#content = undefined;
    }
    return isDeleted;
  }

  keys(): MapIterator<Key> {
    return this.#table?.keys() ?? (this.#key === undefined ? [] : [this.#key]).values();
  }
  values(): MapIterator<Value> {
    return this.#table?.values() ?? (this.#key === undefined ? [] : [this.#content as Value]).values();
  }
  entries(): MapIterator<[Key, Value]> {
    const only: [Key, Value][] = this.#key === undefined ? [] : [[this.#key, this.#content as Value]];
    return this.#table?.entries() ?? only.values();
  }
  [Symbol.iterator](): MapIterator<[Key, Value]> {
    return this.entries();
  }
  forEach(visit: (value: Value, key: Key, map: ReadonlyMap<Key, Value>) => void): void {
    for (const [key, value] of this) visit(value, key, this);
  }
}
