/** Builds the input of a placement pass from the instances that are waiting for offers. */

import { assertPresent } from '../../../base/assert.js';
import type { TaskPriority } from '../../../wire/gen/mesoctl-claims.js';
import { preemptionDelayMs } from '../../diagnosis/failure-streak.js';
import { hasCountedConstraints } from '../../placement/counted-constraints.js';
import type { PlacementDemand, WaitingTask } from '../../placement/placement.js';
import type { QueueRank } from '../../placement/queue-order.js';
import { pinnedProfileOf, resourceProfileOf } from '../../placement/resource-profile.js';
import { findDelegableCheck } from '../../placement/task/check-targets.js';
import { formatInstanceId } from '../../records/instance-id.js';
import { type Instance, type InstancePlacement, isQueued, taskIdOf } from '../../records/instances.js';
import type { Reservation } from '../../records/reservations.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { isResidentApp, persistentVolumesOf } from '../../spec/app-traits.js';
import { volumeClassOf } from '../../spec/network-volumes.js';
import { priorityOf } from '../../spec/priority.js';
import { withDefaultSpread } from '../decisions/default-spread.js';
import { requestedSecretVersions } from '../model/pinned-versions.js';
import type { ClaimCandidate } from '../protocol/job-hooks.js';
import { isHeldByRestore } from '../restore/restored-projects.js';
import type { AppEntry } from '../state/app-entry.js';
import { type InstanceStatus, type InstancesByStatus, PLACED_STATUSES } from '../state/instance-index.js';
import { launchKeyOf } from '../state/launch-failures.js';
import { memberIndexOf } from '../state/member-indexes.js';
import { findUnservedClass } from '../state/network-groups.js';
import { isInventoryConfirmed } from '../state/reservation-inventory.js';
import type { ServicesState } from '../state/services-state.js';
import { listAwaitedHomes } from '../volumes/host-paths.js';
import { reservationPlacementsOf } from '../volumes/residents.js';
import type { OfferDemand } from './role-demand.js';

const DEPARTING: readonly InstanceStatus[] = ['leaving', 'stopping'];

export interface DemandOptions {
  readonly state: ServicesState;
  /** Maximum number of waiting instances to include per configuration. */
  readonly limit: number;
  /** The agents for which an `instances: all` app lists its tasks. */
  readonly agentIds: Iterable<string>;
}

/**
 * Returns the account that deployed a configuration. Falls back to an earlier deployer, then to the oldest known
 * author, because secret updates have no author and old versions expire.
 */
function authorOf(state: ServicesState, appId: string, configId: string): string | undefined {
  const authored = state.versionsOf(appId).filter(({ by }) => by?.principal !== undefined);
  const deployed = authored.find(
    ({ lastConfigChangeAt, version }) => version === lastConfigChangeAt && version <= configId,
  );
  return (deployed ?? authored.at(-1))?.by?.principal;
}

export function buildAppPlacementDemands(
  appEntry: AppEntry,
  { state, limit, agentIds }: DemandOptions,
): readonly PlacementDemand[] {
  const { monotonicMs } = state;
  const demands = wantedOf(state, appEntry, monotonicMs).map((wanted): PlacementDemand => {
    const { configId, homeIds, imageDigests, secretVersions, spec } = wanted;
    const byStatus = appEntry.instanceIndex.of(configId);
    const isPinned = appEntry.slots !== undefined;
    const resident = isResidentApp(spec) ? residentDemandOf(state, appEntry, spec, byStatus.waiting) : undefined;
    const isCounted = !isPinned && hasCountedConstraints(spec.constraints);
    return {
      id: spec.id,
      spec,
      configId,
      imageDigests,
      secretVersions,
      traits: {
        priority: priorityOf(appEntry.app.spec),
        claimKey: claimKeyOf(spec, configId),
        isLongRunning: true,
        account: authorOf(state, spec.id, configId),
      },
      waiting: isPinned ? [] : waitingOf(byStatus.waiting, limit),
      pinned: isPinned ? pinnedTasksOf(appEntry, configId, agentIds, monotonicMs) : undefined,
      placed: [],
      countsOf: (field) => appEntry.instanceIndex.countsOf(configId, field),
      placedCount: isPinned ? 0 : countOf(byStatus, PLACED_STATUSES),
      departing: isCounted ? placementsOf(byStatus, DEPARTING) : [],
      avoidedAgents: state.launchFailures.avoidedBy(launchKeyOf(spec.id, configId)),
      launching: byStatus.starting.size,
      delegatesCheck:
        state.probed.isBusy && !appEntry.hasFailedDelegatedCheck && findDelegableCheck(spec) !== undefined,
      enforcesRole: state.groups.get(`/${spec.id.split('/')[1]}`)?.enforceRole === true,
      ...resident,
      ...(homeIds.length > 0 &&
        homeDemandOf(homeIds, resident?.waiting ?? waitingOf(byStatus.waiting, homeIds.length))),
    };
  });
  return isResidentApp(appEntry.app.spec) ? withOneVolumeCreator(demands) : demands;
}

