/** The complete in-memory state of the services core. Other modules read it through `ServicesView`. */

import type { TimerHandle } from '../../../base/timers.js';
import { NO_TEAMS, teamOf } from '../../../security/rules/teams.js';
import { ClusterCapacity } from '../../placement/capacity.js';
import type { MountableVolume, UnusedOffer } from '../../placement/placement.js';
import type { SchedulerAgent } from '../../placement/scheduler-agent.js';
import type { App, AppEvent, HostPathHomes, Rollout } from '../../records/apps.js';
import { lastWriteOf } from '../../records/copies.js';
import { appIdFromInstanceId } from '../../records/instance-id.js';
import type { EndedTask, Instance, LeaderVacancy, RecentAgent, TaskFailure } from '../../records/instances.js';
import { type MoveStatus, mayBeMounted } from '../../records/network-volumes.js';
import type { Project } from '../../records/projects.js';
import type { LaunchQueueStatus } from '../../records/queues.js';
import {
  dataHoldOf,
  type OpenLoss,
  type OrphanedCopy,
  outlivesApp,
  type Reservation,
  type ReservationStatus,
  type ReservedVolume,
  type ResizeStatus,
  type SharedVolumeStatus,
} from '../../records/reservations.js';
import type { StorageClass } from '../../records/storage-classes.js';
import type { UnreachableWriter } from '../../records/unreachable-writers.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { hasPersistentVolumes, persistentVolumesOf } from '../../spec/app-traits.js';
import { isDeepEqual } from '../../spec/configuration.js';
import { memberNameOf } from '../../spec/members.js';
import { RouteOwners } from '../../spec/network/route-owners.js';
import { projectNameOf } from '../../spec/project-spec.js';
import { formatAutoscale } from '../../spec/rules/autoscale-rules.js';
import { splitSharedVolume } from '../../spec/shared-volumes.js';
import { AppTable } from '../model/app-table.js';
import type { ArchiveEntry, Deployment, Group } from '../model/records.js';
import { RunLimitTable } from '../model/run-limits.js';
import { ScopeIndex } from '../model/scope-index.js';
import { SecretCatalog } from '../model/secret-catalog.js';
import { TrafficStore } from '../model/traffic-store.js';
import type {
  BackendWatch,
  FailingAgent,
  LeftBehindVolume,
  OrphanedReservation,
  ServicesView,
  WorkloadLoad,
} from '../model/view.js';
import { RestoreRecord } from '../restore/record/restore-record.js';
import { AgentSlots } from './agent-slots.js';
import { AppEntry, type InstanceListener } from './app-entry.js';
import { BackendChanges } from './backend-changes.js';
import { DeletionLog } from './deletion-log.js';
import { FixedHostPorts } from './fixed-host-ports.js';
import { type IngressBlocker, IngressWaits } from './ingress-waits.js';
import { LaunchFailures, launchKeyOf } from './launch-failures.js';
import { listInterimVolumes, listLeftBehindVolumes, mayBeLeftBehind } from './left-behind.js';
import { findOpenLosses } from './open-losses.js';
import { findOrphans, nameNewestCopy } from './orphans.js';
import { ProbedTasks } from './probed-tasks.js';
import { agentBlockingReason, ReservationIndex } from './reservation-index.js';
import { isInventoryConfirmed, listVolumesOf, ReservationInventory } from './reservation-inventory.js';
import {
  hasUnfinishedImport,
  holdsData,
  isReservationLost,
  isReservationRetained,
  needsUnreserve,
  presenceOf,
} from './reservation-states.js';
import { ServicePorts } from './service-ports.js';
import { findVolumeSet } from './volume-sets.js';
import { findWaitObstacles } from './wait-obstacles.js';

const NO_INSTANCES: ReadonlyMap<string, Instance> = new Map();

/** An app that uses secrets, as of its last reconciliation. */
interface SecretUser {
  readonly names: readonly string[];
  /** True if a secret of the current configuration is unavailable. */
  readonly isWaiting: boolean;
  /** True if one of `names` has changed since. */
  hasNewChange?: boolean;
  /** Fires when the rollout that a secret update is queued behind has stalled. */
  stallTimer?: TimerHandle;
}

export interface KnownAgent extends SchedulerAgent {
  readonly isSuspect?: boolean | undefined;
  launchFault?: SchedulerAgent['launchFault'];
}

