/**
 * Applies a term's store writes in order and exactly once. A write whose response was lost may still be in flight and
 * could overwrite newer records. Each write is therefore conditional on the previous one's revision, and the store
 * rejects late arrivals.
 */
import { isTransient, MesoError } from '../../base/error.js';
import { pause } from '../../base/system/pause.js';
import type { Lease, StoreChange, StoreClient, StoreEntry } from '../../client/store.js';

/** The sequence key. Every write updates it, and its value identifies the latest write. */
export const WRITE_SEQUENCE_KEY = 'turn';
/** Ends the value of `WRITE_SEQUENCE_KEY` while a staged step is committed and not fully applied (store/staged-steps.ts). */
const COMMITTED = ' committed';
const RETRY_MS = 250;

export interface OrderedWritesOptions {
  readonly store: Pick<StoreClient, 'read' | 'write'>;
  readonly lease: Lease;
  /** Revision of `WRITE_SEQUENCE_KEY` at the start of the term; 0 if the key does not exist. */
  readonly sequence: number;
}

interface SequenceChange extends StoreChange {
  readonly value: Uint8Array;
}

export function hasCommittedStep(sequence: StoreEntry | undefined): boolean {
  return sequence !== undefined && Buffer.from(sequence.value).toString().endsWith(COMMITTED);
}

export class OrderedWrites {
  readonly #options: OrderedWritesOptions;
  #revision: number;
  #count = 0;
  #isStopped = false;

  constructor(options: OrderedWritesOptions) {
    this.#options = options;
    this.#revision = options.sequence;
  }

  /**
   * Writes the changes and resolves once they are durable. Rejects on a non-retryable error. Calls must not overlap.
   */
  async write(changes: readonly StoreChange[], leavesCommittedStep = false): Promise<void> {
    const { lease } = this.#options;
    const value = Buffer.from(`${lease.id} ${++this.#count}${leavesCommittedStep ? COMMITTED : ''}`);
    const sequence: SequenceChange = { key: WRITE_SEQUENCE_KEY, value, ifRevision: this.#revision };
    for (let isRepeated = false; !this.#isStopped; isRepeated = true) {
      try {
        this.#revision = await this.#attempt(sequence, changes, isRepeated);
        return;
      } catch (error) {
        lease.lost.throwIfAborted();
        if (!isTransient(error, 'store')) throw error;
        await pause(RETRY_MS, lease.lost);
      }
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #attempt(sequence: SequenceChange, changes: readonly StoreChange[], isRepeated: boolean): Promise<number> {
    const { lease, store } = this.#options;
    try {
      return await store.write([sequence, ...changes], { lease });
    } catch (error) {
      if (!isRepeated || !(error instanceof MesoError) || error.code !== 'REFUSED') throw error;
      // An earlier attempt may have succeeded.
      const [last] = await store.read([WRITE_SEQUENCE_KEY]);
      if (last === undefined || Buffer.compare(last.value, sequence.value) !== 0) throw error;
      return last.revision;
    }
  }
}
