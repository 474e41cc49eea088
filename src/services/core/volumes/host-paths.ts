/**
 * Keeps a project's service on the agents where it has written to host paths. Each instance has one such home agent,
 * which `record-homes.ts` stores.
 *
 * Invariant: a task starts elsewhere only if its home cannot take it, and that move is reported. The service does not
 * wait indefinitely, as it would for a volume, because the path may be a network mount.
 */

import { CountedConstraints, constraintFieldsOf } from '../../placement/counted-constraints.js';
import { constraintValuesOf } from '../../placement/field-value.js';
import { agentSuitsProfile, resourceProfileOf } from '../../placement/resource-profile.js';
import type { SchedulerAgent } from '../../placement/scheduler-agent.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { dataHostPathsOf, isResidentApp } from '../../spec/app-traits.js';
import type { Phase } from '../decisions/phases.js';
import type { ReconcileDecision } from '../model/records.js';
import type { AppEntry } from '../state/app-entry.js';
import { hasHostData, placesOf, subtract } from '../state/homes.js';
import { launchKeyOf } from '../state/launch-failures.js';
import { agentBlockingReason } from '../state/reservation-index.js';
import type { ServicesState } from '../state/services-state.js';
import type { ServicesContext } from '../step/context.js';
import { reservationPlacementsOf } from './residents.js';

type Stops = ReconcileDecision['end'];

/** How long a launch waits for a sufficient offer from its home. A full agent sends none, so only a timeout can tell. */
const HOME_WAIT_MS = 60_000;
/** How long a launch waits for room beside its predecessor, before that one is stopped first. */
const OVERLAP_WAIT_MS = 10_000;

/** Returns the ids of the agents on which the configuration's next tasks must start. Empty if they may start anywhere. */
export function listAwaitedHomes(state: ServicesState, appEntry: AppEntry, configId: string): readonly string[] {
  const { app, homes, homeWait, instances } = appEntry;
  const spec = homes && appEntry.appOf(configId)?.spec;
  if (!homes || !spec || spec.allAgents || spec.sharedVolumes || !hasHostData(appEntry, configId)) return [];
  const live = [...instances.values()].filter(({ phase }) => phase !== 'stopping');
  // An instance with volumes of its own returns to those, so only its first placement needs a home.
  const reserved = isResidentApp(spec) ? reservationPlacementsOf(state, appEntry) : undefined;
  if (reserved && live.every(({ id }) => state.reservations.get(id) !== undefined)) return [];
  const placed = reserved ?? placesOf(live.filter((one) => one.configId === configId));
  const total = app.spec.instances;
  const starting = live.filter(
    (one) => one.configId !== configId && (one.phase === 'placed' || one.phase === 'starting'),
  );
  const known = homes.agents.slice(0, total);
  // A task of another configuration that is starting elsewhere is about to make its agent a home.
  const next = subtract(placesOf(starting.filter((one) => hasHostData(appEntry, one.configId))), known);
  const unused = next.length === 0 ? [] : subtract(known, placesOf(live));
  const wanted = [...subtract(known, unused), ...next, ...unused].slice(0, total);
  const counted = new CountedConstraints(spec.constraints, { placed, total, candidates: () => [] });
  const avoided = reserved ? appEntry.avoidedAgents : state.launchFailures.avoidedBy(launchKeyOf(spec.id, configId));
  const isUsable = (id: string) => {
    const agent = state.agents.get(id);
    if (homeWait?.expired.includes(id) || avoided?.has(id) || agent?.isUnreachable) return false;
    // The machine may be restarting.
    if (agent === undefined || agent.isAway) return true;
    const values = constraintValuesOf(agent, constraintFieldsOf(spec.constraints));
    if (agentBlockingReason(agent, state.unixMs) !== undefined || !counted.allow(values)) return false;
    if (!agentSuitsProfile(resourceProfileOf(spec), agent, agent, state.region)) return false;
    counted.add(values);
    return true;
  };
  // A task starts beside its predecessor only if it can neither fill a vacant home nor be an additional instance.
  const vacant = subtract(wanted, reserved ?? placesOf(live));
  const isOverlap = vacant.length === 0 && subtract(placed, wanted).length >= total - wanted.length;
  return [...new Set((isOverlap ? subtract(wanted, placed) : vacant).map(({ agentId }) => agentId))].filter(isUsable);
}

