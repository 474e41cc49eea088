/**
 * Moves instances off agents before maintenance. Ten minutes before the window, placement on the agent stops and its
 * instances are replaced; each is killed once its replacement is ready. Any that remain are stopped in time for a
 * graceful shutdown.
 *
 * A window that had already begun when the scheduler learned of it forces no stop, because such entries often outlive
 * the maintenance.
 *
 * An evacuation moves the instances of a deactivated agent in the same way, on request. It forces no stop, because the
 * drain that follows does. Reactivating the agent cancels it. Members cannot move, so the evacuation stops them, if
 * their apps can spare them.
 */

import { findMissingForPrivatePorts, lacksFeature, listFeatures } from '../../../wire/agent-features.js';
import type { EvacuationAction } from '../../api/reports.js';
import { isSameForPlacement } from '../../placement/agent-groups.js';
import { featuresForLaunch } from '../../placement/open-offer.js';
import type { SchedulerAgent } from '../../placement/scheduler-agent.js';
import type { Instance } from '../../records/instances.js';
import { effectiveKillGraceSeconds } from '../../spec/app-traits.js';
import { RECONNECT_GRACE_MS } from '../decisions/absent-agents.js';
import { appsOnAgent, findStayReason } from '../decisions/evacuation-plan.js';
import { findMissingMember, isStoppable } from '../decisions/missing-member.js';
import { recordInstanceEvent } from '../events/record-events.js';
import { drainMsOf, endIngressWait, put, stopInstance } from '../instances/instances.js';
import { MAINTENANCE_LEAD_MS } from '../model/records.js';
import type { AppChangeResult } from '../protocol/protocol.js';
import type { AppEntry } from '../state/app-entry.js';
import type { KnownAgent } from '../state/services-state.js';
import type { ServicesContext } from '../step/context.js';
import { followAgents } from './follow-agents.js';

/** The agents' default kill grace period, assumed if the app sets none. */
const DEFAULT_GRACE_SECONDS = 5;
const SPARE_MS = 10_000;
/** Number of instances scanned per step. */
const INSTANCES_PER_STEP = 1_000;

export function applyAgentUpdates(
  context: ServicesContext,
  event: { readonly changed: readonly SchedulerAgent[]; readonly gone: readonly string[]; readonly isWhole: boolean },
): void {
  const { agents, awaySince } = context.state;
  const known = event.isWhole ? new Map(agents) : agents;
  const countBefore = agents.size;
  if (event.isWhole) agents.clear();
  for (const agent of event.changed) {
    const before = known.get(agent.id);
    setAgent(context, before, agent);
    if (before?.unavailableAt !== agent.unavailableAt) scheduleDrain(context, agent);
    if (isActive(agent)) cancelEvacuation(context, agent.id);
    if (mayHaveBecomeUsable(before, agent)) context.offerManager.reconsiderOffers();
    else if (hasGainedFeature(before, agent)) context.offerManager.reconsiderOffersForCapabilities();
  }
  for (const id of event.gone) {
    agents.delete(id);
    awaySince.delete(id);
    context.evacuatingAgents.delete(id);
  }
  if (event.isWhole) for (const id of awaySince.keys()) if (!agents.has(id)) awaySince.delete(id);
  if (agents.size !== countBefore) context.invalidateCapacity();
  context.state.hasAgentList ||= event.isWhole;
  for (const appId of context.awaitingAgents) context.changed.add(appId);
  context.awaitingAgents.clear();
  if (context.state.slotsByApp.size === 0) return;
  const gone = event.isWhole ? [...known.keys()].filter((id) => !agents.has(id)) : event.gone;
  followAgents(context, [...event.changed.map(({ id }) => id), ...gone]);
}

/** Records an agent. After an election every agent is away, which makes it suspect only once it is late to return. */
function setAgent(context: ServicesContext, before: KnownAgent | undefined, agent: SchedulerAgent): void {
  const { agents, awaySince, backendChanges } = context.state;
  const { features, id, ip, isAway, isRecovered, silentSince } = agent;
  const wasSuspect = before?.isSuspect === true;
  const isSuspect = isAway === true && (isRecovered !== true || wasSuspect);
  const excludedScopes = findMissingForPrivatePorts(features) ? context.state.scopes.privateClaims : undefined;
  const isTeamRole = features?.['cgroups/mem'] === false ? context.state.isTeamRole : undefined;
  const launchFault = context.state.launchFailures.faultOf(id);
  // With `{...agent, more}`, V8 gives nearly every agent its own hidden class, which slows every scan of the agents.
  const known = Object.assign({}, agent, { excludedScopes, isSuspect, isTeamRole, launchFault });
  agents.set(id, known);
  if (agent.machineName !== undefined) context.state.machineNames.add(agent.machineName);
  if (before === undefined || !isSameForPlacement(before, known)) context.invalidateCapacity();
  const isOutOfContact = isAway === true || silentSince !== undefined;
  if (awaySince.has(id) !== isOutOfContact) context.state.awayRevision++;
  if (isOutOfContact) awaySince.set(id, awaySince.get(id) ?? silentSince ?? context.now.unixMs);
  else awaySince.delete(id);
  if (isSuspect !== wasSuspect || ip !== before?.ip) backendChanges.agentChanged(id);
  if (isAway !== true || isSuspect) return;
  context.after(RECONNECT_GRACE_MS, () => {
    if (agents.get(id) !== known) return;
    agents.set(id, { ...known, isSuspect: true });
    backendChanges.agentChanged(id);
  });
}

