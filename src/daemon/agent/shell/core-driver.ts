/**
 * Runs the agent core: commits each step's changes in one transaction and performs its other effects.
 *
 * Invariants: a step's `afterPersist` effects run after its commit and after those of all earlier steps; a checkpoint
 * failure is fatal, like an exception in the core.
 */
import { availableParallelism } from 'node:os';
import type { Clock } from '../../../base/clock.js';
import { MesoError } from '../../../base/error.js';
import { CoreLoop } from '../../../base/system/core-loop.js';
import type { CheckpointStore } from '../checkpoint/checkpoint-store.js';
import type { AgentCore } from '../core/agent-core.js';
import type { AgentEffect, AgentEvent, CheckpointChange } from '../core/protocol.js';

type PersistEffect = Extract<AgentEffect, { readonly type: 'persist' }>;
/** Any effect other than a checkpoint change. */
export type ShellEffect = Exclude<AgentEffect, PersistEffect>;

export interface CoreDriverOptions {
  readonly core: AgentCore;
  readonly clock: Clock;
  readonly store: Pick<CheckpointStore, 'commit'>;
  /** Returns the number of launches and status updates in progress. Without it, no step is delayed. */
  readonly countBacklog?: (() => number) | undefined;
  /** Performs one effect synchronously. Effects of the same kind arrive in order. */
  perform(effect: ShellEffect): void;
  /** Called once, on an unrecoverable error. */
  onFatal(error: unknown): void;
}

/** The batch window for each launch or update in progress per CPU core, and its maximum, in ms. */
const BATCH_WINDOW = { perItemMs: 0.3, maxMs: 30 };
/** The half-life of the count of recent events, in ms. */
const ACTIVITY_HALF_LIFE_MS = 200;

/**
 * Returns how long to collect events between two steps. The window grows with the backlog, so that an idle agent never
 * waits. It shrinks with the number of cores, because batching only saves CPU time.
 */
export function batchWindowMs(backlog: number, cores: number): number {
  return Math.min((BATCH_WINDOW.perItemMs * backlog) / cores, BATCH_WINDOW.maxMs);
}

export class CoreDriver {
  readonly #options: CoreDriverOptions;
  readonly #loop: CoreLoop<AgentEvent, AgentEffect>;
  #waiters: (() => void)[] = [];
  /** The reject functions of pending `postDurably` calls. */
  readonly #waiting = new Set<(error: Error) => void>();
  /** Resolves when the latest commit and its effects have completed. */
  #tail: Promise<void> = Promise.resolve();
  #outstanding = 0;
  /** The number of posted events, which decays exponentially. */
  #recentEvents = 0;
  #decayedAtMs = 0;
  #eventsSinceDecay = 0;

  constructor(options: CoreDriverOptions) {
    const { countBacklog } = options;
    const cores = availableParallelism();
    this.#options = options;
    this.#loop = new CoreLoop({
      core: options.core,
      clock: options.clock,
      // A stalled backlog, such as slow downloads or the updates for an absent scheduler, has no events to batch.
      batchWindowMs: countBacklog && (() => batchWindowMs(Math.min(countBacklog(), this.#countRecentEvents()), cores)),
      ticks: () => [{ kind: 'tick' }],
      perform: (effects) => this.#runEffects(effects),
      onFatal: (error) => {
        this.#rejectWaiting();
        options.onFatal(error);
      },
    });
  }

  /** Queues an event, to be batched with the others of this event loop tick. */
  post(event: AgentEvent): void {
    this.#eventsSinceDecay += 1;
    this.#loop.post(event);
  }

  /** Posts an event and resolves once its changes are durable. Rejects with REFUSED if the driver stops first. */
  postDurably(event: AgentEvent): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#loop.isStopped) {
        reject(stoppedError());
        return;
      }
      this.#waiting.add(reject);
      this.#waiters.push(() => {
        this.#waiting.delete(reject);
        resolve();
      });
      this.post(event);
    });
  }

  /** Stops the core and waits for commits in progress. */
  async stop(): Promise<void> {
    this.#loop.stop();
    this.#rejectWaiting();
    await this.#tail.catch(() => undefined);
  }

  #countRecentEvents(): number {
    const { monotonicMs } = this.#options.clock.now();
    const decay = 0.5 ** ((monotonicMs - this.#decayedAtMs) / ACTIVITY_HALF_LIFE_MS);
    this.#recentEvents = this.#recentEvents * decay + this.#eventsSinceDecay;
    this.#decayedAtMs = monotonicMs;
    this.#eventsSinceDecay = 0;
    return this.#recentEvents;
  }

  #runEffects(effects: readonly AgentEffect[]): void {
    const waiters = this.#waiters;
    this.#waiters = [];
    const persists = effects.filter((effect): effect is PersistEffect => effect.type === 'persist');
    // Start the commit first, because it takes longest.
    const committed = persists.length > 0 ? this.#commit(persists) : undefined;
    this.#performAll(effects, 'now');
    const finish = () => {
      if (this.#loop.isStopped) return;
      this.#performAll(effects, 'afterPersist');
      for (const resolve of waiters) resolve();
    };
    if (committed === undefined && this.#outstanding === 0) {
      finish();
      return;
    }
    this.#outstanding += 1;
    this.#tail = Promise.all([this.#tail, committed])
      .then(() => {
        this.#outstanding -= 1;
        finish();
      })
      .catch((error: unknown) => this.#loop.fail(error));
  }

  #commit(persists: readonly PersistEffect[]): Promise<void> {
    const changes: CheckpointChange[] = persists.map((effect) => effect.change);
    const durability = persists.some((effect) => effect.durability === 'machine') ? 'machine' : 'process';
    return this.#options.store.commit(changes, durability);
  }

  #performAll(effects: readonly AgentEffect[], type: ShellEffect['type']): void {
    this.#loop.each(effects, (effect) => {
      if (effect.type !== 'persist' && effect.type === type) this.#options.perform(effect);
    });
  }

  #rejectWaiting(): void {
    for (const reject of this.#waiting) reject(stoppedError());
    this.#waiting.clear();
  }
}

function stoppedError(): MesoError {
  return new MesoError('REFUSED', 'the agent is stopping');
}
