/** The state of one agent core and what its parts share. Only the parts of this folder change it, only within a step. */
import type { Instant } from '../../../../base/clock.js';
import { formatUuid, randomUuidBytes } from '../../../../base/random.js';
import type { Timers } from '../../../../base/timers.js';
import type { Resources } from '../../../../offers/resources/resources.js';
import type * as link from '../../../../wire/gen/mesoctl-link.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type { ContainerRun } from '../model/container-run.js';
import type { ExecutorRun } from '../model/executor-run.js';
import type { FrameworkRecord } from '../model/framework.js';
import type { OperationRecord } from '../model/operation.js';
import type { TaskRun } from '../model/task-run.js';
import type { Drain } from '../model/view.js';
import type { AgentCoreOptions } from '../options.js';
import type { AgentMessage, AgentPlace, CheckKind } from '../protocol.js';
import type { Outbox } from './outbox.js';

export type AgentTimer =
  | { readonly kind: 'register' }
  | { readonly kind: 'silence' }
  | { readonly kind: 'retry-update'; readonly streamKey: string }
  | { readonly kind: 'retry-operation'; readonly key: string }
  | { readonly kind: 'kill-deadline'; readonly container: ContainerRun }
  | { readonly kind: 'completion'; readonly task: TaskRun }
  | { readonly kind: 'executor-silent'; readonly executor: ExecutorRun }
  | { readonly kind: 'executor-heartbeat'; readonly executor: ExecutorRun }
  | { readonly kind: 'driver-recall'; readonly executor: ExecutorRun; readonly waitMs: number }
  | { readonly kind: 'driver-away'; readonly executor: ExecutorRun }
  | { readonly kind: 'executor-idle'; readonly executor: ExecutorRun }
  | { readonly kind: 'check'; readonly task: TaskRun; readonly check: CheckKind }
  | { readonly kind: 'end-patience' };

export interface UntoldExit {
  readonly info: mesos.ExecutorInfo;
  readonly exited: link.ExecutorExited;
}

export interface AgentState {
  recovered: boolean;
  /** The master counts this agent in: updates may flow. False while the link is down. */
  registered: boolean;
  /** As in `AgentCoreOptions`, now. */
  ip: string;
  /** With id once admitted. */
  agentInfo: mesos.AgentInfo;
  clusterId: string | undefined;
  highestTerm: number;
  /** Configured resources with what was reserved and created since, and what is lent; not allocated. */
  total: Resources;
  /** Of the total: revocable, and no part of the configuration. */
  lent: Resources;
  /** By uuid, in the order of their arrival: those that are under way, and those whose outcome is not acknowledged. */
  readonly operations: Map<string, OperationRecord>;
  drain: Drain | undefined;
  /** What the machine has run out of; no task is taken meanwhile. */
  full: string | undefined;
  /** The master that last registered this agent has --no-root-submissions. */
  forbidsRoot?: boolean | undefined;
  readonly frameworks: Map<string, FrameworkRecord>;
  readonly completedFrameworks: Map<string, FrameworkRecord>;
  /** By id: those that are being made or run. */
  readonly liveContainers: Map<string, ContainerRun>;
  /** Those of groups whose container began to run, or ended, in this event: what follows for the others is still to be done. */
  readonly changedMembers: TaskRun[];
  /** Executors that ended while the master does not count this agent in, since it was first told which there are. */
  untoldExits: UntoldExit[];
  /** By the uuid of the order: those whose container is being given another size, or asked whether it could. */
  readonly resizes: Map<string, { readonly task: TaskRun; readonly isTrial: boolean }>;
  /** What became of such orders while the master does not count this agent in. */
  readonly untoldResizes: link.TaskResized[];
  /** Set once the agent is to end; no task is accepted from then on. */
  ending:
    | { readonly why: 'unregister' | 'shutdown'; readonly message: string; readonly hasUnregistered?: boolean }
    | undefined;
  readonly endedTasks: Map<string, number>;
  launchErrors: number;
  /** Executors that had to give back what they were lent. */
  preemptions: number;
  /** Number of executors that have terminated, including those of command tasks. */
  endedExecutors: number;
  /** Number of status updates that were queued for a scheduler. */
  reportedUpdates: number;
  /** Number of status updates that were not sent because their framework is being shut down. */
  droppedUpdates: number;
  /** Number of messages between schedulers and executors, in either direction, that were dropped. */
  ignoredMessages: number;
  /** Number of such messages that were forwarded. */
  passedMessages: number;
}

export interface Context {
  readonly options: AgentCoreOptions;
  readonly state: AgentState;
  readonly out: Outbox;
  readonly timers: Timers<AgentTimer>;
  /** Of the current step. */
  now: Instant;
}

export function freshUuid(context: Context): Uint8Array {
  return randomUuidBytes(context.options.random);
}

export function freshContainerId(context: Context): string {
  return formatUuid(freshUuid(context));
}

/** Leaves after this step's changes are durable. Nothing is sent while no master counts this agent in. */
export function sendWhenDurable(context: Context, frame: AgentMessage): void {
  context.out.emit({ type: 'afterPersist', kind: 'send', frame });
}

/** Its machine has another address. */
export function moveAgent(context: Context, { hostname, ip }: AgentPlace): void {
  const { state } = context;
  if (state.ip === ip && state.agentInfo.hostname === hostname) return;
  context.out.log('info', 'the address of this machine has changed', { from: state.ip, to: ip });
  state.ip = ip;
  state.agentInfo = { ...state.agentInfo, hostname };
  saveAgent(context);
}

/** Writes what the agent is: id, cluster, term, boot, drain. */
export function saveAgent({ options, out, state }: Context): void {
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
