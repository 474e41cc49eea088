/**
 * The events that the agent core consumes and the effects that it emits. The core owns frameworks, tasks, status
 * updates, registration and their timers; the shell owns the link, the containerizer and the checkpoint file. Effects
 * keep their order within their kind; see base/core.ts.
 */

import type { LogEffect } from '../../../base/core.js';
import type { Rejection } from '../../../base/rejection.js';
import type {
  ContainerCheckpoint,
  ContainerProcess,
  ContainerSpec,
  ContainerTermination,
} from '../../../runtime/containerizer.js';
import type { MountProgress, MountRecord } from '../../../runtime/volumes/network-disk.js';
import type { Volume } from '../../../runtime/volumes/volume.js';
import type { ConfinedTeam } from '../../../security/rules/team-policy.js';
import type { ReportedCause } from '../../../wire/failure-cause.js';
import type * as executor from '../../../wire/gen/executor.js';
import type * as checkpoint from '../../../wire/gen/mesoctl-checkpoint.js';
import type * as link from '../../../wire/gen/mesoctl-link.js';
import type { LimitReading } from '../../../wire/gen/mesoctl-problems.js';
import type { PrivatePort } from '../../../wire/gen/mesoctl-scopes.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { LaunchWait } from '../../../wire/launch-wait.js';
import type { CsiNode, MountRequest } from '../../../wire/network-volumes.js';
import type { VolumeIdentity } from '../../../wire/volume-identity.js';

/** The contents of the checkpoint when this process opened it. */
export interface CheckpointState {
  readonly agent?: checkpoint.Agent | undefined;
  readonly frameworks: readonly checkpoint.Framework[];
  readonly executors: readonly checkpoint.Executor[];
  readonly tasks: readonly checkpoint.Task[];
  /** Pending updates, ordered by position within each task. */
  readonly updates: readonly checkpoint.PendingUpdate[];
  readonly containers: readonly checkpoint.Container[];
  /** Dynamic reservations and volumes. */
  readonly resources: readonly mesos.Resource[];
  /** The network volumes. Undefined if there are none. */
  readonly mounts?: readonly MountRecord[] | undefined;
  /** Unordered. At most one is pending. */
  readonly operations: readonly checkpoint.Operation[];
}

/** The state of a checkpointed container, as found by the containerizer during recovery. */
export type RecoveredContainerState =
  | {
      readonly state: 'running';
      readonly pid: number;
      readonly networks?: readonly mesos.NetworkInfo[] | undefined;
      readonly description?: ContainerProcess['description'];
    }
  | { readonly state: 'ended'; readonly termination: ContainerTermination };

/** Secret values by container id. */
export type SecretsByContainer = ReadonlyMap<string, readonly link.ResolvedSecret[]>;

/** The agent's advertised address, which a DHCP lease can change at runtime. */
export interface AgentAddress {
  readonly ip: string;
  readonly hostname: string;
}

/** A task may have one of each. A check only reports its result; a failing health check can kill the task. */
export type CheckKind = 'check' | 'health';

/** The result of one check run. */
export type TaskCheckResult =
  | { readonly kind: 'exited'; readonly exitCode: number }
  | { readonly kind: 'answered'; readonly statusCode: number }
  | { readonly kind: 'connected'; readonly succeeded: boolean; readonly why?: string | undefined }
  /** The check ran without a result, for example because it timed out. */
  | { readonly kind: 'failed'; readonly message: string }
  /** The agent could not run the check. This implies nothing about the task. */
  | { readonly kind: 'unavailable'; readonly message: string };

/** The result of a `check` effect, sent exactly once. */
export interface CheckEndedEvent {
  readonly kind: 'check-ended';
  readonly containerId: string;
  readonly taskId: string;
  readonly check: CheckKind;
  readonly result: TaskCheckResult;
}

/** Another process listens on a host port of a task. */
export interface PortConflict {
  /** Whether TASK_RUNNING must wait. Otherwise `message` is a warning. */
  readonly isBlocking: boolean;
  readonly message: string;
}

/** The libprocess address of an executor's v0 driver. */
export interface DriverAddress {
  readonly frameworkId: string;
  readonly executorId: string;
  readonly containerId: string;
  /** The driver's libprocess UPID, as `id@ip:port`. */
  readonly pid: string;
  /** Whether the driver connected with TLS, in which case the agent uses TLS too. */
  readonly isEncrypted: boolean;
}

