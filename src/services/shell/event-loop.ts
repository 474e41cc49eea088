/**
 * Drives the services core: writes each step's records atomically, then performs the effects that wait for that write.
 *
 * Invariants: `afterPersist` effects keep their order across steps. `now` effects run in the same tick as their step,
 * except that none of `ORDERED_CALLS` overtakes another.
 * No effect runs after `stop` or a failed write. Request results are delivered in their step, and the HTTP layer delays
 * the response until the step is durable.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Clock } from '../../base/clock.js';
import type { Core } from '../../base/core.js';
import { CoreLoop } from '../../base/system/core-loop.js';
import type { ServicesEffect, ServicesEvent } from '../core/protocol/protocol.js';
import type { RecordChange, RecordCodec } from '../store/record-codec.js';
import type { KeyChanges } from '../store/value-parts.js';
import type { StoreWriter } from './store-writer.js';

export type RequestResultEffect = Extract<ServicesEffect, { readonly kind: 'answer' | 'job-answer' }>;
/** All effects except store writes and request results. */
export type ShellEffect = Exclude<ServicesEffect, RecordChange | RequestResultEffect>;

export interface EventLoopOptions {
  readonly core: Core<ServicesEvent, ServicesEffect>;
  readonly clock: Clock;
  readonly records: RecordCodec;
  readonly writer: StoreWriter;
  /** Delivers a request's result. Returns any additional changes to write atomically with this step. */
  answer(effect: RequestResultEffect): Promise<KeyChanges> | undefined;
  /** Performs one effect, synchronously. */
  perform(effect: ShellEffect): void;
  /** Called once if the core throws, which indicates a bug. */
  onFatal(error: unknown): void;
}

/** Maximum number of events per step, to keep steps short. */
const MAX_STEP_EVENTS = 128;
/** Time budget for running steps back to back in one event-loop tick, so that they share store writes and calls. */
const BURST_MS = 20;
const MAX_BURST_MS = 200;
/**
 * The calls that determine which offers the masters send. If a REVIVE overtook an ACCEPT that waits for its write, the
 * filter of that ACCEPT would withhold the rest of the agent for 5 s.
 */
export const ORDERED_CALLS: ReadonlySet<ShellEffect['kind']> = new Set([
  'accept',
  'request-offers',
  'revive',
  'suppress',
  'roles',
]);

export class EventLoop {
  readonly #options: EventLoopOptions;
  readonly #loop: CoreLoop<ServicesEvent, ServicesEffect>;
  /** The newest of the `ORDERED_CALLS` that wait for a write. */
  #lastWaitingCall: ShellEffect | undefined;

  constructor(options: EventLoopOptions) {
    this.#options = options;
    this.#loop = new CoreLoop({
      core: options.core,
      clock: options.clock,
      maxStepEvents: MAX_STEP_EVENTS,
      burstMs: BURST_MS,
      maxBurstMs: MAX_BURST_MS,
      continuesDueWork: true,
      ticks: () => [{ kind: 'tick' }],
      perform: (effects) => this.#performAll(effects),
      onFatal: (error) => options.onFatal(error),
    });
  }

  post(event: ServicesEvent): void {
    this.#loop.post(event);
  }

  /**
   * Resolves once the core has handled the events posted so far. It waits one tick of Node's event loop per queued
   * step, because each tick runs at least one step.
   */
  async whenHandled(): Promise<void> {
    for (let left = this.#loop.queueLength; left > 0; left -= MAX_STEP_EVENTS) await nextTurn();
  }

  stop(): void {
    this.#loop.stop();
    this.#options.writer.stop();
  }

  #performAll(effects: readonly ServicesEffect[]): void {
    const { records, writer } = this.#options;
    const changes: RecordChange[] = [];
    const now: ShellEffect[] = [];
    const later: ShellEffect[] = [];
    const answers: RequestResultEffect[] = [];
    for (const effect of effects) {
      if (effect.type === 'persist') changes.push(effect);
      else if (effect.kind === 'answer' || effect.kind === 'job-answer') answers.push(effect);
      else if (ORDERED_CALLS.has(effect.kind) && (effect.type !== 'now' || this.#lastWaitingCall !== undefined)) {
        this.#lastWaitingCall = effect;
        later.push(effect);
      } else (effect.type === 'now' ? now : later).push(effect);
    }
    const receipts = answers.flatMap((effect) => this.#options.answer(effect) ?? []);
    // Start the store write first, because it takes longest.
    if (changes.length > 0 || receipts.length > 0 || (later.length > 0 && writer.isBusy))
      writer.write(records.encode(changes), () => this.#perform(later), receipts);
    else this.#perform(later);
    this.#perform(now);
  }

  #perform(effects: readonly ShellEffect[]): void {
    this.#loop.each(effects, (effect) => {
      if (effect === this.#lastWaitingCall) this.#lastWaitingCall = undefined;
      this.#options.perform(effect);
    });
  }
}
