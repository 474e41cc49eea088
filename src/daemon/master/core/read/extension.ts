/**
 * Converts the view to extension API messages, for the event stream, FIND and KILL_TASK. Read-only, and uses no clock.
 * Zero amounts are omitted, and times are Unix seconds. Source: mesoctl/api.proto.
 */

import { FIRST_RELEASE } from '../../../../base/release.js';
import type { RoleUsage } from '../../../../offers/allocator/allocator.js';
import type { Resources } from '../../../../offers/resources/resources.js';
import { toApiAgentFields } from '../../../../wire/agent-features.js';
import { findMissingLaunchInput } from '../../../../wire/failure-cause.js';
import type * as api from '../../../../wire/gen/mesoctl-api.js';
import type { Identities } from '../../../../wire/gen/mesoctl-volumes.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { int64ToNumber } from '../../../../wire/int64.js';
import { isDetachedCliLaunch } from '../../../../wire/launch-label.js';
import { STUCK_AGENT_REASON } from '../../../../wire/launch-wait.js';
import { isShortOfMemory } from '../../../../wire/monitored-limits.js';
import { hasPendingOperations } from '../model/operation.js';
import { ResourceTally } from '../model/tally.js';
import type {
  AgentView,
  FrameworkView,
  MasterView,
  OfferView,
  ResourceTallyView,
  TaskView,
  UnreachableAgentDetails,
} from '../model/view.js';

const MAX_MESSAGE_CHARS = 512;
const MAX_PORTS = 8;
const FAILURES = ['failed', 'lost', 'error', 'dropped', 'gone', 'gone_by_operator'].map(
  (state) => `tasks/terminal/task_${state}`,
);
const LOSSES = ['lost', 'dropped', 'gone', 'gone_by_operator'].map((state) => `master/tasks_${state}`);

const LOCATIONS: Readonly<Record<TaskView['location'], api.Task_Place>> = {
  live: 'LIVE',
  unreachable: 'UNREACHABLE',
  completed: 'COMPLETED',
  // Evicted tasks are never returned.
  evicted: 'COMPLETED',
};

// Agents.

type AgentTables = Pick<
  MasterView,
  'agents' | 'recoveredAgents' | 'electedAtUnixMs' | 'unreachableAgents' | 'lostAgents'
>;

/** Converts a registered, recovered or unreachable agent. Returns undefined if it is unknown or gone. */
export function toApiAgent(view: AgentTables, agentId: string): api.Agent | undefined {
  const agent = view.agents.get(agentId);
  if (agent !== undefined) return registeredAgent(agent);
  const recovered = view.recoveredAgents.get(agentId);
  if (recovered !== undefined) return recoveredAgent(agentId, recovered, view.electedAtUnixMs);
  const since = view.unreachableAgents.get(agentId);
  return since === undefined ? undefined : unreachableAgent(agentId, since, view.lostAgents.get(agentId));
}

function registeredAgent(agent: AgentView): api.Agent {
  const { info, total } = agent;
  const reserved = total.reserved();
  const isWanted = agent.connected && agent.deactivation === undefined;
  const isStuck = agent.stuckSinceUnixMs !== undefined;
  return {
    agent_id: { value: agent.id },
    state: toApiAgentState(agent),
    since: stateSince(agent) / 1000,
    hostname: info.hostname,
    machine_name: agent.machineName,
    platform: agent.platform,
    ip: agent.ip,
    port: agent.port,
    version: agent.version,
    mesoctl_version: agentMesoctlVersion(agent),
    registered_at: agent.registeredAtUnixMs / 1000,
    attributes: info.attributes,
    domain: info.domain,
    containerizers: agent.containerizers.length === 0 ? undefined : [...agent.containerizers],
    ...toApiAgentFields(agent.features),
    total: toApiAmounts(total),
    reserved: someAmounts(reserved),
    labeled_reservations: labeledReservationsOf(reserved),
    volume_identities: agent.connected ? agent.volumeIdentities && omitSequence(agent.volumeIdentities) : undefined,
    silent_since: agent.silentSinceUnixMs === undefined ? undefined : agent.silentSinceUnixMs / 1000,
    short_of_memory: isShortOfMemory(agent.limitReadings) || undefined,
    has_pending_operations: hasPendingOperations(agent) || undefined,
    revocable: someAmounts(total.revocable()),
    usage: toApiAgentUsage(agent),
    full: isWanted ? (agent.full ?? (isStuck ? STUCK_AGENT_REASON : undefined)) : undefined,
    stuck: (isWanted && isStuck && agent.full === undefined) || undefined,
  };
}