/** The sender of a v0 driver message. */
export interface DriverSender extends Pick<DriverAddress, 'pid' | 'isEncrypted'> {
  /** The container that the sender authenticated as. Undefined if authentication is not required. */
  readonly containerId: string | undefined;
}

/** A call from an executor that uses the v0 driver. Every update in it has a uuid. */
export interface DriverCall {
  readonly kind: 'driver-call';
  readonly from: DriverSender;
  readonly call: executor.Call;
  /** Whether this SUBSCRIBE is a response to RECONNECT. */
  readonly isReregistration: boolean;
}

/** An event for a v0 driver, with the agent and framework info that its wire messages include. */
export interface OutgoingDriverEvent {
  readonly to: DriverAddress;
  /** A v1 executor event, or one of the two events that exist only for drivers. */
  readonly event: executor.Event | { readonly type: 'RECONNECT' } | { readonly type: 'REREGISTERED' };
  readonly agent: mesos.AgentInfo;
  readonly framework: mesos.FrameworkInfo;
}

export type AgentEvent =
  /** The first event, sent once. Checkpointed containers missing from `containerStates` are lost. */
  | {
      readonly kind: 'recovered';
      readonly checkpoint: CheckpointState;
      readonly containerStates: ReadonlyMap<string, RecoveredContainerState>;
      /** The values of earlier `store-secrets` effects that still exist. */
      readonly secrets?: SecretsByContainer | undefined;
    }
  /** `address` is undefined if the agent's address is unchanged. */
  | { readonly kind: 'link-up'; readonly welcome: link.Welcome; readonly address?: AgentAddress | undefined }
  | { readonly kind: 'link-lost' }
  /** A frame from the master. The link has already validated its sequence number and term. */
  | { readonly kind: 'frame'; readonly frame: link.MasterFrame }
  /**
   * The container exists, and its command waits for `release-launch` or `abort-launch`. `networks` has its addresses,
   * and is undefined on the host network.
   */
  | {
      readonly kind: 'container-starting';
      readonly checkpoint: ContainerCheckpoint;
      readonly networks?: readonly mesos.NetworkInfo[] | undefined;
    }
  /** Sent before the container of a task with Docker semantics starts. */
  | { readonly kind: 'image-inspected'; readonly containerId: string; readonly image: checkpoint.TaskImage }
  /** Sent before the container starts, and repeated while the conflict blocks. Undefined means that it has ended. */
  | { readonly kind: 'port-conflict'; readonly containerId: string; readonly conflict: PortConflict | undefined }
  /** `networks` is set if the addresses were not known at `container-starting`. */
  | ({ readonly kind: 'container-launched'; readonly containerId: string } & Pick<
      ContainerProcess,
      'pid' | 'networks' | 'description'
    >)
  /** A launch's image pull or file fetch made progress, which `message` describes. */
  | {
      readonly kind: 'download-progress';
      readonly containerId: string;
      readonly message: string;
      readonly wait?: LaunchWait;
    }
  /** A launch has not finished yet. Repeated periodically, while the agent's own disk responds. */
  | { readonly kind: 'launch-waiting'; readonly containerId: string; readonly wait: LaunchWait }
  /** The launch failed, and the container has been cleaned up. */
  | {
      readonly kind: 'container-launch-failed';
      readonly containerId: string;
      readonly message: string;
      readonly isUserUnknown?: boolean;
      readonly failureCause?: ReportedCause | undefined;
      readonly lacksPlatform?: boolean | undefined;
      readonly unavailableRegistry?: string | undefined;
      readonly refusedVolumes?: readonly VolumeIdentity[] | undefined;
    }
  | { readonly kind: 'container-terminated'; readonly termination: ContainerTermination }
  /** The result of `terminate-container`, sent even if signaling failed. */
  | { readonly kind: 'container-signalled'; readonly containerId: string }
  | CheckEndedEvent
  /** The result of `change-volumes`. If `failure` is set, nothing changed. */
  | { readonly kind: 'volumes-changed'; readonly uuid: Uint8Array; readonly failure: string | undefined }
  /** A v1 executor call, answered by `respond-to-executor`. `id` identifies the call and, for SUBSCRIBE, its stream. */
  | { readonly kind: 'executor-call'; readonly id: number; readonly call: executor.Call }
  /** The executor closed its stream, or was disconnected for not reading it. */
  | { readonly kind: 'executor-stream-closed'; readonly id: number }
  | DriverCall
  /** The link to this container's driver broke, so messages may have been lost. */
  | { readonly kind: 'driver-lost'; readonly containerId: string }
  /** The result of `resize-container`. `failure` explains why the limits were not applied. */
  | {
      readonly kind: 'container-resized';
      readonly containerId: string;
      readonly failure: string | undefined;
      /** Volume attach errors, keyed by task id. */
      readonly volumeFailures?: ReadonlyMap<string, string> | undefined;
    }
  | ({ readonly kind: 'image-resolved' } & link.ImageResolved)
  | { readonly kind: 'private-ports-applied'; readonly id: string }
  /** The result of `resize-task`. If `failure` is set, nothing changed. */
  | { readonly kind: 'task-resized'; readonly uuid: Uint8Array; readonly failure: string | undefined }
  /**
   * `full` describes the exhausted host resource, or is undefined once new tasks can run. The event repeats at each
   * check while the host is full. `isCheckpointBlocked` means that commits are waiting for disk space.
   */
  | {
      readonly kind: 'resource-pressure';
      readonly full: string | undefined;
      readonly isCheckpointBlocked?: boolean | undefined;
    }
  /** The durable identities of all persistent volumes. */
  | { readonly kind: 'volume-identities'; readonly identities: readonly VolumeIdentity[] }
  | { readonly kind: 'mount-progress'; readonly volume: Volume; readonly progress: MountProgress }
  | { readonly kind: 'csi-nodes'; readonly nodes: readonly CsiNode[] }
  | { readonly kind: 'limit-readings'; readonly readings: readonly LimitReading[] }
  | { readonly kind: 'unanswered-ports'; readonly ports: readonly PrivatePort[] }
  | { readonly kind: 'firewall-block'; readonly block: link.FirewallBlock | undefined }
  | { readonly kind: 'abandoned-work-dirs'; readonly workDirs: readonly link.AbandonedWorkDir[] }
  /** The new total of oversubscribed (revocable) resources. */
  | { readonly kind: 'revocable-resources'; readonly resources: readonly mesos.Resource[] }
  /** Preempts a revocable executor, unless it has a different container by now. `message` goes to its scheduler. */
  | {
      readonly kind: 'preempt';
      readonly frameworkId: string;
      readonly executorId: string;
      readonly containerId: string;
      readonly message: string;
    }
  /** Requests that the agent unregister and shut down (SIGUSR1). */
  | { readonly kind: 'unregister' }
  /**
   * Requests that the agent stop its tasks and exit, keeping its id, because the machine is shutting down (SIGUSR2).
   */
  | { readonly kind: 'stop-tasks' }
  /** Runs due timers. */
  | { readonly kind: 'tick' };

