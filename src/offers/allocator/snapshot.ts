/**
 * Copies the allocator's state for views, metrics and tests. Agents are copied lazily, because they are the most
 * expensive part and metrics do not need them.
 */
import type { AllocatorSnapshot } from './allocator.js';
import type { Ledger } from './ledger.js';

export function takeSnapshot(ledger: Ledger, allocationRuns: number): AllocatorSnapshot {
  const roles = new Map<string, Entry<AllocatorSnapshot['roles']>>();
  for (const role of ledger.tree.all())
    roles.set(role.path, {
      weight: role.weight,
      dominantShare: ledger.tree.shareOf(role),
      frameworkIds: [...role.clients.keys()],
      activeFilters: Array.from(role.clients.values(), ({ slot }) => ledger.filters.countOf(slot)).reduce(sum, 0),
    });
  return {
    get agents() {
      return copyAgents(ledger);
    },
    roles,
    allocationRuns,
    activeFilters: ledger.filters.size,
    waitingFrameworks: findWaiting(ledger),
  };
}

function copyAgents(ledger: Ledger): AllocatorSnapshot['agents'] {
  const agents = new Map<string, Entry<AllocatorSnapshot['agents']>>();
  for (const agent of ledger.agentOfId.values())
    agents.set(agent.id, {
      total: agent.total,
      offeredOrAllocated: ledger.chargedOn(agent),
      available: agent.available,
      active: agent.active,
    });
  return agents;
}

function findWaiting({ filters, waitingClients }: Ledger): ReadonlySet<string> {
  const waiting = new Set<string>();
  for (const { frameworkId, requests, slot } of waitingClients)
    if (requests === undefined && filters.countOf(slot) === 0) waiting.add(frameworkId);
  return waiting;
}

function sum(left: number, right: number): number {
  return left + right;
}

type Entry<M> = M extends ReadonlyMap<string, infer V> ? V : never;
