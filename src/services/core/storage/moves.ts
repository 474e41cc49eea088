/** Decides why a group of reservations must leave its agent, where it can go, and whether its tasks can be spared now. Pure. */

import { groupBy } from '../../../base/group-by.js';
import { agentSuitsProfile, resourceProfileOf } from '../../placement/resource-profile.js';
import type { SchedulerAgent } from '../../placement/scheduler-agent.js';
import type { Instance } from '../../records/instances.js';
import { type MoveCause, mayBeMounted, type NetworkVolume } from '../../records/network-volumes.js';
import type { Reservation } from '../../records/reservations.js';
import { writtenDriverVolumesOf } from '../../spec/app-traits.js';
import { findMissingMember, isKnownReady, isStoppable } from '../decisions/missing-member.js';
import { minReadyInstances } from '../decisions/phases.js';
import { declaredSetOf, specsOn, targetSpecOf } from '../state/network-groups.js';
import { agentBlockingReason } from '../state/reservation-index.js';
import { presenceOf } from '../state/reservation-states.js';
import type { ServicesState } from '../state/services-state.js';
import { findVolumesOfRuns } from '../state/volume-users.js';
import type { ServicesContext } from '../step/context.js';
import { findAgentMismatch } from '../volumes/shared-volume-placement.js';
import { findViolatedConstraint } from '../volumes/volume-requests.js';
import { hasSameSettings } from './classes.js';
import type { StorageIndex } from './storage-index.js';

export type Group = readonly Reservation[];

/** A volume that has failed to mount on this many agents stops moving for that reason. */
export const MAX_FAILED_AGENTS = 3;

export function volumesOf(group: Group): readonly NetworkVolume[] {
  return group.flatMap(({ networkVolumes = [] }) => networkVolumes);
}

export function instancesOn(state: ServicesState, group: Group): readonly Instance[] {
  return group.flatMap(({ instanceId }) => state.instance(instanceId) ?? []);
}

/**
 * Whether the group is stranded, and must not leave its agent by itself. A test shows that a detach cuts an agent off only
 * for volumes with the tested settings. The detach also stops a service that may still work, so that must be able to start again.
 */
export function needsOperator(state: ServicesState, group: Group): boolean {
  const mounted = volumesOf(group.filter((one) => state.isStranded(one))).filter(mayBeMounted);
  const failsOver = (volume: NetworkVolume) => {
    const storageClass = state.storageClasses.get(volume.className);
    if (volume.isForeign || state.restoreRecord.isUnverified(volume)) return false;
    return storageClass?.failsOver === true && hasSameSettings(storageClass, volume);
  };
  const waitsForAgent = (member: Reservation) =>
    presenceOf(member) === 'creating' ||
    specsOn(state, member)
      .flatMap(writtenDriverVolumesOf)
      .some(({ protect }) => protect);
  return mounted.length > 0 && (!mounted.every(failsOver) || group.some(waitsForAgent));
}

/** Returns the first reason for which a member cannot stay on its agent. */
export function findMoveCause(context: ServicesContext, index: StorageIndex, group: Group): MoveCause | undefined {
  const isScattered = new Set(group.map(({ place }) => place.agentId)).size > 1;
  const causes = group.map((member) => causeOf(context, index, group, member));
  return causes.find(Boolean) ?? (isScattered ? 'constraints' : undefined);
}

function causeOf(context: ServicesContext, index: StorageIndex, group: Group, member: Reservation) {
  const { evacuatingAgents, now, state } = context;
  const agent = state.agents.get(member.place.agentId);
  if (agent === undefined || agent.isUnreachable === true) return 'agent-lost';
  const obstacle = agentBlockingReason(agent, now.unixMs);
  if (obstacle === 'away' || agent.volumes === undefined) return undefined;
  if (obstacle === 'maintenance') return obstacle;
  // A deactivated agent keeps its tasks, but no task could start there again.
  const instances = instancesOn(state, group);
  const isRunning = instances.length > 0 && instances.every(({ phase }) => phase !== 'waiting');
  if (obstacle === 'draining' && (evacuatingAgents.has(agent.id) || !isRunning)) return 'drain';
  const free = volumesOf([member]).filter(({ step }) => step === 'free');
  const mayAttach = free.every((one) => index.nodeFor(one, agent) && index.hasRoomFor([one], agent));
  if (!mayAttach || !suitsApp(state, member, agent)) return 'constraints';
  if (volumesOf([member]).some(({ failedAgentIds }) => failedAgentIds?.includes(agent.id))) return 'mount-failure';
  return state.resizes.get(member.instanceId)?.missing === undefined ? undefined : 'room';
}

function suitsApp(state: ServicesState, member: Reservation, agent: SchedulerAgent): boolean {
  const spec = targetSpecOf(state, member);
  return spec === undefined || agentSuitsProfile(resourceProfileOf(spec), agent, agent, state.region);
}

/** Whether the agent could hold the group if it had the resources, and were below its limit of volumes. */
export function isDestination(
  { now, state }: ServicesContext,
  index: StorageIndex,
  { cause, group }: { readonly cause: MoveCause; readonly group: Group },
  agent: SchedulerAgent,
): boolean {
  const movers = group.filter(({ place }) => place.agentId !== agent.id);
  if (movers.length === 0 || agentBlockingReason(agent, now.unixMs) !== undefined) return false;
  return movers.every((member) => {
    const spec = targetSpecOf(state, member);
    const set = declaredSetOf(state, member);
    const mayMount = (volume: NetworkVolume) =>
      index.nodeFor(volume, agent) !== undefined &&
      index.mountOn(agent.id, member, volume) === undefined &&
      !(cause === 'mount-failure' && volume.failedAgentIds?.includes(agent.id));
    return (
      volumesOf([member]).every(mayMount) &&
      suitsApp(state, member, agent) &&
      (set === undefined || findAgentMismatch(state, agent, { ...set, apps: [] }) === undefined) &&
      (spec === undefined || findViolatedConstraint(state, spec, agent, member.instanceId) === undefined)
    );
  });
}

/** Whether the group's tasks may stop now: no run uses its volumes, and each app keeps as many instances as in an update. */
export function maySpare({ jobs, now, state }: ServicesContext, group: Group): boolean {
  if (group.some(findVolumesOfRuns(jobs))) return false;
  const byApp = groupBy(instancesOn(state, group).filter(isStoppable), ({ appId }) => appId);
  return [...byApp].every(([appId, leaving]) => {
    const app = state.apps.get(appId);
    if (app === undefined) return true;
    if (app.spec.hasMembers) return findMissingMember(state, app, leaving, now.unixMs) === undefined;
    const others = [...state.instancesOf(appId).values()].filter((one) => !leaving.includes(one));
    const ready = others.filter((one) => isKnownReady(state, one, now.unixMs)).length;
    return !leaving.some(({ isReady }) => isReady) || ready >= Math.min(minReadyInstances(app.spec), others.length);
  });
}
