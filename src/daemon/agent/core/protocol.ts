/**
 * The boundary of the agent core: every event it takes and every effect it asks for. The core owns frameworks, tasks,
 * status updates, registration and their timers; the shell owns the link, the containerizer and the checkpoint's file.
 * Effects keep their order within their kind; see base/core.ts.
 */
import type { Rejection } from '../../../base/rejection.js';
import type {
  ContainerCheckpoint,
  ContainerProcess,
  ContainerSpec,
  ContainerTermination,
} from '../../../runtime/containerizer.js';
import type { Volume } from '../../../runtime/volumes/volume.js';
import type { LabelledCause } from '../../../wire/failure-cause.js';
import type * as executor from '../../../wire/gen/executor.js';
import type * as checkpoint from '../../../wire/gen/mesoctl-checkpoint.js';
import type * as link from '../../../wire/gen/mesoctl-link.js';
import type * as mesos from '../../../wire/gen/mesos.js';

/** What the checkpoint held when this process opened it. */
export interface CheckpointState {
  readonly agent?: checkpoint.Agent | undefined;
  readonly frameworks: readonly checkpoint.Framework[];
  readonly executors: readonly checkpoint.Executor[];
  readonly tasks: readonly checkpoint.Task[];
  /** Of each task in order of position. */
  readonly updates: readonly checkpoint.PendingUpdate[];
  readonly containers: readonly checkpoint.Container[];
  /** Dynamic reservations and volumes. */
  readonly resources: readonly mesos.Resource[];
  /** In no order; at most one is pending. */
  readonly operations: readonly checkpoint.Operation[];
}

/** What became of a checkpointed container, as the containerizer found it. */
export type ContainerFate =
  | {
      readonly state: 'running';
      readonly pid: number;
      readonly networks?: readonly mesos.NetworkInfo[] | undefined;
      readonly description?: ContainerProcess['description'];
    }
  | { readonly state: 'ended'; readonly termination: ContainerTermination };

/** Where others find the agent; a lease may give its machine another address while it runs. */
export interface AgentPlace {
  readonly ip: string;
  readonly hostname: string;
}

/** A task may have one of each: a check tells what it finds, a health check may cost the task its life. */
export type CheckKind = 'check' | 'health';

/** What one run of a check found. */
export type CheckFinding =
  /** `said`: the last line of its output. */
  | { readonly kind: 'exited'; readonly exitCode: number; readonly said?: string | undefined }
  | { readonly kind: 'answered'; readonly statusCode: number }
  | { readonly kind: 'connected'; readonly succeeded: boolean; readonly why?: string | undefined }
  /** It had its chance and no result, as when its time was over. */
  | { readonly kind: 'failed'; readonly message: string }
  /** The agent could not look: this says nothing about the task. */
  | { readonly kind: 'unavailable'; readonly message: string };

/** Answers `check`, once. */
export interface CheckEnded {
  readonly kind: 'check-ended';
  readonly containerId: string;
  readonly taskId: string;
  readonly check: CheckKind;
  readonly finding: CheckFinding;
}

/** Where the old driver in the program of an executor listens. */
export interface DriverAddress {
  readonly frameworkId: string;
  readonly executorId: string;
  readonly containerId: string;
  /** `id@ip:port`. */
  readonly pid: string;
  /** It spoke TLS, and is spoken to in the same way. */
  readonly isEncrypted: boolean;
}

/** Who has sent a message of the old driver protocol. */
export interface DriverSender extends Pick<DriverAddress, 'pid' | 'isEncrypted'> {
  /** Whose secret it has shown; undefined: none is asked for. */
  readonly containerId: string | undefined;
}

/** Of the program of an executor that is on the old driver. Every update in it has a uuid. */
export interface DriverCall {
  readonly kind: 'driver-call';
  readonly from: DriverSender;
  readonly call: executor.Call;
  /** A SUBSCRIBE that answers RECONNECT. */
  readonly isReturn: boolean;
}

/** What a driver is told, with all that its messages repeat. */
export interface DriverLetter {
  readonly to: DriverAddress;
  /** What other programs are told, or one of two things that they have no need of. */
  readonly event: executor.Event | { readonly type: 'RECONNECT' } | { readonly type: 'REREGISTERED' };
  readonly agent: mesos.AgentInfo;
  readonly framework: mesos.FrameworkInfo;
}

