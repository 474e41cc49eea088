/**
 * Data model of the services core: apps, instances, rollouts and deployments. HTTP handlers read these records
 * (`view.ts`), and the store persists the durable ones. Records are immutable, so a reader may keep one and compare it
 * with `===`.
 *
 * Times named `...At` are Unix milliseconds. A version is the time of a change in Marathon's format:
 * 2026-01-02T10:00:00.000Z.
 */

import type { FailureCause } from '../../wire/failure-cause.js';
import type { TaskState, TaskStatus_Reason } from '../../wire/gen/mesos.js';
import type { AppSpec } from '../spec/app-spec.js';
import { formatContainerTaskId } from './instances/instance-id.js';

export interface App {
  readonly spec: AppSpec;
  /** Timestamp of the latest accepted change. It strictly increases, even if the clock goes backwards. */
  readonly version: string;
  /** Counts the app's versions from 1. It may be absent, so read it through `withVersionNumbers`. */
  readonly number?: number | undefined;
  /** The version that created the app. Undefined if an earlier release created it. */
  readonly createdAt?: string | undefined;
  readonly lastScalingAt: string;
  /** Identifies the task configuration. Tasks started with another value are outdated. */
  readonly lastConfigChangeAt: string;
  /** True if the app has been deleted and its remaining instances are stopping. */
  readonly isDeleting: boolean;
  /** True until all wanted instances of this configuration have been ready at once. Undefined in versions that an earlier release stored. */
  readonly isUnproven?: boolean | undefined;
  /** Author and reason of the change, shown in the app's history. */
  readonly by?: ChangeAuthorAndMessage | undefined;
  /**
   * The pinned versions, which are part of the configuration. Undefined until all its secrets have been available, and
   * if it names none. With `onSecretChange: 'none'` they only show whether a later switch to restarts needs new tasks.
   */
  readonly secretVersions?: SecretVersions | undefined;
  /** The last update of this configuration's secrets that was rolled back. It is not retried. */
  readonly failedSecretUpdate?: { readonly versions: SecretVersions; readonly reason: string } | undefined;
  /** The unsuccessful rollout that this version's secret update replaced. A client may still be waiting for its outcome. */
  readonly precedingRollout?: Rollout | undefined;
}

/** Version numbers by secret name, for the secrets that a definition names without `@VERSION`. */
export type SecretVersions = Readonly<Record<string, number>>;

/** Looks up a version. It ignores inherited properties, because `constructor` is a valid name for a secret. */
export function secretVersionIn(versions: SecretVersions | undefined, name: string): number | undefined {
  return versions !== undefined && Object.hasOwn(versions, name) ? versions[name] : undefined;
}

export interface ChangeAuthorAndMessage {
  readonly principal?: string | undefined;
  readonly message?: string | undefined;
}

/**
 * Settings for all apps below a group: start order and role enforcement. A group without a record is only an id prefix.
 */
export interface Group {
  readonly id: string;
  readonly dependencies: readonly string[];
  readonly enforceRole: boolean;
  /** The roles of the account that created the group. Undefined if that account was not bound to roles. */
  readonly roles?: readonly string[] | undefined;
  readonly version: string;
  /** The version that created this record. Undefined if an earlier release created it. */
  readonly createdAt?: string | undefined;
}

/**
 * An archived deleted app or previous group settings. An entry with neither is a gap marker: data of group `id` that
 * existed up to `until` was evicted.
 */
export interface ArchiveEntry {
  readonly id: string;
  /** The version that deleted the app or replaced the settings. */
  readonly until: string;
  /** The last versions of a deleted app, newest first. */
  readonly versions: readonly App[];
  readonly group?: Group | undefined;
}

export type InstancePhase =
  /** Waiting for an offer; it has no task yet. */
  | 'waiting'
  /** Assigned to an agent and stored; the launch is in flight. */
  | 'placed'
  | 'starting'
  | 'running'
  | 'unreachable'
  /** Unreachable for so long that a replacement has been started. */
  | 'replaced'
  | 'stopping';

