/** Computes gauges on demand, under their Mesos metric names (docs/reference/protocol.md#metrics). */
import type { RoleUsage } from '../../../../offers/allocator/allocator.js';
import { fromMilli, toMilli } from '../../../../offers/resources/resource-value.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { FINAL_OPERATION_STATES, OPERATION_METRIC_PREFIXES } from '../metrics/counters.js';
import { FRAMEWORK_METRIC_NAMES } from '../metrics/framework-counts.js';
import { taskStateMetricName } from '../metrics/task-metrics.js';
import { ResourceTally } from '../model/tally.js';
import type { Context } from '../step/context.js';

const RESOURCE_NAMES = ['cpus', 'gpus', 'mem', 'disk'] as const;
const LIVE_STATES: readonly mesos.TaskState[] = ['TASK_STAGING', 'TASK_STARTING', 'TASK_RUNNING', 'TASK_KILLING'];

export function collectMasterGauges(
  context: Context,
  nowUnixMs: number,
  startedAtUnixMs: number,
): ReadonlyMap<string, number> {
  const { state } = context;
  const values = new Map<string, number>();
  const set = (name: string, value: number) => values.set(`master/${name}`, value);
  set('elected', state.electedAtUnixMs === undefined ? 0 : 1);
  set('uptime_secs', (nowUnixMs - startedAtUnixMs) / 1000);
  set('operator_event_stream_subscribers', state.operators.size);
  set('extension_event_stream_subscribers', context.watchers.size);
  set('outstanding_offers', state.offers.size);
  set('claims', state.claims.size);
  set(
    'claimed_agents',
    [...state.claims].reduce((sum, { agentIds }) => sum + agentIds.length, 0),
  );
  set('event_queue_messages', 0);
  set('event_queue_dispatches', context.work.isIdle ? 0 : 1);
  set('event_queue_http_requests', 0);
  set('http_cache_hits', 0);
  agentGauges(context, set);
  operationGauges(context, set);
  frameworkGauges(context, set);
  resourceGauges(context, values, set);
  allocatorGauges(context, values);
  return values;
}

/** Maximum number of frameworks that publish all of their 60 or so metrics. The others omit unused counters, to keep the response small. */
const MAX_FRAMEWORKS_WITH_ALL_NAMES = 1_000;

export function* collectFrameworkGauges({ state }: Context): Generator<readonly [name: string, value: number], void> {
  let published = 0;
  for (const { connected, counts, id, info, roles, suppressedRoles } of state.frameworks.values()) {
    // `encodeURIComponent` throws on a lone surrogate.
    const name = encodeURIComponent(info.name.replace(/\p{Surrogate}/gu, '\ufffd')).replaceAll('~', '%7E');
    const prefix = `master/frameworks/${name}/${id}`;
    yield [`${prefix}/subscribed`, connected ? 1 : 0];
    for (const [suffix, value] of counts) yield [`${prefix}/${suffix}`, value];
    if (published++ < MAX_FRAMEWORKS_WITH_ALL_NAMES)
      for (const suffix of FRAMEWORK_METRIC_NAMES) if (!counts.has(suffix)) yield [`${prefix}/${suffix}`, 0];
    for (const role of roles) yield [`${prefix}/roles/${role}/suppressed`, suppressedRoles.has(role) ? 1 : 0];
  }
}

type Set = (name: string, value: number) => void;

function agentGauges({ state }: Context, set: Set): void {
  let connected = 0;
  let active = 0;
  for (const agent of state.agents.values()) {
    if (agent.connected) connected++;
    if (agent.active) active++;
  }
  const disconnected = state.agents.size - connected;
  set('slaves_connected', connected);
  set('slaves_active', active);
  set('slaves_disconnected', disconnected);
  set('slaves_inactive', state.agents.size - active);
  set('slaves_unreachable', state.unreachableAgents.size);
}

/** Sets the operation gauges. `total` sums all states, so it includes operations completed since the master started. */
function operationGauges({ counters, state }: Context, set: Set): void {
  const pendingByPrefix = new Map<string, number>();
  const count = (prefix: string) => pendingByPrefix.set(prefix, (pendingByPrefix.get(prefix) ?? 0) + 1);
  for (const { operations } of state.agents.values())
    for (const { isTerminal, message } of operations.values()) {
      if (isTerminal) continue;
      count('operations');
      count(`operations/${message.info.type?.toLowerCase()}`);
    }
  for (const prefix of OPERATION_METRIC_PREFIXES) {
    const pending = pendingByPrefix.get(prefix) ?? 0;
    const ended = FINAL_OPERATION_STATES.reduce((sum, end) => sum + counters.get(`${prefix}/${end}`), 0);
    set(`${prefix}/total`, pending + ended);
    set(`${prefix}/pending`, pending);
    set(`${prefix}/recovering`, 0);
  }
}

