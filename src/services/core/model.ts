/**
 * What the services know: apps, their instances, what is being changed. Records of the core; HTTP reads them (`view.ts`), the store keeps the
 * durable ones. All are replaced when they change, never written to, so a reader may keep one and compare by `===`.
 *
 * Times named `...At` are Unix milliseconds; a version is the time of its change as Marathon writes it: 2026-01-02T10:00:00.000Z.
 */

import type { FailureCause } from '../../wire/failure-cause.js';
import type { TaskState, TaskStatus_Reason } from '../../wire/gen/mesos.js';
import type { AppSpec } from '../spec/app-spec.js';
import { containerTaskIdOf } from './instance-id.js';

export interface App {
  readonly spec: AppSpec;
  /** Of the newest accepted change. Later than the one before, also where the clock has gone back. */
  readonly version: string;
  /** The version that created the app. Undefined if an earlier release created it. */
  readonly createdAt?: string | undefined;
  readonly lastScalingAt: string;
  /** Names the configuration of tasks: those that were started with an older one are old. */
  readonly lastConfigChangeAt: string;
  /** Its last instances are ending. */
  readonly isDeleting: boolean;
  /** True until all wanted instances of this configuration have been ready at once. Undefined in versions that an earlier release stored. */
  readonly isUnproven?: boolean | undefined;
  /** Who changed it, and why; shown in its history. */
  readonly by?: ChangeNote | undefined;
}

export interface ChangeNote {
  readonly principal?: string | undefined;
  readonly message?: string | undefined;
}

/** What nothing of an app says: order of start, and one role for all below. A group without a record is just the beginning of ids. */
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

/** A deleted app, the earlier settings of a group, or, with neither, a gap: something in the group `id` that existed up to `until` was evicted. */
export interface ArchiveEntry {
  readonly id: string;
  /** The version that deleted or replaced it. */
  readonly until: string;
  /** The last versions of a deleted app, newest first. */
  readonly versions: readonly App[];
  readonly group?: Group | undefined;
}

export type Phase =
  /** Counts as demand; has no task. */
  | 'waiting'
  /** In the store, on its way to an agent. */
  | 'placed'
  | 'starting'
  | 'running'
  | 'unreachable'
  /** Unreachable for so long that another one was started for it. */
  | 'replaced'
  | 'stopping';

export interface Instance {
  /** "shop_web.instance-UUID". */
  readonly id: string;
  readonly appId: string;
  /** From 1; each task of the instance has the next one. */
  readonly incarnation: number;
  /** `lastConfigChangeAt` of the app when its task was made; of a waiting one: for which it waits. */
  readonly version: string;
  readonly phase: Phase;
  readonly phaseSince: number;
  /** Of the wait that began when its last task ended unasked: it may start then. */
  readonly notBefore?: number | undefined;
  /** It waits in place of a task that was lost through no fault of its own: it goes first. */
  readonly isReplacement?: boolean | undefined;
  /** True while it stops because it is no longer wanted. The replacement of any other stopping instance waits for the task to end. */
  readonly isRetired?: boolean | undefined;
  readonly place?: Place | undefined;
  /** Of a pod: all its tasks as one. */
  readonly task?: TaskFacts | undefined;
  /** Of a pod: those that have been heard of. */
  readonly containers?: readonly ContainerFacts[] | undefined;
  /** Of a pod: those that have ended while others have not. Stored, for nobody tells of an end again once it is acknowledged. */
  readonly ends?: readonly ContainerEnd[] | undefined;
  /** By the checks, in their order. */
  readonly health: readonly HealthResult[];
  readonly isHealthy?: boolean | undefined;
  /** Readiness checks too, where a rollout asks for them. */
  readonly isReady: boolean;
  /** True once its current task has been ready. It is stored, so it survives a takeover. */
  readonly hasBeenReady?: boolean | undefined;
  readonly readiness?: ReadinessResult | undefined;
  /** Its agent goes into maintenance then. */
  readonly leavingAt?: number | undefined;
}

/** Where an instance is; stored before its task leaves for the agent. */
export interface Place {
  readonly agentId: string;
  readonly host: string;
  /** As Marathon shows it; from the agent's domain. */
  readonly region?: string | undefined;
  readonly zone?: string | undefined;
  /** What the app's constraints look at, by field, as constraints compare it. */
  readonly values: Readonly<Record<string, string>>;
  /** On the agent, in the order of the app's ports; null: that mapping has none there. */
  readonly ports: readonly (number | null)[];
  readonly launchedAt: number;
  /** True if the task was launched with an HTTP or TCP health check that its agent runs (`check-targets.ts`). */
  readonly hasDelegatedCheck?: true | undefined;
  /** True once the agent has reported that it runs the image's HEALTHCHECK. */
  readonly hasImageCheck?: true | undefined;
  /** The image's VOLUME paths that no volume covers, as the agent has reported them. */
  readonly unbackedVolumes?: readonly string[] | undefined;
  /** Of a pod: their names. */
  readonly containers?: readonly string[] | undefined;
  /** Persistent volumes: containerPath and id. */
  readonly volumes?: readonly { readonly containerPath: string; readonly id: string }[] | undefined;
}

