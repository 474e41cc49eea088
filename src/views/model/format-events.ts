/**
 * Formats stream events as log lines for operators. `formatEventLines` compares an event with the model, so it must run before
 * the event is applied. Untrusted text is sanitized here. Pure.
 */

import {
  formatAge,
  formatCount,
  formatCountWithNoun,
  formatMegabytes,
  formatScalar,
  shortId,
} from '../../base/text/format.js';
import { hostAndPort } from '../../net/address.js';
import { parseTaskId } from '../../services/records/instance-id.js';
import type * as api from '../../wire/gen/mesoctl-api.js';
import { taskStateLabel } from '../fields/entities/task.js';
import { taskOwnerName } from '../fields/entities/task-owner.js';
import {
  assessAgentHealth,
  assessFrameworkHealth,
  assessTaskHealth,
  isBelowGuarantee,
  isTaskFailure,
} from '../fields/health/health.js';
import { type EventRow, taskRowKey } from '../fields/rows.js';
import { shortInstanceId } from '../fields/services/headlines.js';
import { replaceControlChars } from '../text/width.js';
import type { ClusterModel } from './cluster-model.js';

/** An event log line that has no sequence number yet. */
export interface EventLine extends Omit<EventRow, 'sequence'> {
  /** Importance: `main` is always logged, `routine` never displaces a main line, and `detail` is for verbose output. */
  readonly weight: 'main' | 'routine' | 'detail';
}

export type EventFormatContext = Pick<ClusterModel, 'cluster' | 'displayNames' | 'tables'>;

/** Decides whether to format a routine line with the given timestamp. */
export type RoutineEventFilter = (time: number) => boolean;

/**
 * Formats `event`, including offer events, as log lines. Call it before `model.apply(event)`. Routine lines are
 * produced only if `isWanted` accepts them.
 */
export function formatEventLines(
  model: EventFormatContext,
  event: api.Event,
  isWanted: RoutineEventFilter = () => true,
): readonly EventLine[] {
  switch (event.type) {
    case 'SUBSCRIBED':
      return event.subscribed === undefined ? [] : [subscribedLine(model, event.subscribed.info, event.time)];
    case 'AGENTS_UPDATED':
      return agentLines(model, event);
    case 'AGENT_REMOVED':
      return event.agent_removed === undefined ? [] : [agentRemovedLine(model, event.agent_removed, event.time)];
    case 'FRAMEWORKS_UPDATED':
      return frameworkLines(model, event);
    case 'FRAMEWORK_REMOVED':
      return event.framework_removed === undefined
        ? []
        : [frameworkRemovedLine(model, event.framework_removed, event.time)];
    case 'TASKS_UPDATED':
      return (event.tasks_updated ?? []).flatMap((task) => taskLine(model, task, event.time, isWanted) ?? []);
    case 'OFFERS_MADE':
      return (event.offers_made ?? []).map((offer) => offerMadeLine(model, offer, event.time));
    case 'OFFERS_ENDED':
      return (event.offers_ended ?? []).map((ended) => offerEndedLine(model, ended, event.time));
    case 'ROLES_UPDATED':
      return (event.roles_updated?.roles ?? []).flatMap((role) => roleLines(model, role, event.time, isWanted));
    default:
      return [];
  }
}

function line(of: Omit<EventLine, 'weight'>, weight: EventLine['weight'] = 'main'): EventLine {
  return { ...of, text: replaceControlChars(of.text), weight };
}

function subscribedLine({ cluster }: EventFormatContext, info: api.Response_Info, time: number): EventLine {
  const leader = formatLeaderAddress(info);
  const term = Number(info.term);
  const isNew = cluster.info !== undefined && (leader !== cluster.leader || term !== cluster.term);
  return line({
    time,
    severity: isNew ? 'waiting' : 'normal',
    kind: 'master',
    key: '',
    text: `${isNew ? 'new leader' : 'connected to leader'} ${leader}, term ${formatCount(term)}`,
  });
}

