/** What others may read of an agent core between two steps. Nothing here may be changed by a reader. */
import type { Resources } from '../../../../offers/resources/resources.js';
import type * as checkpoint from '../../../../wire/gen/mesoctl-checkpoint.js';
import type * as mesos from '../../../../wire/gen/mesos.js';

import type { OperationView } from './operation.js';

/** What an operator ordered, until a master registers this agent without asking for it again. */
export interface Drain {
  readonly config: mesos.DrainConfig;
  /** Wall clock, Unix ms. */
  readonly startedAtMs: number;
  /** By the master that counts this agent in now. */
  readonly confirmed: boolean;
}

export interface AgentView {
  readonly recovered: boolean;
  readonly registered: boolean;
  /** With id once admitted. */
  readonly agentInfo: mesos.AgentInfo;
  /** Configured resources with what was reserved and created since, and what is lent. */
  readonly total: Resources;
  /** Under way, or not acknowledged. */
  readonly operations: ReadonlyMap<string, OperationView>;
  readonly drain: Drain | undefined;
  /** What the machine has run out of; undefined: it takes tasks. */
  readonly full: string | undefined;
  /** The master that last registered this agent has --no-root-submissions. */
  readonly forbidsRoot?: boolean | undefined;
  readonly clusterId: string | undefined;
  readonly highestTerm: number;
  /** Of the leader this agent is connected to. */
  readonly masterInfo: mesos.MasterInfo | undefined;
  readonly frameworks: ReadonlyMap<string, FrameworkView>;
  readonly completedFrameworks: ReadonlyMap<string, FrameworkView>;
  /** Tasks that ended here, by state in lower case without "task_", since the agent started. */
  readonly endedTasks: ReadonlyMap<string, number>;
  readonly launchErrors: number;
  /** Executors that had to give back what they were lent, since the agent started. */
  readonly preemptions: number;
  /** Number of executors that have terminated since the agent started, including those of command tasks. */
  readonly endedExecutors: number;
  /** Number of status updates that were queued for a scheduler since the agent started. */
  readonly reportedUpdates: number;
  /** Number of status updates that were not sent because their framework is being shut down. */
  readonly droppedUpdates: number;
  /** Number of messages between schedulers and executors, in either direction, that were dropped. */
  readonly ignoredMessages: number;
  /** Number of such messages that were forwarded. */
  readonly passedMessages: number;
  /** Updates that wait for an acknowledgement. */
  readonly pendingUpdates: number;
  /** Returns the oldest update of the task that its scheduler has not acknowledged. */
  findUnacknowledged(frameworkId: string, taskId: string): mesos.TaskStatus | undefined;
}

export interface FrameworkView {
  readonly info: mesos.FrameworkInfo;
  /** Ordered to end. */
  readonly terminating: boolean;
  /** Those that live, or have tasks whose end is not acknowledged. */
  readonly executors: ReadonlyMap<string, ExecutorView>;
  /** Of all its executors: not ended, or ended and not acknowledged. */
  readonly tasks: ReadonlyMap<string, TaskView>;
  /** Oldest first, bounded. */
  readonly completedTasks: readonly TaskView[];
  /** The same, of those that the framework described. */
  readonly completedExecutors: readonly ExecutorView[];
}

export interface ExecutorView {
  readonly frameworkId: string;
  readonly executorId: string;
  /** The one it lives in. */
  readonly container: ContainerView;
  /** As its framework described it; undefined: the agent made it for a command task. */
  readonly info: mesos.ExecutorInfo | undefined;
  /** Its own; undefined: there is none but those of its tasks. */
  readonly program: { readonly hasSubscribed: boolean } | undefined;
  readonly tasks: ReadonlyMap<string, TaskView>;
}

export interface TaskView {
  readonly frameworkId: string;
  readonly taskId: string;
  /** For a command task `taskId`. */
  readonly executorId: string;
  readonly info: mesos.TaskInfo;
  /** The one it runs in. */
  readonly container: ContainerView;
  /** Newest, acknowledged or not. */
  readonly state: mesos.TaskState;
  /** One per consecutive state. */
  readonly statuses: readonly mesos.TaskStatus[];
  readonly launchedAtMs: number;
  /** Of a task for the program of its executor. */
  readonly delivery: Delivery;
}

/** `held`: for operations that came before it; `waits`: for room in the container; `fits`: for its program to listen; `sent`: it has it. */
export type Delivery = 'held' | 'waits' | 'fits' | 'sent';

export interface ContainerView {
  readonly id: string;
  /** Of the one it lives in: that of a task in a group lives in that of its executor. */
  readonly parentId: string | undefined;
  /** `launching`: it is being made; `running`; `over`: it is gone, or there never was one. */
  readonly phase: 'launching' | 'running' | 'over';
  /** Of its init. */
  readonly pid: number | undefined;
  /** Of its own, with its addresses, once it has them; undefined: it has the network of the machine, or none yet. */
  readonly networks: readonly mesos.NetworkInfo[] | undefined;
  /** Set once the container is being killed. */
  readonly kill?: { readonly cause: checkpoint.KillIntent_Cause } | undefined;
}