export interface Instance {
  /** Instance id, such as "shop_web.instance-UUID". */
  readonly id: string;
  readonly appId: string;
  /** Launch counter. It starts at 1 and increases with each new task of the instance. */
  readonly incarnation: number;
  /** The configuration (`lastConfigChangeAt`) that the task runs, or will run if the instance is waiting. */
  readonly version: string;
  readonly phase: InstancePhase;
  readonly phaseSince: number;
  /** Earliest relaunch time after an unexpected exit, in Unix ms. */
  readonly notBefore?: number | undefined;
  /** True if the instance replaces a task lost to an external cause, which gives it placement priority. */
  readonly isReplacement?: boolean | undefined;
  /**
   * True if the instance is stopping because it is no longer needed. Any other stopping instance is replaced once its
   * task terminates.
   */
  readonly isRetired?: boolean | undefined;
  /** `instances: all` only: the agent that a waiting instance is for. */
  readonly pinnedAgentId?: string | undefined;
  readonly place?: InstancePlacement | undefined;
  /** Last known task status. For a pod, it is the aggregate of all containers. */
  readonly task?: TaskStatusDetails | undefined;
  /** Pods only: the status of each container that has reported one. */
  readonly containers?: readonly ContainerStatusDetails[] | undefined;
  /**
   * Pods only: containers that have terminated while others still run. Stored, because an acknowledged terminal update
   * is never resent.
   */
  readonly ends?: readonly ContainerTermination[] | undefined;
  /** One result per health check, in definition order. */
  readonly health: readonly HealthResult[];
  readonly isHealthy?: boolean | undefined;
  /** True if the instance passes its health checks, and its readiness check if a rollout requires one. */
  readonly isReady: boolean;
  /** True once the current task has been ready. Persisted, so it survives a takeover. */
  readonly hasBeenReady?: boolean | undefined;
  /**
   * The IP addresses of the agent and the task while the instance was ready. Persisted, because a new leader knows neither
   * until the agent has re-registered. Set only for an app with routes, a scope or VIPs.
   */
  readonly lastAddresses?: { readonly agent: string | undefined; readonly task: string | undefined } | undefined;
  readonly readiness?: ReadinessResult | undefined;
  /** Start of the imminent maintenance of the instance's agent, in Unix ms. */
  readonly leavingAt?: number | undefined;
  /** True if the instance is to be replaced because its agent is about to be drained. Persisted. */
  readonly isEvacuating?: true | undefined;
}

/** The agent, ports and volumes assigned to an instance. Stored before its task is launched. */
export interface InstancePlacement {
  readonly agentId: string;
  readonly host: string;
  /** Region of the agent's fault domain, as Marathon reports it. */
  readonly region?: string | undefined;
  readonly zone?: string | undefined;
  /** The agent's normalized value for each field that the app's constraints use. */
  readonly values: Readonly<Record<string, string>>;
  /** Host ports in the order of the app's ports; null for a mapping without a host port. */
  readonly ports: readonly (number | null)[];
  readonly launchedAt: number;
  /** The secret versions that the task of an app was launched with. */
  readonly secretVersions?: SecretVersions | undefined;
  /** True if the task was launched with an HTTP or TCP health check that its agent runs (`health/check-targets.ts`). */
  readonly hasDelegatedCheck?: true | undefined;
  /** True once the agent has reported that it runs the image's HEALTHCHECK. */
  readonly hasImageCheck?: true | undefined;
  /** The image's VOLUME paths that no volume covers, as the agent has reported them. */
  readonly unbackedVolumes?: readonly string[] | undefined;
  /** Pods only: the container names. */
  readonly containers?: readonly string[] | undefined;
  /** Persistent volumes: containerPath and id. */
  readonly volumes?: readonly { readonly containerPath: string; readonly id: string }[] | undefined;
}

export type ReservationState =
  /** Stored, but the agent has not confirmed that it created the volumes. */
  | 'creating'
  | 'created'
  /** The volumes were never created, and any reserved resources are to be unreserved. */
  | 'failed'
  /** The agent is gone. If its disk reappears under another agent id, the reservation becomes spare. */
  | 'lost'
  /** Wiped, or its app was deleted. The volumes are to be destroyed. */
  | 'released';

