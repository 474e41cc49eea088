/**
 * Writes what steps of the core want to be durable, one write at a time; what comes meanwhile goes with the next one.
 *
 * Invariants: steps are written in their order, and `then` of a step is called when it and all before it are durable; a step is in one write
 * unless it is larger than the store takes. Ends with the first failure that asking again does not mend.
 */
import type { StoreChange } from '../../client/store.js';
import type { KeyChanges } from '../store/value-parts.js';
import { OrderedWrites, type OrderedWritesOptions } from './ordered-writes.js';

/** What the store takes at once, with the key that each write has beside its own. */
const MAX_CHANGES = 1_023;
const MAX_BYTES = 511 * 1024;
/** Of a change, beside its key and value. */
const OVERHEAD_BYTES = 32;

export interface StoreWriterOptions extends OrderedWritesOptions {
  /** Called once; nothing is written any more, and no `then` called. */
  onFailure(error: unknown): void;
}

interface Step {
  readonly changes: readonly StoreChange[];
  readonly then: () => void;
}

export class StoreWriter {
  readonly #options: StoreWriterOptions;
  readonly #writes: OrderedWrites;
  #steps: Step[] = [];
  #isWriting = false;
  #isStopped = false;

  constructor(options: StoreWriterOptions) {
    this.#options = options;
    this.#writes = new OrderedWrites(options);
  }

  /** Something that was handed in before is not durable yet. */
  get isBusy(): boolean {
    return this.#isWriting;
  }

  write(changes: KeyChanges, then: () => void): void {
    if (this.#isStopped) return;
    this.#steps.push({ changes: [...changes].map(([key, value]) => ({ key, value })), then });
    if (!this.#isWriting) void this.#run();
  }

  stop(): void {
    this.#isStopped = true;
    this.#writes.stop();
    this.#steps = [];
  }

  async #run(): Promise<void> {
    this.#isWriting = true;
    try {
      while (this.#steps.length > 0) {
        const steps = this.#takeSteps();
        for (const changes of inWrites(merge(steps))) await this.#writes.write(changes);
        for (const { then } of steps) if (!this.#isStopped) then();
      }
    } catch (error) {
      if (this.#isStopped) return;
      this.stop();
      this.#options.onFailure(error);
    } finally {
      this.#isWriting = false;
    }
  }

  /** As many as fit into one write; one at least. */
  #takeSteps(): readonly Step[] {
    let count = 0;
    let size = 0;
    let bytes = 0;
    for (const { changes } of this.#steps) {
      size += changes.length;
      bytes += bytesOf(changes);
      if (count > 0 && (size > MAX_CHANGES || bytes > MAX_BYTES)) break;
      count += 1;
    }
    return this.#steps.splice(0, count);
  }
}

/** The last change of a key counts. */
function merge(steps: readonly Step[]): readonly StoreChange[] {
  const [only] = steps;
  if (only !== undefined && steps.length === 1) return only.changes;
  return [...new Map(steps.flatMap(({ changes }) => changes.map((change) => [change.key, change]))).values()];
}

function* inWrites(changes: readonly StoreChange[]): Generator<readonly StoreChange[]> {
  let from = 0;
  let bytes = 0;
  for (const [at, change] of changes.entries()) {
    const size = bytesOf([change]);
    if (at > from && (at - from === MAX_CHANGES || bytes + size > MAX_BYTES)) {
      yield changes.slice(from, at);
      from = at;
      bytes = 0;
    }
    bytes += size;
  }
  if (from < changes.length) yield changes.slice(from);
}

function bytesOf(changes: readonly StoreChange[]): number {
  return changes.reduce(
    (sum, { key, value }) => sum + Buffer.byteLength(key) + (value?.length ?? 0) + OVERHEAD_BYTES,
    0,
  );
}
