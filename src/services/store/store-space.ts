/**
 * Tracks how much of the masters' store apps and jobs use, so that a change that does not fit is refused before the core makes it.
 *
 * Invariant: changes that add data may fill `ADMITTED_SHARE` of the capacity. The rest is reserved for deletions and for what running tasks write.
 * The job archive is not counted, because it shrinks when other data needs its space.
 */

import { formatBytes } from '../../base/text/format.js';
import type { StoreCapacity } from '../../client/store.js';
import {
  countLimit,
  findExceededLimit,
  findExceededTeamShare,
  readShares,
  readTeamShare,
  type SharedLimit,
} from '../../security/rules/shares.js';
import type { Team } from '../../wire/gen/mesoctl-teams.js';
import type { Reading } from '../../wire/monitored-limits.js';
import { decodePartsRef } from './codec.js';
import { JOB_ARCHIVE_PREFIX, parsePartKeyNumber } from './record-keys.js';
import type { KeyChanges } from './value-parts.js';
import { chunkKeysOf } from './value-parts.js';

export interface StoreCost {
  readonly bytes: number;
  readonly keys: number;
}

/** The roles of a bound account or of a team, which get a share of the store. */
export interface StoreOwner {
  /** Identifies the owner. Accounts with the same roles have the same id. */
  readonly id: string;
  readonly team?: Team | undefined;
  /**
   * Builds a predicate for the owner's keys. Called only when the store holds more than the owner's share, because it
   * visits every app and job.
   */
  createIsOwnedKey(): (key: string) => boolean;
}

const UNITS = ['bytes', 'keys'] as const;
const ADMITTED_SHARE = 0.8;
const RECEIPTS_SHARE = 1 / 16;
const JOURNAL_SHARE = 1 / 16;
/** The job archive shrinks when all namespaces together exceed this share. The frameworks of teams are refused from a half. */
const JOB_ARCHIVE_SHARE = 0.4;
/** The scheduler holds the archive in memory. */
const MAX_JOB_ARCHIVE_BYTES = 64 * 1024 * 1024;
const MIN_RECEIPTS_BYTES = 64 * 1024;
/** Limits of one namespace, assumed if the leading master's release does not report its capacity. */
const DEFAULT_CAPACITY: StoreCapacity = { bytes: 128 * 1024 * 1024, keys: 100_000 };

export class StoreUsageTracker {
  capacity = DEFAULT_CAPACITY;
  readonly #sizes = new Map<string, number>();
  /** The keys of the chunks of each large value. */
  readonly #chunks = new Map<string, readonly string[]>();
  #bytes = 0;
  /** The cost of admitted changes that the core has not seen yet. */
  readonly #reserved = { bytes: 0, keys: 0 };
  readonly #pending = new Set<StoreCost & { readonly ownerIds: readonly string[] }>();

  get receiptBudgetBytes(): number {
    return Math.max(MIN_RECEIPTS_BYTES, this.capacity.bytes * RECEIPTS_SHARE);
  }

  get journalBudgetBytes(): number {
    return this.capacity.bytes * JOURNAL_SHARE;
  }

  get jobArchiveBudgetBytes(): number {
    const { bytes, totalBytes = bytes } = this.capacity;
    const usedBytes = this.#bytes + totalBytes - bytes;
    return Math.max(0, Math.min(MAX_JOB_ARCHIVE_BYTES, totalBytes * JOB_ARCHIVE_SHARE - usedBytes));
  }

  get isOverCapacity(): boolean {
    return this.#bytes > this.capacity.bytes;
  }

  record(changes: KeyChanges): void {
    for (const [key, value] of changes) {
      if (key.startsWith(JOB_ARCHIVE_PREFIX)) continue;
      const size = value === undefined ? 0 : Buffer.byteLength(key) + value.length;
      this.#bytes += size - (this.#sizes.get(key) ?? 0);
      if (value === undefined) this.#sizes.delete(key);
      else this.#sizes.set(key, size);
      // Do not decode chunks: they have no format byte, so their data could be mistaken for a reference to other
      // chunks.
      const parts = value && parsePartKeyNumber(key) === undefined ? decodePartsRef(value) : undefined;
      if (parts === undefined) this.#chunks.delete(key);
      else this.#chunks.set(key, chunkKeysOf(parts));
    }
  }

