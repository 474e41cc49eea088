/**
 * Decides when pages of instances are written. Normally a step rewrites the pages that it changes. During a burst it
 * appends one journal entry instead, and the pages follow later as checkpoints.
 *
 * Invariants: the journal holds every change since its oldest entry, so replaying it over a newer page is
 * harmless. An entry is deleted only after, or together with, the checkpoints of all its pages.
 */
import { decodeValue, encodeJournalEntry } from './codec.js';
import type { InstancePage, InstancePages, StoredInstancePage } from './instance-pages.js';
import { JOURNAL_PREFIX } from './record-keys.js';
import { type StoredInstance, toStoredInstance } from './stored-instance.js';
import type { KeyValueEntry } from './value-parts.js';

/** The changes of one step to one page. A journal entry is a list of these. */
interface StoredPageChanges extends StoredInstancePage {
  readonly removed: readonly string[];
}

/** Changes go to the journal once `#load` reaches this value, which corresponds to about 20 full pages a second. */
const BURST_LOAD = 8_000;
/** Fixed overhead that each page write adds to `#load`, expressed as a number of instances. */
const PAGE_LOAD = 20;
/** Journal length that forces checkpoints: a tenth of the namespace's key limit. */
const MAX_ENTRIES = 10_000;

export class InstanceJournal {
  readonly #pages: InstancePages;
  /** The ids of the instances that the current step has changed, by page. */
  readonly #step = new Map<InstancePage, string[]>();
  /**
   * Maps each page that needs a checkpoint to the number of the first journal entry that its stored value lacks.
   * Ordered by that number.
   */
  readonly #stale = new Map<InstancePage, number>();
  /** The stored entries, oldest first. */
  readonly #entries: { readonly number: number; readonly bytes: number }[] = [];
  #nextNumber = 0;
  #bytes = 0;
  #maxBytes = 0;
  /**
   * The number of instances that recent steps would have written without the journal, plus `PAGE_LOAD` per page. It
   * halves at each `tick`.
   */
  #load = 0;

  constructor(pages: InstancePages) {
    this.#pages = pages;
  }

  get isEmpty(): boolean {
    return this.#entries.length === 0;
  }

  /** Whether stale pages should be written: there is no burst, or the journal has reached its size or entry limit. */
  get needsCheckpoint(): boolean {
    if (this.#stale.size === 0) return false;
    return this.#load < BURST_LOAD || this.#bytes >= this.#maxBytes || this.#entries.length >= MAX_ENTRIES;
  }

  /**
   * Decays the load and sets the journal's size limit. Call it once a second. With a limit of 0, as initially, no
   * journal is started.
   */
  tick(maxBytes: number): void {
    this.#maxBytes = maxBytes;
    this.#load /= 2;
  }

  /** Applies the stored entries to the loaded pages, and yields after each. */
  *replay(stored: readonly KeyValueEntry[]): Generator<undefined, void> {
    const entries = stored.map((entry) => ({ ...entry, number: Number(entry.key.slice(JOURNAL_PREFIX.length)) }));
    for (const { key, number, value } of entries.sort((a, b) => a.number - b.number)) {
      this.#nextNumber = number;
      for (const changes of decodeValue(key, value) as readonly StoredPageChanges[])
        this.#markStale(this.#pages.replay(changes, changes.removed));
      this.#append(value);
      yield;
    }
  }

  /** Notes that the current step has put or removed an instance. */
  record(page: InstancePage, id: string): void {
    const ids = this.#step.get(page);
    if (ids !== undefined) ids.push(id);
    else {
      this.#step.set(page, [id]);
      this.#load += page.size + PAGE_LOAD;
      this.#markStale(page);
    }
  }

  /**
   * Adds the step's store writes to `out`: a journal entry, page checkpoints or both. It may checkpoint one page more
   * than the step changed, so that the backlog shrinks under any load.
   */
  endStep(out: Map<string, Uint8Array | undefined>): void {
    if (this.#step.size === 0) return;
    if (this.#entries.length > 0 || !this.needsCheckpoint) {
      const value = encodeJournalEntry(Array.from(this.#step, ([page, ids]) => toPageChanges(page, ids)));
      out.set(`${JOURNAL_PREFIX}${this.#nextNumber}`, value);
      this.#append(value);
    }
    this.checkpoint(out, this.#step.size + 1);
    this.#step.clear();
  }

  /**
   * Writes up to `maxPages` of the stalest pages while `needsCheckpoint`, and deletes the entries that are then
   * redundant.
   */
  checkpoint(out: Map<string, Uint8Array | undefined>, maxPages: number): void {
    const stale = this.#stale.entries();
    let next = stale.next().value;
    for (let count = 0; next !== undefined && count < maxPages && this.needsCheckpoint; count++) {
      const [page] = next;
      out.set(page.key, this.#pages.encode(page));
      this.#stale.delete(page);
      next = stale.next().value;
      this.#dropEntriesBefore(next?.[1] ?? this.#nextNumber, out);
    }
  }

  #dropEntriesBefore(end: number, out: Map<string, Uint8Array | undefined>): void {
    for (const { bytes, number } of this.#entries.splice(0, end - (this.#entries[0]?.number ?? end))) {
      out.set(`${JOURNAL_PREFIX}${number}`, undefined);
      this.#bytes -= bytes;
    }
  }

  #markStale(page: InstancePage): void {
    if (!this.#stale.has(page)) this.#stale.set(page, this.#nextNumber);
  }

  #append({ length: bytes }: Uint8Array): void {
    this.#entries.push({ number: this.#nextNumber++, bytes });
    this.#bytes += bytes;
  }
}

function toPageChanges({ appId, changes, number }: InstancePage, ids: readonly string[]): StoredPageChanges {
  const instances: StoredInstance[] = [];
  const removed: string[] = [];
  for (const id of ids) {
    const instance = changes.get(id);
    if (instance === undefined) removed.push(id);
    else instances.push(toStoredInstance(instance));
  }
  return { appId, number, instances, removed };
}
