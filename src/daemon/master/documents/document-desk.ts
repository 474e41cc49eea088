/**
 * Renders responses whose size grows with the cluster, in short time slices that do not block the event loop.
 * Concurrent requests for the same document share one result, which reflects a single instant after the last of them
 * arrived.
 */
import type { BodyPart } from '../../../http/body-parts.js';
import { Draft } from './draft.js';
import { PieceStore, type PieceStoreLimits } from './piece-store.js';
import { Turn } from './turn.js';

/** Time budget per event-loop tick, in ms. */
const TURN_MS = 4;

/**
 * An incremental renderer. Before its first `yield` it captures what it needs from the cluster, within one tick. The
 * rest runs over many ticks while the cluster changes, so it must use only the captured immutable values. It yields
 * wherever it can pause.
 */
export type Writing = Generator<void, readonly BodyPart[], void>;
export type Write = (draft: Draft) => readonly BodyPart[] | Writing;

/** Grants event-loop ticks in FIFO order to all concurrent renders, across caches. */
class Line {
  #last: Promise<void> = Promise.resolve();

  nextTurn(): Promise<void> {
    this.#last = this.#last.then(() => new Promise((resolve) => setImmediate(resolve)));
    return this.#last;
  }
}

export class DocumentDesk {
  readonly #store: PieceStore;
  readonly #line: Line;
  /** Renders that have not captured the state yet, by name. New requests can still share them. */
  readonly #awaited = new Map<string, Promise<readonly BodyPart[]>>();
  /** The latest unfinished render for each name. */
  readonly #underWay = new Map<string, Promise<unknown>>();

  constructor(limits?: PieceStoreLimits, line = new Line()) {
    this.#store = new PieceStore(limits);
    this.#line = line;
  }

  /** Creates an instance with its own cache that shares this one's tick queue. */
  beside(limits: PieceStoreLimits): DocumentDesk {
    return new DocumentDesk(limits, this.#line);
  }

  /**
   * Renders a document, sharing the result among requests with the same `name`. `write` is retried until an attempt
   * completes.
   */
  ask(name: string, write: Write): Promise<readonly BodyPart[]> {
    const shared = this.#awaited.get(name);
    if (shared !== undefined) return shared;
    const made = this.#write(name, write, this.#underWay.get(name));
    this.#awaited.set(name, made);
    this.#underWay.set(name, made);
    const forget = () => {
      if (this.#underWay.get(name) === made) this.#underWay.delete(name);
    };
    made.then(forget, forget);
    return made;
  }

  /**
   * Renders the current state synchronously, with no time limit. Use it only right after a render has warmed the cache.
   */
  takeNow(write: (draft: Draft) => readonly BodyPart[]): readonly BodyPart[] {
    return write(new Draft(this.#store, new Turn(Number.POSITIVE_INFINITY)));
  }

  /** The size of the cache in bytes. */
  get keptBytes(): number {
    return this.#store.bytes;
  }

  close(): void {
    this.#store.close();
  }

  /**
   * Renders after `before`, the previous render of this name, has finished. All requests that arrive until then share
   * the result.
   */
  async #write(name: string, write: Write, before: Promise<unknown> | undefined): Promise<readonly BodyPart[]> {
    let writing: readonly BodyPart[] | Writing;
    try {
      await before?.catch(() => undefined);
      writing = await this.#begin(write);
    } finally {
      // Requests that arrive from now on need newer state.
      this.#awaited.delete(name);
    }
    return 'next' in writing ? await this.#finish(writing) : writing;
  }

  /** Fills the cache and retries until one attempt completes within a single tick. */
  async #begin(write: Write): Promise<readonly BodyPart[] | Writing> {
    const passing = new PieceStore();
    // Each attempt renders only what changed since the last. The budget grows so that this also converges on a busy
    // cluster.
    for (let budgetMs = TURN_MS; ; budgetMs += TURN_MS) {
      await this.#line.nextTurn();
      const draft = new Draft(this.#store, new Turn(budgetMs), passing);
      const writing = write(draft);
      const first = 'next' in writing ? writing.next() : undefined;
      if (draft.missing.length === 0) {
        this.#store.noteUse(draft.used);
        return first?.done === true ? first.value : writing;
      }
      await this.#writeMissing(draft);
    }
  }

  async #finish(writing: Writing): Promise<readonly BodyPart[]> {
    let turn = new Turn(0);
    for (;;) {
      if (!turn.hasTime()) {
        await this.#line.nextTurn();
        turn = new Turn(TURN_MS);
      }
      const step = writing.next();
      if (step.done === true) return step.value;
    }
  }

  async #writeMissing({ missing }: Draft): Promise<void> {
    let turn = new Turn(0);
    for (const write of missing)
      while (!turn.hasTime() || !write(turn)) {
        await this.#line.nextTurn();
        turn = new Turn(TURN_MS);
      }
  }
}
