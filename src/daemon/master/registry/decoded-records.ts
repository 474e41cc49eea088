/**
 * Caches decoded registry records. Account records are read on every request, and all node records for every
 * certificate.
 */

import { getOrInsert } from '../../../base/get-or-insert.js';
import { isRejection, type Rejection } from '../../../base/rejection.js';
import { decodeProtobuf, encodeProtobuf } from '../../../wire/codec.js';
import type { MessageType } from '../../../wire/schema.js';
import type { RecordKind, RecordStore, RecordValue } from './record-store.js';

export class DecodedRecordCache<T extends object> {
  readonly #type: MessageType<T>;
  readonly #known = new WeakMap<Uint8Array, Readonly<T> | Rejection>();

  constructor(type: MessageType<T>) {
    this.#type = type;
  }

  /** Decodes a record. `value` must be the buffer from `RecordStore`, because its identity is the cache key. */
  decode(value: Uint8Array): Readonly<T> | Rejection {
    return getOrInsert(this.#known, value, () => decodeProtobuf(this.#type, value));
  }
}

/** Encodes and decodes the records of one kind. */
export class TypedRecords<T extends object> {
  readonly #decoded: DecodedRecordCache<T>;

  constructor(
    readonly kind: RecordKind,
    private readonly type: MessageType<T>,
  ) {
    this.#decoded = new DecodedRecordCache(type);
  }

  find(records: Pick<RecordStore, 'get'>, id: string): T | undefined {
    const value = records.get(this.kind, id);
    return value && this.decode(value);
  }

  all(records: Pick<RecordStore, 'all'>): readonly T[] {
    return [...records.all(this.kind).values()].flatMap((value) => this.decode(value) ?? []);
  }

  /** Iterates over the live records with their ids, and decodes each only when it is reached. */
  *entries(records: Pick<RecordStore, 'all'>): Generator<readonly [string, T], void> {
    for (const [id, value] of records.all(this.kind)) {
      const decoded = this.decode(value);
      if (decoded !== undefined) yield [id, decoded];
    }
  }

  /** Returns the record's current bytes, for use as the precondition of a change. */
  now(records: Pick<RecordStore, 'get'>, id: string): RecordValue {
    return { kind: this.kind, id, value: records.get(this.kind, id) };
  }

  record(id: string, value: T | undefined): RecordValue {
    return { kind: this.kind, id, value: value && encodeProtobuf(this.type, value) };
  }

  /** Treats a record that this version cannot decode (written by a later version) as missing. */
  decode(value: Uint8Array): T | undefined {
    const found = this.#decoded.decode(value);
    return isRejection(found) ? undefined : found;
  }
}