/** Returns the leader's address as `host:port`. */
export function formatLeaderAddress({ master_info }: api.Response_Info): string {
  const { address } = master_info;
  const host = address?.hostname || master_info.hostname || address?.ip || dotted(master_info.ip);
  return hostAndPort(host, address?.port ?? master_info.port);
}

/** Formats `MasterInfo.ip`, which stores the first octet in the lowest byte, in dotted notation. */
function dotted(ip: number): string {
  return [ip & 255, (ip >>> 8) & 255, (ip >>> 16) & 255, ip >>> 24].join('.');
}

function agentLines(model: EventFormatContext, { time, agents_updated }: api.Event): readonly EventLine[] {
  return (agents_updated?.agents ?? []).map((agent) => {
    const key = agent.agent_id.value;
    const before = model.tables.agents.get(key);
    const name = model.displayNames?.of(agent) ?? agent.hostname ?? before?.agent.hostname ?? shortId(key);
    const tasks = before?.usage.tasks ?? agent.usage?.tasks ?? 0;
    const description = describeAgentUpdate(agents_updated?.reason ?? 'UNKNOWN', agent, before?.agent.state, tasks);
    const { severity } = assessAgentHealth(agent);
    const text = `agent ${name} ${description ?? 'changed'}`;
    return line({ time, severity, kind: 'agent', key, text }, description === undefined ? 'detail' : 'main');
  });
}

/** Describes an agent update. Returns undefined if neither its registration nor its state changed. */
function describeAgentUpdate(
  reason: api.Event_AgentsUpdated_Reason,
  { agent_id, state }: api.Agent,
  before: api.Agent_State | undefined,
  tasks: number,
): string | undefined {
  if (reason === 'REGISTERED') return `registered (${shortId(agent_id.value)})`;
  if (reason === 'REREGISTERED') return 're-registered';
  if (reason === 'DISCONNECTED') return `disconnected, ${formatCountWithNoun(tasks, 'task')}`;
  if (reason === 'UNREACHABLE') return `UNREACHABLE, ${formatCountWithNoun(tasks, 'task')}`;
  return state === before ? undefined : state;
}

const AGENT_REMOVALS: Readonly<Record<api.Event_AgentRemoved_Reason, string>> = {
  UNKNOWN: 'removed',
  UNREGISTERED: 'unregistered',
  REPLACED: 'replaced by another agent at its address',
  MACHINE_DOWN: 'shut down for machine maintenance',
  GONE: 'marked gone',
  PRUNED: 'pruned after being unreachable for too long',
};

function agentRemovedLine(model: EventFormatContext, removed: api.Event_AgentRemoved, time: number): EventLine {
  const key = removed.agent_id.value;
  const name =
    model.displayNames?.ofId(key) ?? removed.hostname ?? model.tables.agents.get(key)?.agent.hostname ?? shortId(key);
  const severity = removed.reason === 'GONE' || removed.reason === 'PRUNED' ? 'unknown' : 'normal';
  return line({ time, severity, kind: 'agent', key, text: `agent ${name} ${AGENT_REMOVALS[removed.reason]}` });
}

function frameworkLines(model: EventFormatContext, { time, frameworks_updated }: api.Event): readonly EventLine[] {
  const reason = frameworks_updated?.reason ?? 'UNKNOWN';
  return (frameworks_updated?.frameworks ?? []).map((framework) => {
    const key = framework.framework_id.value;
    const before = model.tables.frameworks.get(key)?.framework;
    const name = framework.name ?? before?.name ?? shortId(key);
    const description = describeFrameworkUpdate(reason, framework, before, time);
    const { severity } = assessFrameworkHealth(framework);
    const text = `framework ${name} ${description ?? 'changed'}`;
    return line({ time, severity, kind: 'framework', key, text }, description === undefined ? 'detail' : 'main');
  });
}

