/**
 * Moves groups of reservations: it finds a destination, waits until that has the resources, and then lets them leave.
 *
 * Invariant: a member gets its new agent only when all its volumes are detached. A move that has begun to leave is never cancelled.
 */

import type * as mesos from '../../../wire/gen/mesos.js';
import { formatShortage } from '../../api/messages/reservation-messages.js';
import { buildTaskSize } from '../../placement/capacity.js';
import { takeShortfall } from '../../placement/resize-operations.js';
import type { SchedulerAgent } from '../../placement/scheduler-agent.js';
import type { MoveCause, MoveObstacle, ReservationMove } from '../../records/network-volumes.js';
import { type Reservation, targetAgentIdOf } from '../../records/reservations.js';
import { priorityOf } from '../../spec/priority.js';
import { recordArrival, recordNetworkState } from '../reservations/network-transitions.js';
import { findLocalData, groupOf, specsOn } from '../state/network-groups.js';
import { isInventoryConfirmed } from '../state/reservation-inventory.js';
import type { ServicesState } from '../state/services-state.js';
import type { ServicesContext, VolumeSearch } from '../step/context.js';
import { findMoveCause, type Group, isDestination, MAX_FAILED_AGENTS, needsOperator, volumesOf } from './moves.js';
import { type StorageIndex, topologyOf } from './storage-index.js';
import { entryOn, shortfallOn, sumShortfalls } from './storage-operations.js';

/** How long a destination may take to reserve the resources that it has offered, before another is chosen. */
const RESERVE_MS = 30_000;
/** How long a search waits for an offer from an agent without other instances of the app, and before it reports no room. */
const PATIENCE_MS = 5_000;

/** A group that needs a destination. */
interface Search {
  readonly cause: MoveCause;
  readonly group: Group;
  readonly sinceMs: number;
  /** The destinations, if they have the resources. */
  readonly agentIds: ReadonlySet<string>;
  /** What the last offer lacked. */
  shortage?: string | undefined;
}

export class MovePlanner {
  /** By the instance id of the group's first member. */
  #searches = new Map<string, Search>();
  #previous = new Map<string, Search>();

  /** Call it before the groups are reviewed. */
  begin(): void {
    this.#previous = this.#searches;
    this.#searches = new Map();
  }

  /**
   * Advances the group's move, and returns why it has none although it needs one. `mayStop` is asked when everything
   * else is ready.
   */
  review(
    context: ServicesContext,
    index: StorageIndex,
    group: Group,
    mayStop: () => boolean,
  ): MoveObstacle | undefined {
    const { state } = context;
    const localData = findLocalData(state, group);
    const leaving = group.find(({ move }) => move?.isLeaving)?.move;
    if (leaving !== undefined) {
      if (localData === undefined) setMove(context, group, leaving);
      for (const member of group) arrive(context, member);
      return undefined;
    }
    const cause = needsOperator(state, group) ? undefined : findMoveCause(context, index, group);
    const move = group.find((one) => one.move)?.move;
    if (move !== undefined) {
      const isWanted = cause !== undefined && localData === undefined;
      setMove(context, group, isWanted ? advanceMove(context, index, group, move, mayStop) : undefined);
      return undefined;
    }
    if (cause === undefined) return undefined;
    if (localData !== undefined) return { cause, kind: 'local-data', localData };
    const hasFailedOften = volumesOf(group).some((one) => (one.failedAgentIds?.length ?? 0) >= MAX_FAILED_AGENTS);
    if (cause === 'mount-failure' && hasFailedOften) return { cause, kind: 'mount-failures' };
    return this.#search(context, index, group, cause);
  }

  #search(context: ServicesContext, index: StorageIndex, group: Group, cause: MoveCause): MoveObstacle | undefined {
    const { monotonicMs } = context.now;
    const [id = ''] = group.map(({ instanceId }) => instanceId);
    const places = volumesOf(group).flatMap((volume) => topologyOf(volume) ?? []);
    const topology = [...new Set(places.map(formatTopology))].join(' or ') || undefined;
    const suitable = index.agents.filter((agent) => isDestination(context, index, { cause, group }, agent));
    const [first] = suitable;
    if (first === undefined) {
      const holder = index.agents.find((agent) => agent.id === group[0]?.place.agentId);
      const isFull = holder !== undefined && !index.hasRoomFor(volumesOf(group), holder);
      return { cause, kind: 'no-agent', topology, ...(isFull && { shortage: describeLimit(holder) }) };
    }
    const usable = suitable.filter((agent) => index.hasRoomFor(volumesOf(group), agent));
    if (usable.length === 0) return { cause, kind: 'no-room', topology, shortage: describeLimit(first) };
    const { shortage, sinceMs = monotonicMs } = this.#previous.get(id) ?? {};
    if (!this.#previous.has(id)) context.after(PATIENCE_MS, () => context.volumes.invalidateDemand());
    const isPatient = monotonicMs < sinceMs + PATIENCE_MS;
    const peers = group.flatMap(({ appId }) => context.state.reservations.of(appId));
    const taken = new Set(peers.map(targetAgentIdOf));
    const preferred = isPatient ? usable.filter((agent) => !taken.has(agent.id)) : [];
    const agentIds = new Set((preferred.length > 0 ? preferred : usable).map((agent) => agent.id));
    this.#searches.set(id, { cause, group, sinceMs, agentIds, shortage });
    return isPatient ? undefined : { cause, kind: 'no-room', topology, shortage };
  }