function omitSequence({ sequence: _, ...report }: Identities): Identities {
  return report;
}

function labeledReservationsOf(reserved: Resources): mesos.Resource[] | undefined {
  if (reserved.isEmpty) return undefined;
  const labeled = reserved.filter(({ kind }) => kind.reservations.at(-1)?.labels !== undefined);
  return labeled.isEmpty ? undefined : labeled.toWire();
}

export function agentMesoctlVersion({ mesoctlVersion }: AgentView): string {
  return mesoctlVersion ?? FIRST_RELEASE;
}

/** Returns the extension API state of a registered agent. */
export function toApiAgentState({ connected, deactivation, full, stuckSinceUnixMs }: AgentView): api.Agent_State {
  if (!connected) return 'DISCONNECTED';
  if (deactivation === undefined) return (full ?? stuckSinceUnixMs) === undefined ? 'ACTIVE' : 'DEACTIVATED';
  const drain = deactivation.drain?.state;
  return drain === 'DRAINING' || drain === 'DRAINED' ? drain : 'DEACTIVATED';
}

function stateSince(agent: AgentView): number {
  const { connected, connectionSinceUnixMs, deactivatedSinceUnixMs, fullSinceUnixMs } = agent;
  if (!connected) return connectionSinceUnixMs;
  return Math.max(connectionSinceUnixMs, deactivatedSinceUnixMs ?? fullSinceUnixMs ?? agent.stuckSinceUnixMs ?? 0);
}

function recoveredAgent(agentId: string, info: mesos.AgentInfo, electedAtUnixMs: number | undefined): api.Agent {
  return {
    agent_id: { value: agentId },
    state: 'RECOVERED',
    since: seconds(electedAtUnixMs),
    hostname: info.hostname,
    port: info.port,
    attributes: info.attributes,
    domain: info.domain,
  };
}

function unreachableAgent(
  agentId: string,
  since: mesos.TimeInfo,
  lost: UnreachableAgentDetails | undefined,
): api.Agent {
  return {
    agent_id: { value: agentId },
    state: 'UNREACHABLE',
    since: int64ToNumber(since.nanoseconds) / 1e9,
    hostname: lost?.info.hostname,
    machine_name: lost?.machineName,
    ip: lost?.ip,
    port: lost?.info.port,
    version: lost?.version,
    registered_at: seconds(lost?.registeredAtUnixMs),
    attributes: lost?.info.attributes,
    domain: lost?.info.domain,
    total: lost?.total === undefined ? undefined : toApiAmounts(lost.total),
    reserved: lost?.total === undefined ? undefined : someAmounts(lost.total.reserved()),
  };
}

/** Computes an agent's task count and resource usage. O(frameworks and offers on the agent). */
export function toApiAgentUsage(agent: AgentView): api.AgentUsage {
  const allocated = new ResourceTally();
  let tasks = 0;
  for (const allocation of agent.allocations.values()) {
    tasks += allocation.tasks.size;
    allocated.add(allocation.used);
  }
  const offered = new ResourceTally();
  for (const offer of agent.offers.values()) offered.add(offer.resources);
  return {
    agent_id: { value: agent.id },
    tasks,
    allocated: tallied(allocated),
    offered: tallied(offered),
    others: agent.others === undefined ? undefined : someAmounts(agent.others()),
    held: someAmounts(agent.held),
  };
}

// Frameworks.

export function toApiFramework(cluster: Pick<MasterView, 'totals'>, framework: FrameworkView): api.Framework {
  const { info, state } = framework;
  const isDisconnected = state === 'DISCONNECTED' || state === 'RECOVERED';
  return {
    framework_id: { value: framework.id },
    state,
    since: framework.stateSinceUnixMs / 1000,
    name: info.name,
    user: info.user,
    roles: [...framework.roles],
    suppressed_roles: framework.suppressedRoles.size === 0 ? undefined : [...framework.suppressedRoles],
    principal: info.principal,
    hostname: info.hostname,
    webui_url: info.webui_url,
    registered_at: framework.registeredAtUnixMs / 1000,
    failover_timeout_seconds: info.failover_timeout ?? 0,
    failover_deadline: isDisconnected ? seconds(framework.removalAtUnixMs) : undefined,
    back_pressured: framework.backPressured ? true : undefined,
    usage: toApiFrameworkUsage(framework, cluster.totals()),
    detached: isDetachedCliLaunch(info.labels) ? true : undefined,
    driver: framework.pid,
    deactivated: framework.connected && !framework.active ? true : undefined,
  };
}