/**
 * Limits the wait for the homes of the configurations that can launch now. The time does not run while a predecessor
 * is stopping, or while the scheduler cannot get offers.
 */
export function limitHomeWait(context: ServicesContext, appEntry: AppEntry, configIds: readonly string[]): void {
  const { app, homes, homeWait, instances } = appEntry;
  const awaited = configIds.flatMap((configId) => listAwaitedHomes(context.state, appEntry, configId));
  const there = [...instances.values()].filter(({ place }) => place && awaited.includes(place.agentId));
  const isStopping = there.some(({ phase }) => phase === 'stopping');
  const hasPredecessor = there.some(({ configId }) => configId !== app.lastConfigChangeAt);
  const mayStopFirst = hasPredecessor && appEntry.stopsFirstFor !== app.lastConfigChangeAt;
  const key = JSON.stringify([configIds, awaited, there.length, isStopping, mayStopFirst]);
  if (configIds.length > 0) context.awaitingAgents.add(app.spec.id);
  if (homeWait?.key === key) return;
  context.timers.cancel(homeWait?.timer);
  const expired = configIds.length === 0 ? [] : (homeWait?.expired ?? []);
  const waitMs = mayStopFirst ? OVERLAP_WAIT_MS : HOME_WAIT_MS;
  const expire = () => {
    const isDue = context.connectedForMs >= waitMs;
    if (isDue && mayStopFirst) appEntry.stopsFirstFor = app.lastConfigChangeAt;
    appEntry.homeWait = { expired: isDue && !mayStopFirst ? [...expired, ...awaited] : expired };
    context.changed.add(app.spec.id);
  };
  const timer = awaited.length === 0 || isStopping ? undefined : context.after(waitMs, expire);
  const hosts = homes?.agents.flatMap(({ agentId, host }) => (awaited.includes(agentId) ? host : []));
  appEntry.homeWait = { key, expired, hosts: [...new Set(hosts)], timer };
}

/** Lets an update stop one instance first, once a home has had no room for a second task. */
export function withRoomAtHome({ stopsFirstFor }: AppEntry, phase: Phase): Phase {
  if (stopsFirstFor !== phase.current || phase.name !== 'moving' || phase.lacksSecret) return phase;
  const minReady = Math.min(phase.minReady, Math.max(0, phase.wanted - 1));
  return { ...phase, minReady, maxRunning: phase.wanted };
}

/** Makes a scale-down stop the instances that were added last, however recently the others have restarted. */
export function keepOldestHomes({ app, homes, instances }: AppEntry, stops: Stops): Stops {
  if (homes === undefined || stops.length === 0 || isResidentApp(app.spec) || dataHostPathsOf(app.spec).length === 0)
    return stops;
  const chosen = new Set(stops.map(({ instance }) => instance.id));
  const staying = [...instances.values()].filter(({ id, phase }) => phase === 'running' && !chosen.has(id));
  const wanted = homes.agents.slice(0, app.spec.instances);
  const added = new Set(subtract(placesOf(staying), wanted));
  return stops.map((stop) => {
    const { configId, place } = stop.instance;
    if (stop.why !== 'surplus' || (place && subtract([place], wanted).length > 0)) return stop;
    const instance = staying.find((one) => one.configId === configId && one.place && added.delete(one.place));
    return instance === undefined ? stop : { ...stop, instance };
  });
}

/** Returns the agent on which the first shared volume of these apps belongs, if one of them has data there. */
export function findHomeOf(state: ServicesState, apps: readonly AppSpec[]): SchedulerAgent | undefined {
  return apps
    .filter((spec) => dataHostPathsOf(spec).length > 0)
    .flatMap(({ id }) => state.restoreRecord.tasksOf(id)[0] ?? state.hostPathHomesOf(id)?.agents[0] ?? [])
    .map(({ agentId }) => state.agents.get(agentId))
    .find(Boolean);
}
