/**
 * Keeps a project's service on the agents where it has written to host paths. Each instance has one such home agent.
 *
 * Invariant: a task starts elsewhere only if its home cannot take it, and that move is reported. The service does not
 * wait indefinitely, as it would for a volume, because the path may be a network mount.
 */

import { groupBy } from '../../../base/group-by.js';
import { CountedConstraints, constraintFieldsOf } from '../../placement/counted-constraints.js';
import { constraintValuesOf } from '../../placement/field-value.js';
import { hostConstraintsOf, valueMeetsConstraint } from '../../placement/fixed-constraints.js';
import { agentSuitsProfile, resourceProfileOf } from '../../placement/resource-profile.js';
import type { SchedulerAgent } from '../../placement/scheduler-agent.js';
import { isReleaseActive } from '../../records/projects.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { dataHostPathsOf, isResidentApp } from '../../spec/app-traits.js';
import { projectNameOf } from '../../spec/project-spec.js';
import { shareHostPath } from '../../spec/succession.js';
import type { Phase } from '../decisions/phases.js';
import type { ReconcileDecision } from '../model/records.js';
import { findService } from '../model/releases.js';
import { dropForgottenTasks } from '../restore/forgotten-tasks.js';
import { addSightings, wasSeenLater } from '../restore/restored-homes.js';
import { followsRestore, isHeldByRestore } from '../restore/restored-projects.js';
import type { AppEntry } from '../state/app-entry.js';
import { type Home, hasHostData, locate, placesOf, subtract } from '../state/homes.js';
import { launchKeyOf } from '../state/launch-failures.js';
import { findOwningProject, findProject } from '../state/projects.js';
import { agentBlockingReason } from '../state/reservation-index.js';
import type { ServicesState } from '../state/services-state.js';
import type { ServicesContext } from '../step/context.js';
import { reservationPlacementsOf } from './residents.js';

type Stops = ReconcileDecision['end'];

/** How long a launch waits for a sufficient offer from its home. A full agent sends none, so only a timeout can tell. */
const HOME_WAIT_MS = 60_000;
/** How long a launch waits for room beside its predecessor, before that one is stopped first. */
const OVERLAP_WAIT_MS = 10_000;

/** Updates the app's homes from its running tasks, and records a move. Call it before reconciling the app. */
export function recordHomes(context: ServicesContext, appEntry: AppEntry): void {
  const { now, state } = context;
  const { isDeleting, lastConfigChangeAt, spec } = appEntry.app;
  const release = latestReleaseOf(context, spec);
  if (release?.steps[spec.id] === undefined || isDeleting || spec.allAgents) return;
  if (dataHostPathsOf(spec).length === 0 && appEntry.homes === undefined) {
    if (state.restoreRecord.precedes(Date.parse(lastConfigChangeAt))) dropForgottenTasks(context, spec.id);
    return;
  }
  const known = (appEntry.homes?.agents ?? inheritedHomesOf(state, appEntry)).map((home) => locate(state, home));
  const writers = [...appEntry.instances.values()].filter(({ configId }) => hasHostData(appEntry, configId));
  const running = writers.filter(({ phase }) => phase === 'running');
  for (const same of groupBy(running, ({ configId }) => configId).values())
    known.push(...subtract(placesOf(same), known).map(({ agentId, host }) => ({ agentId, host })));
  const { found, homes } = addSightings(state, spec.id, known, running);
  const agents = [...homes];

  // A release ends the hold after a snapshot restore before it has updated the app.
  const next =
    isReleaseActive(release) && followsRestore(release) ? findService(release.plan.spec, spec.id) : undefined;
  const choice = hostConstraintsOf(next?.kind === 'app' ? next.spec : spec);
  // Only a choice of hosts names other data. Another constraint may exclude the home by accident.
  const isAllowed = ({ host }: Home) => choice.every((one) => valueMeetsConstraint(one, host));
  let move = appEntry.homes?.move;
  // The operator's next change of the service acknowledges the move. The rollback of the same release does not.
  if (move && Math.min(release.plan.createdAt, Date.parse(lastConfigChangeAt)) > move.at) move = undefined;
  const wanted = agents.slice(0, spec.instances);
  const elsewhere = subtract(placesOf(running), wanted);
  for (const from of subtract(wanted, placesOf(writers))) {
    const { agentId } = elsewhere.shift() ?? {};
    const spares = agents.slice(spec.instances);
    // The instance may have moved after a restored snapshot. While the app is held, its agents can still return.
    const isNewer = (home: Home) =>
      wasSeenLater(home, from) && isAllowed(home) && !isHeldByRestore(state, appEntry.app);
    const to = spares.find((home) => home.agentId === agentId) ?? spares.find(isNewer);
    if (to === undefined) continue;
    agents.splice(agents.indexOf(to), 1);
    agents[agents.indexOf(from)] = to;
    // The service only returns to its newest data if a forgotten task ran there, and its old home is known to have none.
    const old = state.agents.get(from.agentId);
    const wasFound = state.restoreRecord.tasksOf(spec.id).some((task) => task.agentId === to.agentId);
    const isReturn = wasFound && isNewer(to) && old !== undefined && old.isAway !== true;
    if (isAllowed(from) && !isReturn) move = { from: move?.from ?? from.host, to: to.host, at: now.unixMs };
  }
  const restarted = placesOf(running).find(({ launchedAt }) => state.restoreRecord.precedes(launchedAt));
  if (restarted !== undefined) {
    const late = subtract(found, agents.slice(0, spec.instances)).find(isAllowed);
    if (late !== undefined) move ??= { from: late.host, to: restarted.host, at: now.unixMs };
    dropForgottenTasks(context, spec.id);
  }
  if (JSON.stringify({ agents, move }) === JSON.stringify(appEntry.homes)) return;
  appEntry.homes = { agents, move };
  context.outbox.put(appEntry.toStoredRecord());
}

/** A project at release 0 counts only after a snapshot restore, which may have forgotten its adoption. */
function latestReleaseOf({ jobs, state }: ServicesContext, spec: AppSpec) {
  if (
    state.restoreRecord.restoredAt !== undefined &&
    dataHostPathsOf(spec).length > 0 &&
    findOwningProject(state, spec)
  )
    return findProject(state, jobs, projectNameOf(spec.id) ?? '')?.[0];
  return state.projects.size === 0 ? undefined : state.projects.get(projectNameOf(spec.id) ?? '')?.[0];
}

/** Returns the homes of a deleted service of the project that had one of the app's paths. */
function inheritedHomesOf(state: ServicesState, { app: { spec } }: AppEntry): readonly Home[] {
  const project = projectNameOf(spec.id) ?? '';
  const deleted = [...state.archive.values()]
    .filter(({ id }) => projectNameOf(id) === project)
    .sort((a, b) => Number(b.id === spec.id) - Number(a.id === spec.id) || b.until.localeCompare(a.until))
    .map(({ homes, versions: [app] }) => ({ app, homes }));
  const predecessor = deleted.find(({ app }) => app?.spec.role === spec.role && shareHostPath(app.spec, spec));
  return predecessor?.homes?.agents ?? [];
}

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