/**
 * Whether an agent update may make previously declined offers usable. An offer can arrive before the update and be
 * declined on stale information.
 */
function mayHaveBecomeUsable(before: SchedulerAgent | undefined, after: SchedulerAgent): boolean {
  if (after.machineName !== undefined && after.machineName !== before?.machineName) return true;
  if (after.features?.docker === true && before?.features?.docker !== true) return true;
  if (featuresForLaunch(before)?.['docker-semantics'] === false && after.features?.['docker-semantics']) return true;
  if (before?.isDraining === true && !after.isDraining) return true;
  return before?.unavailableAt !== undefined && before.unavailableAt !== after.unavailableAt;
}

function hasGainedFeature(before: SchedulerAgent | undefined, after: SchedulerAgent): boolean {
  if (before?.features === after.features) return false;
  const [old, now] = [featuresForLaunch(before), featuresForLaunch(after)];
  return [...listFeatures(old ?? {}, false), ...listFeatures(now ?? {}, true)].some(
    (name) => lacksFeature(old, name) && !lacksFeature(now, name),
  );
}

/** Schedules the drain of an agent whose next maintenance window has changed. */
function scheduleDrain(context: ServicesContext, { id, unavailableAt }: SchedulerAgent): void {
  const leftMs = unavailableAt === undefined ? 0 : unavailableAt - MAINTENANCE_LEAD_MS - context.now.unixMs;
  if (leftMs <= 0) markAll(context, id);
  else
    context.after(leftMs, () => {
      if (context.state.agents.get(id)?.unavailableAt === unavailableAt) markAll(context, id);
    });
}

/** Starts a scan that marks the agent's instances. One scan covers all agents that change in the meantime. */
function markAll(context: ServicesContext, agentId: string): void {
  context.leavingAgents.add(agentId);
  context.volumes.storage.invalidate();
  followAgents(context, [agentId]);
  context.incrementalWork.begin('leaving', mark(context));
}

function* mark(context: ServicesContext): Generator<void, void> {
  const { state, leavingAgents } = context;
  const agentIds = new Set(leavingAgents);
  let seen = 0;
  for (const appId of state.apps.keys()) {
    const appEntry = state.appEntry(appId);
    for (const instance of appEntry?.instances.values() ?? []) {
      if (appEntry !== undefined && agentIds.has(instance.place?.agentId ?? ''))
        markForMaintenance(context, appEntry, instance);
      if (++seen % INSTANCES_PER_STEP === 0) yield;
    }
  }
  for (const id of agentIds) leavingAgents.delete(id);
}

/**
 * Updates an instance's `leavingAt` and schedules its forced stop. Also covers instances placed before the maintenance
 * was known.
 */
export function markForMaintenance(context: ServicesContext, appEntry: AppEntry, instance: Instance): void {
  const { now, state } = context;
  const at = state.agents.get(instance.place?.agentId ?? '')?.unavailableAt;
  const leavingAt = at !== undefined && at - MAINTENANCE_LEAD_MS <= now.unixMs ? at : undefined;
  if (instance.leavingAt === leavingAt) return;
  put(context, appEntry, { ...instance, leavingAt });
  if (leavingAt === undefined || leavingAt <= now.unixMs) return;
  appEntry.losses++;
  const graceSeconds =
    effectiveKillGraceSeconds((appEntry.appOf(instance.configId) ?? appEntry.app).spec) ?? DEFAULT_GRACE_SECONDS;
  const drainMs = appEntry.app.spec.routes === undefined ? 0 : drainMsOf(appEntry);
  context.after(leavingAt - drainMs - graceSeconds * 1000 - SPARE_MS - now.unixMs, () => {
    const current = appEntry.instances.get(instance.id);
    if (current?.incarnation !== instance.incarnation || current.leavingAt !== leavingAt) return;
    recordInstanceEvent(context, current, 'stopped', 'its agent enters maintenance');
    stopInstance(context, appEntry, { ...current, isRetired: true }, 'forced');
  });
}