export type AgentEvent =
  /** Once, first. Containers of the checkpoint that are not in `fates` are gone without a trace. */
  | {
      readonly kind: 'recovered';
      readonly checkpoint: CheckpointState;
      readonly fates: ReadonlyMap<string, ContainerFate>;
    }
  /** `place`: undefined if it is where it was. */
  | { readonly kind: 'link-up'; readonly welcome: link.Welcome; readonly place?: AgentPlace | undefined }
  | { readonly kind: 'link-lost' }
  /** Sequence and term were checked by the link. */
  | { readonly kind: 'frame'; readonly frame: link.MasterFrame }
  /**
   * The containerizer holds the task before its first instruction; answered by `release-launch` or `abort-launch`. `networks`: with the
   * addresses that it has there; undefined: it has the machine's.
   */
  | {
      readonly kind: 'container-starting';
      readonly checkpoint: ContainerCheckpoint;
      readonly networks?: readonly mesos.NetworkInfo[] | undefined;
    }
  /** Sent before the container of a task with Docker semantics starts. */
  | { readonly kind: 'image-inspected'; readonly containerId: string; readonly image: checkpoint.TaskImage }
  /** `networks`: where it has got them only now. */
  | ({ readonly kind: 'container-launched'; readonly containerId: string } & Pick<
      ContainerProcess,
      'pid' | 'networks' | 'description'
    >)
  /** The image or the files that a launch waits for have advanced. `message` describes how far they are. */
  | { readonly kind: 'download-progress'; readonly containerId: string; readonly message: string }
  /** Nothing is left of it. */
  | {
      readonly kind: 'container-launch-failed';
      readonly containerId: string;
      readonly message: string;
      readonly isUserUnknown?: boolean;
      readonly failureCause?: LabelledCause | undefined;
    }
  | { readonly kind: 'container-terminated'; readonly termination: ContainerTermination }
  /** Answers `terminate-container`, also where it failed. */
  | { readonly kind: 'container-signalled'; readonly containerId: string }
  | CheckEnded
  /** Answers `change-volumes`. `failure`: why nothing was changed. */
  | { readonly kind: 'volumes-changed'; readonly uuid: Uint8Array; readonly failure: string | undefined }
  /** Of the program of an executor; `id` names the call and, of a SUBSCRIBE, its stream. Answered by `answer-executor`. */
  | { readonly kind: 'executor-call'; readonly id: number; readonly call: executor.Call }
  /** By the program, or because it does not read. */
  | { readonly kind: 'executor-stream-closed'; readonly id: number }
  | DriverCall
  /** What the driver in this container was told may not have arrived. */
  | { readonly kind: 'driver-lost'; readonly containerId: string }
  /** Answers `resize-container`. `failure`: why its limits are not what they should be. */
  | {
      readonly kind: 'container-resized';
      readonly containerId: string;
      readonly failure: string | undefined;
      /** The ids of the tasks whose volumes could not be attached, each with the cause. */
      readonly volumeFailures?: ReadonlyMap<string, string> | undefined;
    }
  /** Answers `resize-task`. `failure`: why nothing has changed. */
  | { readonly kind: 'task-resized'; readonly uuid: Uint8Array; readonly failure: string | undefined }
  /**
   * What the machine has run out of, in words; undefined: it has what a new task needs. Repeated at each check while the machine is full.
   * `isCheckpointBlocked`: commits are waiting for disk space.
   */
  | {
      readonly kind: 'machine-full';
      readonly full: string | undefined;
      readonly isCheckpointBlocked?: boolean | undefined;
    }
  /** What the agent lends on top of what it has: all of it, revocable. */
  | { readonly kind: 'lending'; readonly resources: readonly mesos.Resource[] }
  /** Others need what this executor was lent. Ignored if it has another container by now. `message`: for its scheduler. */
  | {
      readonly kind: 'preempt';
      readonly frameworkId: string;
      readonly executorId: string;
      readonly containerId: string;
      readonly message: string;
    }
  /** SIGUSR1. */
  | { readonly kind: 'unregister' }
  /** Runs due timers. */
  | { readonly kind: 'tick' };