export function rankOfApp({ app, homes, instanceIndex, slots }: AppEntry): QueueRank & { readonly isBound: boolean } {
  const byStatus = instanceIndex.of(app.lastConfigChangeAt);
  const first = byStatus.waiting.values().next().value;
  return {
    id: app.spec.id,
    priority: priorityOf(app.spec),
    // Without a waiting instance of the current configuration, the app replaces one of an older configuration.
    isReplacement: first === undefined || first.isReplacement === true,
    live: countOf(byStatus, PLACED_STATUSES),
    since: first?.phaseSince ?? 0,
    isBound: slots !== undefined || homes !== undefined,
  };
}

function claimKeyOf({ id }: AppSpec, configId: string): string {
  return `${id} ${configId}`;
}

/** Returns the waiting configurations in the order of placement. An instance with a reservation needs no claim. */
export function listAppClaimCandidates(
  state: ServicesState,
  appIds: Iterable<string>,
  monotonicMs: number,
): readonly (ClaimCandidate & QueueRank)[] {
  return [...appIds].flatMap((id) => {
    const appEntry = state.appEntry(id);
    if (appEntry === undefined) return [];
    return wantedOf(state, appEntry, monotonicMs).flatMap((wanted) => claimCandidateOf(state, appEntry, wanted) ?? []);
  });
}

const roleIfPrioritized = ({ priority, role }: AppSpec) => (priority === undefined ? [] : [role]);

/** Returns the priorities of the role's apps that set one, and of the claimant, which must never preempt itself. */
export function listAppTaskPriorities({ apps }: ServicesState, claimant: ClaimCandidate): readonly TaskPriority[] {
  return [...new Set(apps.listBy(roleIfPrioritized, [claimant.spec.role]).concat(apps.get(claimant.id) ?? []))].map(
    ({ spec }) => ({ task_id_prefix: formatInstanceId(spec.id, ''), priority: priorityOf(spec) }),
  );
}

function claimCandidateOf(state: ServicesState, appEntry: AppEntry, { spec, configId, homeIds }: Wanted) {
  const byStatus = appEntry.instanceIndex.of(configId);
  const isPinned = appEntry.slots !== undefined || homeIds.length > 0;
  const buildDemand = () => {
    const agentIds = isPinned ? [...byStatus.waiting.values()].flatMap(({ pinnedAgentId }) => pinnedAgentId ?? []) : [];
    const options = { state, limit: 1, agentIds };
    const demand = buildAppPlacementDemands(appEntry, options).find((one) => one.configId === configId);
    return assertPresent(demand, 'a waiting configuration must have a demand');
  };
  const demand = isPinned || isResidentApp(spec) ? buildDemand() : undefined;
  const claiming = demand && [...demand.waiting, ...(demand.pinned?.values() ?? [])];
  const [first] = claiming ?? waitingOf(byStatus.waiting, 1);
  if (first === undefined) return undefined;
  const { isReplacement, since } = first;
  const live = countOf(byStatus, PLACED_STATUSES);
  const priority = priorityOf(appEntry.app.spec);
  return {
    id: spec.id,
    key: claimKeyOf(spec, configId),
    spec,
    profile: isPinned ? pinnedProfileOf(spec) : resourceProfileOf(spec),
    priority,
    since,
    isApp: true,
    mustNotPreempt:
      Math.abs(state.unixMs - since) < preemptionDelayMs(byStatus.waiting.get(first.instanceId)?.failures),
    isReplacement,
    live,
    countWaiting: () => claiming?.length ?? appEntry.countWaiting(configId),
    buildDemand,
  };
}

