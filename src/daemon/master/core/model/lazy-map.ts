const EMPTY: ReadonlyMap<never, never> = new Map<never, never>();

/** A map that allocates its table only while it has entries. An empty `Map` takes 200 bytes, and each agent has several. */
export class LazyMap<Key, Value> implements ReadonlyMap<Key, Value> {
  #map: Map<Key, Value> | undefined;

  get size(): number {
    return this.#map?.size ?? 0;
  }
  get(key: Key): Value | undefined {
    return this.#map?.get(key);
  }
  has(key: Key): boolean {
    return this.#map?.has(key) ?? false;
  }

  set(key: Key, value: Value): void {
    this.#map ??= new Map();
    this.#map.set(key, value);
  }

  delete(key: Key): boolean {
    const isDeleted = this.#map?.delete(key) ?? false;
    if (this.size === 0) this.#map = undefined;
    return isDeleted;
  }

  keys(): MapIterator<Key> {
    return (this.#map ?? EMPTY).keys();
  }
  values(): MapIterator<Value> {
    return (this.#map ?? EMPTY).values();
  }
  entries(): MapIterator<[Key, Value]> {
    return (this.#map ?? EMPTY).entries();
  }
  [Symbol.iterator](): MapIterator<[Key, Value]> {
    return this.entries();
  }
  forEach(visit: (value: Value, key: Key, map: ReadonlyMap<Key, Value>) => void): void {
    this.#map?.forEach(visit);
  }
}
