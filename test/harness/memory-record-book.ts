/** Records without a log: of a cluster of one master that always leads. */
import type { RegistryResult } from '../../src/daemon/master/core/protocol.js';
import { changeRecords } from '../../src/daemon/master/registry/record-operations.js';
import {
  RecordCache,
  type RecordKind,
  type RecordStore,
  type RecordValue,
} from '../../src/daemon/master/registry/record-store.js';

export class MemoryRecordBook extends RecordCache implements RecordStore {
  async change(changes: readonly RecordValue[], expected: readonly RecordValue[] = []): Promise<RegistryResult> {
    // As with a log: others may be faster.
    await Promise.resolve();
    const changed: RecordValue[] = [];
    const result = changeRecords(
      {
        get: (kind, id) => this.get(kind as RecordKind, id),
        put: (kind, id, value) => changed.push({ kind: kind as RecordKind, id, value }),
      },
      { changes: [...changes], expected: [...expected] },
    );
    this.put(changed);
    return result;
  }
}
