/** Converts between wire quota configs and the per-resource amounts that users edit. Pure. */
import { roundToThousandths } from '../../../base/text/format.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type * as quota from '../../../wire/gen/quota.js';

/** Amounts keyed by resource name. `mem` and `disk` are in MB. */
export type QuotaAmounts = Readonly<Record<string, number>>;

export interface Quota {
  readonly guarantees: QuotaAmounts;
  readonly limits: QuotaAmounts;
}

/** New amounts by resource name. Null removes the amount. */
export type AmountChanges = Readonly<Record<string, number | null>>;
export type QuotaChanges = Readonly<Record<keyof Quota, AmountChanges>>;

export function applyAmountChanges(amounts: QuotaAmounts, changes: AmountChanges): QuotaAmounts {
  const merged: Record<string, number> = { ...amounts };
  for (const [name, amount] of Object.entries(changes))
    if (amount === null) delete merged[name];
    else merged[name] = amount;
  return merged;
}

export function applyQuotaChanges({ guarantees, limits }: Quota, changes: QuotaChanges): Quota {
  return {
    guarantees: applyAmountChanges(guarantees, changes.guarantees),
    limits: applyAmountChanges(limits, changes.limits),
  };
}

export function toQuota(config: quota.QuotaConfig | undefined): Quota {
  return { guarantees: toQuotaAmounts(config?.guarantees), limits: toQuotaAmounts(config?.limits) };
}

export function toQuotaAmounts(scalars: Readonly<Record<string, mesos.Value_Scalar>> = {}): QuotaAmounts {
  return Object.fromEntries(Object.entries(scalars).map(([name, { value }]) => [name, roundToThousandths(value)]));
}

/** Converts quotas, keyed by role, to wire `QuotaConfig` messages. */
export function toQuotaConfigs(quotas: ReadonlyMap<string, Quota>): quota.QuotaConfig[] {
  return Array.from(quotas, ([role, { guarantees, limits }]) => ({
    role,
    guarantees: scalarsOf(guarantees),
    limits: scalarsOf(limits),
  }));
}

export function scalarsOf(amounts: QuotaAmounts): Record<string, mesos.Value_Scalar> {
  return Object.fromEntries(Object.entries(amounts).map(([name, value]) => [name, { value }]));
}