function describeFrameworkUpdate(
  reason: api.Event_FrameworksUpdated_Reason,
  framework: api.Framework,
  before: api.Framework | undefined,
  time: number,
): string | undefined {
  const { state, failover_deadline, back_pressured } = framework;
  if (state === 'COMPLETED') return undefined;
  if (reason === 'SUBSCRIBED') return `subscribed (${shortId(framework.framework_id.value)})`;
  if (reason === 'RESUBSCRIBED') return 're-subscribed';
  if (reason === 'RECOVERED') return 'recovered, not re-subscribed yet';
  if (reason === 'DISCONNECTED')
    return failover_deadline === undefined
      ? 'disconnected'
      : `disconnected, will be removed in ${formatAge(failover_deadline - time)} unless it reconnects`;
  if (framework.deactivated === true && before?.deactivated !== true)
    return 'deactivated: its driver was aborted or its credential is no longer valid';
  if (back_pressured === true && before?.back_pressured !== true) return 'is reading events too slowly; offers paused';
  if (back_pressured !== true && before?.back_pressured === true) return 'caught up with its events; offers resumed';
  return state === before?.state ? undefined : state;
}

const FRAMEWORK_REMOVALS: Readonly<Record<api.Event_FrameworkRemoved_Reason, string>> = {
  UNKNOWN: 'removed',
  TEARDOWN: 'torn down',
  FAILOVER_TIMEOUT: 'removed after its failover timeout',
  FORGOTTEN: 'evicted from history',
};

function frameworkRemovedLine(model: EventFormatContext, removed: api.Event_FrameworkRemoved, time: number): EventLine {
  const key = removed.framework_id.value;
  const name = removed.name ?? model.tables.frameworks.get(key)?.framework.name ?? shortId(key);
  const severity = removed.reason === 'FAILOVER_TIMEOUT' ? 'bad' : 'normal';
  const text = `framework ${name} ${FRAMEWORK_REMOVALS[removed.reason]}`;
  return line({ time, severity, kind: 'framework', key, text }, removed.reason === 'FORGOTTEN' ? 'detail' : 'main');
}

/** Formats a task update. Returns undefined if state and health are unchanged, or if `isWanted` rejects the line. */
function taskLine(
  model: EventFormatContext,
  task: api.Task,
  time: number,
  isWanted: RoutineEventFilter,
): EventLine | undefined {
  const key = taskRowKey(task.framework_id.value, task.task_id.value);
  const before = model.tables.tasks.get(key)?.task;
  const becameUnhealthy = task.healthy === false && before?.healthy !== false && task.state === before?.state;
  if (task.state === before?.state && !becameUnhealthy) return undefined;
  const weight = taskWeight(task, before, becameUnhealthy);
  if (weight === 'routine' && !isWanted(time)) return undefined;
  const { severity, note } = assessTaskHealth(task, time);
  // The row keeps the host name after the agent was removed.
  const isSameAgent = task.agent_id === undefined || task.agent_id.value === before?.agent_id?.value;
  const row = isSameAgent ? model.tables.tasks.get(key) : undefined;
  const host = (model.displayNames && row?.agentName) || row?.hostname || hostOf(model, task.agent_id?.value);
  const state = becameUnhealthy ? 'unhealthy' : taskStateLabel(task.state);
  const text = `${taskSubject(task, !model.displayNames)} ${state}${causeText(task, note)}${host === '' ? '' : `  ${host}`}`;
  return line({ time, severity, kind: 'task', key, text }, weight);
}

/** Names a task by its app or job if it has one, because the ID of such a task is mostly a UUID. */
function taskSubject(task: api.Task, keepsId: boolean): string {
  const id = task.task_id.value;
  const owner = taskOwnerName({ task }, keepsId);
  if (owner === undefined) return `task ${id}`;
  const name = parseTaskId(id);
  return name === undefined
    ? owner
    : [owner, 'instance', shortInstanceId(name.instanceId), name.container].filter(Boolean).join(' ');
}

function causeText(task: api.Task, note: string): string {
  if (note === '' || note === 'killing' || (note === 'unhealthy' && !isTaskFailure(task))) return '';
  const limitMb = note === 'OOM' ? (task.limits?.mem_mb ?? task.resources?.mem_mb) : undefined;
  return `, ${note}${limitMb === undefined ? '' : ` ${formatMegabytes(limitMb)}`}`;
}