function frameworkGauges({ state }: Context, set: Set): void {
  const connected = state.frameworksByStream.size;
  let unreachableTasks = 0;
  let active = 0;
  for (const framework of state.frameworks.values()) {
    // The list also holds the TASK_LOST tasks of frameworks that are not partition-aware.
    for (const task of framework.unreachableTasks.values()) if (task.state === 'TASK_UNREACHABLE') unreachableTasks++;
    if (framework.active) active++;
  }
  set('frameworks_connected', connected);
  set('frameworks_active', active);
  set('frameworks_disconnected', state.frameworks.size - connected);
  set('frameworks_inactive', state.frameworks.size - active);
  for (const taskState of LIVE_STATES)
    set(`tasks_${taskStateMetricName(taskState)}`, state.taskCounts.get(taskState) ?? 0);
  set('tasks_unreachable', unreachableTasks);
}

/** Sets the resource gauges from the frameworks' running totals, because scanning every allocation would be slow. */
function resourceGauges({ state }: Context, values: Map<string, number>, set: Set): void {
  const frameworks = [...state.frameworks.values()];
  const total = new ResourceTally();
  for (const agent of state.agents.values()) total.add(agent.total);
  const used = ResourceTally.of(frameworks.map(({ allocatedTally }) => allocatedTally));
  const offered = ResourceTally.of(frameworks.map(({ offeredTally }) => offeredTally));
  const setUse = (name: string, totalMilli: number, usedMilli: number) => {
    set(`${name}_total`, totalMilli / 1000);
    set(`${name}_used`, usedMilli / 1000);
    set(`${name}_percent`, totalMilli === 0 ? 0 : usedMilli / totalMilli);
  };
  for (const name of RESOURCE_NAMES) {
    const revocableTotal = total.revocable?.[name] ?? 0;
    const revocableUsed = used.revocable?.[name] ?? 0;
    setUse(name, total[name] - revocableTotal, used[name] - revocableUsed);
    setUse(`${name}_revocable`, revocableTotal, revocableUsed);
    values.set(`allocator/mesos/resources/${name}/total`, total[name] / 1000);
    values.set(`allocator/mesos/resources/${name}/offered_or_allocated`, (used[name] + offered[name]) / 1000);
  }
}

function allocatorGauges({ allocator }: Context, values: Map<string, number>): void {
  const { allocationRuns, activeFilters, roles } = allocator.snapshot();
  values.set('allocator/mesos/allocation_runs', allocationRuns);
  values.set('allocator/mesos/offer_filters/active', activeFilters);
  values.set('allocator/event_queue_dispatches', 0);
  values.set('allocator/mesos/event_queue_dispatches', 0);
  for (const [role, { dominantShare, activeFilters: ofRole }] of roles) {
    values.set(`allocator/mesos/roles/${role}/shares/dominant`, dominantShare);
    values.set(`allocator/mesos/offer_filters/roles/${role}/active`, ofRole);
  }
  const rootMilli = new Map<string, number>();
  for (const role of allocator.roles()) {
    quotaGauges(role, values);
    if (role.name.includes('/')) continue;
    for (const [resource, amount] of role.consumed)
      rootMilli.set(resource, (rootMilli.get(resource) ?? 0) + toMilli(amount));
  }
  // The root of the role tree has the empty name.
  for (const [resource, milli] of rootMilli)
    values.set(`allocator/mesos/quota/roles//resources/${resource}/consumed`, fromMilli(milli));
}

/**
 * Sets `consumed` for any role, and the other quota gauges for roles with a quota. Amounts include descendant roles.
 */
function quotaGauges({ name, guarantee, limit, consumed, allocated, offered }: RoleUsage, values: Map<string, number>) {
  const set = (resource: string, what: string, amount: number) =>
    values.set(`allocator/mesos/quota/roles/${name}/resources/${resource}/${what}`, amount);
  for (const [resource, amount] of consumed) set(resource, 'consumed', amount);
  for (const [resource, amount] of guarantee ?? []) set(resource, 'guarantee', amount);
  for (const [resource, amount] of limit ?? []) set(resource, 'limit', amount);
  for (const resource of new Set([...(guarantee?.keys() ?? []), ...(limit?.keys() ?? [])])) {
    const milli = toMilli(allocated.get(resource) ?? 0) + toMilli(offered.get(resource) ?? 0);
    set(resource, 'offered_or_allocated', fromMilli(milli));
  }
}
