/** Logic of the quota editor: parses the input, describes its effects and builds the equivalent CLI command. Pure. */
import { isRejection, type Rejection, reject } from '../../../../base/rejection.js';
import { roundToThousandths } from '../../../../base/text/format.js';
import { shellCommand } from '../../../../base/text/shell-word.js';
import { formatAmount, formatExactAmounts, parseAmount } from '../../../../offers/resources/amount-text.js';
import type { QuotaConfig } from '../../../../wire/gen/quota.js';
import { type Quota, type QuotaAmounts, type QuotaChanges, toQuotaAmounts } from '../../../fields/cluster/quota.js';

/** Input text of the edited fields, by resource name. An empty string removes that guarantee or limit. */
export type QuotaInput = Readonly<Record<keyof Quota, Readonly<Record<string, string>>>>;

export const EMPTY_QUOTA_INPUT: QuotaInput = { guarantees: {}, limits: {} };

export function applyQuotaInput(before: Quota, typed: QuotaInput): Quota | Rejection {
  const guarantees = amountsFrom(before.guarantees, typed.guarantees);
  const limits = amountsFrom(before.limits, typed.limits);
  if (isRejection(guarantees)) return guarantees;
  return isRejection(limits) ? limits : { guarantees, limits };
}

/** Returns only the amounts that the user has typed, so that saving keeps a concurrent change of the others. */
export function typedChanges(typed: QuotaInput, wanted: Quota): QuotaChanges {
  const changesOf = (bound: keyof Quota) =>
    Object.fromEntries(Object.keys(typed[bound]).map((name) => [name, wanted[bound][name] ?? null]));
  return { guarantees: changesOf('guarantees'), limits: changesOf('limits') };
}

function amountsFrom(before: QuotaAmounts, typed: Readonly<Record<string, string>>): QuotaAmounts | Rejection {
  const amounts: Record<string, number> = { ...before };
  for (const [name, text] of Object.entries(typed)) {
    if (text.trim() === '') {
      delete amounts[name];
      continue;
    }
    const amount = parseAmount(name, text);
    if (isRejection(amount)) return reject('invalid', `${name}: ${amount.message}`);
    amounts[name] = amount;
  }
  return amounts;
}

/** Formats an amount for an input field, without rounding. */
export function formatAmountForInput(name: string, amount: number | undefined): string {
  return amount === undefined ? '' : (formatExactAmounts(name, amount)[0] ?? '');
}

/**
 * Returns the equivalent command, such as `mesoctl quota set web --limit cpus=8,mem=none`. Empty if nothing changes.
 */
export function quotaCommandLine(role: string, before: Quota, wanted: Quota): string {
  const flags = [
    ...flagOf('--guarantee', before.guarantees, wanted.guarantees),
    ...flagOf('--limit', before.limits, wanted.limits),
  ];
  if (flags.length === 0) return '';
  return shellCommand(['mesoctl', 'quota', ...(isEmptyQuota(wanted) ? ['remove', role] : ['set', role, ...flags])]);
}

export function isEmptyQuota({ guarantees, limits }: Quota): boolean {
  return Object.keys(guarantees).length + Object.keys(limits).length === 0;
}

function flagOf(flag: string, before: QuotaAmounts, wanted: QuotaAmounts): readonly string[] {
  const names = new Set([...Object.keys(before), ...Object.keys(wanted)]);
  const changes = [...names]
    .filter((name) => before[name] !== wanted[name])
    .map((name) => `${name}=${formatAmountForInput(name, wanted[name]) || 'none'}`);
  return changes.length === 0 ? [] : [flag, changes.join(',')];
}

interface QuotaChange {
  readonly role: string;
  readonly before: Quota;
  readonly wanted: Quota;
  /** The role's allocated plus offered resources. */
  readonly has: QuotaAmounts;
  /** The cluster's total resources. */
  readonly total: QuotaAmounts;
  /** The current quota configs of all roles. */
  readonly configs: readonly QuotaConfig[];
}

/** Describes the consequences of a quota change: unmet guarantees, and total guarantees compared with capacity. */
export function describeQuotaEffects({ role, before, wanted, has, total, configs }: QuotaChange): readonly string[] {
  const missing = Object.entries(wanted.guarantees).flatMap(([name, amount]) => {
    const shortfall = amount - (has[name] ?? 0);
    if (shortfall <= 0) return [];
    const previousShortfall = Math.max(0, (before.guarantees[name] ?? 0) - (has[name] ?? 0));
    const change =
      previousShortfall === shortfall || previousShortfall === 0
        ? ''
        : ` (currently ${withName(name, previousShortfall)})`;
    return [
      `The role will be ${withName(name, shortfall)} below its guarantee${change}. Free resources go toward the guarantee before other roles.`,
    ];
  });
  const others = configs.filter((config) => config.role !== role);
  const together = Object.keys(wanted.guarantees).flatMap((name) => {
    const own = { role, amount: wanted.guarantees[name] ?? 0 };
    const all = [
      own,
      ...others.map((config) => ({ role: config.role, amount: toQuotaAmounts(config.guarantees)[name] ?? 0 })),
    ];
    const whole = total[name] ?? 0;
    return whole === 0 ? [] : [`Total guarantees: ${formatAmount(name, sumOf(all))} of ${withName(name, whole)}.`];
  });
  return [...missing, 'Running tasks are not affected.', ...together];
}

/** Sums guarantees without counting nested roles twice, since a parent's guarantee includes its children's. */
function sumOf(guarantees: readonly { readonly role: string; readonly amount: number }[]): number {
  const given = guarantees.filter(({ amount }) => amount > 0);
  const top = given.filter(({ role }) => !given.some((other) => role.startsWith(`${other.role}/`)));
  return roundToThousandths(top.reduce((sum, { amount }) => sum + amount, 0));
}

const RESOURCE_LABELS: Readonly<Record<string, string>> = { mem: 'memory' };

export function resourceLabel(name: string): string {
  return RESOURCE_LABELS[name] ?? name;
}

function withName(name: string, amount: number): string {
  return `${formatAmount(name, amount)} ${resourceLabel(name)}`;
}
