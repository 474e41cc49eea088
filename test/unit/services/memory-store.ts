/** The masters' store in memory, with its limits, and with a switch that cuts the writer off. */
import { expect } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import type { Lease, StoreCapacity, StoreChange, StoreEntry } from '../../../src/client/store.js';

export class MemoryStore {
  readonly entries = new Map<string, StoreEntry>();
  /** How many more writes arrive. Later ones are never answered. */
  writesLeft = Number.POSITIVE_INFINITY;
  /** Whether the first unanswered write is applied. */
  appliesUnanswered = false;
  unanswered = 0;
  /** The number of entries that listings have returned. */
  listed = 0;
  #revision = 0;

  constructor(readonly limitBytes = 128 * 2 ** 20) {}

  get bytes(): number {
    return [...this.entries.values()].reduce((sum, { key, value }) => sum + key.length + value.length, 0);
  }

  heal(): void {
    this.writesLeft = Number.POSITIVE_INFINITY;
    this.unanswered = 0;
  }

  async *list(prefix = '', after = ''): AsyncGenerator<StoreEntry, void> {
    const selected = [...this.entries.values()].filter(({ key }) => key.startsWith(prefix) && key > after);
    for (const entry of selected.sort((a, b) => (a.key < b.key ? -1 : 1))) {
      this.listed++;
      yield entry;
    }
  }

  async read(keys: readonly string[]): Promise<readonly StoreEntry[]> {
    return keys.flatMap((key) => this.entries.get(key) ?? []);
  }

  async capacity(): Promise<StoreCapacity> {
    return { bytes: this.limitBytes, keys: 100_000 };
  }

  async write(changes: readonly StoreChange[]): Promise<number> {
    if (this.writesLeft-- > 0) return this.#apply(changes);
    if (this.unanswered++ === 0 && this.appliesUnanswered) this.#apply(changes);
    return new Promise(() => undefined);
  }

  #apply(changes: readonly StoreChange[]): number {
    expect(changes.length).toBeLessThanOrEqual(1_024);
    expect(new Set(changes.map(({ key }) => key)).size).toBe(changes.length);
    const bytes = changes.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0);
    expect(bytes).toBeLessThanOrEqual(512 * 1024);
    for (const { ifRevision, key } of changes)
      if (ifRevision !== undefined && ifRevision !== (this.entries.get(key)?.revision ?? 0))
        throw new MesoError('REFUSED', `The key ${key} has another revision`);
    const revision = ++this.#revision;
    for (const { key, value } of changes)
      if (value === undefined) this.entries.delete(key);
      else this.entries.set(key, { key, value, revision });
    return revision;
  }
}

let lastToken = 0;

/** Creates a lease. `release` marks it as lost, as a partition would. */
export function newLease(): Lease {
  const lost = new AbortController();
  return {
    id: `services/scheduler/${++lastToken}`,
    lost: lost.signal,
    confirm: async () => !lost.signal.aborted,
    release: async () => lost.abort(new MesoError('REFUSED', 'the lease is lost')),
  };
}