/** Returns the waiting tasks of an `instances: all` app for these agents, by agent id. */
function pinnedTasksOf(
  appEntry: AppEntry,
  configId: string,
  agentIds: Iterable<string>,
  monotonicMs: number,
): ReadonlyMap<string, WaitingTask> {
  const tasks = new Map<string, WaitingTask>();
  for (const agentId of agentIds) {
    const [instance, other] = appEntry.slots?.instancesOn(agentId) ?? [];
    if (instance === undefined || !isQueued(instance) || instance.configId !== configId || other !== undefined)
      continue;
    if (appEntry.backoffLeftMsOf(instance, monotonicMs) === 0) tasks.set(agentId, waitingTaskOf(instance));
  }
  return tasks;
}

/** Yields the ids of the agents for whose offers an `instances: all` app waits. */
export function* listPinnedAgents(appEntry: AppEntry, configId: string, monotonicMs: number): Iterable<string> {
  for (const instance of appEntry.instanceIndex.of(configId).waiting.values())
    if (instance.pinnedAgentId !== undefined && appEntry.backoffLeftMsOf(instance, monotonicMs) === 0)
      yield instance.pinnedAgentId;
}

/** Pins one waiting task to each home agent. The other tasks follow once those are placed. */
function homeDemandOf(homeIds: readonly string[], tasks: readonly WaitingTask[]): Partial<PlacementDemand> {
  return { waiting: [], pinned: new Map(tasks.slice(0, homeIds.length).map((task, i) => [homeIds[i] ?? '', task])) };
}

/**
 * Lets only the newest configuration create volumes. Demands in one pass do not see each other's placements, and a
 * volume that violates a constraint cannot be moved.
 */
function withOneVolumeCreator(demands: readonly PlacementDemand[]): readonly PlacementDemand[] {
  const configIds = demands
    .filter(({ pinned, waiting }) => waiting.length > 0 || pinned?.size)
    .map(({ configId }) => configId);
  const newest = configIds.sort().at(-1);
  return demands.map((demand) => (demand.configId === newest ? demand : { ...demand, waiting: [], pinned: undefined }));
}

/**
 * Returns the demand fields of an app with persistent volumes. All waiting instances are included, so those bound to a
 * disconnected agent do not block the rest.
 */
function residentDemandOf(
  state: ServicesState,
  appEntry: AppEntry,
  spec: AppSpec,
  instances: ReadonlyMap<string, Instance>,
): Partial<PlacementDemand> {
  const { hasMembers, volumeClasses } = spec;
  const tasks = waitingOf(instances, instances.size).flatMap((task) => {
    if (!hasMembers) return task;
    const memberIndex = memberIndexOf(state, task.instanceId);
    return memberIndex === undefined ? [] : { ...task, memberIndex };
  });
  const added = tasks.filter(({ instanceId }) => state.reservations.get(instanceId) === undefined);
  return {
    waiting: added.length > 0 && state.orphanedCopyOf(appEntry.app.spec) ? [] : added,
    returning: tasks.flatMap((task) => {
      const reservation = state.reservations.get(task.instanceId);
      if (reservation === undefined || !state.mayLaunchOn(reservation)) return [];
      return awaitsAddedVolume(state, spec, reservation) ? [] : [{ ...task, home: reservation.place }];
    }),
    placed: reservationPlacementsOf(state, appEntry),
    countsOf: undefined,
    placedCount: undefined,
    departing: [],
    avoidedAgents:
      volumeClasses === undefined || added.length === 0
        ? appEntry.avoidedAgents
        : new Set([...appEntry.avoidedAgents, ...listAgentsWithoutPlugins(state, Object.values(volumeClasses))]),
  };
}

function listAgentsWithoutPlugins(state: ServicesState, classNames: readonly string[]): readonly string[] {
  return [...state.agents.values()].flatMap((agent) => (findUnservedClass(state, agent, classNames) ? agent.id : []));
}

export function buildAppOfferDemand(state: ServicesState, appEntry: AppEntry, monotonicMs: number): OfferDemand {
  const wanted = wantedOf(state, appEntry, monotonicMs);
  const roles = [...new Set(wanted.map(({ spec }) => spec.role))];
  const key = [appEntry.waits, ...wanted.map((one) => keyOf(appEntry, one, monotonicMs))].join(' ');
  return { roles, key, tasks: wanted.reduce((sum, { configId }) => sum + appEntry.countWaiting(configId), 0) };
}

/**
 * Returns the demand key; a changed key triggers a request for new offers. With counted constraints it changes when a
 * task starts stopping or terminates, because a declined agent may then be eligible.
 */
