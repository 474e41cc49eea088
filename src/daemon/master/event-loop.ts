/**
 * Drives the master core: performs what it asks for and commits what it wants durable, all of a step in one transaction.
 *
 * Invariants: the answer to a proposal is posted only after it is durable; a registry that fails leaves no ground to stand on, and is as
 * fatal as a core that throws.
 */
import type { Clock } from '../../base/clock.js';
import { MesoError } from '../../base/error.js';
import { CoreLoop } from '../../base/system/core-loop.js';
import type { MasterCore } from './core/master-core.js';
import type { MasterEffect, MasterEvent } from './core/protocol.js';
import { isLossOfOffice, type Registry } from './registry/registry.js';

type Propose = Extract<MasterEffect, { readonly type: 'persist' }>;
/** What the shell does by itself. */
export type ShellEffect = Exclude<MasterEffect, Propose | { readonly kind: 'continue' | 'abdicate' }>;

export interface EventLoopOptions {
  readonly core: MasterCore;
  readonly clock: Clock;
  readonly registry: Pick<Registry, 'propose'>;
  /** A connection was accepted since this was asked last. */
  readonly isAccepting?: (() => boolean) | undefined;
  /** Performs one effect, synchronously; effects of a step come in their order. */
  perform(effect: ShellEffect): void;
  /** Called once; the master cannot go on. */
  onFatal(error: unknown): void;
}

/** Of one step: the dearest of them, such as a DECLINE of many offers, cost 0.1 ms each. */
export const MAX_STEP_EVENTS = 64;

/**
 * What a turn writes to one socket leaves together. So a master that is behind takes long turns, and catches up: with a step in each, hundreds of
 * frameworks would get every event by a system call of its own. Ms.
 */
export const BURST_MS = 25;

export class EventLoop {
  readonly #options: EventLoopOptions;
  readonly #loop: CoreLoop<MasterEvent, MasterEffect>;

  constructor(options: EventLoopOptions) {
    this.#options = options;
    this.#loop = new CoreLoop({
      core: options.core,
      clock: options.clock,
      maxStepEvents: MAX_STEP_EVENTS,
      burstMs: BURST_MS,
      isCrowded: options.isAccepting,
      ticks: () => [{ kind: 'tick' }],
      perform: (effects) => this.#performAll(effects),
      onFatal: (error) => options.onFatal(error),
    });
  }

  /** Events that wait for the next step. */
  get queueLength(): number {
    return this.#loop.queueLength;
  }

  /** Hands an event to the core, with the rest of this turn where there is not too much of it. */
  post(event: MasterEvent): void {
    this.#loop.post(event);
  }

  stop(): void {
    this.#loop.stop();
  }

  #performAll(effects: readonly MasterEffect[]): void {
    // The disk gets its work first: it takes longest.
    const proposals = effects.filter((effect): effect is Propose => effect.type === 'persist');
    if (proposals.length > 0) this.#propose(proposals);
    this.#loop.each(effects, (effect) => {
      if (effect.type === 'persist') return;
      if (effect.kind === 'continue') this.post({ kind: 'tick' });
      else if (effect.kind === 'abdicate') this.#loop.fail(new MesoError('INTERNAL', effect.message));
      else this.#options.perform(effect);
    });
  }

  /** All proposals of a step share one transaction. */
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
        // Leadership ended: whoever closes the term is on the way, and nothing may be decided any more.
        if (isLossOfOffice(error)) this.stop();
        else this.#loop.fail(error);
      },
    );
  }
}