export class ServicesState implements ServicesView {
  isLoaded = false;
  framework: { readonly id?: string | undefined; readonly isConnected: boolean } = { isConnected: false };
  readonly apps = new AppTable();
  readonly groups = new Map<string, Group>();
  readonly archive = new Map<string, ArchiveEntry>();
  runLimits = new RunLimitTable();
  archiveStart: string | undefined;
  readonly deletions = new DeletionLog();
  readonly deployments = new Map<string, Deployment>();
  readonly projects = new Map<string, Project>();
  readonly storageClasses = new Map<string, StorageClass>();
  readonly servicePorts = new ServicePorts();
  readonly fixedHostPorts = new FixedHostPorts();
  readonly routeOwners = new RouteOwners(() => this.teams);
  readonly backendChanges = new BackendChanges();
  readonly reservations = new ReservationIndex();
  readonly inventory = new ReservationInventory();
  /** The status of each reservation that is too small for its app, by instance id. */
  readonly resizes = new Map<string, ResizeStatus>();
  /** The reservations that have network volumes or share some, by instance id, as of their last review. */
  moveStatuses: ReadonlyMap<string, MoveStatus> = new Map();
  /** The shared volumes that tasks may mount, by the persistence id of their current copy. */
  mountableVolumes: ReadonlyMap<string, MountableVolume> = new Map();
  /** Why a shared volume could not be created or enlarged with the last offer, by volume name. */
  readonly volumeShortages = new Map<string, string>();
  /** The leader's explanation for each pending volume whose claim exceeds a quota limit. */
  readonly volumeQuotaLimits = new Map<string, string>();
  readonly unreachableWriters = new Map<string, UnreachableWriter>();
  /** The ids of the apps to reconcile when an entry leaves `unreachableWriters`. */
  readonly awaitingWriters = new Set<string>();
  readonly restoreRecord = new RestoreRecord();
  readonly scopes = new ScopeIndex();
  /** Definitions whose names must resolve before they are deployed, by app id. `reserveScopeNames` sets them. */
  readonly reservedNames = new Map<string, AppSpec>();
  readonly probed = new ProbedTasks();
  readonly secrets = new SecretCatalog();
  teams = NO_TEAMS;
  readonly isTeamRole = (role: string): boolean => teamOf(this.teams, role) !== undefined;
  usage: ReadonlyMap<string, WorkloadLoad> = new Map();
  readonly traffic = new TrafficStore();
  isTrafficExpiryScheduled = false;
  ingresses: ServicesView['ingresses'] = { since: 0, connected: [], lost: [] };
  readonly ingressBlockers = new Map<string, IngressBlocker>();
  readonly ingressWaits = new IngressWaits();
  readonly secretUsers = new Map<string, SecretUser>();
  readonly agents = new Map<string, KnownAgent>();
  readonly launchFailures = new LaunchFailures(this.agents);
  /** False until the first snapshot of the agents has arrived. */
  hasAgentList = false;
  /** When each disconnected agent left. Reports consult this for every instance, so it is separate and usually empty. */
  readonly awaySince = new Map<string, number>();
  awayRevision = 0;
  /** The machine names that constraints have been able to select. */
  readonly machineNames = new Set<string>();
  /** The slots of each `instances: all` app. */
  readonly slotsByApp = new Map<string, AgentSlots>();
  /** Fault-domain region of the leading master. */
  region: string | undefined;
  #capacity: ClusterCapacity | undefined;
  /** The framework's principal. */
  principal: string | undefined;
  /** Number of instances that are launching (between ACCEPT and TASK_RUNNING). */
  launching = 0;
  /** Time of the current core step. */
  monotonicMs = 0;
  unixMs = 0;
  readonly #entries = new Map<string, AppEntry>();
  #areRolesNew = false;
  readonly #roles = new Map<string, number>();
  /** Maps an app id to the id of the deployment that locks it. */
  readonly #locks = new Map<string, string>();
  /**
   * Whether this step changed an input of the backup jobs: an app definition, a release or a reservation. A task's exit
   * or relaunch does not set it.
   */
  haveBackupInputsChanged = false;
  readonly backupRefusals = new Map<string, string>();
  backupGaps: ServicesView['backupGaps'] = new Map();
  /** The ids of the apps whose backup jobs change once their last instance is gone. */
  stoppingWithBackup: readonly string[] = [];

