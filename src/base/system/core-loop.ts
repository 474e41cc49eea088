/**
 * Drives a decision core (base/core.ts): collects what is reported during one turn of Node's event loop, steps the core with it, and hands
 * on what it asks for. One timer follows its deadline.
 *
 * Invariants: steps never nest; events are stepped in the order of `post`; after `stop` or a failure nothing is stepped or performed.
 */
import type { Clock } from '../clock.js';
import type { Core } from '../core.js';
import { DeadlineTimer } from './deadline-timer.js';

export interface CoreLoopOptions<Event, Effect> {
  readonly core: Core<Event, Effect>;
  readonly clock: Clock;
  /** Events of one step at most: a burst takes several turns, so that sockets are served between them. Left out: no bound. */
  readonly maxStepEvents?: number;
  /** For so long a turn goes on with further steps of a burst, unless it is crowded. Left out: one step. Ms. */
  readonly burstMs?: number;
  /**
   * Whether work waits that gets a fixed amount of each turn, however long the turn is. Asked once in a turn. While it does, each step is followed by
   * turns without one (`GIVES_WAY`).
   */
  readonly isCrowded?: (() => boolean) | undefined;
  /** What the core is told when time has passed. */
  ticks(): readonly Event[];
  /** Everything that a step asks for, synchronously. */
  perform(effects: readonly Effect[]): void;
  /** Called once: a core that throws is a bug of ours. */
  onFatal(error: unknown): void;
}

/** After a step, to a crowd: so many times as long as the step took. */
export const GIVES_WAY = { times: 4, maxMs: 20 };

export class CoreLoop<Event, Effect> {
  readonly #options: CoreLoopOptions<Event, Effect>;
  readonly #timer: DeadlineTimer;
  #queue: Event[] = [];
  /** What was queued when the last lot before it was used up; stepped from `#at` on, before the queue. */
  #burst: readonly Event[] = [];
  #at = 0;
  #scheduled: NodeJS.Immediate | undefined;
  #givesWayUntilMs = 0;
  #isStopped = false;

  constructor(options: CoreLoopOptions<Event, Effect>) {
    this.#options = options;
    this.#timer = new DeadlineTimer(options.clock, () => this.tick());
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Events that wait for a step. */
  get queueLength(): number {
    return this.#burst.length - this.#at + this.#queue.length;
  }

  /** With the rest of this turn, where there is not too much of it. */
  post(event: Event): void {
    if (this.#isStopped) return;
    this.#queue.push(event);
    this.#schedule();
  }

  tick(): void {
    for (const event of this.#options.ticks()) this.post(event);
  }

  /** Performs one after the other; each may stop the loop, and the rest with it. */
  each<T>(effects: readonly T[], perform: (effect: T) => void): void {
    for (const effect of effects) {
      if (this.#isStopped) return;
      perform(effect);
    }
  }

  stop(): void {
    this.#isStopped = true;
    clearImmediate(this.#scheduled);
    this.#timer.stop();
    this.#queue = [];
    this.#burst = [];
    this.#at = 0;
  }

  fail(error: unknown): void {
    if (this.#isStopped) return;
    this.stop();
    this.#options.onFatal(error);
  }

  #schedule(): void {
    this.#scheduled ??= setImmediate(() => this.#turn());
  }

  #turn(): void {
    this.#scheduled = undefined;
    const { burstMs = 0, clock, core } = this.#options;
    const isCrowded = this.#options.isCrowded?.() === true;
    let now = clock.now();
    const fromMs = now.monotonicMs;
    if (isCrowded && fromMs < this.#givesWayUntilMs) {
      this.#schedule();
      return;
    }
    try {
      do {
        this.#options.perform(core.step(this.#takeLot(), now));
        now = clock.now();
      } while (this.#at < this.#burst.length && !isCrowded && now.monotonicMs - fromMs < burstMs);
      if (this.#isStopped) return;
      if (this.queueLength > 0) this.#schedule();
      this.#timer.follow(core.nextDeadlineMs());
      this.#givesWayUntilMs = now.monotonicMs + Math.min(GIVES_WAY.maxMs, GIVES_WAY.times * (now.monotonicMs - fromMs));
    } catch (error) {
      this.fail(error);
    }
  }

  #takeLot(): readonly Event[] {
    if (this.#at === this.#burst.length) {
      this.#burst = this.#queue;
      this.#queue = [];
      this.#at = 0;
    }
    const from = this.#at;
    this.#at = Math.min(from + (this.#options.maxStepEvents ?? Number.POSITIVE_INFINITY), this.#burst.length);
    return this.#burst.slice(from, this.#at);
  }
}