function keyOf(
  { instanceIndex, launchBackoff, slots }: AppEntry,
  { spec, configId, homeIds }: Wanted,
  monotonicMs: number,
): string {
  // The offers for an instance in backoff were declined while other agents kept the demand alive.
  if (slots !== undefined) return `${configId}/${launchBackoff.leftMs(configId, monotonicMs) > 0}`;
  if (homeIds.length === 0 && !hasCountedConstraints(spec.constraints)) return configId;
  const byStatus = instanceIndex.of(configId);
  return [configId, spec.instances, countOf(byStatus, PLACED_STATUSES), countOf(byStatus, DEPARTING), ...homeIds].join(
    '/',
  );
}

interface Wanted {
  readonly configId: string;
  readonly spec: AppSpec;
  readonly secretVersions: PlacementDemand['secretVersions'];
  readonly imageDigests: PlacementDemand['imageDigests'];
  /** The agents to which the next tasks must return, because their host paths have the app's data. */
  readonly homeIds: readonly string[];
}

export function listLaunchableConfigIds(state: ServicesState, appEntry: AppEntry): readonly string[] {
  return wantedOf(state, appEntry, state.monotonicMs).map(({ configId }) => configId);
}

/** Returns the configurations that have waiting instances and all their secrets, and are neither held nor in backoff. */
function wantedOf(state: ServicesState, appEntry: AppEntry, monotonicMs: number): readonly Wanted[] {
  const { secrets } = state;
  const wanted: Wanted[] = [];
  for (const configId of appEntry.instanceIndex.configIds()) {
    if (!hasLaunchableInstance(appEntry, configId, monotonicMs)) continue;
    const app = appEntry.appOf(configId);
    if (app !== undefined && secrets.findUnavailable(app.spec) === undefined && !isHeldByRestore(state, app))
      wanted.push({
        configId,
        spec: withDefaultSpread(state, app.spec),
        secretVersions: requestedSecretVersions(secrets, app),
        imageDigests: app.imageDigests,
        homeIds: listAwaitedHomes(state, appEntry, configId),
      });
  }
  return wanted;
}

function hasLaunchableInstance(appEntry: AppEntry, configId: string, monotonicMs: number): boolean {
  for (const instance of appEntry.instanceIndex.of(configId).waiting.values()) {
    if (appEntry.backoffLeftMsOf(instance, monotonicMs) === 0) return true;
    // Without slots, all instances of a configuration share one backoff.
    if (appEntry.slots === undefined) break;
  }
  return false;
}

function waitingTaskOf(instance: Instance): WaitingTask {
  const { id: instanceId, isReplacement = false, phaseSince: since } = instance;
  return { taskId: taskIdOf(instance), instanceId, since, isReplacement };
}

function waitingOf(instances: ReadonlyMap<string, Instance>, limit: number): readonly WaitingTask[] {
  const waiting: WaitingTask[] = [];
  for (const instance of instances.values()) {
    if (waiting.length === limit) break;
    waiting.push(waitingTaskOf(instance));
  }
  return waiting;
}

function countOf(byStatus: InstancesByStatus, group: readonly InstanceStatus[]): number {
  return group.reduce((sum, status) => sum + byStatus[status].size, 0);
}

function placementsOf(byStatus: InstancesByStatus, group: readonly InstanceStatus[]): readonly InstancePlacement[] {
  const placements: InstancePlacement[] = [];
  for (const status of group)
    for (const { place } of byStatus[status].values()) if (place !== undefined) placements.push(place);
  return placements;
}

/**
 * Whether the agent has yet to confirm a volume that an update adds. The master offers it as soon as it accepts the CREATE.
 * A launch would record it as used, and if the CREATE then failed, it would count as lost and never be created again.
 */
function awaitsAddedVolume({ agents, inventory }: ServicesState, spec: AppSpec, reservation: Reservation): boolean {
  const { agentId, volumes: used } = reservation.place;
  const entry = inventory.of(reservation);
  if (used === undefined || entry === undefined) return false;
  const isConfirmed = (path: string) =>
    used.some(({ containerPath }) => containerPath === path) ||
    (entry.contents.volumes.has(path) && isInventoryConfirmed(agents.get(agentId)));
  return persistentVolumesOf(spec).some(
    ({ containerPath }) => volumeClassOf(spec, containerPath) === undefined && !isConfirmed(containerPath),
  );
}