/** Summarizes a framework's usage. `totals` are the cluster's scalar resources in natural units, not thousandths. */
export function toApiFrameworkUsage(framework: FrameworkView, totals: ReadonlyMap<string, number>): api.FrameworkUsage {
  const { counts, allocatedTally } = framework;
  const count = (suffix: string) => counts.get(suffix) ?? 0;
  return {
    framework_id: { value: framework.id },
    tasks: framework.tasks.size,
    offers: framework.offers.size,
    allocated: tallied(allocatedTally),
    offered: tallied(framework.offeredTally),
    dominant_share: dominantShare(allocatedTally, totals),
    offers_sent: count('offers/sent'),
    offers_accepted: count('offers/accepted'),
    offers_declined: count('offers/declined'),
    tasks_failed: FAILURES.reduce((sum, suffix) => sum + count(suffix), framework.refusedLaunches),
  };
}

function dominantShare(tally: ResourceTallyView, totals: ReadonlyMap<string, number>): number {
  const part = (milli: number, name: string) => {
    const total = totals.get(name) ?? 0;
    return total > 0 ? milli / 1000 / total : 0;
  };
  const shares = [part(tally.cpus, 'cpus'), part(tally.mem, 'mem'), part(tally.disk, 'disk'), part(tally.gpus, 'gpus')];
  return Math.min(1, Math.max(...shares));
}

// Tasks.

/** Returns whether a completed task is still in the history and is the newest task with its id. */
export function isNewestCompleted(
  { tasks: live, unreachableTasks, completedTasks }: FrameworkView,
  task: TaskView,
): boolean {
  if (task.location !== 'completed' || live.has(task.id) || unreachableTasks.has(task.id)) return false;
  return completedTasks.find(task.id) === task;
}

export function toApiTask(task: TaskView): api.Task {
  const { lastStatus } = task;
  const task_id = { value: task.id };
  const networks = lastStatus?.container_status?.network_infos ?? [];
  return {
    framework_id: { value: task.frameworkId },
    task_id,
    state: task.state,
    place: LOCATIONS[task.location],
    since: seconds(task.stateSinceUnixMs),
    launched_at: seconds(task.launchedAtUnixMs),
    agent_id: { value: task.agentId },
    executor_id: task.executorId ?? task_id,
    name: task.name,
    role: task.resources.allocationRole,
    resources: toApiAmounts(task.resources),
    revocable: someAmounts(task.resources.revocable()),
    limits: limitsOf(task),
    reason: lastStatus?.reason,
    source: lastStatus?.source,
    message: truncate(lastStatus?.message),
    missing_input: lastStatus && findMissingLaunchInput(lastStatus),
    healthy: lastStatus?.healthy,
    ip: networks[0]?.ip_addresses?.[0]?.ip_address,
    ports: portsOf(task.resources),
    in_group: isInGroup(task, lastStatus) || undefined,
    networks: someOf(networks.flatMap(({ name }) => name || [])),
    published: someOf(networks.flatMap(({ port_mappings }) => port_mappings ?? []).slice(0, MAX_PORTS)),
  };
}

/**
 * Returns whether the task is in a task group, based on the nested container id that only the agent's statuses contain.
 */
function isInGroup(task: TaskView, lastStatus: mesos.TaskStatus | undefined): boolean {
  if (task.executorId === undefined) return false;
  return hasNestedContainer(lastStatus) || task.message.statuses?.some(hasNestedContainer) === true;
}

function hasNestedContainer(status: mesos.TaskStatus | undefined): boolean {
  return status?.container_status?.container_id?.parent !== undefined;
}

/** Returns the task's limits that differ from its requested resources. */
function limitsOf({ limits, resources }: TaskView): api.Amounts | undefined {
  if (limits === undefined) return undefined;
  const other = (name: string) => {
    const value = limits[name]?.value;
    return value === undefined || value === resources.scalar(name) ? undefined : value;
  };
  const found = { cpus: other('cpus'), gpus: other('gpus'), mem_mb: other('mem'), disk_mb: other('disk') };
  return Object.values(found).every((value) => value === undefined) ? undefined : found;
}

function portsOf(resources: Resources): number[] | undefined {
  if (!resources.entries.some(({ kind }) => kind.name === 'ports')) return undefined;
  const ranges = resources.ranges('ports');
  const ports: number[] = [];
  for (let i = 0; i + 1 < ranges.length; i += 2)
    for (let port = ranges[i] ?? 0; port <= (ranges[i + 1] ?? -1) && ports.length < MAX_PORTS; port++) ports.push(port);
  return ports.length === 0 ? undefined : ports;
}