  constructor(private readonly onInstanceChange?: InstanceListener) {}

  appEntry(appId: string): AppEntry | undefined {
    return this.#entries.get(appId);
  }

  /** Adds or updates an app. */
  setApp(app: App): AppEntry {
    const { id } = app.spec;
    const before = this.apps.get(id);
    if (before?.spec.role !== app.spec.role) {
      if (before !== undefined) this.countRole(before.spec.role, -1);
      this.countRole(app.spec.role, 1);
    }
    this.haveBackupInputsChanged ||= before?.spec !== app.spec || before?.isDeleting !== app.isDeleting;
    if (before?.spec !== app.spec) this.fixedHostPorts.set(id, [app.spec]);
    this.apps.set(id, app);
    this.routeOwners.set(id, app.isDeleting ? undefined : app.spec);
    this.backendChanges.appChanged(id);
    const known = this.#entries.get(id);
    const appEntry = known ?? new AppEntry(app, this.onInstanceChange);
    if (known === undefined) this.#entries.set(id, appEntry);
    else known.revision++;
    // The key may have ended a hold, so offers that the app has declined may match now.
    if (known !== undefined && !isDeepEqual(before?.spec.volumeProtection, app.spec.volumeProtection)) known.waits++;
    appEntry.app = app;
    if (app.spec.allAgents === true && !app.isDeleting) {
      appEntry.slots ??= new AgentSlots(appEntry.instances.values());
      this.slotsByApp.set(id, appEntry.slots);
    } else if (this.slotsByApp.delete(id)) {
      appEntry.slots = undefined;
      appEntry.agentUpdate = undefined;
    }
    return appEntry;
  }

  removeApp(appId: string): void {
    const app = this.apps.get(appId);
    if (app !== undefined) this.countRole(app.spec.role, -1);
    this.haveBackupInputsChanged = true;
    this.apps.delete(appId);
    this.traffic.deleteApp(appId);
    this.fixedHostPorts.set(appId, []);
    this.backendChanges.appChanged(appId);
    this.#entries.delete(appId);
  }

  /**
   * Stores a project, or deletes it if `project` is undefined. Also registers its fixed host ports, so that dynamic
   * ports avoid them even before its apps exist.
   */
  setProject(name: string, project: Project | undefined): void {
    if (project === undefined) this.projects.delete(name);
    else this.projects.set(name, project);
    const services = Object.values(project?.[0].plan.spec.services ?? {});
    const apps = services.flatMap(({ kind, spec }) => (kind === 'app' ? spec : []));
    this.fixedHostPorts.set(name, apps);
  }

  get areHealthKillsHeld(): boolean {
    return this.probed.isCutOff;
  }

  get isProberCutOff(): boolean {
    return this.probed.isCutOff && !this.probed.isConfinedToOneAgent;
  }

  /** The roles in use by any app, job or reservation. */
  get roles(): Iterable<string> {
    return this.#roles.keys();
  }

  /** Returns whether the set of roles has changed since the previous call. */
  haveRolesChanged(): boolean {
    const have = this.#areRolesNew;
    this.#areRolesNew = false;
    return have;
  }

  addDeployment(deployment: Deployment): void {
    this.deployments.set(deployment.id, deployment);
    for (const app of deployment.affectedApps) this.#locks.set(app, deployment.id);
  }