/** One row of the checkpoint. Removing what is absent is no error. */
export type CheckpointChange =
  | { readonly kind: 'put-agent'; readonly agent: checkpoint.Agent }
  | { readonly kind: 'put-framework'; readonly framework: checkpoint.Framework }
  | { readonly kind: 'remove-framework'; readonly frameworkId: string }
  | { readonly kind: 'put-executor'; readonly executor: checkpoint.Executor }
  | { readonly kind: 'remove-executor'; readonly frameworkId: string; readonly executorId: string }
  | { readonly kind: 'put-task'; readonly task: checkpoint.Task }
  /** Its updates go with it. */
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
  /** All of the dynamic reservations and volumes. */
  | { readonly kind: 'put-resources'; readonly resources: readonly mesos.Resource[] }
  | { readonly kind: 'put-operation'; readonly operation: checkpoint.Operation }
  | { readonly kind: 'remove-operation'; readonly uuid: Uint8Array }
  /** Everything but the reservations and volumes, which outlive the agent's id. */
  | { readonly kind: 'clear' };

/**
 * What a change must outlive before the effects that depend on it are released. `machine`: a power failure. `process`:
 * only this process; enough for what loses its meaning with a reboot (which containers run, why one is being killed)
 * and for forgetting something that may safely be told twice.
 */
export type Durability = 'machine' | 'process';

export type AgentEffect =
  | {
      readonly type: 'persist';
      readonly kind: 'change';
      readonly change: CheckpointChange;
      readonly durability: Durability;
    }
  /** Goes nowhere when the link is down: what matters is sent again after re-registration. */
  | { readonly type: 'afterPersist'; readonly kind: 'send'; readonly frame: AgentMessage }
  /** A pong, or the report that the agent is full. Neither may wait for a disk that is full or slow. */
  | { readonly type: 'now'; readonly kind: 'send'; readonly frame: Pick<AgentMessage, 'pong' | 'update_agent'> }
  /** The task's first instruction may run. */
  | { readonly type: 'afterPersist'; readonly kind: 'release-launch'; readonly containerId: string }
  /** SIGTERM. */
  | { readonly type: 'afterPersist'; readonly kind: 'terminate-container'; readonly containerId: string }
  | { readonly type: 'afterPersist'; readonly kind: 'destroy-container'; readonly containerId: string }
  /** Changes what a running container may use. */
  | {
      readonly type: 'now';
      readonly kind: 'resize-container';
      readonly containerId: string;
      readonly size: ContainerSize;
      /** Undefined for the built-in executor, whose tasks have containers of their own. */
      readonly volumes?: TaskVolumeRequest | undefined;
    }
  /** Gives a task another size, or tells why not. */
  | {
      readonly type: 'afterPersist';
      readonly kind: 'resize-task';
      /** Of the order. */
      readonly uuid: Uint8Array;
      /** The one its program runs in. */
      readonly containerId: string;
      readonly size: ContainerSize;
      /** Of the one without a process around it, with that. */
      readonly outerSize?: ContainerSize | undefined;
      /** Only whether it could be. */
      readonly isTrial: boolean;
    }
  /** `rejection` undefined: it is accepted, a SUBSCRIBE by a stream. */
  | {
      readonly type: 'now';
      readonly kind: 'answer-executor';
      readonly id: number;
      readonly rejection: Rejection | undefined;
    }
  | {
      readonly type: 'afterPersist';
      readonly kind: 'tell-executor';
      readonly stream: number;
      readonly event: executor.Event;
    }
  /** After what it was told. */
  | { readonly type: 'afterPersist'; readonly kind: 'end-executor-stream'; readonly stream: number }
  | { readonly type: 'afterPersist' | 'now'; readonly kind: 'tell-driver'; readonly letter: DriverLetter }
  /** Its executor has ended. */
  | { readonly type: 'afterPersist'; readonly kind: 'forget-driver'; readonly containerId: string }
  /** It is no executor's: it is told to shut down. */
  | { readonly type: 'now'; readonly kind: 'dismiss-driver'; readonly from: DriverSender }
  /** Makes and destroys the directories of volumes, all or none; again if it was asked before a crash. */
  | {
      readonly type: 'afterPersist';
      readonly kind: 'change-volumes';
      /** Of the operation. */
      readonly uuid: Uint8Array;
      readonly create: readonly Volume[];
      readonly destroy: readonly Volume[];
    }
  /** The master gave this agent its id: directories named after it may be made. */
  | { readonly type: 'afterPersist'; readonly kind: 'admitted'; readonly agentId: string }
  | { readonly type: 'afterPersist'; readonly kind: 'end'; readonly end: CoreEnd }
  /** Begin to make the container; its first instruction waits for `release-launch`. */
  | { readonly type: 'now'; readonly kind: 'launch'; readonly launch: LaunchRequest }
  /** Give the launch up if it was not released yet; `container-launch-failed` follows then. */
  | { readonly type: 'now'; readonly kind: 'abort-launch'; readonly containerId: string }
  | { readonly type: 'now'; readonly kind: 'check'; readonly check: CheckRequest }
  | { readonly type: 'now'; readonly kind: 'reconnect'; readonly detail: string }
  | { readonly type: 'now'; readonly kind: 'registered' }
  /** The sandbox may be collected; `over`: up to which directory above it nothing else is needed. */
  | {
      readonly type: 'now';
      readonly kind: 'retire-sandbox';
      readonly frameworkId: string;
      readonly executorId: string;
      readonly containerId: string;
      readonly over: 'run' | 'executor' | 'framework';
    }
  | {
      readonly type: 'now';
      readonly kind: 'log';
      readonly level: 'debug' | 'info' | 'warn' | 'error';
      readonly message: string;
      readonly fields: Readonly<Record<string, unknown>>;
    };

