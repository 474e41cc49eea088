/**
 * LRU cache of serialized response chunks, keyed by serializer. Entries expire when unused and are evicted above a size
 * limit. In the worst case, every request is rendered from scratch.
 */
import { getHeapStatistics } from 'node:v8';
import type { Revised } from '../core/model/paged.js';
import type { FactForm } from './draft.js';
import { type Form, WrittenPages } from './written-pages.js';

export interface PieceStoreLimits {
  /** How long an unused entry is retained, in ms. It should exceed the scrape interval of exporters. */
  readonly keepMs: number;
  /** Size limit of the whole cache. */
  readonly maxBytes: number;
}

/**
 * The cache may use a quarter of the V8 heap limit. The cluster state takes several times more than any serialization
 * of it.
 */
const PIECE_STORE_LIMITS: PieceStoreLimits = { keepMs: 300_000, maxBytes: getHeapStatistics().heap_size_limit / 4 };

export type Facts<Fact> = WeakMap<
  object,
  { readonly revision: number | undefined; readonly context: string; readonly fact: Fact }
>;

interface Kept {
  /** `WrittenPages` or `Facts`, depending on the kind of serializer. */
  readonly pieces: unknown;
  /** The bytes that this entry contributed to the last document. */
  bytes: number;
  usedAtMs: number;
}

export class PieceStore {
  readonly #limits: PieceStoreLimits;
  /** The least recently used form first. */
  readonly #kept = new Map<object, Kept>();
  #timer: NodeJS.Timeout | undefined;

  constructor(limits: PieceStoreLimits = PIECE_STORE_LIMITS) {
    this.#limits = limits;
  }

  get bytes(): number {
    let bytes = 0;
    for (const kept of this.#kept.values()) bytes += kept.bytes;
    return bytes;
  }

  pagesOf<Item extends Revised>(form: Form<Item>): WrittenPages<Item> {
    return this.#piecesOf(form, () => new WrittenPages(form)) as WrittenPages<Item>;
  }

  factsOf<Item, Fact>(form: FactForm<Item, Fact>): Facts<Fact> {
    return this.#piecesOf(form, () => new WeakMap()) as Facts<Fact>;
  }

  /** Records the bytes per serializer of a finished document, and evicts entries above the size limit. */
  noteUse(used: ReadonlyMap<object, number>): void {
    const usedAtMs = performance.now();
    for (const [form, bytes] of used) {
      const kept = this.#kept.get(form);
      if (kept === undefined) continue;
      this.#kept.delete(form);
      this.#kept.set(form, { ...kept, bytes, usedAtMs });
    }
    let { bytes } = this;
    for (const [form, kept] of this.#kept) {
      if (bytes <= this.#limits.maxBytes) break;
      this.#kept.delete(form);
      bytes -= kept.bytes;
    }
    this.#forgetLater();
  }

  /** Clears the cache and stops its expiry timer. */
  close(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#kept.clear();
  }

  #piecesOf(form: object, make: () => unknown): unknown {
    const known = this.#kept.get(form);
    if (known !== undefined) return known.pieces;
    const pieces = make();
    this.#kept.set(form, { pieces, bytes: 0, usedAtMs: performance.now() });
    return pieces;
  }

  #forgetLater(): void {
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      const oldestMs = performance.now() - this.#limits.keepMs;
      for (const [form, { usedAtMs }] of this.#kept) if (usedAtMs <= oldestMs) this.#kept.delete(form);
      if (this.#kept.size > 0) this.#forgetLater();
    }, this.#limits.keepMs).unref();
  }
}