  removeDeployment({ id, affectedApps }: Deployment): void {
    this.deployments.delete(id);
    for (const app of affectedApps) if (this.#locks.get(app) === id) this.#locks.delete(app);
  }

  lockOf(appId: string): string | undefined {
    return this.#locks.get(appId);
  }

  instance(instanceId: string): Instance | undefined {
    return this.#entries.get(appIdFromInstanceId(instanceId))?.instances.get(instanceId);
  }

  instancesOf(appId: string): ReadonlyMap<string, Instance> {
    return this.#entries.get(appId)?.instances ?? NO_INSTANCES;
  }

  hasReadyInstance(appId: string): boolean {
    const instanceIndex = this.#entries.get(appId)?.instanceIndex;
    return (
      instanceIndex !== undefined &&
      [...instanceIndex.configIds()].some((configId) => instanceIndex.of(configId).ready.size > 0)
    );
  }

  agentCountOf(appId: string): number | undefined {
    return this.slotsByApp.get(appId)?.size;
  }

  rollbackBlockerOf(appId: string): string | undefined {
    return this.appEntry(appId)?.rollbackBlocker;
  }

  updateBlockerOf(appId: string): string | undefined {
    return this.slotsByApp.get(appId)?.blocker;
  }

  awaySinceOf(agentId: string): number | undefined {
    return this.awaySince.size === 0 ? undefined : this.awaySince.get(agentId);
  }

  unreadySinceOf({ appId, id }: Pick<Instance, 'appId' | 'id'>): number | undefined {
    return this.#entries.get(appId)?.unreadySince.get(id);
  }

  leaderVacancyOf(appId: string): LeaderVacancy | undefined {
    const appEntry = this.#entries.get(appId);
    if (appEntry?.leaderlessSince === undefined) return undefined;
    const passing = [...appEntry.leaderProbes].flatMap(([id, { hasPassed }]) => {
      const index = hasPassed ? this.reservations.get(id)?.memberIndex : undefined;
      return index === undefined ? [] : memberNameOf(appEntry.app.spec, index);
    });
    return { since: appEntry.leaderlessSince, passing: passing.sort() };
  }

  isAgentSuspect(agentId: string): boolean {
    return this.agents.get(agentId)?.isSuspect === true;
  }

  watchBackends(): BackendWatch {
    return this.backendChanges.watch(this);
  }

  versionsOf(appId: string): readonly App[] {
    const appEntry = this.#entries.get(appId);
    return appEntry === undefined ? [] : [appEntry.app, ...appEntry.older];
  }

  rolloutOf(appId: string): Rollout | undefined {
    return this.#entries.get(appId)?.rollout;
  }

  uncheckedVersionOf(appId: string): string | undefined {
    return this.#entries.get(appId)?.uncheckedVersion;
  }

  requestFailureOf(appId: string): string | undefined {
    return this.#entries.get(appId)?.requestFailure;
  }

  routeIncidentsOf(appId: string): AppEntry['routeIncidents'] {
    return this.#entries.get(appId)?.routeIncidents;
  }

  lastFailureOf(appId: string): TaskFailure | undefined {
    return this.#entries.get(appId)?.lastFailure;
  }

  eventsOf(appId: string): readonly AppEvent[] {
    return this.#entries.get(appId)?.events ?? [];
  }

  autoscalingOf(appId: string): string | undefined {
    const { app, autoscaling } = this.#entries.get(appId) ?? {};
    if (app?.spec.autoscale === undefined) return undefined;
    const reason = autoscaling?.version === app.version ? autoscaling.reason : 'It awaits the next measurement.';
    return `Autoscales from ${formatAutoscale(app.spec.autoscale)}. ${reason}`;
  }

  hasForgottenTask(appId: string): boolean {
    return this.restoreRecord.tasksOf(appId).length > 0;
  }

  hostPathHomesOf(appId: string): HostPathHomes | undefined {
    return this.#entries.get(appId)?.homes;
  }

  recentAgentsOf(appId: string): readonly RecentAgent[] {
    return this.#entries.get(appId)?.recentAgents ?? [];
  }

  endedTasksOf(appId: string): readonly EndedTask[] {
    return this.#entries.get(appId)?.endedTasks ?? [];
  }

  reservationsOf(appId: string): readonly ReservationStatus[] {
    return this.reservations.of(appId).map((one) => this.#statusOf(one));
  }

  allReservations(): readonly ReservationStatus[] {
    return Array.from(this.reservations.all(), (one) => this.#statusOf(one));
  }

  networkReservations(): readonly ReservationStatus[] {
    return [...this.reservations.all()].filter((one) => one.networkVolumes).map((one) => this.#statusOf(one));
  }

  /** Returns a refusal if the id is within another role's project. A deleted project owns its name while it has data. */
  findOtherOwner(id: string, role: string): string | undefined {
    const name = projectNameOf(id);
    if (name === undefined) return undefined;
    const owner =
      this.projects.get(name)?.[0].plan.spec ??
      this.reservations.ofProject(name).find((one) => outlivesApp(one) && !needsUnreserve(one));
    if (owner === undefined || owner.role === role) return undefined;
    return `${id} would be part of the project ${name}, which has another role. Choose another name`;
  }

  sharedVolumeOf(volume: string): SharedVolumeStatus {
    const current = this.reservations.currentCopyOf(volume);
    const shortage = this.volumeShortages.get(volume);
    if (current !== undefined) return { volume, current: this.#statusOf(current), shortage };
    const known = this.reservationsOf(`/${volume}`)
      .filter((one) => !needsUnreserve(one))
      .map((one) => ({ ...one, host: one.place.host, isAbsent: isReservationLost(one), writtenAt: lastWriteOf(one) }));
    const orphans = findOrphans(this, `/${volume}`).filter(({ volumes }) => volumes.length > 0);
    const isUndeclared = findVolumeSet(this.projects.get(splitSharedVolume(volume).project), volume) === undefined;
    const quotaLimit = this.volumeQuotaLimits.get(volume);
    return { volume, otherCopy: nameNewestCopy(volume, [...known, ...orphans]), shortage, quotaLimit, isUndeclared };
  }

  orphanedCopyOf(spec: AppSpec): OrphanedCopy | undefined {
    const { id, role } = spec;
    const waitsForData = spec.hasMembers ?? this.projects.get(projectNameOf(id) ?? '')?.[0].steps[id];
    if (!hasPersistentVolumes(spec) || !waitsForData) return undefined;
    // An import may learn its member's index only when it finishes, so that member keeps waiting until then.
    const own = this.reservations
      .of(id)
      .filter((one) => isReservationRetained(one) && holdsData(one) && !(spec.hasMembers && hasUnfinishedImport(one)));
    // Only a snapshot restore forgets some of a service's instances and not the others.
    if (own.length >= (this.restoreRecord.hasCountedRestore ? Math.max(1, spec.instances) : 1)) return undefined;
    const copies = findOrphans(this, id).filter((one) => one.role === role && !one.isPartial && one.volumes.length > 0);
    return nameNewestCopy(id.slice(1), copies);
  }

  /** Whether a task may start on the reservation. Every launch on an existing volume requires this. */
  mayLaunchOn(reservation: Reservation): boolean {
    return isReservationRetained(reservation) && dataHoldOf(this.#statusOf(reservation)) === undefined;
  }

  openLossesOf(reservation: Reservation): readonly OpenLoss[] | undefined {
    return findOpenLosses(this, reservation, (name) => this.#mayMount(reservation, name));
  }

  #statusOf(reservation: Reservation): ReservationStatus {
    const entry = this.inventory.of(reservation);
    const agent = this.agents.get(reservation.place.agentId);
    const { failsOver, isMovable, obstacle: moveObstacle } = this.moveStatuses.get(reservation.instanceId) ?? {};
    const hasVanished = entry === undefined && !isMovable && this.#mustBeListed(reservation, agent);
    return {
      ...reservation,
      // A volume that the app has dropped since cannot be imported, and must not block the others.
      unrestoredVolumes: reservation.unrestoredVolumes?.filter((name) => this.#mayMount(reservation, name)),
      obstacle: agentBlockingReason(agent, this.unixMs),
      full: agent?.full,
      volumes: entry && withNetworkVolumes(listVolumesOf(entry), reservation),
      resize: this.resizes.get(reservation.instanceId),
      restoreHold: this.restoreRecord.holds.get(reservation.instanceId),
      isMissing: hasVanished || this.isMissing(reservation) || undefined,
      hasVanished: hasVanished || undefined,
      losses: this.openLossesOf(reservation),
      isStranded: this.isStranded(reservation) || undefined,
      failsOver: failsOver || undefined,
      isMovable: isMovable || undefined,
      moveObstacle,
    };
  }

  /** Whether the master has given up on an agent that may still have one of the network volumes mounted. */
  isStranded({ networkVolumes, place }: Reservation): boolean {
    return networkVolumes?.some(mayBeMounted) === true && this.isAgentLost(place.agentId);
  }

  /** Whether the agent is unreachable or gone. */
  isAgentLost(agentId: string): boolean {
    const agent = this.agents.get(agentId);
    return this.hasAgentList && (agent === undefined || agent.isUnreachable === true);
  }

  /** Whether the agent has reported the reservation's volumes before, and lists all that it has now. */
  #mustBeListed(reservation: Reservation, agent: KnownAgent | undefined): boolean {
    const wasReported = presenceOf(reservation) === 'created' && reservation.identities !== undefined;
    const isListing = agent?.volumes !== undefined && isInventoryConfirmed(agent);
    return wasReported && isListing && !this.restoreRecord.isUnverified(reservation);
  }

  /** Whether the app has the volume, or the instance does. In a paused update, it starts with the previous definition. */
  #mayMount({ appId, instanceId }: Reservation, name: string): boolean {
    const entry = this.appEntry(appId);
    const instance = entry?.instances.get(instanceId);
    const specs = [this.apps.get(appId)?.spec, instance && entry?.appOf(instance.configId)?.spec];
    const mounts = (spec: (typeof specs)[number]) =>
      spec !== undefined && persistentVolumesOf(spec).some(({ containerPath }) => containerPath === name);
    return specs[0] === undefined || specs.some(mounts);
  }

  /**
   * Whether a reservation restored from a snapshot no longer exists on its agent. Always false for other reservations,
   * which the agent may just not have reported yet.
   */
  isMissing(reservation: Reservation): boolean {
    if (!this.restoreRecord.isUnverified(reservation) || this.inventory.of(reservation) !== undefined) return false;
    if (reservation.networkVolumes !== undefined && this.moveStatuses.get(reservation.instanceId)?.isMovable)
      return false;
    const agent = this.agents.get(reservation.place.agentId);
    return agent?.reserved !== undefined && isInventoryConfirmed(agent);
  }

  orphans(): readonly OrphanedReservation[] {
    return findOrphans(this);
  }

  leftBehindVolumes(): readonly LeftBehindVolume[] {
    const copies = [...this.reservations.all()].filter(mayBeLeftBehind);
    return [...copies.flatMap((one) => listLeftBehindVolumes(this, this.#statusOf(one))), ...listInterimVolumes(this)];
  }

  waitOf(appId: string): LaunchQueueStatus | undefined {
    const appEntry = this.#entries.get(appId);
    if (appEntry === undefined) return undefined;
    let count = 0;
    let since = Number.POSITIVE_INFINITY;
    let delayLeftMs = 0;
    for (const configId of appEntry.instanceIndex.configIds())
      for (const instance of appEntry.instanceIndex.of(configId).waiting.values()) {
        count++;
        since = Math.min(since, instance.phaseSince);
        delayLeftMs = Math.max(delayLeftMs, appEntry.backoffLeftMsOf(instance, this.monotonicMs));
      }
    if (count === 0) return undefined;
    for (const launch of appEntry.backlog) count += launch.count;
    const { offers, quotaLimit } = appEntry;
    const avoidance = this.launchFailures.describe(launchKeyOf(appId, appEntry.app.lastConfigChangeAt));
    return {
      count,
      since,
      delayLeftMs,
      quotaLimit,
      avoidance,
      homeHosts: appEntry.homeWait?.hosts,
      offers: offers.now,
      ...findWaitObstacles(this, appEntry),
    };
  }

  get capacity(): ClusterCapacity {
    this.#capacity ??= new ClusterCapacity(this.agents.values(), this.region);
    return this.#capacity;
  }

  invalidateCapacity(): void {
    this.#capacity = undefined;
  }

  failingAgents(): readonly FailingAgent[] {
    return this.launchFailures.list().filter(({ agentId }) => this.agents.has(agentId));
  }

  unusedOffersOf(appId: string): readonly UnusedOffer[] {
    return this.#entries.get(appId)?.offers.lastUnused ?? [];
  }

  revisionOf(appId: string): number {
    return this.#entries.get(appId)?.revision ?? 0;
  }

  /** Adjusts the number of apps, jobs and reservations that use `role`. */
  countRole(role: string, change: 1 | -1): void {
    const before = this.#roles.get(role) ?? 0;
    const count = before + change;
    if (before === 0 || count === 0) this.#areRolesNew = true;
    if (count === 0) this.#roles.delete(role);
    else this.#roles.set(role, count);
  }
}

/** The agent lists a network volume only while it is mounted, and with the size of its placeholder. */
function withNetworkVolumes(
  listed: readonly ReservedVolume[],
  { networkVolumes }: Reservation,
): readonly ReservedVolume[] {
  if (networkVolumes === undefined) return listed;
  const network = networkVolumes.map(({ id, name, provider, size }) => ({
    ...listed.find((one) => one.id === id),
    id,
    containerPath: name,
    size: Math.min(size, provider?.size ?? size),
  }));
  return [...listed.filter(({ id }) => !network.some((one) => one.id === id)), ...network];
}
