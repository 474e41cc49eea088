/** The registry records of run limits. They are not in the quota table, because UPDATE_QUOTA replaces a role's whole quota. */
import { isRejection } from '../../../base/rejection.js';
import { decodeProtobuf, encodeProtobuf } from '../../../wire/codec.js';
import { RunLimits } from '../../../wire/gen/mesoctl-claims.js';
import { hasRunLimits, runLimitsId } from '../../../wire/run-limits.js';
import type { RecordStore, RecordValue } from './record-store.js';

export function toRunLimitsRecord(limits: RunLimits): RecordValue {
  const value = hasRunLimits(limits) ? encodeProtobuf(RunLimits, limits) : undefined;
  return { kind: 'run-limits', id: runLimitsId(limits), value };
}

/** Returns all limits, sorted by role and account. */
export function readRunLimits(records: Pick<RecordStore, 'all'>): readonly RunLimits[] {
  const sorted = [...records.all('run-limits')].sort(([a], [b]) => (a < b ? -1 : 1));
  return sorted.map(([, value]) => decodeProtobuf(RunLimits, value)).flatMap((one) => (isRejection(one) ? [] : one));
}