/**
 * The reserved resources and persistent volumes of one instance. This record outlives the instance, so a task exit
 * never loses data; the next instance with the same id reuses it.
 */
export interface Reservation {
  readonly instanceId: string;
  readonly appId: string;
  readonly role: string;
  readonly state: ReservationState;
  /** True if the reservation is unused after a scale-down and retained for a later scale-up. */
  readonly isSpare?: boolean | undefined;
  /** When the reservation last became spare or received an import, in Unix ms. Spares are used in descending order. */
  readonly usedUntil?: number | undefined;
  readonly createdAt: number;
  /**
   * Pods only: total reserved CPUs. Shows whether an offer holds the whole reservation, because the tasks and the
   * executor exit separately.
   */
  readonly cpus?: number | undefined;
  /** True while an import is unfinished. No task starts on the reservation meanwhile. */
  readonly isImporting?: true | undefined;
  /** The instance whose data an unfinished import is moving here. */
  readonly insteadOf?: string | undefined;
  /** Names of the volumes that an unfinished import has filled so far. */
  readonly importedVolumes?: readonly string[] | undefined;
  /** True once the data has moved to another reservation. No task starts here until an import replaces it. */
  readonly isOutdated?: true | undefined;
  /** The cluster's number of snapshot restores when the data was last known to be current. Undefined means 0. */
  readonly restoreCount?: number | undefined;
  /** True for a deleted orphan. Its deletion applies only to the agent that the operator named. */
  readonly wasOrphan?: true | undefined;
  /** True once resources may have been added or freed. Only the inventory then shows whether any are left. */
  readonly mayBeSplit?: true | undefined;
  /** The container paths of orphaned volumes that an operator has deleted, until they are destroyed. */
  readonly releasedVolumes?: readonly string[] | undefined;
  /** Incarnation and placement of the last task that used the reservation. */
  readonly incarnation: number;
  readonly place: InstancePlacement;
  /** Error message of the failed RESERVE or CREATE. */
  readonly reason?: string | undefined;
  /** When the record of a failed or released reservation expires, in Unix ms. */
  readonly until?: number | undefined;
}

export interface TaskStatusDetails {
  readonly state: TaskState;
  readonly stagedAt?: number | undefined;
  readonly startedAt?: number | undefined;
  readonly addresses: readonly { readonly ipAddress: string; readonly protocol: 'IPv4' | 'IPv6' }[];
  /** The `addresses` that are reachable only on the task's agent. */
  readonly agentLocalAddresses?: readonly string[] | undefined;
  readonly message?: string | undefined;
  /** Latest result of the Mesos task check that the agent runs. */
  readonly checkResult?: Readonly<Record<string, unknown>> | undefined;
}

export interface ContainerStatusDetails extends TaskStatusDetails {
  readonly name: string;
  readonly reason?: TaskStatus_Reason | undefined;
  readonly isHealthy?: boolean | undefined;
}

export interface ContainerTermination extends Pick<ContainerStatusDetails, 'name' | 'state' | 'reason' | 'message'> {
  readonly killedAfterGraceSeconds?: number | undefined;
  readonly at: number;
}

export interface HealthResult {
  readonly isAlive: boolean;
  readonly consecutiveFailures: number;
  readonly firstSuccessAt?: number | undefined;
  readonly lastSuccessAt?: number | undefined;
  readonly lastFailureAt?: number | undefined;
  readonly lastFailureCause?: string | undefined;
}

export interface ReadinessResult {
  readonly name: string;
  readonly isReady: boolean;
  readonly status?: number | undefined;
  readonly contentType?: string | undefined;
  readonly body?: string | undefined;
  /** Why the last check failed. Undefined before the first result, and after the check has passed. */
  readonly cause?: string | undefined;
}

export interface TaskFailure {
  readonly appId: string;
  readonly taskId: string;
  readonly agentId?: string | undefined;
  readonly host: string;
  readonly state: TaskState;
  readonly message: string;
  readonly cause?: FailureCause | undefined;
  readonly version: string;
  readonly at: number;
}

