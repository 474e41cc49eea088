/**
 * The `RecordStore` backed by the replicated log. It receives updates from the log worker and proposes changes as
 * registry operations.
 */
import { MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import { decodeProtobuf } from '../../../wire/codec.js';
import * as registry from '../../../wire/gen/mesoctl-registry.js';
import type { RegistryResult } from '../core/protocol.js';
import {
  isSecretKind,
  isTeamKind,
  RecordCache,
  type RecordKind,
  type RecordStore,
  type RecordValue,
} from './record-store.js';
import type { Registry } from './registry.js';

export class ReplicatedRecords extends RecordCache implements RecordStore {
  readonly #propose: Registry['propose'];

  constructor(propose: Registry['propose']) {
    super();
    this.#propose = propose;
  }

  /** Applies a record update from this process's log worker. A decoding failure is a bug. */
  onShared(data: Uint8Array): void {
    const decoded = decodeProtobuf(registry.Records, data);
    if (isRejection(decoded)) throw new MesoError('INTERNAL', `cannot decode the registry records: ${decoded.message}`);
    const { records = [], is_all: isAll = false } = decoded;
    this.put(
      // A later version may add kinds. They are stored here but never read.
      records.map(({ kind, id, value }) => ({ kind: kind as RecordKind, id, value })),
      isAll,
    );
  }

  async change(changes: readonly RecordValue[], expected: readonly RecordValue[] = []): Promise<RegistryResult> {
    const body = { changes: [...changes], expected: [...expected] };
    const [result] = await this.#propose([toOperation(body)]);
    if (result === undefined) throw new MesoError('INTERNAL', 'the registry returned no result for an operation');
    return result;
  }
}

/** Wraps the changes in the most backward-compatible log operation that supports all their record kinds. */
function toOperation(records: registry.ChangeRecords): registry.Operation {
  const kinds = records.changes?.map(({ kind }) => kind) ?? [];
  if (kinds.some(isTeamKind)) return { change_teams: { records } };
  return kinds.some(isSecretKind) ? { change_secrets: records } : { change_records: records };
}
