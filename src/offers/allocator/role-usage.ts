/** Reports each role's usage and fair share for views. Read-only. */

import { fromMilli } from '../resources/resource-value.js';
import type { RoleUsage } from './allocator.js';
import type { RoleNode, RoleQuota } from './allocator-state.js';
import { FairShares } from './fair-share.js';
import type { Ledger } from './ledger.js';

type Amounts = ReadonlyMap<string, number>;

export function describeRoles(ledger: Ledger): RoleUsage[] {
  const fairShares = new FairShares();
  const onLoan = ledger.names.names.map((_, index) => ledger.lending.onLoan(index));
  return Array.from(ledger.tree.all(), (node) => ({
    name: node.path,
    weight: node.weight,
    frameworks: node.clients.size,
    allocated: amounts(ledger, (index) => node.allocated.get(index)),
    offered: amounts(
      ledger,
      (index) => ledger.tree.chargedOf(node, index) - node.allocated.get(index) - (node.held?.get(index) ?? 0),
    ),
    held: amounts(ledger, (index) => node.held?.get(index) ?? 0),
    reserved: amounts(ledger, (index) => node.reservations.get(index)),
    consumed: amounts(ledger, (index) => node.allocatedQuota.get(index) + node.reservations.get(index)),
    offeredQuota: amounts(ledger, (index) => node.chargedQuota.get(index) - node.allocatedQuota.get(index)),
    dominantShare: ledger.dominantShare((index) => node.allocated.get(index)),
    fairShare: node.isActive || node === ledger.tree.root ? fairShares.ofRole(node) : undefined,
    frameworkFairShare: node.activeClients > 0 ? fairShares.ofClient({ active: true, role: node }) : undefined,
    ...describeQuota(ledger, node.quota),
    ...(onLoan.some(Boolean) && describeLoans(ledger, node, onLoan)),
  }));
}

/** Returns what a role has lent and borrowed. Loans are attributed to lenders in proportion to unmet guarantees. */
function describeLoans(
  ledger: Ledger,
  role: RoleNode,
  onLoan: readonly number[],
): Pick<RoleUsage, 'borrowed' | 'lent'> {
  const part = (index: number) => (role.quotaState.headroom?.get(index) ?? 0) / ledger.tree.quota.required.get(index);
  return {
    lent: amounts(ledger, (index) => Math.round((onLoan[index] ?? 0) * part(index))),
    borrowed: amounts(ledger, (index) => Math.min(onLoan[index] ?? 0, ledger.lending.beyondGuarantee(role, index))),
  };
}

export function totalScalarsByName(ledger: Ledger): Amounts {
  return amounts(ledger, (index) => ledger.totals.all.get(index));
}

export function unusedScalarsByName(ledger: Ledger): Amounts {
  const { root } = ledger.tree;
  const { all, revocable } = ledger.totals;
  const used = (index: number) => root.reservations.get(index) + root.allocatedQuota.get(index);
  return amounts(ledger, (index) => all.get(index) - revocable.get(index) - used(index));
}

/** Returns the positive amounts by resource name, in natural units. */
function amounts({ names }: Ledger, milliOf: (index: number) => number): Amounts {
  const out = new Map<string, number>();
  for (const [index, name] of names.names.entries()) {
    const milli = milliOf(index);
    if (milli > 0) out.set(name, fromMilli(milli));
  }
  return out;
}

function describeQuota(ledger: Ledger, quota: RoleQuota | undefined): Pick<RoleUsage, 'guarantee' | 'limit'> {
  const named = (byIndex: ReadonlyMap<number, number> | undefined): Amounts | undefined =>
    byIndex === undefined || byIndex.size === 0
      ? undefined
      : new Map(Array.from(byIndex, ([index, milli]) => [ledger.names.names[index] ?? '', fromMilli(milli)]));
  return { guarantee: named(quota?.guarantees), limit: named(quota?.limits) };
}
