/**
 * One attempt to assemble a response within a single event-loop tick, so that it reflects one instant. Cached chunks
 * are referenced, and missing ones are rendered while time remains. An attempt that runs out of time yields only the
 * list of missing work.
 */
import { BodyPart } from '../../../http/body-parts.js';
import type { PageView, Revised } from '../core/model/paged.js';
import type { PieceStore } from './piece-store.js';
import type { Turn } from './turn.js';
import type { Form } from './written-pages.js';

/** A template for a document or object: serialized text with placeholders for the lists that come from the cache. */
export type Skeleton = readonly (BodyPart | Part)[];

export interface Part {
  pieces(draft: Draft): readonly BodyPart[];
}

/** Computes an immutable, cacheable value from an item or a page. This object's identity is the cache key. */
export interface FactForm<Item, Fact> {
  /**
   * Optional incremental work to run before `write`. Its steps must cache their results, because it may be restarted.
   */
  readonly prepare?: ((item: Item) => Iterable<unknown>) | undefined;
  /** Whether to cache the value only for the current document, because there may be one per item. */
  readonly isPassing?: boolean;
  /** Computes the value. `context` holds any other input, and a different context invalidates the cached value. */
  write(item: Item, context: string): Fact;
}

/** Builds the template of an item that contains lists of its own. */
export type SkeletonForm<Item> = FactForm<Item, Skeleton>;

/** Renders a missing cache entry. Returns whether it finished within the time slice. */
type Errand = (turn: Turn) => boolean;

export class Draft {
  readonly #store: PieceStore;
  readonly #passing: PieceStore;
  readonly #turn: Turn;
  readonly #used = new Map<object, number>();
  readonly #missing: Errand[] = [];

  /** `passing` is a temporary cache that lasts only while this document is rendered. */
  constructor(store: PieceStore, turn: Turn, passing = store) {
    this.#store = store;
    this.#turn = turn;
    this.#passing = passing;
  }

  get missing(): readonly Errand[] {
    return this.#missing;
  }

  /** The bytes that each serializer contributed, for cache accounting. */
  get used(): ReadonlyMap<object, number> {
    return this.#used;
  }

  /** Returns the serialized entries of a list, with one part per page. */
  entries<Item extends Revised>(pages: Iterable<PageView<Item>>, form: Form<Item>, context = ''): BodyPart[] {
    const written = this.#store.pagesOf(form);
    const parts: BodyPart[] = [];
    let bytes = 0;
    for (const page of pages) {
      const known = written.find(page, context);
      // Even scanning a page for stale items takes time, so check the budget first.
      const part = known ?? (this.#turn.hasTime() ? written.write(page, context, this.#turn) : undefined);
      if (part === undefined) this.#missing.push((turn) => written.write(page, context, turn) !== undefined);
      else if (part.length > 0) {
        parts.push(part);
        bytes += part.length;
      }
    }
    this.#used.set(form, (this.#used.get(form) ?? 0) + bytes);
    return parts;
  }

  /** Serializes an item that contains lists of its own. */
  thing<Item extends object>(item: Item & Partial<Revised>, form: SkeletonForm<Item>): BodyPart[] {
    return this.fill(this.fact(item, form) ?? []);
  }

  /**
   * Returns the cached or newly computed value for `item`, which is immutable if it has no `revision`. Returns
   * undefined if time ran out, making this attempt incomplete.
   */
  fact<Item extends object, Fact>(
    item: Item & Partial<Revised>,
    form: FactForm<Item, Fact>,
    context = '',
  ): Fact | undefined {
    const facts = (form.isPassing === true ? this.#passing : this.#store).factsOf(form);
    if (form.isPassing !== true) this.#used.set(form, 0);
    const known = facts.get(item);
    if (known !== undefined && known.revision === item.revision && known.context === context) return known.fact;
    let fact: Fact | undefined;
    const write: Errand = (turn) => {
      for (const _step of form.prepare?.(item) ?? []) if (!turn.hasTime()) return false;
      fact = form.write(item, context);
      facts.set(item, { revision: item.revision, context, fact });
      return true;
    };
    if (!this.#turn.hasTime() || !write(this.#turn)) this.#missing.push(write);
    return fact;
  }

  fill(skeleton: Skeleton): BodyPart[] {
    const parts: BodyPart[] = [];
    for (const piece of skeleton) {
      if (piece instanceof BodyPart) parts.push(piece);
      else for (const part of piece.pieces(this)) parts.push(part);
    }
    return parts;
  }
}
