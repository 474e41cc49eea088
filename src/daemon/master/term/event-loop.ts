/**
 * Drives the master core: performs its effects and commits each step's registry proposals in one transaction.
 *
 * Invariants: a proposal's result is posted only after it is durable. A registry failure is as fatal as an exception in
 * the core.
 */
import type { Clock } from '../../../base/clock.js';
import { MesoError } from '../../../base/error.js';
import { CoreLoop } from '../../../base/system/core-loop.js';
import type { MasterCore } from '../core/master-core.js';
import type { MasterEffect, MasterEvent } from '../core/protocol.js';
import { isLeadershipLost, type Registry } from '../registry/registry.js';

type Propose = Extract<MasterEffect, { readonly type: 'persist' }>;
/** The effects that the event loop delegates to the shell. */
export type ShellEffect = Exclude<MasterEffect, Propose | { readonly kind: 'continue' | 'abdicate' }>;

export interface EventLoopOptions {
  readonly core: MasterCore;
  readonly clock: Clock;
  readonly registry: Pick<Registry, 'propose'>;
  /** Returns whether a connection was accepted since the previous call. */
  readonly isAccepting?: (() => boolean) | undefined;
  /** Returns whether ticks may be long, because no work waits that advances only once per tick. False by default. */
  readonly allowsLongTicks?: (() => boolean) | undefined;
  /** Performs one effect synchronously. A step's effects are passed in order. */
  perform(effect: ShellEffect): void;
  /** Called once on an unrecoverable error. */
  onFatal(error: unknown): void;
}

/** Maximum number of events per step. The most expensive, such as a DECLINE of many offers, take 0.1 ms each. */
export const MAX_STEP_EVENTS = 64;

/**
 * How long to keep running steps within one event-loop tick, in ms. Writes to a socket are coalesced per tick, so long
 * ticks help an overloaded master catch up. With one step per tick, hundreds of frameworks would cost a system call per
 * event.
 */
export const STEP_TIME_PER_TICK_MS = 25;

/**
 * The limit to which that time grows while the core is behind. Links are read and registrations are admitted in every
 * tick, so with a fixed time the core's queue could grow without bound.
 */
const MAX_STEP_TIME_PER_TICK_MS = 100;

/** The additional time for steps that run while the sockets of a tick are still being read, in ms. */
export const EARLY_STEP_TIME_PER_TICK_MS = 50;

export class EventLoop {
  readonly #options: EventLoopOptions;
  readonly #loop: CoreLoop<MasterEvent, MasterEffect>;

  constructor(options: EventLoopOptions) {
    this.#options = options;
    this.#loop = new CoreLoop({
      core: options.core,
      clock: options.clock,
      maxStepEvents: MAX_STEP_EVENTS,
      burstMs: STEP_TIME_PER_TICK_MS,
      maxBurstMs: MAX_STEP_TIME_PER_TICK_MS,
      earlyStepBudgetMs: () => (options.allowsLongTicks?.() === true ? EARLY_STEP_TIME_PER_TICK_MS : 0),
      isUnderLoad: options.isAccepting,
      ticks: () => [{ kind: 'tick' }],
      perform: (effects) => this.#performAll(effects),
      onFatal: (error) => options.onFatal(error),
    });
  }

  /** Number of events queued for the core. */
  get queueLength(): number {
    return this.#loop.queueLength;
  }

  /** How long the oldest queued event may have waited, in ms. */
  get delayMs(): number {
    return this.#loop.delayMs;
  }

  /** Queues an event for the core. Events of one tick are batched up to the step limit. */
  post(event: MasterEvent): void {
    this.#loop.post(event);
  }

  stop(): void {
    this.#loop.stop();
  }

  #performAll(effects: readonly MasterEffect[]): void {
    // Start the registry write first, because it takes longest.
    const proposals = effects.filter((effect): effect is Propose => effect.type === 'persist');
    if (proposals.length > 0) this.#propose(proposals);
    this.#loop.each(effects, (effect) => {
      if (effect.type === 'persist') return;
      if (effect.kind === 'continue') this.post({ kind: 'tick' });
      else if (effect.kind === 'abdicate') this.#loop.fail(new MesoError('INTERNAL', effect.message));
      else this.#options.perform(effect);
    });
  }

  /** Submits all proposals of a step in one transaction. */
  #propose(proposals: readonly Propose[]): void {
    const operations = proposals.flatMap((proposal) => proposal.operations);
    this.#options.registry.propose(operations).then(
      (results) => {
        let from = 0;
        for (const { changeId, operations: own } of proposals) {
          this.post({ kind: 'registry-applied', changeId, results: results.slice(from, from + own.length) });
          from += own.length;
        }
      },
      (error: unknown) => {
        // Leadership was lost. The term is about to be closed, and the core must make no more decisions.
        if (isLeadershipLost(error)) this.stop();
        else this.#loop.fail(error);
      },
    );
  }
}