  /**
   * Reserves store space for a change. Returns a function that releases it, or an error message if the change does not
   * fit.
   */
  reserve(cost: StoreCost, ...owners: readonly StoreOwner[]): (() => void) | string {
    const refusal = this.#refusalOf(cost) ?? owners.map((owner) => this.#shareRefusalOf(cost, owner)).find(Boolean);
    if (refusal !== undefined) return refusal;
    const add = (sign: number) => {
      this.#reserved.bytes += sign * cost.bytes;
      this.#reserved.keys += sign * cost.keys;
    };
    const pending = { ...cost, ownerIds: owners.map(({ id }) => id) };
    add(1);
    this.#pending.add(pending);
    return () => {
      add(-1);
      this.#pending.delete(pending);
    };
  }

  readLimits(): Reading[] {
    return UNITS.flatMap((unit) => readShares(this.#limits[unit], [{ used: this.#stored[unit] }], new Map()));
  }

  /** Returns the team's readings that are near its share. It is measured only if the whole store is that large. */
  readTeamShare(team: Team, createIsOwnedKey: StoreOwner['createIsOwnedKey']): Reading[] {
    const read = (own: StoreCost) =>
      UNITS.flatMap((unit) => readTeamShare(this.#limits[unit], team, { used: own[unit] }));
    return read(this.#stored).length === 0 ? [] : read(this.#measure({ id: '', createIsOwnedKey }));
  }

  get #stored(): StoreCost {
    return { bytes: this.#bytes, keys: this.#sizes.size };
  }

  get #limits(): Record<keyof StoreCost, SharedLimit> {
    const reading = { kind: 'store', item: 'the key-value store', in_bytes: true } as const;
    const records = { item: 'stored records', remedy: 'Delete apps or jobs.' };
    return {
      bytes: { max: this.capacity.bytes * ADMITTED_SHARE, format: formatBytes, reading },
      keys: { ...countLimit(this.capacity.keys * ADMITTED_SHARE, 'records'), reading: records },
    };
  }

  #shareRefusalOf(cost: StoreCost, owner: StoreOwner): string | undefined {
    const total = { bytes: this.#bytes + this.#reserved.bytes, keys: this.#sizes.size + this.#reserved.keys };
    const limits = this.#limits;
    const findExceeded = (own: StoreCost) =>
      UNITS.map((unit) => {
        const after = { total: total[unit] + cost[unit], own: own[unit] + cost[unit] };
        if (owner.team !== undefined) return findExceededTeamShare(limits[unit], owner.team, own[unit], after.own);
        return findExceededLimit(limits[unit], { total: total[unit], own: own[unit] }, after);
      }).find(Boolean);
    // Measuring the owner is slow, so skip it while the whole store is smaller than the owner's share.
    const cause = findExceeded(total) && findExceeded(this.#measure(owner));
    return (
      cause && `The change does not fit into the key-value store, so nothing was changed: ${cause}. Delete apps or jobs`
    );
  }

  #measure({ createIsOwnedKey, id }: StoreOwner): StoreCost {
    const keys = [...this.#sizes.keys()]
      .filter(createIsOwnedKey())
      .flatMap((key) => [key, ...(this.#chunks.get(key) ?? [])]);
    const own = { bytes: keys.reduce((sum, key) => sum + (this.#sizes.get(key) ?? 0), 0), keys: keys.length };
    for (const pending of this.#pending) {
      if (!pending.ownerIds.includes(id)) continue;
      own.bytes += pending.bytes;
      own.keys += pending.keys;
    }
    return own;
  }

  #refusalOf({ bytes, keys }: StoreCost): string | undefined {
    const maxBytes = Math.floor(this.capacity.bytes * ADMITTED_SHARE);
    const freeBytes = Math.max(0, maxBytes - this.#bytes - this.#reserved.bytes);
    if (bytes > freeBytes) {
      return `The key-value store is full, so nothing was changed: the change needs about ${formatBytes(bytes)}, and ${formatBytes(freeBytes)} of ${formatBytes(maxBytes)} is free. Delete apps or jobs, or raise --store-limit on all masters`;
    }
    const maxKeys = Math.floor(this.capacity.keys * ADMITTED_SHARE);
    if (keys > Math.max(0, maxKeys - this.#sizes.size - this.#reserved.keys))
      return `The key-value store is full, so nothing was changed: apps and jobs would have more than ${maxKeys} records. Delete apps or jobs`;
    return undefined;
  }
}