  /** Returns the searches for offers, each with a key that changes when its declined offers may have become usable. */
  listSearches(state: ServicesState): readonly (VolumeSearch & { readonly key: string })[] {
    return Array.from(this.#searches, ([id, search]) => {
      const { cause, group } = search;
      const { appId = '', role = '' } = group[0] ?? {};
      const { scalars } = sumShortfalls(group.map((member) => shortfallOn(state, member, '', cause)));
      const priority = Math.min(...group.flatMap((member) => specsOn(state, member).slice(0, 1)).map(priorityOf));
      const room = { id: appId, key: `move ${id}`, priority, amounts: buildTaskSize((name) => scalars.get(name) ?? 0) };
      const ids = [...search.agentIds];
      return { role, room, key: [id, ...ids].join(), listAgentIds: () => ids };
    });
  }

  /** Makes the offer's agent the destination of the first group for which it has room, and returns that group. */
  offered(context: ServicesContext, index: StorageIndex, offer: mesos.Offer): Group {
    const { now, options, state } = context;
    const agent = state.agents.get(offer.agent_id.value);
    for (const [id, search] of this.#searches) {
      const first = state.reservations.get(id);
      if (agent === undefined || first === undefined || first.role !== offer.allocation_info?.role) continue;
      if (!search.agentIds.has(agent.id)) continue;
      const { cause } = search;
      const group = groupOf(state, first);
      if (!isDestination(context, index, { cause, group }, agent) || !index.hasRoomFor(volumesOf(group), agent))
        continue;
      const needed = sumShortfalls(group.map((member) => shortfallOn(state, member, agent.id, cause)));
      const taken = takeShortfall(offer, needed, { instanceId: id, random: options.random });
      if ('missing' in taken) {
        if (search.shortage === undefined) context.volumes.storage.invalidate();
        search.shortage = `${agent.host} lacks ${formatShortage(taken.missing)}`;
        continue;
      }
      this.#searches.delete(id);
      for (const volume of volumesOf(group)) index.assign(volume, agent.id);
      setMove(context, group, { cause, agentId: agent.id, host: agent.host, since: now.unixMs });
      return group;
    }
    return [];
  }
}

/** Returns the move as it should be stored now, or undefined if its destination has turned out to be unusable. */
function advanceMove(
  context: ServicesContext,
  index: StorageIndex,
  group: Group,
  move: ReservationMove,
  mayStop: () => boolean,
): ReservationMove | undefined {
  const { now, state } = context;
  const agent = state.agents.get(move.agentId);
  if (agent === undefined || !isDestination(context, index, { cause: move.cause, group }, agent)) return undefined;
  if (group.every((member) => isReservedOn(state, member, agent)))
    return isInventoryConfirmed(agent) && mayStop() ? { ...move, isLeaving: true } : move;
  context.volumes.scheduleReconciliation(context);
  return Math.abs(now.unixMs - move.since) < RESERVE_MS ? move : undefined;
}

function isReservedOn(state: ServicesState, member: Reservation, { id }: SchedulerAgent): boolean {
  return entryOn(state, member, id) !== undefined && shortfallOn(state, member, id) === undefined;
}

/** Gives the move to each member that is not at its destination, or already leaving. */
function setMove(context: ServicesContext, group: Group, move: ReservationMove | undefined): void {
  for (const member of group.filter((one) => !one.move?.isLeaving)) {
    const own = member.place.agentId === move?.agentId ? undefined : move;
    recordNetworkState(context, member, { move: own });
  }
}

/** Completes the move of a member that has no task, and whose volumes are detached. */
function arrive(context: ServicesContext, { instanceId }: Reservation): void {
  const { state } = context;
  const member = state.reservations.get(instanceId);
  if (member?.move?.isLeaving !== true || (state.instance(instanceId)?.phase ?? 'waiting') !== 'waiting') return;
  if (volumesOf([member]).some(({ step }) => step !== 'free')) return;
  const { agentId: id, host } = member.move;
  recordArrival(context, member, state.agents.get(id) ?? { id, host, attributes: [], isDraining: false });
}

function describeLimit({ host }: SchedulerAgent): string {
  return `${host} is at its limit of volumes`;
}

function formatTopology(place: Readonly<Record<string, string>>): string {
  return Object.entries(place)
    .map(([key, value]) => `${key}=${value}`)
    .join(',');
}