/** A change to the checkpoint. Removing a missing row is not an error. */
export type CheckpointChange =
  | { readonly kind: 'put-agent'; readonly agent: checkpoint.Agent }
  | { readonly kind: 'put-framework'; readonly framework: checkpoint.Framework }
  | { readonly kind: 'remove-framework'; readonly frameworkId: string }
  | { readonly kind: 'put-executor'; readonly executor: checkpoint.Executor }
  | { readonly kind: 'remove-executor'; readonly frameworkId: string; readonly executorId: string }
  | { readonly kind: 'put-task'; readonly task: checkpoint.Task }
  /** Also removes the task's updates. */
  | { readonly kind: 'remove-task'; readonly frameworkId: string; readonly taskId: string }
  | { readonly kind: 'put-update'; readonly update: checkpoint.PendingUpdate }
  | {
      readonly kind: 'remove-update';
      readonly frameworkId: string;
      readonly taskId: string;
      readonly position: number;
    }
  | { readonly kind: 'put-container'; readonly container: checkpoint.Container }
  | { readonly kind: 'remove-container'; readonly containerId: string }
  /** Replaces all dynamic reservations and volumes. */
  | { readonly kind: 'put-resources'; readonly resources: readonly mesos.Resource[] }
  | { readonly kind: 'put-mount' | 'remove-mount'; readonly mount: MountRecord }
  | { readonly kind: 'put-operation'; readonly operation: checkpoint.Operation }
  | { readonly kind: 'remove-operation'; readonly uuid: Uint8Array }
  /** Removes everything except reservations, volumes and mounts, which outlive the agent id. */
  | { readonly kind: 'clear' };

