/**
 * Read-only view of the core between steps. It returns immutable records, which may be retained and compared with
 * `===`.
 */

import type { Teams } from '../../../security/rules/teams.js';
import type { Load } from '../../../wire/gen/mesoctl-usage.js';
import type { RouteIncident } from '../../diagnosis/route-incident.js';
import type { UnusedOffer } from '../../placement/placement.js';
import type { SchedulerAgent } from '../../placement/scheduler-agent.js';
import type { App, AppEvent, HostPathHomes, Rollout } from '../../records/apps.js';
import type { Deletion } from '../../records/deletions.js';
import type { EndedTask, Instance, LeaderVacancy, RecentAgent, TaskFailure } from '../../records/instances.js';
import type { Project } from '../../records/projects.js';
import type { LaunchQueueStatus } from '../../records/queues.js';
import type {
  OrphanedCopy,
  ReservationStatus,
  ReservedVolume,
  SharedVolumeStatus,
} from '../../records/reservations.js';
import type { KnownIngress, LostIngress } from '../../records/routes.js';
import type { StorageClass } from '../../records/storage-classes.js';
import type { UnreachableWriter } from '../../records/unreachable-writers.js';
import type { AppSpec } from '../../spec/app-spec.js';
import type { AppTableView } from './app-table.js';
import type { ArchiveEntry, Deployment, Group } from './records.js';
import type { RunLimitTable } from './run-limits.js';
import type { ScopeIndexView } from './scope-index.js';
import type { SecretCatalogView } from './secret-catalog.js';
import type { TrafficView } from './traffic-store.js';

export interface ServicesView {
  /** False until the store has been read. The other members are meaningless until then. */
  readonly isLoaded: boolean;
  readonly framework: { readonly id?: string | undefined; readonly isConnected: boolean };
  /** True while the mass-kill guard suppresses kills for failed health checks. */
  readonly areHealthKillsHeld: boolean;
  /** True if most health checks fail at once and no single agent explains it, so the likely cause is the scheduler's network. */
  readonly isProberCutOff: boolean;
  /** The agents by id. Empty until `hasAgentList` is true. */
  readonly agents: ReadonlyMap<string, SchedulerAgent>;
  readonly hasAgentList: boolean;
  /** Fault-domain region of the leading master. */
  readonly region: string | undefined;
  /** Apps and pods by id. */
  readonly apps: AppTableView;
  readonly groups: ReadonlyMap<string, Group>;
  /** Deleted apps and earlier settings of groups, by their keys in the store. */
  readonly archive: ReadonlyMap<string, ArchiveEntry>;
  /**
   * The version at which the archive begins. Older changes were made by an earlier release and not archived. Undefined
   * if the archive covers all changes.
   */
  readonly archiveStart?: string | undefined;
  /** The names of recently deleted objects. Some may have expired. */
  readonly deletions: Iterable<Deletion>;
  readonly deployments: ReadonlyMap<string, Deployment>;
  /** The projects by name, without those that only await adoption (`state/projects.ts`). */
  readonly projects: ReadonlyMap<string, Project>;
  readonly storageClasses: ReadonlyMap<string, StorageClass>;
  readonly scopes: ScopeIndexView;
  readonly secrets: SecretCatalogView;
  readonly teams: Teams;
  readonly runLimits: RunLimitTable;
  /** Why a backup job could not be stored, by the name of each app or shared volume that it covers. */
  readonly backupRefusals: ReadonlyMap<string, string>;
  /** For the id of each app and job to which `backup` applies, what lacks a backup and how to fix that. */
  readonly backupGaps: ReadonlyMap<string, ReadonlySet<string>>;
  /** The latest measurements, by app or job id. A workload without a measured task has no entry. */
  readonly usage: ReadonlyMap<string, WorkloadLoad>;
  readonly traffic: TrafficView;
  /** The latest loss comes first. `since` is when this scheduler began to track them, in Unix ms. */
  readonly ingresses: {
    readonly since: number;
    readonly connected: readonly KnownIngress[];
    readonly lost: readonly LostIngress[];
  };
  /** The ingress for which instances wait before they stop, by app id. It is undefined while the wait is as short as usual. */
  readonly ingressBlockers: ReadonlyMap<string, { readonly ingress: KnownIngress | undefined }>;
  /** `routeRevision` increases whenever an instance leaves the routes and begins to wait. Each scheduler counts from 0. */
  readonly ingressWaits: { readonly routeRevision: number };
  /** The unreachable tasks that may still write to a driver volume, by task id. */
  readonly unreachableWriters: ReadonlyMap<string, UnreachableWriter>;
  /** Returns the app's instances by id, in creation order. */
  instancesOf(appId: string): ReadonlyMap<string, Instance>;
  /**
   * Whether the app has a ready instance that a status update has confirmed and whose agent is not entering
   * maintenance.
   */
  hasReadyInstance(appId: string): boolean;
  /** When the agent fell silent, or this scheduler learned that it is disconnected, in Unix ms. Undefined if it responds or is unknown. */
  awaySinceOf(agentId: string): number | undefined;
  /** When this scheduler saw the instance stop being ready, in Unix ms. Undefined if it is ready, or that was not seen. */
  unreadySinceOf(instance: Pick<Instance, 'appId' | 'id'>): number | undefined;
  leaderVacancyOf(appId: string): LeaderVacancy | undefined;
  /** A counter that increases whenever an agent disconnects or reconnects. */
  readonly awayRevision: number;
  /** Whether traffic should avoid the agent: it has disconnected, or is late to re-register after an election. */
  isAgentSuspect(agentId: string): boolean;
  /** Starts to track changes of backends for one reader, for the lifetime of the core. */
  watchBackends(): BackendWatch;
  /** Returns the number of agents that have or need an instance of an `instances: all` app. Undefined for other apps. */
  agentCountOf(appId: string): number | undefined;
  /** Returns why the update of an `instances: all` app cannot continue, if it cannot. */
  updateBlockerOf(appId: string): string | undefined;
  /** Returns why the app's version is not rolled back although it is in a crash loop, as a clause. */
  rollbackBlockerOf(appId: string): string | undefined;
  /** Returns the app's versions, newest first, including the current one. */
  versionsOf(appId: string): readonly App[];
  /** Returns the rollout in progress, or the last one if it did not succeed. */
  rolloutOf(appId: string): Rollout | undefined;
  /** Returns the id of the deployment that is changing the app. */
  lockOf(appId: string): string | undefined;
  lastFailureOf(appId: string): TaskFailure | undefined;
  /** Returns the evidence if the app's unproven version fails more requests than its predecessor. */
  requestFailureOf(appId: string): string | undefined;
  /** Returns the app's version that became stable although its request check had no evidence. A takeover forgets it. */
  uncheckedVersionOf(appId: string): string | undefined;
  /** Returns the routes that fail too many requests, by key, or undefined if there are none. */
  routeIncidentsOf(appId: string): ReadonlyMap<string, RouteIncident> | undefined;
  /** Returns the app's recent events, newest first. */
  eventsOf(appId: string): readonly AppEvent[];
  /** The most recently ended tasks, newest first. */
  endedTasksOf(appId: string): readonly EndedTask[];
  /** Returns the autoscaler's explanation of the instance count. Undefined unless the app autoscales. */
  autoscalingOf(appId: string): string | undefined;
  recentAgentsOf(appId: string): readonly RecentAgent[];
  /** Whether a task of the app was found that a restored snapshot does not know. */
  hasForgottenTask(appId: string): boolean;
  hostPathHomesOf(appId: string): HostPathHomes | undefined;
  /** Returns the app's reservations, including those without an instance. */
  reservationsOf(appId: string): readonly ReservationStatus[];
  /** Returns the reservations of all apps, including the released ones of deleted apps. */
  allReservations(): readonly ReservationStatus[];
  /** Returns those of `allReservations` that have a volume with a class. */
  networkReservations(): readonly ReservationStatus[];
  sharedVolumeOf(volume: string): SharedVolumeStatus;
  /** Returns an orphan that may have the data of an instance that a project's service lacks. It then gets no empty volumes. */
  orphanedCopyOf(spec: App['spec']): OrphanedCopy | undefined;
  orphans(): readonly OrphanedReservation[];
  /** Returns the volumes that have the only record of some writes, and were neither exported nor dismissed. */
  leftBehindVolumes(): readonly LeftBehindVolume[];
  failingAgents(): readonly FailingAgent[];
  /** Returns the app's launch queue status, or undefined if no instance is waiting. */
  waitOf(appId: string): LaunchQueueStatus | undefined;
  /** Returns a sample of the offers that did not match in the last placement pass. */
  unusedOffersOf(appId: string): readonly UnusedOffer[];
  /** Returns a counter that increases whenever any state of the app changes. Use it to invalidate caches. */
  revisionOf(appId: string): number;
}

