/** Read-only views of the agent core's state, valid between steps. */

import type { Resources } from '../../../../offers/resources/resources.js';
import type { MountRecord } from '../../../../runtime/volumes/network-disk.js';
import type { ConfinedTeam } from '../../../../security/rules/team-policy.js';
import type * as checkpoint from '../../../../wire/gen/mesoctl-checkpoint.js';
import type * as link from '../../../../wire/gen/mesoctl-link.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type { OperationView } from './operation.js';

/** An active drain. It lasts until a master registers the agent without requesting it again. */
export interface ActiveDrain {
  readonly config: mesos.DrainConfig;
  /** When the drain started, in Unix ms. */
  readonly startedAtMs: number;
  /** Whether the master has requested the drain since the latest registration. */
  readonly confirmed: boolean;
}

export interface AgentView {
  readonly recovered: boolean;
  readonly registered: boolean;
  /** Includes the agent id once a master has assigned one. */
  readonly agentInfo: mesos.AgentInfo;
  /** The configured resources with dynamic reservations and volumes applied, plus revocable resources. */
  readonly total: Resources;
  /** The network volumes that are or may be mounted, by `volumeKey`. */
  readonly mounts: ReadonlyMap<string, MountRecord>;
  /** Operations that are pending or unacknowledged. */
  readonly operations: ReadonlyMap<string, OperationView>;
  readonly drain: ActiveDrain | undefined;
  /** Describes the exhausted host resource. Undefined while the agent accepts tasks. */
  readonly full: string | undefined;
  /** Whether the master that last registered this agent has --no-root-submissions set. */
  readonly forbidsRoot?: boolean | undefined;
  readonly clusterId: string | undefined;
  readonly highestTerm: number;
  /** The leader that this agent is connected to. */
  readonly masterInfo: mesos.MasterInfo | undefined;
  readonly frameworks: ReadonlyMap<string, FrameworkView>;
  /** Returns a launching or running container, with its executor. */
  findLiveContainer(containerId: string): readonly [ExecutorView, ContainerView] | undefined;
  readonly completedFrameworks: ReadonlyMap<string, FrameworkView>;
  /** Number of tasks terminated since the agent started, by lowercase state without "task_". */
  readonly endedTasks: ReadonlyMap<string, number>;
  readonly launchErrors: number;
  /** Number of revocable executors preempted since the agent started. */
  readonly preemptions: number;
  /** Number of executors that have terminated since the agent started, including those of command tasks. */
  readonly endedExecutors: number;
  /** Number of status updates that were queued for a scheduler since the agent started. */
  readonly reportedUpdates: number;
  /** Number of status updates that were not sent because their framework is being shut down. */
  readonly droppedUpdates: number;
  /** Number of messages between schedulers and executors, in either direction, that were dropped. */
  readonly ignoredMessages: number;
  /** Number of messages between schedulers and executors that were forwarded. */
  readonly forwardedMessages: number;
  /** Number of unacknowledged status updates. */
  readonly pendingUpdates: number;
  /** Returns the oldest update of the task that its scheduler has not acknowledged. */
  findUnacknowledged(frameworkId: string, taskId: string): mesos.TaskStatus | undefined;
}

export interface FrameworkView {
  readonly info: mesos.FrameworkInfo;
  /** Whether the framework is being shut down. */
  readonly terminating: boolean;
  /** Executors that are live or have tasks with unacknowledged terminal updates. */
  readonly executors: ReadonlyMap<string, ExecutorView>;
  /** Tasks of all executors that are live or have an unacknowledged terminal update. */
  readonly tasks: ReadonlyMap<string, TaskView>;
  /** A size-limited history, oldest first. */
  readonly completedTasks: readonly TaskView[];
  /** A size-limited history, oldest first, excluding generated command executors. */
  readonly completedExecutors: readonly ExecutorView[];
}

export interface ExecutorView {
  readonly frameworkId: string;
  readonly executorId: string;
  readonly container: ContainerView;
  /** The framework's ExecutorInfo. Undefined for a generated command executor. */
  readonly info: mesos.ExecutorInfo | undefined;
  /** The team of the executor's tasks, with the policy from the latest launch. */
  readonly team?: ConfinedTeam | undefined;
  /** The process of a custom executor. Undefined for command and built-in executors. */
  readonly program: { readonly hasSubscribed: boolean } | undefined;
  readonly tasks: ReadonlyMap<string, TaskView>;
}

export interface TaskView {
  readonly frameworkId: string;
  readonly taskId: string;
  /** Equals `taskId` for a command task. */
  readonly executorId: string;
  readonly info: mesos.TaskInfo;
  readonly container: ContainerView;
  /** The latest state, whether or not it is acknowledged. */
  readonly state: mesos.TaskState;
  /** The status history, with one entry per state transition. */
  readonly statuses: readonly mesos.TaskStatus[];
  readonly launchedAtMs: number;
  /** Why the task of a job is being killed, if the master has said so. */
  readonly killCause: link.KillCause | undefined;
  /** The message of the terminal update, once the task is being killed for a claim. */
  readonly preemption: string | undefined;
  /** Progress of the delivery to a custom executor. */
  readonly delivery: TaskDeliveryStage;
}

/**
 * The stage of a task's delivery. `awaiting-operations` waits for earlier operations, `awaiting-resize` for the
 * container resize, and `ready` for the executor to subscribe. `sent` is final.
 */
export type TaskDeliveryStage = 'awaiting-operations' | 'awaiting-resize' | 'ready' | 'sent';

export interface ContainerView {
  readonly id: string;
  /** The parent container's id. A group task is nested in its executor's container. */
  readonly parentId: string | undefined;
  /** `over` means that the container has exited or was never created. */
  readonly phase: 'launching' | 'running' | 'over';
  /** The pid of the container's init process. */
  readonly pid: number | undefined;
  /** The container's networks and addresses. Undefined on the host network, or before they are attached. */
  readonly networks: readonly mesos.NetworkInfo[] | undefined;
  /** Set once the container is being killed. */
  readonly kill?: { readonly cause: checkpoint.KillIntent_Cause } | undefined;
  /** The values of the secret references of its task or executor, until it exits. No API may return them. */
  readonly secrets?: readonly link.ResolvedSecret[] | undefined;
}
