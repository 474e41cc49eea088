/** Parses the run limits of `quota set`, and formats them. */
import { MesoError } from '../../../base/error.js';
import { formatDuration } from '../../../base/text/duration.js';
import {
  applyAmountChanges,
  type QuotaAmounts,
  scalarsOf,
  toQuotaAmounts,
} from '../../../views/fields/cluster/quota.js';
import { formatQuotaAmounts, parseAmountChanges } from '../../../views/fields/cluster/quota-amounts.js';
import { replaceControlChars } from '../../../views/text/width.js';
import type { RunLimits } from '../../../wire/gen/mesoctl-claims.js';
import { validateRunLimits } from '../../../wire/run-limits.js';
import { parseDurationFlag } from '../../shared/args/client-flags.js';

export const RUN_LIMIT_FLAGS = [
  'max-priority',
  'default-kill-after',
  'max-kill-after',
  'account-limit',
  'runs-only',
] as const;
type ValueFlag = Exclude<(typeof RUN_LIMIT_FLAGS)[number], 'account-limit' | 'runs-only'>;

export type RunLimitFlags = Readonly<Partial<Record<ValueFlag | 'account', string | undefined>>> & {
  readonly 'account-limit'?: readonly string[] | undefined;
  readonly 'runs-only'?: boolean | undefined;
};

export type RunLimitsJson = Omit<RunLimits, 'account_limit'> & { readonly account_limit: QuotaAmounts };

/** Returns the limits of a role or account in the form of `Expected.run_limits`, which has no limits if there are none. */
export function runLimitsOf(role: string, account: string | undefined, stored: readonly RunLimits[]): RunLimits {
  return stored.find((one) => one.role === role && one.account === account) ?? { role, account };
}

/** Applies the flags to the stored limits, and returns the result. Throws BAD_INPUT. */
export function applyRunLimitFlags(before: RunLimits, flags: RunLimitFlags): RunLimits {
  const { account, role } = before;
  const read = (flag: ValueFlag, known: number | undefined) => {
    const text = flags[flag];
    if (text === undefined) return known;
    if (text === 'none') return undefined;
    return flag === 'max-priority' ? Number(text) : Math.ceil(parseDurationFlag(`--${flag}`, text) / 1000);
  };
  const amounts = parseAmountChanges('--account-limit', flags['account-limit']);
  const runsOnly = flags['runs-only'] ?? before.runs_only;
  const limits = {
    role,
    account,
    max_priority: read('max-priority', before.max_priority),
    default_timeout: read('default-kill-after', before.default_timeout),
    max_timeout: read('max-kill-after', before.max_timeout),
    account_limit: scalarsOf(applyAmountChanges(toQuotaAmounts(before.account_limit), amounts)),
    // For an account, false is an exemption. For a role, it is the default.
    runs_only: account === undefined ? runsOnly || undefined : runsOnly,
  };
  const error = validateRunLimits(limits);
  if (error === undefined) return limits;
  throw new MesoError('BAD_INPUT', error.message, { suggestions: ['mesoctl quota set --help'] });
}

export function runLimitsToJson(limits: RunLimits): RunLimitsJson {
  return { ...limits, account_limit: toQuotaAmounts(limits.account_limit) };
}

/** Formats limits as `ml for alice: max priority 80; account limit gpus 4`. */
export function formatRunLimits(limits: RunLimitsJson): string {
  const { account, account_limit, default_timeout, max_priority, max_timeout, role, runs_only } = limits;
  const parts = [
    max_priority && `max priority ${max_priority}`,
    default_timeout && `default time limit ${formatDuration(default_timeout * 1000)}`,
    max_timeout && `max time limit ${formatDuration(max_timeout * 1000)}`,
    Object.keys(account_limit).length > 0 && `account limit ${formatQuotaAmounts(account_limit)}`,
    runs_only !== undefined && (runs_only ? 'runs only' : 'exempt from runs only'),
  ];
  return replaceControlChars(
    `${role}${account ? ` for ${account}` : ''}: ${parts.filter(Boolean).join('; ') || 'none'}`,
  );
}