export interface BackendWatch {
  /**
   * Returns the ids of the apps whose definition or backends may have changed since the last call, or at first all.
   * `watchedApps` limits the search for the instances of a changed agent.
   */
  take(watchedApps: Iterable<string>): ReadonlySet<string>;
}

/** Returns how many instances the app should have now. */
export function desiredInstancesOf(view: Pick<ServicesView, 'agentCountOf'>, spec: AppSpec): number {
  return (spec.allAgents && view.agentCountOf(spec.id)) ?? spec.instances;
}

export interface FailingAgent {
  readonly agentId: string;
  readonly host: string;
  /** The role whose launches fail on the agent. Undefined if launches fail for all roles. */
  readonly role: string | undefined;
  readonly message: string;
  readonly since: number;
}

/** A reservation, or some of its volumes, that no app knows. */
export interface OrphanedReservation {
  readonly instanceId: string;
  /** The app for which it was made, which may no longer exist. */
  readonly appId: string;
  readonly role: string;
  readonly agentId: string;
  readonly host: string;
  /** When this scheduler first saw the reservation as it is now, in Unix ms. */
  readonly since: number;
  /** True if the reservation belongs to an app whose definition does not name `volumes`. */
  readonly isPartial: boolean;
  /** The index of the member for which it was made, if its label has one. */
  readonly memberIndex?: number | undefined;
  /** True if the orphan is only remembered, because its agent no longer reports its reservations. */
  readonly isAbsent?: true | undefined;
  readonly volumes: readonly ReservedVolume[];
}

export interface LeftBehindVolume {
  readonly copy: ReservationStatus;
  /** The persistence id. */
  readonly id: string;
  /** How commands refer to the volume. */
  readonly name: string;
  /** When it was last written, in Unix ms, if that is known. */
  readonly writtenAt: number | undefined;
}

export interface WorkloadLoad extends Load {
  /** The mean over ten minutes from 0 to 1, by task id. It is undefined for a task whose GPUs were not measured. */
  readonly gpuUtilization?: ReadonlyMap<string, number | undefined> | undefined;
}
