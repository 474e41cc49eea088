/**
 * The names that were deleted in the last seven days, with which commands keep a name from selecting another object.
 * Invariant: it stays within its size limit. The top-level role that uses the most loses its oldest names first.
 */

import { getOrInsert } from '../../../base/get-or-insert.js';
import { DELETED_NAME_MS } from '../../../wire/deleted-names.js';
import { topLevelRole } from '../../../wire/validation/roles.js';
import { type Deletion, deletionIdOf } from '../../records/deletions.js';

const MAX_BYTES = 2 * 1024 * 1024;
/** The size that a record counts as, besides its id. It also limits the number of store keys, to about 5,000. */
const RECORD_BYTES = 350;

/** The deletions of one top-level role by id, oldest first. */
interface Partition {
  readonly deletions: Map<string, Deletion>;
  bytes: number;
}

export class DeletionLog implements Iterable<Deletion> {
  readonly #partitions = new Map<string, Partition>();
  #bytes = 0;

  *[Symbol.iterator](): Iterator<Deletion> {
    for (const { deletions } of this.#partitions.values()) yield* deletions.values();
  }

  /** Adds a deletion as the newest of its role. */
  add(deletion: Deletion): void {
    const id = deletionIdOf(deletion);
    const role = topLevelRole(deletion.role);
    const partition = getOrInsert(this.#partitions, role, () => ({ deletions: new Map(), bytes: 0 }));
    if (!partition.deletions.delete(id)) this.#resize(partition, sizeOf(id));
    partition.deletions.set(id, deletion);
  }

  /** Restores the order by age after a takeover, which loads the deletions in the order of their keys. */
  sort(): void {
    for (const deletion of [...this].sort((a, b) => a.at - b.at)) this.add(deletion);
  }

  /** Drops the deletions that have expired or exceed the limit, and returns their ids. */
  trim(nowMs: number, maxBytes = MAX_BYTES): readonly string[] {
    const dropped: string[] = [];
    const drop = (partition: Partition, id: string) => {
      partition.deletions.delete(id);
      this.#resize(partition, -sizeOf(id));
      dropped.push(id);
    };
    for (const [role, partition] of this.#partitions) {
      for (const [id, { at }] of partition.deletions) {
        if (nowMs - at < DELETED_NAME_MS) break;
        drop(partition, id);
      }
      if (partition.bytes === 0) this.#partitions.delete(role);
    }
    while (this.#bytes > Math.min(maxBytes, MAX_BYTES)) {
      const largest = [...this.#partitions.values()].reduce((a, b) => (b.bytes > a.bytes ? b : a));
      const [oldest = ''] = largest.deletions.keys();
      drop(largest, oldest);
    }
    return dropped;
  }

  #resize(partition: Partition, bytes: number): void {
    partition.bytes += bytes;
    this.#bytes += bytes;
  }
}

/** Counts the id twice, because both the key and the value have it. */
function sizeOf(id: string): number {
  return RECORD_BYTES + 2 * id.length;
}