function someOf<T>(items: T[]): T[] | undefined {
  return items.length === 0 ? undefined : items;
}

/** Truncates a message without splitting a surrogate pair. */
function truncate(text: string | undefined): string | undefined {
  if (text === undefined || text.length <= MAX_MESSAGE_CHARS) return text;
  const isHalf = (text.codePointAt(MAX_MESSAGE_CHARS - 1) ?? 0) > 0xffff;
  return text.slice(0, isHalf ? MAX_MESSAGE_CHARS - 1 : MAX_MESSAGE_CHARS);
}

// Offers.

export function toApiOffer(offer: OfferView): api.Offer {
  const { resources } = offer;
  return {
    offer_id: { value: offer.id },
    framework_id: { value: offer.frameworkId },
    agent_id: { value: offer.agentId },
    role: offer.role,
    resources: toApiAmounts(resources),
    reserved: someAmounts(resources.reserved()),
    revocable: someAmounts(resources.revocable()),
    ports: resources.quantityMilli('ports') / 1000 || undefined,
    made_at: offer.madeAtUnixMs / 1000,
    expires_at: seconds(offer.expiresAtUnixMs),
  };
}

// Roles and counts.

export function toApiRole(role: RoleUsage): api.Role {
  return {
    name: role.name,
    weight: role.weight,
    frameworks: role.frameworks,
    allocated: named(role.allocated),
    offered: named(role.offered),
    reserved: role.reserved.size === 0 ? undefined : named(role.reserved),
    dominant_share: role.dominantShare,
    fair_share: role.fairShare,
    framework_fair_share: role.frameworkFairShare,
    guarantee: role.guarantee === undefined ? undefined : named(role.guarantee),
    limit: role.limit === undefined ? undefined : named(role.limit),
    quota: role.guarantee === undefined && role.limit === undefined ? undefined : toApiQuota(role),
    ...(role.lent?.size ? { lent: named(role.lent) } : {}),
    ...(role.borrowed?.size ? { borrowed: named(role.borrowed) } : {}),
  };
}

function toApiQuota({ guarantee, limit, consumed, offeredQuota }: RoleUsage): api.RoleQuota {
  return {
    guarantees: scalarsOf(guarantee),
    limits: scalarsOf(limit),
    consumed: scalarsOf(consumed),
    offered: scalarsOf(offeredQuota),
  };
}

function scalarsOf(amounts: ReadonlyMap<string, number> = new Map()): Record<string, mesos.Value_Scalar> {
  return Object.fromEntries(Array.from(amounts, ([name, value]) => [name, { value }]));
}

export function toApiCounts(view: Pick<MasterView, 'eventCounters' | 'counters' | 'allocationRuns'>): api.Counts {
  const { eventCounters, counters, allocationRuns } = view;
  const count = (name: string) => counters.get(name) ?? 0;
  return {
    offers_sent: eventCounters.offersSent,
    offers_accepted: eventCounters.offersAccepted,
    offers_declined: eventCounters.offersDeclined,
    offers_rescinded: eventCounters.offersRescinded,
    tasks_launched: eventCounters.tasksLaunched,
    tasks_finished: count('master/tasks_finished'),
    tasks_failed: count('master/tasks_failed'),
    tasks_killed: count('master/tasks_killed'),
    tasks_error: count('master/tasks_error'),
    tasks_lost: LOSSES.reduce((sum, name) => sum + count(name), 0),
    allocation_runs: allocationRuns,
  };
}

// Amounts.

export function toApiAmounts(resources: Resources): api.Amounts {
  const tally = new ResourceTally();
  tally.add(resources);
  return tallied(tally);
}

function someAmounts(resources: Resources): api.Amounts | undefined {
  return resources.isEmpty ? undefined : toApiAmounts(resources);
}

export function tallied({ cpus, gpus, mem, disk }: ResourceTallyView): api.Amounts {
  return { cpus: natural(cpus), gpus: natural(gpus), mem_mb: natural(mem), disk_mb: natural(disk) };
}

function named(scalars: ReadonlyMap<string, number>): api.Amounts {
  return {
    cpus: scalars.get('cpus') || undefined,
    gpus: scalars.get('gpus') || undefined,
    mem_mb: scalars.get('mem') || undefined,
    disk_mb: scalars.get('disk') || undefined,
  };
}

function natural(milli: number): number | undefined {
  return milli === 0 ? undefined : milli / 1000;
}

function seconds(unixMs: number | undefined): number | undefined {
  return unixMs === undefined ? undefined : unixMs / 1000;
}
