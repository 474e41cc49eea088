/**
 * Throttles the values that change with every task and offer: agent and framework usage, roles and counts. Changed
 * entries are marked dirty and published at most once a second, incrementally, with each agent read when it is sent. No
 * timer runs without subscribers.
 */
import type * as api from '../../../../wire/gen/mesoctl-api.js';
import { WATCH_USAGE_INTERVAL_MS } from '../limits.js';
import { sameMessage } from '../model/equality.js';
import type { OfferRecord } from '../model/offer.js';
import { agentUsage, countsPicture, frameworkUsage, rolePicture } from '../read/extension.js';
import type { Context } from '../step/context.js';
import type { Audience } from '../step/watchers.js';
import { join, type Topic, tellEvent } from './broadcast.js';

const AGENTS_USED: Topic<api.AgentUsage> = {
  key: 'AGENTS_USED',
  to: 'AGENTS',
  build: (_audience, usages) => ({ type: 'AGENTS_USED', agents_used: [...usages] }),
};

const FRAMEWORKS_USED: Topic<api.FrameworkUsage> = {
  key: 'FRAMEWORKS_USED',
  to: 'FRAMEWORKS',
  build: (_audience, usages) => ({ type: 'FRAMEWORKS_USED', frameworks_used: [...usages] }),
};

/** Marks the usage of a framework and an agent as dirty after their tasks, executors or offers changed. */
export function noteUse(
  context: Context,
  audience: Audience,
  { frameworkId, agentId }: Pick<OfferRecord, 'frameworkId' | 'agentId'>,
): void {
  if (audience.watches('AGENTS')) audience.dirtyAgents.add(agentId);
  if (audience.watches('FRAMEWORKS')) audience.dirtyFrameworks.add(frameworkId);
  noteSums(context, audience);
}

/** Marks only the agent's usage as dirty, for a change by a hidden framework. */
export function noteAgent(context: Context, audience: Audience, agentId: string): void {
  if (!audience.watches('AGENTS')) return;
  audience.dirtyAgents.add(agentId);
  noteSums(context, audience);
}

/** Marks all frameworks as dirty, because a change of the cluster total affects every share. */
export function noteTotals(context: Context, audience: Audience): void {
  if (audience.watches('FRAMEWORKS'))
    for (const id of audience.cluster.frameworks.keys()) audience.dirtyFrameworks.add(id);
  noteSums(context, audience);
}

/** Marks roles and counts as dirty and schedules the next publication. */
export function noteSums(context: Context, audience: Audience): void {
  if (audience.watches('ROLES') || audience.watches('COUNTS')) audience.dirtySums = true;
  if (audience.usageTimer !== undefined || !isDirty(audience)) return;
  const atMs = Math.max(context.now.monotonicMs, audience.lastUsageMs + WATCH_USAGE_INTERVAL_MS);
  audience.usageTimer = context.timers.arm(atMs, () => {
    audience.usageTimer = undefined;
    audience.lastUsageMs = context.now.monotonicMs;
    context.jobs.add(tellUsage(context, audience));
  });
}

function isDirty({ dirtyAgents, dirtyFrameworks, dirtySums }: Audience): boolean {
  return dirtySums || dirtyAgents.size > 0 || dirtyFrameworks.size > 0;
}

/** Publishes the dirty entries. The sets are swapped first, so that concurrent changes go into the next round. */
function* tellUsage(context: Context, audience: Audience): Generator<void, void> {
  const { cluster, dirtyAgents, dirtyFrameworks, dirtySums } = audience;
  audience.dirtyAgents = new Set();
  audience.dirtyFrameworks = new Set();
  audience.dirtySums = false;
  for (const id of dirtyAgents) {
    const agent = cluster.agents.get(id);
    if (agent !== undefined) join(context, audience, AGENTS_USED, agentUsage(agent));
    yield;
  }
  const totals = cluster.totals();
  for (const id of dirtyFrameworks) {
    const framework = cluster.frameworks.get(id);
    if (framework !== undefined) join(context, audience, FRAMEWORKS_USED, frameworkUsage(framework, totals));
    yield;
  }
  if (!dirtySums) return;
  tellRoles(context, audience);
  yield;
  tellCounts(context, audience);
}

/** Publishes the roles that changed since they were last sent. */
export function tellRoles(context: Context, audience: Audience): void {
  if (!audience.watches('ROLES')) return;
  const { cluster, toldRoles } = audience;
  const roles: api.Role[] = [];
  const gone = new Set(toldRoles.keys());
  for (const use of cluster.roles()) {
    const role = rolePicture(use);
    gone.delete(role.name);
    if (sameMessage(toldRoles.get(role.name), role)) continue;
    toldRoles.set(role.name, role);
    roles.push(role);
  }
  if (roles.length === 0 && gone.size === 0) return;
  for (const name of gone) toldRoles.delete(name);
  tellEvent(context, audience, 'ROLES', { type: 'ROLES_UPDATED', roles_updated: { roles, removed: [...gone] } });
}

export function countsOf(context: Context, audience: Audience): api.Counts {
  const { counters, happenings } = audience.eyes === undefined ? context : audience;
  const { allocator } = context;
  return countsPicture({ happenings, counters: counters.all, allocationRuns: allocator.allocationRuns });
}

function tellCounts(context: Context, audience: Audience): void {
  if (!audience.watches('COUNTS')) return;
  const counted = countsOf(context, audience);
  if (sameMessage(audience.toldCounts, counted)) return;
  audience.toldCounts = counted;
  tellEvent(context, audience, 'COUNTS', { type: 'COUNTED', counted });
}
