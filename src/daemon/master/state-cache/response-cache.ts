/**
 * Renders responses whose size grows with the cluster, in short time slices that do not block the event loop.
 * Concurrent requests for the same document share one result, which reflects a single instant after the last of them
 * arrived.
 */
import type { BodyPart } from '../../../http/body-parts.js';
import { ChunkCache, type ChunkCacheLimits } from './chunk-cache.js';
import { ResponseBuilder } from './response-builder.js';
import { TimeSlice } from './time-slice.js';

/**
 * The time budget per event-loop tick is a fraction of the time that other work took since the previous slice. With a fixed
 * budget, an overloaded master would change its state faster than it renders it, and never respond.
 */
const TIME_SLICE = { minMs: 4, maxMs: 50, fractionOfOtherWork: 0.5 };

/**
 * An incremental renderer. Before its first `yield` it captures what it needs from the cluster, within one tick. The
 * rest runs over many ticks while the cluster changes, so it must use only the captured immutable values. It yields
 * wherever it can pause.
 */
export type IncrementalRender = Generator<void, readonly BodyPart[], void>;
export type RenderFunction = (builder: ResponseBuilder) => readonly BodyPart[] | IncrementalRender;

/** Grants event-loop ticks in FIFO order to all concurrent renders, across caches. */
class TickQueue {
  #last: Promise<unknown> = Promise.resolve();

  /** Resolves in the caller's tick, with its time budget in ms. */
  nextTick(): Promise<number> {
    const { minMs, maxMs, fractionOfOtherWork } = TIME_SLICE;
    const granted = this.#last.then(async () => {
      const fromMs = performance.now();
      await new Promise((resolve) => setImmediate(resolve));
      return Math.min(Math.max(minMs, fractionOfOtherWork * (performance.now() - fromMs)), maxMs);
    });
    this.#last = granted;
    return granted;
  }
}

export class ResponseCache {
  readonly #store: ChunkCache;
  readonly #ticks: TickQueue;
  /** Renders that have not captured the state yet, by name. New requests can still share them. */
  readonly #awaited = new Map<string, Promise<readonly BodyPart[]>>();
  /** The latest unfinished render for each name. */
  readonly #inProgress = new Map<string, Promise<unknown>>();

  constructor(limits?: ChunkCacheLimits, ticks = new TickQueue()) {
    this.#store = new ChunkCache(limits);
    this.#ticks = ticks;
  }

  /** Creates an instance with its own cache that shares this one's tick queue. */
  createSibling(limits: ChunkCacheLimits): ResponseCache {
    return new ResponseCache(limits, this.#ticks);
  }

  /**
   * Renders a document, sharing the result among requests with the same `name`. `write` is retried until an attempt
   * completes.
   */
  render(name: string, write: RenderFunction): Promise<readonly BodyPart[]> {
    const shared = this.#awaited.get(name);
    if (shared !== undefined) return shared;
    const made = this.#write(name, write, this.#inProgress.get(name));
    this.#awaited.set(name, made);
    this.#inProgress.set(name, made);
    const forget = () => {
      if (this.#inProgress.get(name) === made) this.#inProgress.delete(name);
    };
    made.then(forget, forget);
    return made;
  }

  /**
   * Renders the current state synchronously, with no time limit. Use it only right after a render has warmed the cache.
   */
  renderNow(write: (builder: ResponseBuilder) => readonly BodyPart[]): readonly BodyPart[] {
    return write(new ResponseBuilder(this.#store, new TimeSlice(Number.POSITIVE_INFINITY)));
  }

  /** The size of the cache in bytes. */
  get cachedBytes(): number {
    return this.#store.bytes;
  }

  close(): void {
    this.#store.close();
  }

  /**
   * Renders after `before`, the previous render of this name, has finished. All requests that arrive until then share
   * the result.
   */
  async #write(
    name: string,
    write: RenderFunction,
    before: Promise<unknown> | undefined,
  ): Promise<readonly BodyPart[]> {
    let writing: readonly BodyPart[] | IncrementalRender;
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
  async #begin(write: RenderFunction): Promise<readonly BodyPart[] | IncrementalRender> {
    const temporary = new ChunkCache();
    // Each attempt renders only what changed since the last. The budget grows so that this also converges on a busy
    // cluster.
    for (let extraMs = 0; ; extraMs += TIME_SLICE.minMs) {
      const budgetMs = (await this.#ticks.nextTick()) + extraMs;
      const builder = new ResponseBuilder(this.#store, new TimeSlice(budgetMs), temporary);
      const writing = write(builder);
      const first = 'next' in writing ? writing.next() : undefined;
      if (builder.missing.length === 0) {
        this.#store.noteUse(builder.used);
        return first?.done === true ? first.value : writing;
      }
      await this.#writeMissing(builder);
    }
  }

  async #finish(writing: IncrementalRender): Promise<readonly BodyPart[]> {
    let slice = new TimeSlice(0);
    for (;;) {
      if (!slice.hasTime()) slice = new TimeSlice(await this.#ticks.nextTick());
      const step = writing.next();
      if (step.done === true) return step.value;
    }
  }

  async #writeMissing({ missing }: ResponseBuilder): Promise<void> {
    let slice = new TimeSlice(0);
    for (const write of missing)
      while (!slice.hasTime() || !write(slice)) slice = new TimeSlice(await this.#ticks.nextTick());
  }
}
