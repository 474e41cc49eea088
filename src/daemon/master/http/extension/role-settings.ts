/**
 * Handles SET_PREEMPTIBLE and SET_RUN_LIMITS. These settings are stored in registry records separate from the quota,
 * because UPDATE_QUOTA replaces a role's whole quota.
 */

import { assertPresent } from '../../../../base/assert.js';
import { isRejection, type Rejection, reject } from '../../../../base/rejection.js';
import type { Exchange } from '../../../../http/exchange.js';
import { FORBIDDEN } from '../../../../security/rules/approver.js';
import type * as api from '../../../../wire/gen/mesoctl-api.js';
import { runLimitsId } from '../../../../wire/run-limits.js';
import { commitRecordsWithRetry } from '../../accounts/change-records.js';
import { expectUnchanged } from '../../accounts/name-reuse.js';
import { checkRecordPreconditions } from '../../accounts/record-preconditions.js';
import { validateRolesListed } from '../../core/validation/listed-roles.js';
import { areBytesEqual, type RecordValue } from '../../registry/record-store.js';
import {
  describeOlderMaster,
  PREEMPTION_FEATURE_LEVEL,
  RUN_LIMITS_FEATURE_LEVEL,
  RUNS_ONLY_FEATURE_LEVEL,
} from '../../registry/registry-codec.js';
import { proposalErrorToRejection } from '../../registry/registry-result.js';
import { toRunLimitsRecord, withStoredRunsOnly } from '../../registry/run-limit-records.js';
import type { MasterHandlerContext } from '../handler-context.js';

const MAX_RECORDS = 10_000;

type SettingContext = Pick<MasterHandlerContext, 'approver'> & {
  readonly config: Pick<MasterHandlerContext['config'], 'roles'>;
  readonly registry: Pick<MasterHandlerContext['registry'], 'members' | 'records'>;
};
type SettingExchange = Pick<Exchange, 'caller' | 'extendAuditLine'>;

interface Change {
  readonly role: string;
  /** Computes the new record. It is called again after a concurrent change of that record. */
  readonly toRecord: () => RecordValue;
  readonly expected?: api.Expected | undefined;
  readonly isDryRun: boolean | undefined;
  /** The verb phrase that follows "cannot" in error messages. */
  readonly operation: string;
  readonly feature: readonly [level: number, name: string];
}

export async function setPreemptible(
  context: SettingContext,
  call: api.Call,
  exchange: SettingExchange,
): Promise<api.Response | Rejection> {
  const { dry_run, preemptible, role } = assertPresent(call.set_preemptible, 'a validated call must have its payload');
  exchange.extendAuditLine({ preemptible, dry_run: dry_run || undefined });
  if (!context.approver.approves(exchange.caller, 'update_quotas', { value: role })) return FORBIDDEN;
  const error = await store(context, {
    role,
    toRecord: () => ({ kind: 'preemptible-role', id: role, value: preemptible ? Uint8Array.of(1) : undefined }),
    isDryRun: dry_run,
    operation: `make role ${role} preemptible`,
    feature: [PREEMPTION_FEATURE_LEVEL, 'preemption'],
  });
  return error ?? { type: 'SET_PREEMPTIBLE' };
}

export async function setRunLimits(
  context: SettingContext,
  call: api.Call,
  exchange: SettingExchange,
): Promise<api.Response | Rejection> {
  const { dry_run, limits, replace_runs_only } = assertPresent(
    call.set_run_limits,
    'a validated call must have its payload',
  );
  exchange.extendAuditLine({ object: runLimitsId(limits), dry_run: dry_run || undefined });
  if (!context.approver.approves(exchange.caller, 'update_quotas', { value: limits.role })) return FORBIDDEN;
  const error = await store(context, {
    role: limits.role,
    toRecord: () =>
      toRunLimitsRecord(replace_runs_only ? limits : withStoredRunsOnly(context.registry.records, limits)),
    expected: call.expected,
    isDryRun: dry_run,
    operation: `limit the runs of role ${limits.role}`,
    feature: [RUN_LIMITS_FEATURE_LEVEL, 'run limits'],
  });
  return error ?? { type: 'SET_RUN_LIMITS' };
}

/** Rejects `runs_only` while a master that would not enforce it can become the leader. */
export async function requireRunsOnlySupport(
  { registry }: SettingContext,
  role: string,
): Promise<Rejection | undefined> {
  const older = describeOlderMaster(await registry.members(), RUNS_ONLY_FEATURE_LEVEL, 'that limit');
  return older === undefined ? undefined : reject('conflict', `cannot restrict role ${role} to runs: ${older}`);
}

async function store(context: SettingContext, change: Change): Promise<Rejection | undefined> {
  const { records } = context.registry;
  const { isDryRun, toRecord } = change;
  const record = toRecord();
  const before = records.all(record.kind).get(record.id);
  if (areBytesEqual(before, record.value)) return undefined;
  try {
    const error = before === undefined ? await validateNew(context, change, record) : undefined;
    if (error !== undefined || isDryRun === true) return error;
    return await commitRecordsWithRetry(records, () => {
      const expected = checkRecordPreconditions(records, change.expected);
      if (isRejection(expected)) return expected;
      const changes = [toRecord()];
      return { changes, expected: [...expected, ...expectUnchanged(records, changes)], answer: undefined };
    });
  } catch (error) {
    return proposalErrorToRejection(error);
  }
}

async function validateNew(
  { config, registry }: SettingContext,
  { feature, operation, role }: Change,
  record: RecordValue,
): Promise<Rejection | undefined> {
  const cause =
    registry.records.all(record.kind).size >= MAX_RECORDS
      ? `the cluster already has ${MAX_RECORDS} such settings. Use a parent role instead`
      : describeOlderMaster(await registry.members(), ...feature);
  return cause === undefined
    ? validateRolesListed(config, [role])
    : reject('conflict', `cannot ${operation}: ${cause}`);
}
