/** Base class for read-only maps that compute their entries. Subclasses implement `size`, `has`, `get` and `keys`. */
export abstract class MapView<Value> implements ReadonlyMap<string, Value> {
  abstract readonly size: number;
  abstract has(key: string): boolean;
  abstract get(key: string): Value | undefined;
  abstract keys(): MapIterator<string>;

  *entries(): MapIterator<[string, Value]> {
    for (const key of this.keys()) {
      const value = this.get(key);
      if (value !== undefined) yield [key, value];
    }
  }

  *values(): MapIterator<Value> {
    for (const [, value] of this.entries()) yield value;
  }

  [Symbol.iterator](): MapIterator<[string, Value]> {
    return this.entries();
  }

  forEach(callback: (value: Value, key: string, map: ReadonlyMap<string, Value>) => void): void {
    for (const [key, value] of this.entries()) callback(value, key, this);
  }
}