/** The state of a disconnected agent does not show whether it is deactivated. */
function isActive({ isAway, isDraining }: SchedulerAgent): boolean {
  return !isDraining && isAway !== true;
}

export function evacuateAgent(context: ServicesContext, agentId: string, action: EvacuationAction): AppChangeResult {
  const { state } = context;
  const agent = state.agents.get(agentId);
  if (agent === undefined || isActive(agent))
    return { type: 'refused', status: 409, message: `cannot evacuate ${agentId}: it is not a deactivated agent` };
  context.evacuatingAgents.add(agentId);
  context.volumes.storage.invalidate();
  if (action === 'move') stopMembers(context, agentId);
  const all = [...appsOnAgent(state, agentId)];
  // A drain waits for these instances before it withdraws. If any remain at that point, its deadline has expired.
  const isAwaited = (one: Instance) => (one.isEvacuating && isStoppable(one)) || one.awaitedIngresses !== undefined;
  const isOverdue = all.some(({ instances }) => instances.some(isAwaited));
  for (const found of all) {
    const appEntry = state.appEntry(found.app.spec.id);
    if (appEntry === undefined || found.app.spec.hasMembers === true) continue;
    if (action === 'withdraw') withdraw(context, appEntry, found.instances, agentId, isOverdue);
    else if (findStayReason(state, found, agentId, state.unixMs) === undefined)
      for (const instance of found.instances) setEvacuating(context, appEntry, instance, true);
  }
  return { type: 'done' };
}

/**
 * Stops all members on the agent, or none. Otherwise two drains could each stop a member of a different app, and block
 * each other. The instances are queued again, and wait for their agent.
 */
function stopMembers(context: ServicesContext, agentId: string): void {
  const { now, state } = context;
  const apps = [...state.apps.values()].filter(({ spec }) => spec.hasMembers === true);
  const movesWithVolumes = ({ id }: Instance) => state.moveStatuses.get(id)?.isMovable === true;
  const found = appsOnAgent(state, agentId, apps).map(({ app, instances }) => ({
    app,
    members: instances.filter((one) => isStoppable(one) && !movesWithVolumes(one)),
  }));
  if (found.some(({ app, members }) => findMissingMember(state, app, members, now.unixMs) !== undefined)) return;
  for (const { app, members } of found) {
    const appEntry = state.appEntry(app.spec.id);
    if (appEntry === undefined) continue;
    for (const member of members) {
      recordInstanceEvent(context, member, 'stopped', 'its agent is being drained');
      stopInstance(context, appEntry, member, 'graceful');
    }
  }
}

function cancelEvacuation(context: ServicesContext, agentId: string): void {
  if (!context.evacuatingAgents.delete(agentId)) return;
  for (const { app, instances } of appsOnAgent(context.state, agentId)) {
    const appEntry = context.state.appEntry(app.spec.id);
    if (appEntry !== undefined) for (const instance of instances) setEvacuating(context, appEntry, instance, undefined);
  }
}

function setEvacuating(
  context: ServicesContext,
  appEntry: AppEntry,
  before: Instance,
  isEvacuating: true | undefined,
): void {
  if (before.isEvacuating === isEvacuating) return;
  context.outbox.put({ kind: 'instance', instance: put(context, appEntry, { ...before, isEvacuating }) });
  if (isEvacuating && before.phase !== 'stopping') appEntry.losses++;
}

/** Stops the instances after their app's drain time. A drain would kill them while load balancers still use them. */
function withdraw(
  context: ServicesContext,
  appEntry: AppEntry,
  instances: readonly Instance[],
  agentId: string,
  isOverdue: boolean,
): void {
  const { allAgents, healthChecks, routes } = appEntry.app.spec;
  for (const instance of instances)
    if (isOverdue && instance.awaitedIngresses) endIngressWait(context, appEntry, instance);
  const hasPeer = [...appEntry.instances.values()].some(({ isReady, place }) => isReady && place?.agentId !== agentId);
  // Load balancers need health checks or routes. Without them, an `instances: all` app serves its own agent, up to the drain.
  const isBalanced =
    routes !== undefined || (drainMsOf(appEntry) > 0 && (allAgents !== true || healthChecks.length > 0));
  if (!hasPeer || !isBalanced) return;
  const mode = isOverdue && routes !== undefined ? 'forced' : 'graceful';
  for (const instance of instances.filter(({ isReady }) => isReady)) {
    recordInstanceEvent(context, instance, 'stopped', 'its agent is being drained');
    stopInstance(context, appEntry, { ...instance, isRetired: instance.isEvacuating }, mode);
  }
}