export type RolloutState =
  | 'blocked'
  | 'rolling'
  | 'awaiting'
  | 'paused'
  | 'returning'
  | 'done'
  | 'failed'
  | 'returned'
  | 'cancelled';

/** The transition of one app from one configuration to another. */
export interface Rollout {
  readonly appId: string;
  readonly deploymentId: string;
  /** The configuration to return to, and to keep running while the rollout is held. Undefined for a new app. */
  readonly from?: string | undefined;
  readonly to: string;
  /** How many old instances run while the rollout is blocked or in its canary phase. */
  readonly instancesBefore: number;
  readonly state: RolloutState;
  /** False during the canary phase, and true once the canaries are promoted. Undefined without canaries. */
  readonly isPromoted?: boolean | undefined;
  /** The state that `resume` restores. */
  readonly pausedFrom?: 'rolling' | 'awaiting' | undefined;
  /** When the rollout began or a new instance last became ready, in Unix ms. */
  readonly progressAt: number;
  readonly reason?: string | undefined;
}

/** The one agent on which an `instances: all` app is replacing its instance. */
export interface AgentUpdate {
  readonly agentId: string;
  /** The configuration that the agent gets. The update is void once the app has another one. */
  readonly version: string;
  /** Whether the update has stopped a task there. Only then is the update to blame if the new instance does not fit. */
  readonly replacesTask: boolean;
}

export type DeploymentAction = 'StartApplication' | 'StopApplication' | 'ScaleApplication' | 'RestartApplication';

/**
 * The changes of one request, in Marathon's steps. A finished deployment is deleted; only events report its outcome.
 */
export interface Deployment {
  readonly id: string;
  readonly version: string;
  readonly affectedApps: readonly string[];
  readonly steps: readonly (readonly { readonly action: DeploymentAction; readonly app: string }[])[];
  /** Zero-based index of the current step. */
  readonly step: number;
  /** The apps before the request, by id, for rollback; null if the app did not exist. */
  readonly original: Readonly<Record<string, App | null>>;
  /** The groups whose settings the request changed, by id. Undefined if there are none. */
  readonly originalGroups?: Readonly<Record<string, GroupBeforeDeployment>> | undefined;
}

export interface GroupBeforeDeployment {
  /** The group before the deployment. Undefined if the request created it. */
  readonly before?: Group | undefined;
  readonly isDeleted: boolean;
}

type TaskIdentity = Pick<Instance, 'id' | 'incarnation' | 'place' | 'ends'>;

/**
 * Returns the task id in Marathon's format, "shop_web.instance-UUID._app.2". For a placed pod, returns that of its
 * first container.
 */
export function taskIdOf({ id, incarnation, place }: TaskIdentity): string {
  return formatContainerTaskId({ instanceId: id, incarnation }, place?.containers?.[0]);
}

/** Returns the names of a pod's containers that have not terminated. */
export function liveContainerNames({ ends = [], place }: TaskIdentity): readonly string[] {
  return (place?.containers ?? []).filter((name) => !ends.some((end) => end.name === name));
}

/** Returns the ids of the tasks that may still be running: one for an app, one per live container for a pod. */
export function liveTaskIds(instance: TaskIdentity): readonly string[] {
  if (instance.place?.containers === undefined) return [taskIdOf(instance)];
  const name = { instanceId: instance.id, incarnation: instance.incarnation };
  return liveContainerNames(instance).map((container) => formatContainerTaskId(name, container));
}

export type KillReason = 'deleted' | 'surplus' | 'rollout' | 'maintenance';

export interface ReconcileDecision {
  /** `agentId` is set if the instances may run only there. */
  readonly launch: readonly { readonly version: string; readonly count: number; readonly agentId?: string }[];
  readonly end: readonly { readonly instance: Instance; readonly why: KillReason }[];
}

/** How long before a maintenance window instances start to move off the agent. */
export const MAINTENANCE_LEAD_MS = 600_000;