/**
 * What a change must survive before dependent effects run. `machine` survives a power failure. `process` survives only
 * a process crash. That suffices for state that a reboot invalidates (running containers, kill intents) and for
 * deleting messages that may safely be sent twice.
 */
export type Durability = 'machine' | 'process';

export type AgentEffect =
  | {
      readonly type: 'persist';
      readonly kind: 'change';
      readonly change: CheckpointChange;
      readonly durability: Durability;
    }
  /** Dropped while the link is down. Important messages are resent after reregistration. */
  | { readonly type: 'afterPersist'; readonly kind: 'send'; readonly frame: AgentToMasterMessage }
  /** Sends a pong or an agent-full report immediately. Neither may wait for a full or slow disk. */
  | { readonly type: 'now'; readonly kind: 'send'; readonly frame: Pick<AgentToMasterMessage, 'pong' | 'update_agent'> }
  /** Lets the container's command start. */
  | { readonly type: 'afterPersist'; readonly kind: 'release-launch'; readonly containerId: string }
  /** Sends SIGTERM to the container. */
  | { readonly type: 'afterPersist'; readonly kind: 'terminate-container'; readonly containerId: string }
  | { readonly type: 'afterPersist'; readonly kind: 'destroy-container'; readonly containerId: string }
  /** Changes a running container's requests and limits. */
  | {
      readonly type: 'now';
      readonly kind: 'resize-container';
      readonly containerId: string;
      readonly size: ContainerRequestsAndLimits;
      /** Task volumes to attach. Undefined for the built-in executor, whose tasks have their own containers. */
      readonly volumes?: TaskVolumeRequest | undefined;
    }
  /** Resizes a task. The result is `task-resized`. */
  | {
      readonly type: 'afterPersist';
      readonly kind: 'resize-task';
      /** The id of the master's resize request. */
      readonly uuid: Uint8Array;
      /** The container that the task runs in. */
      readonly containerId: string;
      readonly size: ContainerRequestsAndLimits;
      /** For a group task, the new size of the parent container, including this task. */
      readonly outerSize?: ContainerRequestsAndLimits | undefined;
      /** If true, this is a dry run. */
      readonly isDryRun: boolean;
    }
  /** Responds to an executor call. Without `rejection` it is accepted, and a SUBSCRIBE opens a stream. */
  | {
      readonly type: 'now';
      readonly kind: 'respond-to-executor';
      readonly id: number;
      readonly rejection: Rejection | undefined;
    }
  | {
      readonly type: 'afterPersist';
      readonly kind: 'send-to-executor';
      readonly stream: number;
      readonly event: executor.Event;
    }
  /** Closes the stream after all earlier events. */
  | { readonly type: 'afterPersist'; readonly kind: 'end-executor-stream'; readonly stream: number }
  | { readonly type: 'afterPersist' | 'now'; readonly kind: 'send-to-driver'; readonly outgoing: OutgoingDriverEvent }
  /** Releases the driver link of an exited executor. */
  | { readonly type: 'afterPersist'; readonly kind: 'forget-driver'; readonly containerId: string }
  /** Sends a shutdown to a driver that belongs to no executor. */
  | { readonly type: 'now'; readonly kind: 'dismiss-driver'; readonly from: DriverSender }
  /** Creates and destroys volume directories, all or none. It may be repeated after a crash. */
  | {
      readonly type: 'afterPersist';
      readonly kind: 'change-volumes';
      /** The operation's uuid. */
      readonly uuid: Uint8Array;
      readonly create: readonly Volume[];
      readonly destroy: readonly Volume[];
    }
  /** These three start the work on a network volume, which results in `mount-progress` events. */
  | {
      readonly type: 'afterPersist';
      readonly kind: 'mount-volume';
      readonly mount: MountRecord;
      readonly request: MountRequest;
    }
  | { readonly type: 'now'; readonly kind: 'resume-mount'; readonly mount: MountRecord }
  | { readonly type: 'afterPersist'; readonly kind: 'unmount-volume'; readonly mount: MountRecord }
  /** The master has assigned the agent id, so directories named after it may be created. */
  | { readonly type: 'afterPersist'; readonly kind: 'admitted'; readonly agentId: string }
  | { readonly type: 'afterPersist'; readonly kind: 'end'; readonly end: AgentCoreExitReason }
  /** Starts creating the container. Its command waits for `release-launch`. */
  | { readonly type: 'now'; readonly kind: 'launch'; readonly launch: LaunchRequest }
  /** Aborts a launch that has not been released, which results in `container-launch-failed`. */
  | { readonly type: 'now'; readonly kind: 'abort-launch'; readonly containerId: string }
  | { readonly type: 'now'; readonly kind: 'check'; readonly check: CheckRequest }
  /** Stores a container's secret values in memory that survives this process. */
  | {
      readonly type: 'now';
      readonly kind: 'store-secrets';
      readonly containerId: string;
      readonly secrets: readonly link.ResolvedSecret[];
    }
  | { readonly type: 'afterPersist' | 'now'; readonly kind: 'remove-secrets'; readonly containerId: string }
  | ({ readonly type: 'now'; readonly kind: 'update-scope' } & link.UpdateScope)
  | ({ readonly type: 'now'; readonly kind: 'update-private-ports' } & link.UpdatePrivatePorts)
  | ({ readonly type: 'now'; readonly kind: 'resolve-image' } & link.ResolveImage)
  | { readonly type: 'now'; readonly kind: 'reconnect'; readonly detail: string }
  | { readonly type: 'now'; readonly kind: 'registered' }
  /** Allows garbage collection of the sandbox. `over` is the highest directory level that is no longer in use. */
  | {
      readonly type: 'now';
      readonly kind: 'retire-sandbox';
      readonly frameworkId: string;
      readonly executorId: string;
      readonly containerId: string;
      readonly over: 'run' | 'executor' | 'framework';
    }
  | LogEffect;