export type ReservationState =
  /** Stored, and nobody knows yet whether its agent has made the volumes. */
  | 'creating'
  | 'created'
  /** Its volumes were never made; what was reserved for them is given back. */
  | 'failed'
  /** Its agent is gone. Should the disk come back in another one, it is spare. */
  | 'lost'
  /** By `wipe`, or with its app: its data is to be deleted. */
  | 'released';

/**
 * What is reserved on an agent for one instance, with its persistent volumes. A record of its own: it stays when the instance is forgotten, so no
 * end of a task can cost data, and the next instance with that id has it again.
 */
export interface Reservation {
  readonly instanceId: string;
  readonly appId: string;
  readonly role: string;
  readonly state: ReservationState;
  /** Its app was scaled down: it is kept for when it grows again. */
  readonly isSpare?: boolean | undefined;
  /** When it last became spare that way. */
  readonly usedUntil?: number | undefined;
  readonly createdAt: number;
  /** Of a pod, whose tasks and executor end one after the other: those of all of them. */
  readonly cpus?: number | undefined;
  /** Both of its last task. */
  readonly incarnation: number;
  readonly place: Place;
  /** Why it has failed. */
  readonly reason?: string | undefined;
  /** One that has failed or is released is forgotten then. */
  readonly until?: number | undefined;
}

export interface TaskFacts {
  readonly state: TaskState;
  readonly stagedAt?: number | undefined;
  readonly startedAt?: number | undefined;
  readonly addresses: readonly { readonly ipAddress: string; readonly protocol: 'IPv4' | 'IPv6' }[];
  /** The `addresses` that are reachable only on the task's agent. */
  readonly agentLocalAddresses?: readonly string[] | undefined;
  readonly message?: string | undefined;
  /** Of the agent's own check. */
  readonly checkResult?: Readonly<Record<string, unknown>> | undefined;
}

export interface ContainerFacts extends TaskFacts {
  readonly name: string;
  readonly reason?: TaskStatus_Reason | undefined;
  readonly isHealthy?: boolean | undefined;
}

export interface ContainerEnd extends Pick<ContainerFacts, 'name' | 'state' | 'reason' | 'message'> {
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

/** One app on its way from one configuration to another. */
export interface Rollout {
  readonly appId: string;
  readonly deploymentId: string;
  /** The configuration to return to, and to keep running while the rollout is held. Undefined for a new app. */
  readonly from?: string | undefined;
  readonly to: string;
  /** How many old instances run while the rollout is blocked or in its canary phase. */
  readonly instancesBefore: number;
  readonly state: RolloutState;
  /** Its first new instances were found good: the rest may follow. */
  readonly isPromoted?: boolean | undefined;
  /** What `resume` goes back to. */
  readonly pausedFrom?: 'rolling' | 'awaiting' | undefined;
  /** A new instance became ready, or it began. */
  readonly progressAt: number;
  readonly reason?: string | undefined;
}

export type DeploymentAction = 'StartApplication' | 'StopApplication' | 'ScaleApplication' | 'RestartApplication';

/** All that one request changes, in Marathon's steps. Ended ones are gone; how they ended is told by events. */
export interface Deployment {
  readonly id: string;
  readonly version: string;
  readonly affectedApps: readonly string[];
  readonly steps: readonly (readonly { readonly action: DeploymentAction; readonly app: string }[])[];
  /** From 0. */
  readonly step: number;
  /** To go back to: the apps as they were; null: there was none. */
  readonly original: Readonly<Record<string, App | null>>;
  /** The groups whose settings the request changed, by id. Undefined if there are none. */
  readonly originalGroups?: Readonly<Record<string, OriginalGroup>> | undefined;
}

export interface OriginalGroup {
  /** Undefined if the request created the group. */
  readonly before?: Group | undefined;
  readonly isDeleted: boolean;
}

type Named = Pick<Instance, 'id' | 'incarnation' | 'place' | 'ends'>;

/** "shop_web.instance-UUID._app.2", as Marathon names tasks. Of a pod that is placed: that of its first container. */
export function taskIdOf({ id, incarnation, place }: Named): string {
  return containerTaskIdOf({ instanceId: id, incarnation }, place?.containers?.[0]);
}

/** Of a pod: those that have not ended. */
export function liveContainersOf({ ends = [], place }: Named): readonly string[] {
  return (place?.containers ?? []).filter((name) => !ends.some((end) => end.name === name));
}

/** All that may still run: one of an app, several of a pod. */
export function taskIdsOf(instance: Named): readonly string[] {
  if (instance.place?.containers === undefined) return [taskIdOf(instance)];
  const name = { instanceId: instance.id, incarnation: instance.incarnation };
  return liveContainersOf(instance).map((container) => containerTaskIdOf(name, container));
}