/** An AgentFrame without its envelope: exactly one member is set. */
export type AgentMessage = Omit<link.AgentFrame, 'channel' | 'sequence' | 'term'>;

/** What a container may use. */
export type ContainerSize = Pick<ContainerSpec, 'requests' | 'limits'>;

/** The tasks whose persistent volumes must be in the sandbox of a custom executor. The volumes of all its other tasks are detached. */
export interface TaskVolumeRequest {
  readonly framework: mesos.FrameworkInfo;
  readonly executor: mesos.ExecutorInfo;
  /** `isNew` is false for a task whose volumes the launch or an earlier request has attached. */
  readonly tasks: readonly { readonly info: mesos.TaskInfo; readonly isNew: boolean }[];
}

export interface OuterPlace {
  readonly executorId: string;
  readonly containerId: string;
  /** As the executor asks for them, for all of its tasks. */
  readonly networks: readonly mesos.NetworkInfo[];
  /** That of all who share these networks and name none. */
  readonly hostname?: string | undefined;
  /** Of the executor, whose persistent volumes its tasks can see. */
  readonly resources: readonly mesos.Resource[];
}

/** Where a task is, as its program and those beside it need to know. */
export interface TaskPlace {
  readonly containerId: string;
  readonly agentId: string;
  readonly framework: mesos.FrameworkInfo;
  readonly task: mesos.TaskInfo;
  /** The container that this one lives in, and its executor, which is the built-in one; undefined: it stands by itself. */
  readonly within?: OuterPlace | undefined;
}

/** `task` is the one that the container is launched for. */
export interface LaunchRequest extends TaskPlace {
  /** Whose program runs in it; undefined: that of the task. */
  readonly executor?: mesos.ExecutorInfo | undefined;
  /** Of the container that it lives in, with this one. */
  readonly outerSize?: ContainerSize | undefined;
}

/** One run of a check of a task, in its container. */
export interface CheckRequest extends TaskPlace {
  readonly kind: CheckKind;
  readonly timeoutMs: number;
}

export type CoreEnd =
  | { readonly kind: 'unregistered' }
  | { readonly kind: 'shut-down'; readonly message: string }
  /** Another process is this agent. What this one has is left as it is. */
  | { readonly kind: 'duplicate'; readonly message: string }
  | { readonly kind: 'failed'; readonly message: string };