/** Rates a task update's importance. Reachability changes are only details, because the agent's event covers them. */
function taskWeight(task: api.Task, before: api.Task | undefined, becameUnhealthy: boolean): EventLine['weight'] {
  if (isTaskFailure(task) || becameUnhealthy) return 'main';
  if (task.state === 'TASK_UNREACHABLE' || before?.state === 'TASK_UNREACHABLE') return 'detail';
  return 'routine';
}

function offerMadeLine(model: EventFormatContext, offer: api.Offer, time: number): EventLine {
  const { cpus = 0, mem_mb = 0 } = offer.resources ?? {};
  const framework = frameworkOf(model, offer.framework_id.value);
  const amounts = `${formatScalar(cpus)} cpus, ${formatMegabytes(mem_mb)}`;
  const text = `offer ${shortId(offer.offer_id.value)} to ${framework}: ${amounts}  ${hostOf(model, offer.agent_id.value)}`;
  return line({ time, severity: 'normal', kind: 'offer', key: offer.offer_id.value, text }, 'detail');
}

const OUTCOMES: Readonly<Record<api.Event_OfferEnded_Outcome, string>> = {
  UNKNOWN: 'removed from',
  ACCEPTED: 'accepted by',
  DECLINED: 'declined by',
  RESCINDED: 'rescinded from',
  EXPIRED: 'expired, held by',
  RETURNED: 'returned by',
};

function offerEndedLine(model: EventFormatContext, ended: api.Event_OfferEnded, time: number): EventLine {
  const framework = frameworkOf(model, ended.framework_id.value);
  const filter = ended.refuse_seconds === undefined ? '' : `, filtered for ${formatAge(ended.refuse_seconds)}`;
  const description = `${OUTCOMES[ended.outcome]} ${framework}${filter}`;
  const text = `offer ${shortId(ended.offer_id.value)} ${description}  ${hostOf(model, ended.agent_id.value)}`;
  const severity = ended.outcome === 'EXPIRED' ? 'waiting' : 'normal';
  return line({ time, severity, kind: 'offer', key: ended.offer_id.value, text }, 'detail');
}

const QUANTITIES: readonly (readonly [keyof api.Amounts, string, (value: number) => string])[] = [
  ['cpus', 'cpus', formatScalar],
  ['gpus', 'gpus', formatScalar],
  ['mem_mb', 'mem', formatMegabytes],
  ['disk_mb', 'disk', formatMegabytes],
];

/** Returns lines for a role whose quota changed or that dropped below its guarantee. */
function roleLines(
  model: EventFormatContext,
  role: api.Role,
  time: number,
  isWanted: RoutineEventFilter,
): readonly EventLine[] {
  const before = model.tables.roles.get(role.name)?.role;
  if (before === undefined) return [];
  const lines: EventLine[] = [];
  const add = (description: string, severity: EventLine['severity'], weight: EventLine['weight']) =>
    lines.push(
      line({ time, severity, kind: 'role', key: role.name, text: `role ${role.name} ${description}` }, weight),
    );
  for (const which of ['guarantee', 'limit'] as const)
    for (const [name, word, format] of QUANTITIES) {
      const [old, now] = [before[which]?.[name], role[which]?.[name]];
      const write = (value: number | undefined) => (value === undefined ? 'none' : format(value));
      if (old !== now) add(`${which}: ${word} ${write(old)} -> ${write(now)}`, 'normal', 'main');
    }
  if (isBelowGuarantee(role) && !isBelowGuarantee(before) && isWanted(time))
    add('below guarantee', 'waiting', 'routine');
  return lines;
}

function frameworkOf(model: EventFormatContext, id: string): string {
  return model.tables.frameworks.get(id)?.framework.name ?? shortId(id);
}

function hostOf(model: EventFormatContext, agentId: string | undefined): string {
  if (agentId === undefined) return '';
  return model.displayNames?.ofId(agentId) ?? model.tables.agents.get(agentId)?.agent.hostname ?? shortId(agentId);
}
