/** Accounts for the resources that no task uses, but that the overview does not count as free. Pure. */
import { type Amounts, hasNonZeroAmount, RESOURCE_KINDS } from '../fields/amounts.js';
import type { ClusterTotals } from '../model/cluster-model.js';

/** Returns texts such as `held for claims: 6 CPU, 2G MEM`. Empty if all unused resources are free. */
export function describeUnusable({ held, inactive }: ClusterTotals): readonly string[] {
  const describe = (label: string, amounts: Amounts) => {
    const kinds = RESOURCE_KINDS.filter(({ name }) => amounts[name] > 0);
    const texts = kinds.map(({ format, heading, name }) => `${format(amounts[name])} ${heading}`);
    return hasNonZeroAmount(amounts) ? [`${label}: ${texts.join(', ')}`] : [];
  };
  return [...describe('held for claims', held), ...describe('unused on inactive agents', inactive)];
}
