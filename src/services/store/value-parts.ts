/**
 * Splits a value that exceeds the store's limit into chunks, which its own key then references. Input limits cannot
 * guarantee that a value fits: instances share a value, as do a deployment's apps, and agents supply some of the
 * content.
 *
 * Invariant: chunks are immutable. They are written before the key that references them and deleted after it, so an
 * interrupted step leaves either the old value or the new one.
 */
import { assertPresent } from '../../base/assert.js';
import { decodePartsRef, encodePartsRef, MAX_VALUE_BYTES, type ValuePartsRef } from './codec.js';
import { parsePartKeyNumber, valueChunkKey } from './record-keys.js';

/** New values by store key; undefined deletes the key. */
export type KeyChanges = ReadonlyMap<string, Uint8Array | undefined>;

export interface KeyValueEntry {
  readonly key: string;
  readonly value: Uint8Array;
}

export class LargeValueSplitter {
  readonly #byKey = new Map<string, ValuePartsRef>();
  /** The next chunk set number. It exceeds all stored ones, including orphans, which may be deleted at any time. */
  #nextNumber = 0;

  /** Splits oversized values. The returned changes must be written in order. */
  split(changes: KeyChanges): KeyChanges {
    const out = new Map<string, Uint8Array | undefined>();
    for (const [key, value] of changes) {
      const before = this.#byKey.get(key);
      this.#byKey.delete(key);
      if (value === undefined || value.length <= MAX_VALUE_BYTES) out.set(key, value);
      else {
        const parts = { number: this.#nextNumber++, count: Math.ceil(value.length / MAX_VALUE_BYTES) };
        for (const [at, part] of chunkKeysOf(parts).entries())
          out.set(part, value.subarray(at * MAX_VALUE_BYTES, (at + 1) * MAX_VALUE_BYTES));
        out.set(key, encodePartsRef(parts));
        this.#byKey.set(key, parts);
      }
      if (before !== undefined) for (const part of chunkKeysOf(before)) out.set(part, undefined);
    }
    return out;
  }

  /** Reassembles all stored values. Call it once, before `split`. `leftovers` are unreferenced chunks. */
  join(stored: Iterable<KeyValueEntry>): {
    readonly entries: readonly KeyValueEntry[];
    readonly leftovers: readonly string[];
  } {
    const unused = new Map<string, Uint8Array>();
    const others: KeyValueEntry[] = [];
    for (const entry of stored) {
      const number = parsePartKeyNumber(entry.key);
      if (number === undefined) others.push(entry);
      else {
        unused.set(entry.key, entry.value);
        this.#nextNumber = Math.max(this.#nextNumber, number + 1);
      }
    }
    const entries = others.map((entry) => {
      const parts = decodePartsRef(entry.value);
      if (parts === undefined) return entry;
      this.#byKey.set(entry.key, parts);
      const keys = chunkKeysOf(parts);
      const value = Buffer.concat(
        keys.map((key) => assertPresent(unused.get(key), 'every chunk of a stored value must exist')),
      );
      for (const key of keys) unused.delete(key);
      return { key: entry.key, value };
    });
    return { entries, leftovers: [...unused.keys()] };
  }
}

export function chunkKeysOf({ count, number }: ValuePartsRef): readonly string[] {
  return Array.from({ length: count }, (_, at) => valueChunkKey(number, at));
}