/** An AgentFrame without its envelope: exactly one member is set. */
export type AgentToMasterMessage = Omit<link.AgentFrame, 'channel' | 'sequence' | 'term' | 'last_received'>;

/** A container's resource requests and limits. */
export type ContainerRequestsAndLimits = Pick<ContainerSpec, 'requests' | 'limits'>;

/** The tasks whose persistent volumes must be in the sandbox of a custom executor. The volumes of all its other tasks are detached. */
export interface TaskVolumeRequest {
  readonly framework: mesos.FrameworkInfo;
  readonly executor: mesos.ExecutorInfo;
  /** `isNew` is false for a task whose volumes the launch or an earlier request has attached. */
  readonly tasks: readonly { readonly info: mesos.TaskInfo; readonly isNew: boolean }[];
}

export interface ParentContainerInfo {
  readonly executorId: string;
  readonly containerId: string;
  /** The networks that the executor requests for all its tasks. */
  readonly networks: readonly mesos.NetworkInfo[];
  /** The default hostname of tasks that share these networks. */
  readonly hostname?: string | undefined;
  /** The executor's resources, whose persistent volumes its tasks can access. */
  readonly resources: readonly mesos.Resource[];
}

/**
 * Identifies a task and its container for launches, checks and exec processes. In a request, secret references are
 * replaced by their values, so the shell must not store or log the task or executor.
 */
export interface TaskContainerContext {
  readonly containerId: string;
  readonly agentId: string;
  readonly framework: mesos.FrameworkInfo;
  readonly task: mesos.TaskInfo;
  readonly team?: ConfinedTeam | undefined;
  /** The built-in executor's container that this one is nested in. Undefined for a top-level container. */
  readonly within?: ParentContainerInfo | undefined;
}

/** A request to launch a container for `task`. */
export interface LaunchRequest extends TaskContainerContext {
  /** The custom executor to run. If undefined, the task's command runs. */
  readonly executor?: mesos.ExecutorInfo | undefined;
  /** The size of the parent container, including this one. */
  readonly outerSize?: ContainerRequestsAndLimits | undefined;
}

/** A request to run a task's check once in its container. */
export interface CheckRequest extends TaskContainerContext {
  readonly kind: CheckKind;
  readonly timeoutMs: number;
}

export type AgentCoreExitReason =
  | { readonly kind: 'stopped' }
  | { readonly kind: 'unregistered' }
  | { readonly kind: 'shut-down'; readonly message: string }
  /** Another process uses this agent id. This process exits without touching its tasks or state. */
  | { readonly kind: 'duplicate'; readonly message: string }
  | { readonly kind: 'failed'; readonly message: string };
