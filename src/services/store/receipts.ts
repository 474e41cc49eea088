/**
 * The stored replies to requests that had an idempotency key.
 *
 * Invariant: a receipt is kept for `KEEP_MS` after it was added or loaded, unless space runs out. In that case, the
 * oldest receipt of the owner that uses the most space is evicted.
 */
import { assertPresent } from '../../base/assert.js';
import { decodeValue, encodeValue } from './codec.js';
import { RECEIPT_PREFIX } from './record-keys.js';
import type { KeyChanges, KeyValueEntry } from './value-parts.js';

export interface IdempotencyReceipt {
  /** Digest of the principal and the idempotency key. */
  readonly key: string;
  /** Digest of the roles that the account is bound to. Undefined for an unbound account, and before 0.3.0. */
  readonly owner?: string | undefined;
  /** Digest of the method, the target and the body of the request. */
  readonly fingerprint: string;
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  readonly contentType?: string | undefined;
  /** Reply body. Undefined if there was none or it was too large to store. */
  readonly body?: string | undefined;
}

const KEEP_MS = 10 * 60_000;
const MAX_RECEIPTS = 10_000;
/** The largest share of the budget that one reply body may take, and its absolute limit in bytes. */
const BODY_SHARE = 1 / 16;
const MAX_BODY_BYTES = 64 * 1024;

interface Stored {
  readonly value: Uint8Array;
  readonly usage: OwnerUsage;
  /** Expiry time in monotonic ms, because the wall clocks of two schedulers may differ. */
  readonly expiresAtMs: number;
}

interface OwnerUsage {
  readonly owner: string | undefined;
  /** Store keys, oldest first. */
  readonly keys: Set<string>;
  bytes: number;
}

export class IdempotencyReceipts {
  /** Receipts keyed by store key, oldest first. */
  readonly #stored = new Map<string, Stored>();
  /** The receipt keys and bytes of each owner that has receipts. */
  readonly #usages = new Map<string | undefined, OwnerUsage>();
  #bytes = 0;

  /** Loads `entries`, the receipts that an earlier scheduler stored, oldest first. */
  constructor(entries: readonly KeyValueEntry[], nowMs: number) {
    for (const { key, value } of entries)
      this.#put(key, value, (decodeValue(key, value) as IdempotencyReceipt).owner, nowMs);
  }

  find(key: string): IdempotencyReceipt | undefined {
    const stored = this.#stored.get(`${RECEIPT_PREFIX}${key}`);
    return stored && (decodeValue(key, stored.value) as IdempotencyReceipt);
  }

  /** Adds a receipt and evicts others to stay within `budgetBytes`. Returns the store changes to write. */
  add(receipt: IdempotencyReceipt, budgetBytes: number, nowMs: number): KeyChanges {
    const key = `${RECEIPT_PREFIX}${receipt.key}`;
    const whole = encodeValue(receipt);
    const fits = whole.length <= Math.min(MAX_BODY_BYTES, budgetBytes * BODY_SHARE);
    const value = fits ? whole : encodeValue({ ...receipt, body: undefined });
    const changes = new Map<string, Uint8Array | undefined>();
    while (this.#stored.size > 0 && this.#bytes + value.length > budgetBytes)
      changes.set(
        this.#evict(({ bytes }) => bytes),
        undefined,
      );
    while (this.#stored.size >= MAX_RECEIPTS)
      changes.set(
        this.#evict(({ keys }) => keys.size),
        undefined,
      );
    this.#put(key, value, receipt.owner, nowMs);
    return changes.set(key, value);
  }

  /** Removes expired receipts and returns the deletions to write. */
  expire(nowMs: number): KeyChanges {
    const deletions = new Map<string, undefined>();
    for (const [key, { expiresAtMs }] of this.#stored) {
      if (expiresAtMs > nowMs) break;
      this.#remove(key);
      deletions.set(key, undefined);
    }
    return deletions;
  }

  #put(key: string, value: Uint8Array, owner: string | undefined, nowMs: number): void {
    const usage = this.#usages.get(owner) ?? { owner, keys: new Set(), bytes: 0 };
    this.#usages.set(owner, usage);
    this.#stored.set(key, { value, usage, expiresAtMs: nowMs + KEEP_MS });
    usage.keys.add(key);
    usage.bytes += value.length;
    this.#bytes += value.length;
  }

  /** Removes the oldest receipt of the owner with the largest `amountOf`, and returns its key. */
  #evict(amountOf: (usage: OwnerUsage) => number): string {
    const [key = ''] = [...this.#usages.values()].reduce((a, b) => (amountOf(b) > amountOf(a) ? b : a)).keys;
    this.#remove(key);
    return key;
  }

  #remove(key: string): void {
    const { usage, value } = assertPresent(this.#stored.get(key), 'only a stored receipt is removed');
    this.#stored.delete(key);
    usage.keys.delete(key);
    usage.bytes -= value.length;
    this.#bytes -= value.length;
    if (usage.keys.size === 0) this.#usages.delete(usage.owner);
  }
}
