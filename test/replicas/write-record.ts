/** The writes that a database has acknowledged to one client. The client appends a line "ID EPOCH_MS" to a file for each. */
import { existsSync, readFileSync } from 'node:fs';
import { until } from '../harness/process.mjs';

const WAIT = { deadlineMs: 240_000, pollMs: 250 };

export interface AcknowledgedWrite {
  readonly id: number;
  readonly atMs: number;
}

export class WriteRecord {
  constructor(private readonly path: string) {}

  get writes(): readonly AcknowledgedWrite[] {
    const lines = existsSync(this.path) ? readFileSync(this.path, 'utf8').split('\n').slice(0, -1) : [];
    return lines.map((line) => line.split(' ').map(Number)).map(([id = 0, atMs = 0]) => ({ id, atMs }));
  }

  /** Waits until five more writes have been acknowledged. */
  async progress(): Promise<void> {
    const target = this.writes.length + 5;
    await until(`${this.path} records more writes`, () => this.writes.length >= target, WAIT);
  }

  /** Returns the longest time between two acknowledged writes, of which the second came after `sinceMs`. */
  longestPauseMs(sinceMs: number): number {
    return this.#stepsSince(sinceMs).reduce((longest, { atMs }) => Math.max(longest, atMs), 0);
  }

  /** Returns the number of writes that failed. The client must number its attempts consecutively. */
  failuresSince(sinceMs: number): number {
    return this.#stepsSince(sinceMs).reduce((sum, { id }) => sum + id - 1, 0);
  }

  /** Returns the acknowledged writes that are not among those that `readStored` finds afterwards. */
  async missing(readStored: () => Promise<Iterable<number>>): Promise<readonly number[]> {
    const expected = this.writes;
    const stored = new Set(await readStored());
    return expected.map(({ id }) => id).filter((id) => !stored.has(id));
  }

  /** Returns the differences between each write after `sinceMs` and the one before it. */
  #stepsSince(sinceMs: number): readonly AcknowledgedWrite[] {
    return this.writes.flatMap(({ atMs, id }, index, all) => {
      const before = all[index - 1];
      return before !== undefined && atMs > sinceMs ? [{ id: id - before.id, atMs: atMs - before.atMs }] : [];
    });
  }
}
