/** The registry records of run limits. They are not in the quota table, because UPDATE_QUOTA replaces a role's whole quota. */
import { RunLimits } from '../../../wire/gen/mesoctl-claims.js';
import { hasRunLimits, runLimitsId } from '../../../wire/run-limits.js';
import { TypedRecords } from './decoded-records.js';
import type { RecordStore, RecordValue } from './record-store.js';

export const RUN_LIMIT_RECORDS = new TypedRecords('run-limits', RunLimits);

export function toRunLimitsRecord(wanted: RunLimits): RecordValue {
  // For an account, false is an exemption. For a role, it is the default.
  const limits = wanted.account === undefined ? { ...wanted, runs_only: wanted.runs_only || undefined } : wanted;
  return RUN_LIMIT_RECORDS.record(runLimitsId(limits), hasRunLimits(limits) ? limits : undefined);
}

/** Keeps the stored `runs_only` if `limits` omits it, because older clients send only the fields that they know. */
export function withStoredRunsOnly(records: Pick<RecordStore, 'all' | 'get'>, limits: RunLimits): RunLimits {
  return { ...limits, runs_only: limits.runs_only ?? RUN_LIMIT_RECORDS.find(records, runLimitsId(limits))?.runs_only };
}

/** Returns all limits, sorted by role and account. */
export function readRunLimits(records: Pick<RecordStore, 'all'>): readonly RunLimits[] {
  return [...RUN_LIMIT_RECORDS.entries(records)].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, limits]) => limits);
}
