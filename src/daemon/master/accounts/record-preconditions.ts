/** Evaluates the parts of `Call.expected` that are registry records. */
import type { Rejection } from '../../../base/rejection.js';
import type { Expected } from '../../../wire/gen/mesoctl-api.js';
import { runLimitsId } from '../../../wire/run-limits.js';
import { NO_SSO_PROVIDER } from '../../../wire/sso-protocol.js';
import { requireUnchanged } from '../core/registry/preconditions.js';
import type { RecordStore, RecordValue } from '../registry/record-store.js';
import { RUN_LIMIT_RECORDS } from '../registry/run-limit-records.js';
import { TEAM_RECORD_TABLE } from './account-records.js';
import { findProvider, PROVIDER_ID, PROVIDER_RECORDS } from './external-rights.js';

/**
 * Compares the documents with the stored ones, and returns their records. The caller must commit its change on the
 * condition that these are unchanged, because an earlier write may not have been applied yet.
 */
export function checkRecordPreconditions(
  records: Pick<RecordStore, 'all' | 'get'>,
  { provider, run_limits, team }: Expected = {},
): readonly RecordValue[] | Rejection {
  const conditions: RecordValue[] = [];
  let error: Rejection | undefined;
  if (team !== undefined) {
    const stored = TEAM_RECORD_TABLE.find(records, team.name);
    error ??= requireUnchanged(`team ${team.name}`, { team: { ...team, quota: undefined } }, { team: stored });
    conditions.push(TEAM_RECORD_TABLE.now(records, team.name));
  }
  if (run_limits !== undefined) {
    const { account, role } = run_limits;
    const stored = RUN_LIMIT_RECORDS.find(records, runLimitsId(run_limits)) ?? { role, account };
    error ??= requireUnchanged(`the run limits of role ${role}`, { run_limits }, { run_limits: stored });
    conditions.push(RUN_LIMIT_RECORDS.now(records, runLimitsId(run_limits)));
  }
  if (provider !== undefined) {
    error ??= requireUnchanged('the provider', { provider }, { provider: findProvider(records) ?? NO_SSO_PROVIDER });
    conditions.push(PROVIDER_RECORDS.now(records, PROVIDER_ID));
  }
  return error ?? conditions;
}
