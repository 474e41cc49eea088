/**
 * Stores daily usage totals in a ring buffer of store keys, where each new day overwrites an expired day. Days are
 * numbered from the Unix epoch.
 */
import { promisify } from 'node:util';
import { deflateRaw, inflateRaw } from 'node:zlib';
import type { Entry } from '../../../wire/gen/mesoctl-store.js';
import type { Amounts } from '../../../wire/gen/mesoctl-usage.js';
import { USAGE_RETENTION_DAYS } from '../../../wire/usage.js';
import type { InternalStore } from '../store/internal-store.js';
import { addTotal, type DayTotals, limitTotals } from './day-totals.js';

const NAMESPACE = '_usage';
/** The chunk size for decompression. It is large, because each chunk takes one turn of the event loop. */
const INFLATE_CHUNK_BYTES = 512 * 1024;

interface StoredDay {
  readonly day: number;
  readonly rows: readonly (readonly [string, Amounts])[];
}

export class UsageLedger {
  /** The totals of the days with unsaved changes. An update replaces a day's map instead of mutating it. */
  readonly #unsaved = new Map<number, DayTotals>();

  constructor(private readonly store: Pick<InternalStore, 'read' | 'write'>) {}

  async read(day: number): Promise<ReadonlyMap<string, Amounts>> {
    const unsaved = this.#unsaved.get(day);
    if (unsaved !== undefined) return unsaved;
    const [entry] = await this.store.read(NAMESPACE, keyOf(day));
    return decodeDay(day, entry?.value);
  }

  /**
   * Yields the totals of each day in the period. Reads a hundred keys at a time, because a round trip for each day
   * takes seconds on a busy master.
   */
  async *readPeriod(first: number, last: number): AsyncGenerator<readonly [number, ReadonlyMap<string, Amounts>]> {
    const unsaved = new Map(this.#unsaved);
    let entries: readonly Entry[] = [];
    for (let day = first; day <= last; day++) {
      const key = keyOf(day);
      if (day === first || key.endsWith('00')) entries = await this.store.read(NAMESPACE, key.slice(0, 1));
      yield [day, unsaved.get(day) ?? (await decodeDay(day, entries.find((entry) => entry.key === key)?.value))];
    }
  }

  /**
   * Adds the totals returned by `take` to a day. `take` is called only after the day was read successfully, so a failed
   * read loses no usage. Must not overlap with another `add` or `save`.
   */
  async add(day: number, take: () => DayTotals): Promise<void> {
    const before = await this.read(day);
    const totals = take();
    if (totals.size === 0) return;
    for (const [key, amounts] of before) addTotal(totals, key, amounts);
    this.#unsaved.set(day, limitTotals(totals));
    this.#unsaved.delete(day - USAGE_RETENTION_DAYS);
  }

  /** Stores the unsaved days. Each write replaces the day's totals, so a retry cannot count usage twice. */
  async save(signal: AbortSignal): Promise<void> {
    for (const [day, totals] of this.#unsaved) {
      const json = JSON.stringify({ day, rows: [...totals] } satisfies StoredDay, (_key, value: unknown) =>
        typeof value === 'number' ? Math.round(value * 100) / 100 : value,
      );
      const value = await promisify(deflateRaw)(json);
      if (signal.aborted || !(await this.store.write(NAMESPACE, [{ key: keyOf(day), value }]))) return;
      this.#unsaved.delete(day);
    }
  }
}

function keyOf(day: number): string {
  return String(day % USAGE_RETENTION_DAYS).padStart(3, '0');
}

async function decodeDay(day: number, value: Uint8Array | undefined): Promise<DayTotals> {
  if (value === undefined) return new Map();
  const stored = JSON.parse(
    (await promisify(inflateRaw)(value, { chunkSize: INFLATE_CHUNK_BYTES })).toString(),
  ) as StoredDay;
  return new Map(stored.day === day ? stored.rows : []);
}
