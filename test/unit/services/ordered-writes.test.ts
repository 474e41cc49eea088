import { describe, expect, test } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import type { Lease, StoreChange, StoreClient, StoreEntry } from '../../../src/client/store.js';
import { OrderedWrites } from '../../../src/services/shell/ordered-writes.js';

const LEASE: Lease = {
  id: 'services/scheduler/1',
  lost: new AbortController().signal,
  confirm: () => Promise.resolve(true),
  release: () => Promise.resolve(),
};

type WriteOutcome = 'arrives' | 'answer lost' | 'arrives late';

/** Fake store behind an unreliable connection. The test chooses the outcome of each write. */
class LossyStore implements Pick<StoreClient, 'read' | 'write'> {
  readonly entries = new Map<string, StoreEntry>();
  /** Delayed writes that have not been applied. */
  readonly late: (readonly StoreChange[])[] = [];
  readonly #fates: WriteOutcome[];
  #revision = 0;

  constructor(...fates: readonly WriteOutcome[]) {
    this.#fates = [...fates];
  }

  read(keys: readonly string[]): Promise<readonly StoreEntry[]> {
    return Promise.resolve(keys.flatMap((key) => this.entries.get(key) ?? []));
  }

  async write(changes: readonly StoreChange[]): Promise<number> {
    const fate = this.#fates.shift() ?? 'arrives';
    if (fate === 'arrives late') this.late.push(changes);
    else this.apply(changes);
    if (fate !== 'arrives') throw new MesoError('OUTCOME_UNKNOWN', 'no answer');
    return this.#revision;
  }

  apply(changes: readonly StoreChange[]): void {
    for (const { ifRevision, key } of changes)
      if (ifRevision !== undefined && ifRevision !== (this.entries.get(key)?.revision ?? 0))
        throw new MesoError('REFUSED', `the key ${key} has another revision`);
    this.#revision += 1;
    for (const { key, value } of changes)
      if (value === undefined) this.entries.delete(key);
      else this.entries.set(key, { key, value, revision: this.#revision });
  }

  get value(): string {
    return Buffer.from(this.entries.get('app')?.value ?? []).toString();
  }
}

const app = (text: string): readonly StoreChange[] => [{ key: 'app', value: Buffer.from(text) }];

describe('OrderedWrites', () => {
  test('makes a delayed write fail once a newer write has been applied', async () => {
    const store = new LossyStore('arrives late');
    const writes = new OrderedWrites({ store, lease: LEASE, sequence: 0 });
    await writes.write(app('old'));
    await writes.write(app('new'));
    for (const changes of store.late) expect(() => store.apply(changes)).toThrow('another revision');
    expect(store.value).toBe('new');
  });

  test('applies each write exactly once even if its response is lost', async () => {
    const store = new LossyStore('answer lost', 'arrives', 'answer lost');
    const writes = new OrderedWrites({ store, lease: LEASE, sequence: 0 });
    for (const text of ['first', 'second', 'third']) await writes.write(app(text));
    expect([store.value, store.entries.get('app')?.revision]).toEqual(['third', 3]);
  });

  test('fails once another scheduler has written', async () => {
    const store = new LossyStore('arrives', 'arrives late');
    const writes = new OrderedWrites({ store, lease: LEASE, sequence: 0 });
    await writes.write(app('ours'));
    const other = new OrderedWrites({ store, lease: { ...LEASE, id: 'services/scheduler/2' }, sequence: 1 });
    const lost = writes.write(app('late'));
    await other.write(app('theirs'));
    await expect(lost).rejects.toThrow('another revision');
    expect(store.value).toBe('theirs');
  });
});
