/**
 * Drives a core (base/core.ts): collects the events posted during one event-loop tick, steps the core with them, and
 * passes on the effects. A single timer tracks the core's next deadline.
 *
 * Invariants: steps never nest; events are processed in `post` order; no step or effect runs after `stop` or a failure.
 */
import type { Clock } from '../clock.js';
import type { Core } from '../core.js';
import { DeadlineTimer } from './deadline-timer.js';
import { holdFlushes } from './flush-scheduler.js';

export interface CoreLoopOptions<Event, Effect> {
  readonly core: Core<Event, Effect>;
  readonly clock: Clock;
  /**
   * Maximum events per step, unlimited by default. A burst is spread over several ticks so that sockets are served in
   * between.
   */
  readonly maxStepEvents?: number;
  /**
   * Time budget in ms for further steps of a burst within one tick. Ignored while `isUnderLoad`. By default a tick runs
   * one step.
   */
  readonly burstMs?: number;
  /**
   * While events are left over, a burst grows to twice the time that other work has taken since the last one, up to this
   * limit. Background work that takes a slice of every tick could otherwise starve the core.
   */
  readonly maxBurstMs?: number;
  /** If true, a deadline that has passed extends the burst, instead of waiting a millisecond for the timer. */
  readonly continuesDueWork?: boolean | undefined;
  /**
   * Returns the time budget in ms for early steps within one tick. An early step runs between two socket reads, as soon
   * as `maxStepEvents` are queued. Its events are then still in the CPU's cache and in V8's young generation, and a
   * backlog stays in the kernel's socket buffers. Early steps are off by default, and while `isUnderLoad`.
   */
  readonly earlyStepBudgetMs?: (() => number) | undefined;
  /**
   * Whether other work, such as accepting connections, needs short event-loop ticks because it advances by a fixed
   * amount per tick. Called once per tick. While true, the loop yields after each step (`STEP_YIELD_POLICY`).
   */
  readonly isUnderLoad?: (() => boolean) | undefined;
  /**
   * Returns how long to collect events after a step before the next one runs, in ms. Less than 1 means no delay, which
   * is the default.
   */
  readonly batchWindowMs?: (() => number) | undefined;
  /** Returns the events to post when the core's deadline is reached. */
  ticks(): readonly Event[];
  /** Performs all effects of one step synchronously. */
  perform(effects: readonly Effect[]): void;
  /** Called once if the core throws, which indicates a bug. */
  onFatal(error: unknown): void;
}

/** How long the loop yields after a step while `isUnderLoad`: `times` the duration of the step, up to `maxMs`. */
export const STEP_YIELD_POLICY = { times: 4, maxMs: 20 };

export class CoreLoop<Event, Effect> {
  readonly #options: CoreLoopOptions<Event, Effect>;
  readonly #timer: DeadlineTimer;
  #queue: Event[] = [];
  /**
   * Events taken from `#queue` when the previous burst was exhausted. They are processed from index `#at`, before newer
   * events.
   */
  #burst: readonly Event[] = [];
  #at = 0;
  /** When the first event of `#queue` and of `#burst` was posted. */
  #queueSinceMs = 0;
  #burstSinceMs = 0;
  #scheduled: NodeJS.Immediate | undefined;
  /** Set while a batch window is open. */
  #batchTimer: NodeJS.Timeout | undefined;
  #yieldUntilMs = 0;
  /** When the last burst ended, if it left events over. */
  #behindSinceMs: number | undefined;
  #wasUnderLoad = false;
  #isEarlyStepPending = false;
  /** The time that early steps have taken in this tick. */
  #earlyStepsMs = 0;
  #isStopped = false;

