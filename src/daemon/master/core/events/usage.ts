/**
 * Throttles the values that change with every task and offer: agent and framework usage, roles and counts. Changed
 * entries are marked dirty and published at most once a second, incrementally, with each agent read when it is sent. No
 * timer runs without subscribers.
 */
import type * as api from '../../../../wire/gen/mesoctl-api.js';
import { WATCH_USAGE_INTERVAL_MS } from '../limits.js';
import { sameMessage } from '../model/equality.js';
import type { OfferRecord } from '../model/offer.js';
import { toApiAgentUsage, toApiCounts, toApiFrameworkUsage, toApiRole } from '../read/extension.js';
import type { Context } from '../step/context.js';
import type { SubscriberGroup } from '../step/watchers.js';
import { addToBatch, type EventBatchTopic, publishEvent } from './broadcast.js';

const AGENTS_USED: EventBatchTopic<api.AgentUsage> = {
  key: 'AGENTS_USED',
  to: 'AGENTS',
  build: (_group, usages) => ({ type: 'AGENTS_USED', agents_used: [...usages] }),
};

const FRAMEWORKS_USED: EventBatchTopic<api.FrameworkUsage> = {
  key: 'FRAMEWORKS_USED',
  to: 'FRAMEWORKS',
  build: (_group, usages) => ({ type: 'FRAMEWORKS_USED', frameworks_used: [...usages] }),
};

/** Marks the usage of a framework and an agent as dirty after their tasks, executors or offers changed. */
export function markUsageDirty(
  context: Context,
  group: SubscriberGroup,
  { frameworkId, agentId }: Pick<OfferRecord, 'frameworkId' | 'agentId'>,
): void {
  if (group.watches('AGENTS')) group.dirtyAgents.add(agentId);
  if (group.watches('FRAMEWORKS')) group.dirtyFrameworks.add(frameworkId);
  markRolesAndCountsDirty(context, group);
}

/** Marks only the agent's usage as dirty, for a change by a hidden framework. */
export function markAgentDirty(context: Context, group: SubscriberGroup, agentId: string): void {
  if (!group.watches('AGENTS')) return;
  group.dirtyAgents.add(agentId);
  markRolesAndCountsDirty(context, group);
}

/** Marks all frameworks as dirty, because a change of the cluster total affects every share. */
export function markAllFrameworksDirty(context: Context, group: SubscriberGroup): void {
  if (group.watches('FRAMEWORKS')) for (const id of group.cluster.frameworks.keys()) group.dirtyFrameworks.add(id);
  markRolesAndCountsDirty(context, group);
}

/** Marks roles and counts as dirty and schedules the next publication. */
export function markRolesAndCountsDirty(context: Context, group: SubscriberGroup): void {
  if (group.watches('ROLES') || group.watches('COUNTS')) group.dirtySums = true;
  if (group.usageTimer !== undefined || !isDirty(group)) return;
  const atMs = Math.max(context.now.monotonicMs, group.lastUsageMs + WATCH_USAGE_INTERVAL_MS);
  group.usageTimer = context.timers.arm(atMs, () => {
    group.usageTimer = undefined;
    group.lastUsageMs = context.now.monotonicMs;
    context.work.add(publishUsage(context, group));
  });
}

function isDirty({ dirtyAgents, dirtyFrameworks, dirtySums }: SubscriberGroup): boolean {
  return dirtySums || dirtyAgents.size > 0 || dirtyFrameworks.size > 0;
}

/** Publishes the dirty entries. The sets are swapped first, so that concurrent changes go into the next round. */
function* publishUsage(context: Context, group: SubscriberGroup): Generator<void, void> {
  const { cluster, dirtyAgents, dirtyFrameworks, dirtySums } = group;
  group.dirtyAgents = new Set();
  group.dirtyFrameworks = new Set();
  group.dirtySums = false;
  for (const id of dirtyAgents) {
    const agent = cluster.agents.get(id);
    if (agent !== undefined) addToBatch(context, group, AGENTS_USED, toApiAgentUsage(agent));
    yield;
  }
  const totals = cluster.totals();
  for (const id of dirtyFrameworks) {
    const framework = cluster.frameworks.get(id);
    if (framework !== undefined) addToBatch(context, group, FRAMEWORKS_USED, toApiFrameworkUsage(framework, totals));
    yield;
  }
  if (!dirtySums) return;
  publishChangedRoles(context, group);
  yield;
  publishCounts(context, group);
}

/** Publishes the roles that changed since they were last sent. */
export function publishChangedRoles(context: Context, group: SubscriberGroup): void {
  if (!group.watches('ROLES')) return;
  const { cluster, publishedRoles } = group;
  const roles: api.Role[] = [];
  const gone = new Set(publishedRoles.keys());
  for (const use of cluster.roles()) {
    const role = toApiRole(use);
    if (context.teams.has(role.name)) role.team = context.teams.get(role.name);
    gone.delete(role.name);
    if (sameMessage(publishedRoles.get(role.name), role)) continue;
    publishedRoles.set(role.name, role);
    roles.push(role);
  }
  if (roles.length === 0 && gone.size === 0) return;
  for (const name of gone) publishedRoles.delete(name);
  publishEvent(context, group, 'ROLES', { type: 'ROLES_UPDATED', roles_updated: { roles, removed: [...gone] } });
}

export function buildCountsForGroup(context: Context, group: SubscriberGroup): api.Counts {
  const { counters, eventCounters } = group.authorizer === undefined ? context : group;
  const { allocator } = context;
  return toApiCounts({ eventCounters, counters: counters.all, allocationRuns: allocator.allocationRuns });
}

function publishCounts(context: Context, group: SubscriberGroup): void {
  if (!group.watches('COUNTS')) return;
  const counted = buildCountsForGroup(context, group);
  if (sameMessage(group.publishedCounts, counted)) return;
  group.publishedCounts = counted;
  publishEvent(context, group, 'COUNTS', { type: 'COUNTED', counted });
}
