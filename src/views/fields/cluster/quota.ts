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
