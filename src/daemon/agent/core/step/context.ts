/** The state and context shared by the modules of the agent core. Only the core changes it, and only within a step. */

import type { Instant } from '../../../../base/clock.js';
import { formatUuid, randomUuidBytes } from '../../../../base/random.js';
import type { Timers } from '../../../../base/timers.js';
import type { Resources } from '../../../../offers/resources/resources.js';
import type { MountRecord } from '../../../../runtime/volumes/network-disk.js';
import type * as link from '../../../../wire/gen/mesoctl-link.js';
import type { LimitReading } from '../../../../wire/gen/mesoctl-problems.js';
import type { PrivatePort, PrivatePortRules } from '../../../../wire/gen/mesoctl-scopes.js';
import type { Identities } from '../../../../wire/gen/mesoctl-volumes.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type { CsiNode } from '../../../../wire/network-volumes.js';
import type { ContainerRun } from '../model/container-run.js';
import type { ExecutorRun } from '../model/executor-run.js';
import type { FrameworkRecord } from '../model/framework.js';
import type { OperationRecord } from '../model/operation.js';
import type { TaskRun } from '../model/task-run.js';
import type { ActiveDrain } from '../model/view.js';
import type { AgentCoreOptions } from '../options.js';
import type { AgentAddress, AgentToMasterMessage, CheckKind } from '../protocol.js';
import type { Outbox } from './outbox.js';

export type AgentTimer =
  | { readonly kind: 'register' }
  | { readonly kind: 'ping-timeout' }
  | { readonly kind: 'retry-update'; readonly streamKey: string }
  | { readonly kind: 'retry-operation'; readonly key: string }
  | { readonly kind: 'kill-deadline'; readonly container: ContainerRun }
  | { readonly kind: 'completion'; readonly task: TaskRun }
  | { readonly kind: 'subscribe-timeout'; readonly executor: ExecutorRun }
  | { readonly kind: 'executor-heartbeat'; readonly executor: ExecutorRun }
  | { readonly kind: 'driver-reconnect'; readonly executor: ExecutorRun; readonly waitMs: number }
  | { readonly kind: 'driver-unreachable'; readonly executor: ExecutorRun }
  | { readonly kind: 'executor-idle'; readonly executor: ExecutorRun }
  | { readonly kind: 'check'; readonly task: TaskRun; readonly check: CheckKind }
  | { readonly kind: 'machine-shutdown-timeout' }
  | { readonly kind: 'unregister-timeout' };

export interface UnreportedExecutorExit {
  readonly info: mesos.ExecutorInfo;
  readonly exited: link.ExecutorExited;
}

