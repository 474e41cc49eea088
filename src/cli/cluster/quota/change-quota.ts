/**
 * Implements `quota set` and `quota remove`. The master replaces a role's whole quota, so the current quota is read
 * first to preserve unmentioned amounts. The amounts of all given roles change atomically. Their `preemptible` flags
 * and run limits are updated afterwards.
 */

import { MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import { findNearest } from '../../../base/text/nearest.js';
import { isWriteConflict, retryOnConflict } from '../../../client/conditional-write.js';
import {
  type AmountChanges,
  applyQuotaChanges,
  type Quota,
  toQuota,
  toQuotaConfigs,
} from '../../../views/fields/cluster/quota.js';
import { formatQuotaAmounts } from '../../../views/fields/cluster/quota-amounts.js';
import { fetchQuotaConfigs, quotaConfigOf } from '../../../views/operations/cluster-settings.js';
import { readRoleSettings, sendPreemptible, sendRunLimits } from '../../../views/operations/role-settings.js';
import { type SendOptions, sendChange } from '../../../views/operations/send-change.js';
import { replaceControlChars } from '../../../views/text/width.js';
import type * as master from '../../../wire/gen/master.js';
import type * as quota from '../../../wire/gen/quota.js';
import { validateQuotaConfigs } from '../../../wire/validation/quota.js';
import { type ConfirmOptions, confirm } from '../../shared/input/confirm.js';
import { fetchClusterDisplayName } from '../../shared/sessions/cluster-name.js';
import type { ClusterSession } from '../../shared/sessions/session.js';
import { explainQuotaRejection } from './quota-refusal.js';
import {
  applyRunLimitFlags,
  formatRunLimits,
  type RunLimitFlags,
  type RunLimitsJson,
  runLimitsOf,
  runLimitsToJson,
} from './run-limits.js';

/** JSON output, specified by docs/schemas/quota-set.json. `quota remove` prints a list of these. */
interface QuotaChange {
  readonly role: string;
  /** The previous quota, or null if there was none. */
  readonly before: Quota | null;
  /** The new quota, or null if it is removed. */
  readonly after: Quota | null;
  /** The run limits that `quota set` has stored, or that `quota remove` has removed. */
  readonly run_limits?: readonly RunLimitsJson[] | undefined;
  /** Set if the command sets or removes the mark. */
  readonly preemptible?: boolean | undefined;
  readonly force: boolean;
  readonly dry_run: boolean;
}

export interface SetQuotaOptions {
  readonly role: string;
  readonly guarantees: AmountChanges;
  readonly limits: AmountChanges;
  readonly runLimits?: RunLimitFlags | undefined;
  readonly preemptible?: boolean | undefined;
  readonly force: boolean;
  readonly dryRun: boolean;
  readonly json: boolean;
}

export interface RemoveQuotaOptions extends ConfirmOptions {
  readonly roles: readonly string[];
  readonly dryRun: boolean;
  readonly json: boolean;
}

const LIST = 'mesoctl quota list';

export async function setQuota(options: SetQuotaOptions, session: ClusterSession): Promise<void> {
  const { role, guarantees, limits, preemptible, force, dryRun, json } = options;
  const hasAmounts = Object.keys({ ...guarantees, ...limits }).length > 0;
  const sendSettings = async (isDryRun: boolean) => {
    if (preemptible !== undefined) await sendPreemptible(role, preemptible, isDryRun, session);
    return options.runLimits && changeRunLimits(role, options.runLimits, isDryRun, session);
  };
  // Sends the settings as a dry run first, so that rejected settings cannot leave the quota partly changed.
  const checked = await sendSettings(true);
  const { before, wanted } = await retryOnConflict(session.timeoutMs, `the quota of ${role}`, async () => {
    const configs = await fetchQuotaConfigs(session);
    const [quotas, stored] = [byRole(configs), quotaConfigOf(role, configs)];
    const wanted = applyQuotaChanges(toQuota(stored), options);
    check(role, wanted);
    const expected = { quotas: [stored] };
    if (hasAmounts) await send(quotas, new Map([[role, wanted]]), { force, dryRun, expected }, session);
    return { before: quotas.get(role) ?? null, wanted };
  });
  const runLimits = dryRun ? checked : await sendSettings(false);
  const run_limits = runLimits && [runLimitsToJson(runLimits)];
  const change: QuotaChange = { role, before, after: orNull(wanted), preemptible, run_limits, force, dry_run: dryRun };
  const text = `${hasAmounts ? setText(change) : ''}${preemptibleText(change)}${runLimitsText(change, dryRun ? 'would set' : 'Set')}`;
  await session.console.print(json ? `${JSON.stringify(change, null, 2)}\n` : text);
  if (!dryRun) session.console.hint(`Next: ${LIST}`);
}

/** Removes the quotas of the given roles and returns the exit status. */
export async function removeQuotas(options: RemoveQuotaOptions, session: ClusterSession): Promise<number> {
  const { dryRun, json } = options;
  const roles = [...new Set(options.roles)];
  const quotas = byRole(await fetchQuotaConfigs(session));
  const { marked, runLimits } = await readRoleSettings(session);
  const changes = roles.map((role): QuotaChange => {
    const before = quotas.get(role) ?? null;
    const own = runLimits.filter((one) => one.role === role);
    if (before === null && !marked.has(role) && own.length === 0) throw noQuota(role, quotas);
    return {
      role,
      before,
      after: null,
      preemptible: marked.has(role) ? false : undefined,
      run_limits: own.length === 0 ? undefined : own.map(runLimitsToJson),
      force: false,
      dry_run: dryRun,
    };
  });
  if (roles.length > 1 && !dryRun) {
    const text = `Remove ${roles.length} quotas on ${await fetchClusterDisplayName(session)}?`;
    if (!(await confirm({ text, items: changes.map(lineOf) }, options, session))) return 1;
  }
  const removeRunLimits = async (isDryRun: boolean) => {
    for (const { account, role } of runLimits)
      if (roles.includes(role)) await sendRunLimits({ role, account }, isDryRun, session);
  };
  await removeRunLimits(true);
  const none: Quota = { guarantees: {}, limits: {} };
  await send(quotas, new Map(roles.map((role) => [role, none])), { force: false, dryRun }, session);
  for (const role of roles) if (marked.has(role)) await sendPreemptible(role, false, dryRun, session);
  if (!dryRun) await removeRunLimits(false);
  const lines = changes.map(
    (change) =>
      `${change.before === null ? '' : setText(change)}${preemptibleText(change)}${runLimitsText(change, dryRun ? 'would remove' : 'Removed')}`,
  );
  await session.console.print(json ? `${JSON.stringify(changes, null, 2)}\n` : lines.join(''));
  return 0;
}

function changeRunLimits(role: string, flags: RunLimitFlags, isDryRun: boolean, session: ClusterSession) {
  return retryOnConflict(session.timeoutMs, `the run limits of ${role}`, async () => {
    const before = runLimitsOf(role, flags.account, (await readRoleSettings(session)).runLimits);
    const limits = applyRunLimitFlags(before, flags);
    await sendRunLimits(limits, isDryRun, session, { run_limits: before });
    return limits;
  });
}

function byRole(configs: readonly quota.QuotaConfig[]): ReadonlyMap<string, Quota> {
  return new Map(configs.map((config) => [config.role, toQuota(config)]));
}

/** Runs the master's quota validation locally, before the change is sent. */
function check(role: string, wanted: Quota): void {
  const result = validateQuotaConfigs(toQuotaConfigs(new Map([[role, wanted]])));
  if (isRejection(result))
    throw new MesoError('BAD_INPUT', result.message, { suggestions: ['mesoctl quota set --help'] });
}

async function send(
  quotas: ReadonlyMap<string, Quota>,
  wanted: ReadonlyMap<string, Quota>,
  { force, ...options }: { readonly force: boolean } & Pick<SendOptions, 'dryRun' | 'expected'>,
  session: ClusterSession,
): Promise<void> {
  const call: master.Call = { type: 'UPDATE_QUOTA', update_quota: { force, quota_configs: toQuotaConfigs(wanted) } };
  try {
    await sendChange(call, { ...options, verifyCommand: LIST }, session);
  } catch (error) {
    if (error instanceof MesoError && error.code === 'NOT_ALLOWED')
      throw new MesoError(
        'NOT_ALLOWED',
        `cannot change the quota of ${[...wanted.keys()].join(', ')}: only an administrator of the whole cluster, or a principal with the ACL update_quotas, may do that`,
        { details: error.details, suggestions: ['mesoctl whoami'] },
      );
    if (!(error instanceof MesoError) || error.code !== 'REFUSED' || isWriteConflict(error)) throw error;
    throw await explainQuotaRejection(error, { quotas, wanted, force }, session);
  }
}

function orNull(quotas: Quota): Quota | null {
  return Object.keys(quotas.guarantees).length + Object.keys(quotas.limits).length === 0 ? null : quotas;
}

function noQuota(role: string, quotas: ReadonlyMap<string, Quota>): MesoError {
  const near = findNearest(role, [...quotas.keys()]);
  const guess = near === undefined ? '' : ` Did you mean ${replaceControlChars(near)}?`;
  return new MesoError('NOT_FOUND', `role "${role}" has no quota.${guess}`, {
    details: { role, ...(near === undefined ? {} : { did_you_mean: near }) },
    suggestions: [LIST],
  });
}

function setText(change: QuotaChange): string {
  const { role, before, after, dry_run } = change;
  const verb = dry_run ? 'would set' : 'Set';
  if (after === null) return `${dry_run ? 'would remove' : 'Removed'} the quota of ${lineOf(change)}\n`;
  const was = before === null ? '' : ` (was ${quotaText(before)})`;
  return `${verb} the quota of ${replaceControlChars(role)}: ${quotaText(after)}${was}\n`;
}

function runLimitsText({ run_limits = [] }: QuotaChange, verb: string): string {
  return run_limits.map((limits) => `${verb} the run limits of ${formatRunLimits(limits)}\n`).join('');
}

function preemptibleText({ dry_run, preemptible, role }: QuotaChange): string {
  if (preemptible === undefined) return '';
  const name = replaceControlChars(role);
  if (preemptible)
    return `${dry_run ? 'would mark' : 'Marked'} all tasks of ${name} and its descendants as preemptible\n`;
  return `${dry_run ? 'would remove' : 'Removed'} the preemptible mark of ${name}\n`;
}

/** Describes a role's previous quota, such as `eng: guarantee cpus 4; limit none`. */
function lineOf({ role, before }: QuotaChange): string {
  return `${replaceControlChars(role)}${before === null ? '' : `: ${quotaText(before)}`}`;
}

function quotaText({ guarantees, limits }: Quota): string {
  return `guarantee ${formatQuotaAmounts(guarantees)}; limit ${formatQuotaAmounts(limits)}`;
}
