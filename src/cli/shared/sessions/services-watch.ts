/**
 * Watches apps and jobs through the event stream, and refetches an object when an event concerns it. After a
 * reconnection everything is refetched, so no change is missed.
 *
 * Invariant: the stream is open before the command changes anything.
 */

import { BackOff } from '../../../base/backoff.js';
import { isTransient } from '../../../base/error.js';
import { pause } from '../../../base/system/pause.js';
import { systemRandom } from '../../../base/system/random.js';
import { retry } from '../../../base/system/retry.js';
import { Semaphore } from '../../../base/system/semaphore.js';
import { removeListenerLimit } from '../../../base/system/shared-signal.js';
import type { ServicesClient, ServicesStreamEvent } from '../../../services/api/services-client.js';

/** Delay that coalesces a burst of events into one fetch. */
const DEBOUNCE_MS = 50;
/** Maximum number of concurrent fetches. One command may watch thousands of apps. */
const MAX_CONCURRENT_FETCHES = 32;
const RETRY = { firstMs: 100, maxMs: 2_000 };

export interface ServicesWatchOptions {
  readonly services: Pick<ServicesClient, 'events'>;
  readonly signal: AbortSignal;
  /** Returns the ID of the object that an event concerns, if any. */
  readonly subjectOf: (event: ServicesStreamEvent) => string | undefined;
}

export class ServicesWatch {
  readonly #options: ServicesWatchOptions;
  readonly #closing = new AbortController();
  readonly #signal: AbortSignal;
  /** Event counters per object. `#countOfAll` counts the events that concern all objects. */
  readonly #counts = new Map<string, number>();
  #countOfAll = 0;
  readonly #waiters = new Set<() => void>();
  #failure: Error | undefined;
  readonly #fetches = new Semaphore(MAX_CONCURRENT_FETCHES);

  private constructor(options: ServicesWatchOptions) {
    this.#options = options;
    this.#signal = removeListenerLimit(AbortSignal.any([options.signal, this.#closing.signal]));
  }

  /** Resolves once the event stream is open. */
  static async open(options: ServicesWatchOptions): Promise<ServicesWatch> {
    const watch = new ServicesWatch(options);
    await new Promise<void>((resolve, reject) => {
      void watch.#listen(resolve).catch(reject);
    });
    return watch;
  }

  close(): void {
    this.#closing.abort();
  }

  /** Makes `until` refetch the subject although no event has arrived. */
  invalidate(subject: string): void {
    this.#counts.set(subject, (this.#counts.get(subject) ?? 0) + 1);
    this.#wake();
  }

  /**
   * Calls `fetchState` now and after each event about `subject`, until `evaluate` returns a result. Rejects with the signal's
   * reason on abort.
   */
  async until<Seen, Result>(
    subject: string,
    fetchState: (signal: AbortSignal) => Promise<Seen>,
    evaluate: (seen: Seen) => Result | undefined,
  ): Promise<Result> {
    for (;;) {
      const count = this.#countOf(subject);
      const result = evaluate(await this.#fetches.run(() => this.#withRetry(fetchState)));
      if (result !== undefined) return result;
      await this.#next(subject, count);
    }
  }

  /** Retries transient errors with backoff, because a scheduler failover takes a moment. */
  #withRetry<Seen>(fetchState: (signal: AbortSignal) => Promise<Seen>): Promise<Seen> {
    const signal = this.#signal;
    return retry(() => fetchState(signal), {
      delay: RETRY,
      signal,
      shouldRetry: (error) => isTransient(error, 'scheduler'),
    });
  }

  #countOf(subject: string): number {
    return this.#countOfAll + (this.#counts.get(subject) ?? 0);
  }

  async #next(subject: string, seen: number): Promise<void> {
    while (this.#countOf(subject) === seen) {
      if (this.#failure !== undefined) throw this.#failure;
      this.#signal.throwIfAborted();
      await new Promise<void>((resolve) => this.#waiters.add(resolve));
    }
    await pause(DEBOUNCE_MS, this.#signal);
  }

  #wake(): void {
    const waiters = [...this.#waiters];
    this.#waiters.clear();
    for (const resolve of waiters) resolve();
  }

  async #listen(onFirst: () => void): Promise<void> {
    const { services } = this.#options;
    this.#signal.addEventListener('abort', () => this.#wake(), { once: true });
    const backOff = new BackOff(RETRY, systemRandom);
    let isOpen = false;
    const onOpen = () => {
      backOff.reset();
      // Events during the disconnection are not replayed, so refetch everything.
      this.#countOfAll += 1;
      isOpen = true;
      onFirst();
      this.#wake();
    };
    while (!this.#signal.aborted) {
      try {
        for await (const event of services.events(this.#signal, onOpen)) this.#take(event);
      } catch (error) {
        if (this.#signal.aborted) break;
        if (!isOpen) throw error;
        if (!isTransient(error, 'scheduler')) {
          this.#failure = error instanceof Error ? error : new Error(String(error));
          this.#wake();
          return;
        }
      }
      await pause(backOff.nextMs(), this.#signal);
    }
    if (!isOpen) this.#signal.throwIfAborted();
  }

  #take(event: ServicesStreamEvent): void {
    const subject = this.#options.subjectOf(event);
    if (subject !== undefined) this.#counts.set(subject, (this.#counts.get(subject) ?? 0) + 1);
    else if (event.type.startsWith('deployment_')) this.#countOfAll += 1;
    else return;
    this.#wake();
  }
}