export interface AgentState {
  recovered: boolean;
  /** Whether the agent is registered and may send updates. False while the link is down. */
  registered: boolean;
  /** The latest private port rules received from a master. Undefined until this process has received any. */
  privatePortRules?: PrivatePortRules | undefined;
  /** The current advertised address. See `AgentCoreOptions`. */
  ip: string;
  /** Includes the agent id once a master has assigned one. */
  agentInfo: mesos.AgentInfo;
  clusterId: string | undefined;
  highestTerm: number;
  /**
   * The configured resources with dynamic reservations and volumes applied, plus revocable resources. Has no allocation
   * info.
   */
  total: Resources;
  /** The oversubscribed (revocable) part of `total`. */
  revocable: Resources;
  /** Pending and unacknowledged operations by uuid, in arrival order. */
  readonly operations: Map<string, OperationRecord>;
  drain: ActiveDrain | undefined;
  /** Describes the exhausted host resource. New tasks are rejected while it is set. */
  full: string | undefined;
  unansweredPorts?: readonly PrivatePort[];
  firewallBlock?: link.FirewallBlock | undefined;
  abandonedWorkDirs?: readonly link.AbandonedWorkDir[];
  /** The identities that are on disk. Undefined until the shell has read them. */
  volumeIdentities?: Identities;
  hasUnreportedVolumes?: boolean;
  /** The network volumes that are or may be mounted, by `volumeKey`. */
  readonly mounts: Map<string, MountRecord>;
  csiNodes?: readonly CsiNode[];
  limitReadings?: readonly LimitReading[];
  /** Whether the master that last registered this agent has --no-root-submissions set. */
  forbidsRoot?: boolean | undefined;
  readonly frameworks: Map<string, FrameworkRecord>;
  readonly completedFrameworks: Map<string, FrameworkRecord>;
  /** Launching and running containers, by id. */
  readonly liveContainers: Map<string, ContainerRun>;
  /** Group tasks that started or exited during this event and whose group has yet to be updated. */
  readonly changedGroupTasks: TaskRun[];
  /** Executor exits since the first registration attempt, to be reported once the agent is registered. */
  unreportedExits: UnreportedExecutorExit[];
  /** Task resizes in progress, including dry runs, by request uuid. */
  readonly resizes: Map<string, { readonly task: TaskRun; readonly isDryRun: boolean }>;
  /** Resize results to be reported once the agent is registered. */
  readonly unreportedResizes: link.TaskResized[];
  /** Set once a permanent shutdown has begun. No tasks are accepted afterwards. */
  ending:
    | { readonly why: 'unregister' | 'shutdown'; readonly message: string; readonly hasUnregistered?: boolean }
    | undefined;
  /** The phase of stopping the tasks before the machine powers off, once that has begun. */
  machineShutdown?: 'stopping' | 'reporting' | 'done' | undefined;
  readonly endedTasks: Map<string, number>;
  launchErrors: number;
  /** Number of revocable executors that were preempted. */
  preemptions: number;
  /** Number of executors that have terminated, including those of command tasks. */
  endedExecutors: number;
  /** Number of status updates that were queued for a scheduler. */
  reportedUpdates: number;
  /** Number of status updates that were not sent because their framework is being shut down. */
  droppedUpdates: number;
  /** Number of messages between schedulers and executors, in either direction, that were dropped. */
  ignoredMessages: number;
  /** Number of messages between schedulers and executors that were forwarded. */
  forwardedMessages: number;
}

export interface AgentStepContext {
  readonly options: AgentCoreOptions;
  readonly state: AgentState;
  readonly out: Outbox;
  readonly timers: Timers<AgentTimer>;
  /** The time of the current step. */
  now: Instant;
}

export function freshUuid(context: AgentStepContext): Uint8Array {
  return randomUuidBytes(context.options.random);
}

export function freshContainerId(context: AgentStepContext): string {
  return formatUuid(freshUuid(context));
}

/** Sends a frame to the master once this step's changes are durable. It is dropped while the link is down. */
export function sendWhenDurable(context: AgentStepContext, frame: AgentToMasterMessage): void {
  context.out.emit({ type: 'afterPersist', kind: 'send', frame });
}

/** Records a change of the host's address. */
export function updateAgentAddress(context: AgentStepContext, { hostname, ip }: AgentAddress): void {
  const { state } = context;
  if (state.ip === ip && state.agentInfo.hostname === hostname) return;
  context.out.log('info', 'agent address changed', { from: state.ip, to: ip });
  state.ip = ip;
  state.agentInfo = { ...state.agentInfo, hostname };
  checkpointAgentRecord(context);
}

/** Checkpoints the agent's id, cluster, term, boot id and drain. */
export function checkpointAgentRecord({ options, out, state }: AgentStepContext): void {
  out.persist(
    {
      kind: 'put-agent',
      agent: {
        agent_info: state.agentInfo,
        cluster_id: state.clusterId,
        highest_term: state.highestTerm,
        boot_id: options.bootId,
        ...(state.drain === undefined
          ? {}
          : { drain_config: state.drain.config, drain_started_at_ms: Math.round(state.drain.startedAtMs) }),
      },
    },
    'machine',
  );
}
