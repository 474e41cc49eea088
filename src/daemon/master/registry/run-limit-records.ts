/** The registry records of run limits. They are not in the quota table, because UPDATE_QUOTA replaces a role's whole quota. */
import { RunLimits } from '../../../wire/gen/mesoctl-claims.js';
import { hasRunLimits, runLimitsId } from '../../../wire/run-limits.js';
import { TypedRecords } from './decoded-records.js';
import type { RecordStore, RecordValue } from './record-store.js';

export const RUN_LIMIT_RECORDS = new TypedRecords('run-limits', RunLimits);

export function toRunLimitsRecord(limits: RunLimits): RecordValue {
  return RUN_LIMIT_RECORDS.record(runLimitsId(limits), hasRunLimits(limits) ? limits : undefined);
}

/** Returns all limits, sorted by role and account. */
export function readRunLimits(records: Pick<RecordStore, 'all'>): readonly RunLimits[] {
  return [...RUN_LIMIT_RECORDS.entries(records)].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, limits]) => limits);
}