  constructor(options: CoreLoopOptions<Event, Effect>) {
    this.#options = options;
    this.#timer = new DeadlineTimer(options.clock, () => this.tick());
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Number of events waiting to be processed. */
  get queueLength(): number {
    return this.#burst.length - this.#at + this.#queue.length;
  }

  /** An upper bound of how long the oldest waiting event has waited, in ms. */
  get delayMs(): number {
    if (this.queueLength === 0) return 0;
    const sinceMs = this.#at < this.#burst.length ? this.#burstSinceMs : this.#queueSinceMs;
    return this.#options.clock.now().monotonicMs - sinceMs;
  }

  /** Queues an event. Events posted in the same tick share a step, up to `maxStepEvents`. */
  post(event: Event): void {
    if (this.#isStopped) return;
    if (this.#queue.length === 0) this.#queueSinceMs = this.#options.clock.now().monotonicMs;
    this.#queue.push(event);
    this.#schedule();
    if (this.#isEarlyStepPending || !this.#mayStepEarly()) return;
    this.#isEarlyStepPending = true;
    process.nextTick(() => this.#runEarlySteps());
  }

  tick(): void {
    for (const event of this.#options.ticks()) this.post(event);
  }

  /** Performs effects in order, and skips the rest if one of them stops the loop. */
  each<T>(effects: readonly T[], perform: (effect: T) => void): void {
    for (const effect of effects) {
      if (this.#isStopped) return;
      perform(effect);
    }
  }

  stop(): void {
    this.#isStopped = true;
    clearImmediate(this.#scheduled);
    clearTimeout(this.#batchTimer);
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
    if (this.#batchTimer === undefined) this.#scheduled ??= setImmediate(() => this.#runSteps());
  }

  #openBatchWindow(): void {
    const windowMs = this.#options.batchWindowMs?.() ?? 0;
    if (windowMs < 1) return;
    // The step's own effects may have posted events.
    clearImmediate(this.#scheduled);
    this.#scheduled = undefined;
    this.#batchTimer = setTimeout(() => {
      this.#batchTimer = undefined;
      if (this.queueLength > 0) this.#schedule();
    }, windowMs);
  }

  #mayStepEarly(): boolean {
    const { earlyStepBudgetMs, maxStepEvents = Number.POSITIVE_INFINITY } = this.#options;
    return (
      this.queueLength >= maxStepEvents && !this.#wasUnderLoad && this.#earlyStepsMs < (earlyStepBudgetMs?.() ?? 0)
    );
  }

  /** The regular step of this tick still follows. It takes the remaining events and sets the timer. */
  #runEarlySteps(): void {
    const { clock, core } = this.#options;
    try {
      while (this.#mayStepEarly()) {
        const now = clock.now();
        holdFlushes();
        this.#options.perform(core.step(this.#takeBatch(), now));
        this.#earlyStepsMs += clock.now().monotonicMs - now.monotonicMs;
      }
    } catch (error) {
      this.fail(error);
    }
    this.#isEarlyStepPending = false;
  }

  #runSteps(): void {
    this.#scheduled = undefined;
    const { burstMs = 0, clock, core, maxBurstMs = 0 } = this.#options;
    const isUnderLoad = this.#options.isUnderLoad?.() === true;
    this.#wasUnderLoad = isUnderLoad;
    let now = clock.now();
    const fromMs = now.monotonicMs;
    if (isUnderLoad && fromMs < this.#yieldUntilMs) {
      this.#schedule();
      return;
    }
    const budgetMs = Math.max(burstMs, Math.min(maxBurstMs, 2 * (fromMs - (this.#behindSinceMs ?? fromMs))));
    // Events that these steps post must not start early steps, which belong to the next tick.
    this.#earlyStepsMs = Number.POSITIVE_INFINITY;
    try {
      do {
        this.#options.perform(core.step(this.#takeBatch(), now));
        now = clock.now();
        this.#continueDueWork(now.monotonicMs);
      } while (this.#at < this.#burst.length && !isUnderLoad && now.monotonicMs - fromMs < budgetMs);
      this.#behindSinceMs = this.queueLength > 0 ? now.monotonicMs : undefined;
      this.#earlyStepsMs = 0;
      if (this.#isStopped) return;
      this.#openBatchWindow();
      if (this.queueLength > 0) this.#schedule();
      this.#timer.follow(core.nextDeadlineMs());
      this.#yieldUntilMs =
        now.monotonicMs + Math.min(STEP_YIELD_POLICY.maxMs, STEP_YIELD_POLICY.times * (now.monotonicMs - fromMs));
    } catch (error) {
      this.fail(error);
    }
  }

  #continueDueWork(nowMs: number): void {
    const { continuesDueWork, core } = this.#options;
    if (continuesDueWork !== true || this.#isStopped || this.#at < this.#burst.length) return;
    if ((core.nextDeadlineMs() ?? Infinity) > nowMs) return;
    this.#burstSinceMs = this.#queue.length === 0 ? nowMs : this.#queueSinceMs;
    this.#burst = [...this.#queue.splice(0), ...this.#options.ticks()];
    this.#at = 0;
  }

  #takeBatch(): readonly Event[] {
    if (this.#at === this.#burst.length) {
      this.#burst = this.#queue;
      this.#burstSinceMs = this.#queueSinceMs;
      this.#queue = [];
      this.#at = 0;
    }
    const from = this.#at;
    this.#at = Math.min(from + (this.#options.maxStepEvents ?? Number.POSITIVE_INFINITY), this.#burst.length);
    return this.#burst.slice(from, this.#at);
  }
}
