/**
 * Serializes registry changes per framework and per agent, in FIFO order. This keeps "subscribe, teardown, subscribe"
 * in order, although each waits for the registry.
 */
import { assert } from '../../../../base/assert.js';
import { MAX_WAITING_CHANGES } from '../limits.js';

export const agentTurn = (agentId: string): string => `agent/${agentId}`;
export const frameworkTurn = (frameworkId: string): string => `framework/${frameworkId}`;

type Turn = (done: () => void) => void;

export class Turns {
  /** The changes queued behind the running one, by key. */
  readonly #waiting = new Map<string, Turn[]>();

  isBusy(key: string): boolean {
    return this.#waiting.has(key);
  }

  /** Returns whether the key's queue is full, in which case the caller should reject the request. */
  isFull(key: string): boolean {
    return (this.#waiting.get(key)?.length ?? 0) >= MAX_WAITING_CHANGES;
  }

  /** Runs `turn` at once or after its predecessors. `turn` calls `done` exactly once, now or later. */
  take(key: string, turn: Turn): void {
    const waiting = this.#waiting.get(key);
    if (waiting !== undefined) {
      waiting.push(turn);
      return;
    }
    this.#waiting.set(key, []);
    this.#run(key, turn);
  }

  #run(key: string, turn: Turn): void {
    let over = false;
    turn(() => {
      assert(!over, 'a turn ends once');
      over = true;
      const next = this.#waiting.get(key)?.shift();
      if (next === undefined) this.#waiting.delete(key);
      else this.#run(key, next);
    });
  }
}
