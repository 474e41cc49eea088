/**
 * Runs many emulated agents over the real agent link. They follow the leader like real agents. Several may share a
 * connection, each on its own channel.
 */

import { setMaxListeners } from 'node:events';
import type { Clock } from '../../base/clock.js';
import { MesoError } from '../../base/error.js';
import type { Random } from '../../base/random.js';
import { DeadlineTimer } from '../../base/system/deadline-timer.js';
import type { Logger } from '../../base/system/logger.js';
import { retryWithBackoff } from '../../base/system/retry.js';
import { type TimerHandle, Timers } from '../../base/timers.js';
import { KeyRing } from '../../net/key-ring.js';
import type { TlsTrustConfig } from '../../net/trust.js';
import type * as link from '../../wire/gen/mesoctl-link.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { joinCluster } from '../auth/nodes/join-cluster.js';
import type { ConfiguredJoinToken } from '../auth/nodes/join-token.js';
import { LinkClient } from '../link/link-client.js';
import type { AgentFrameBody } from '../link/link-protocol.js';
import { sameMessage } from '../master/core/model/equality.js';
import {
  EmulatedAgent,
  type EmulatedAgentContext,
  type EmulatedTask,
  type SharedTaskFields,
} from './emulated-agent.js';
import type { EmulatorCredentials, TargetMasters } from './masters.js';
import type { ProgressWatchdog } from './progress-watchdog.js';
import type { AgentTaskStates } from './task-tracker.js';

export interface EmulatedAgentsOptions
  extends Pick<
    EmulatedAgentContext,
    'hostname' | 'machineOf' | 'onTaskState' | 'reportsStarting' | 'resources' | 'starts'
  > {
  readonly masters: Pick<TargetMasters, 'addresses'> & {
    readonly credentials?: Pick<EmulatorCredentials, 'joinToken'> | undefined;
  };
  readonly count: number;
  readonly perConnection: number;
  /** The first agent's number, from which its address is derived. The default is 1. */
  readonly firstNumber?: number | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Called with each frame before it is sent. */
  readonly onSend?: ((frame: AgentFrameBody) => void) | undefined;
  /** Called when `registered` changes. */
  readonly onCounted?: (() => void) | undefined;
  /** Called when a master rejects an agent. */
  onFailed(error: unknown): void;
}

/** Number of registered agents by MasterInfo.id, which changes every term. Former leaders remain with a count of 0. */
export type AgentCountsByMaster = ReadonlyMap<string, number>;

/** Counts the agents registered with any master other than `formerId`. */
export function countRegistered(registered: AgentCountsByMaster, formerId?: string): number {
  let count = 0;
  for (const [masterId, own] of registered) if (masterId !== formerId) count += own;
  return count;
}

/** Counts the leader changes that at least one agent has observed. */
export function countLeaderChanges(registered: AgentCountsByMaster): number {
  return Math.max(0, registered.size - 1);
}

/** Waits until `count` agents have registered. Resolves to false if the run finishes first. */
export function waitForAgentsToJoin(
  watchdog: ProgressWatchdog,
  count: number,
  countJoined: () => number,
): Promise<boolean> {
  return watchdog.until(
    () => countJoined() === count,
    () => ({ count: countJoined(), what: 'agents have joined' }),
  );
}

/** Retry interval for status updates, equal to a real agent's initial interval. */
const UPDATE_RETRY_MS = 10_000;
const SWEEP_MS = 1_000;
/**
 * Maximum time spent sending registrations before yielding. Reporting millions of tasks takes a minute, and must not
 * block pings.
 */
const REGISTRATION_SLICE_MS = 20;
/**
 * Maximum total number of tasks in unanswered registrations on shared connections, matching a master's queue limit.
 * Further registrations would wait in the sockets, and delay the pongs and updates of other agents.
 */
const MAX_REPORTED_TASKS = 250_000;
/** Maximum concurrent connection attempts, since a server accepts only a limited number at once. */
const MAX_CONCURRENT_DIALS = 500;
/** Maximum concurrent joins to a secured cluster. Each costs two TLS handshakes and a signature. */
const MAX_CONCURRENT_JOINS = 50;

export class EmulatedAgents {
  /** Number of tasks that masters have sent to these agents. */
  launched = 0;
  readonly #options: EmulatedAgentsOptions;
  readonly #context: EmulatedAgentContext;
  readonly #clients: LinkClient[] = [];
  readonly #agents: EmulatedAgent[] = [];
  /** Pending registrations, delayed by the jitter that the leader requested. */
  readonly #registrations = new Timers<EmulatedAgent>();
  /** The number of tasks in each unanswered registration on a shared connection. `#reportedTasks` is their sum. */
  readonly #reports = new Map<EmulatedAgent, number>();
  #reportedTasks = 0;
  readonly #timer: DeadlineTimer;
  readonly #sweep: NodeJS.Timeout;
  readonly #registered = new Map<string, number>();
  readonly #closing = new AbortController();

  constructor(options: EmulatedAgentsOptions) {
    const { clock, hostname, machineOf, masters, onTaskState, random, reportsStarting, resources, starts } = options;
    const fieldCache = new TaskFieldCache();
    this.#options = options;
    this.#context = {
      resources,
      reportsStarting,
      hostname,
      machineOf,
      starts,
      onTaskState,
      random,
      frameworks: new Map(),
      unacknowledged: new Map(),
      ends: new Timers<EmulatedTask>(),
      nowMs: () => clock.now().monotonicMs,
      unixSeconds: () => clock.now().unixMs / 1000,
      sharedFieldsOf: (task) => fieldCache.of(task),
    };
    this.#timer = new DeadlineTimer(clock, () => this.#onDue());
    this.#sweep = setInterval(() => {
      this.#repeatUpdates();
      const nowMs = this.#context.nowMs();
      for (const agent of this.#agents) agent.reportUsageIfDue(nowMs);
    }, SWEEP_MS);
    setMaxListeners(0, this.#closing.signal);
    for (let i = 0; i < (masters.credentials === undefined ? MAX_CONCURRENT_DIALS : MAX_CONCURRENT_JOINS); i++)
      this.#addConnection();
  }

  get registered(): AgentCountsByMaster {
    return this.#registered;
  }

  /** The agents that were created so far, in the order of their numbers. */
  get all(): readonly EmulatedAgent[] {
    return this.#agents;
  }

  /** Returns the ids of the agents that have registered. */
  ids(): mesos.AgentID[] {
    return this.#agents.flatMap(({ id }) => id ?? []);
  }

  /** Iterates over the tasks of all agents. */
  *tasks(): Iterable<EmulatedTask> {
    for (const agent of this.#agents) yield* agent.tasks();
  }

  /** Returns the task states of all agents, grouped by framework name. */
  heldTasks(): ReadonlyMap<string, AgentTaskStates> {
    const held = new Map<string, Map<string, mesos.TaskState>>();
    for (const { framework, id, state } of this.tasks())
      held.set(framework.name, (held.get(framework.name) ?? new Map()).set(id, state));
    return held;
  }

  /** Number of status updates in flight. */
  get unacknowledged(): number {
    return this.#context.unacknowledged.size;
  }

  /** Makes an agent stop responding permanently. Other agents that share its connection are unaffected. */
  lose(agent: EmulatedAgent): void {
    this.#count(agent.masterId, -1);
    agent.lose();
    this.#endReport(agent);
  }

  /** Closes all connections. With `unregisters`, the agents unregister first. */
  async close({ unregisters }: { readonly unregisters: boolean }): Promise<void> {
    this.#closing.abort();
    clearInterval(this.#sweep);
    this.#timer.stop();
    if (unregisters) for (const agent of this.#agents) agent.unregister();
    await Promise.all(this.#clients.map((client) => client.close()));
  }

  get #isClosed(): boolean {
    return this.#closing.signal.aborted;
  }

  #addConnection(): void {
    const { count, firstNumber = 1, masters, onFailed, onSend, perConnection } = this.#options;
    const first = this.#agents.length;
    if (first >= count || this.#isClosed) return;
    let client: LinkClient | undefined;
    const send = (channel: number, frame: AgentFrameBody) => {
      onSend?.(frame);
      client?.send(channel, frame);
    };
    const agents = Array.from(
      { length: Math.min(perConnection, count - first) },
      (_, at) => new EmulatedAgent(this.#context, firstNumber + first + at, (frame) => send(at + 1, frame)),
    );
    for (const agent of agents) this.#agents.push(agent);
    const connect = (trust?: TlsTrustConfig) => {
      if (!this.#isClosed) client = this.#connect(agents, trust);
    };
    if (masters.credentials === undefined) connect();
    else this.#join(masters.credentials.joinToken).then(connect, (error: unknown) => this.#isClosed || onFailed(error));
  }

  /** Obtains a certificate for one connection, like a new agent, but keeps the keys in memory. */
  async #join(token: ConfiguredJoinToken): Promise<TlsTrustConfig> {
    const { logger, masters } = this.#options;
    const { signal } = this.#closing;
    const attempt = () => joinCluster({ masters: masters.addresses, token, request: { kind: 'AGENT' }, signal });
    const keys = await retryWithBackoff({ logger, signal }, 'emulated agent failed to join the cluster', attempt);
    return { role: 'master', keys: new KeyRing(keys) };
  }

  #connect(agents: readonly EmulatedAgent[], trust: TlsTrustConfig | undefined): LinkClient {
    const { clock, logger, masters, random } = this.#options;
    let last: link.Welcome | undefined;
    let waiting: TimerHandle[] = [];
    const client = new LinkClient({
      masters: masters.addresses,
      clock,
      random,
      logger,
      trust,
      hello: () => ({ cluster_id: last?.cluster_id, highest_term: last?.term }),
      observer: {
        onUp: (welcome) => {
          if (last === undefined) this.#addConnection();
          last = welcome;
          const dueMs = () => this.#context.nowMs() + welcome.reregister_jitter_ms * random.next();
          waiting = agents.map((agent) => this.#registrations.arm(dueMs(), agent));
          this.#followDeadlines();
        },
        onFrame: (channel, frame) => this.#deliver(agents[channel - 1], frame),
        onLost: () => {
          for (const handle of waiting.splice(0)) this.#registrations.cancel(handle);
          for (const agent of agents) {
            this.#count(agent.masterId, -1);
            agent.masterId = undefined;
            this.#endReport(agent);
          }
        },
        onRefused: ({ message }) => this.#onRefused(message),
      },
    });
    this.#clients.push(client);
    client.start();
    return client;
  }

  #deliver(agent: EmulatedAgent | undefined, frame: link.MasterFrame): void {
    if (agent === undefined || this.#isClosed) return;
    const rejection = frame.shutdown ?? frame.turned_away;
    if (frame.shutdown !== undefined && agent.id !== undefined) {
      const fields = { agentId: agent.id.value, reason: frame.shutdown.message };
      this.#options.logger.warn(fields, 'a master shut down an emulated agent');
      this.lose(agent);
    } else if (rejection !== undefined) this.#onRefused(rejection.message);
    const formerId = agent.masterId;
    agent.receive(frame);
    if (agent.masterId !== formerId) {
      this.#count(formerId, -1);
      this.#count(agent.masterId, 1);
      this.#endReport(agent);
    }
    if (frame.run_tasks === undefined) return;
    this.launched += frame.run_tasks.tasks?.length ?? 0;
    this.#followDeadlines();
  }

  #onRefused(message: string): void {
    this.#options.onFailed(new MesoError('REFUSED', `a master rejected an emulated agent: ${message}`));
  }

  #count(masterId: string | undefined, change: number): void {
    if (masterId === undefined) return;
    this.#registered.set(masterId, (this.#registered.get(masterId) ?? 0) + change);
    this.#options.onCounted?.();
  }

  #onDue(): void {
    const { ends } = this.#context;
    const nowMs = this.#context.nowMs();
    while (this.#mayRegister && this.#context.nowMs() - nowMs <= REGISTRATION_SLICE_MS) {
      const agent = this.#registrations.pop(nowMs);
      if (agent === undefined) break;
      if (this.#options.perConnection > 1) this.#beginReport(agent);
      agent.register();
    }
    for (let task = ends.pop(nowMs); task; task = ends.pop(nowMs)) task.agent.advance(task);
    this.#followDeadlines();
  }

  get #mayRegister(): boolean {
    return this.#reportedTasks < MAX_REPORTED_TASKS;
  }

  #beginReport(agent: EmulatedAgent): void {
    const { length } = [...agent.tasks()];
    this.#reportedTasks += length - (this.#reports.get(agent) ?? 0);
    this.#reports.set(agent, length);
  }

  #endReport(agent: EmulatedAgent): void {
    this.#reportedTasks -= this.#reports.get(agent) ?? 0;
    if (this.#reports.delete(agent)) this.#followDeadlines();
  }

  #followDeadlines(): void {
    const never = Number.POSITIVE_INFINITY;
    const registrationMs = this.#mayRegister ? this.#registrations.nextDeadlineMs() : undefined;
    const dueMs = Math.min(registrationMs ?? never, this.#context.ends.nextDeadlineMs() ?? never);
    this.#timer.follow(dueMs === never || this.#isClosed ? undefined : dueMs);
  }

  #repeatUpdates(): void {
    const beforeMs = this.#context.nowMs() - UPDATE_RETRY_MS;
    for (const [task, sentMs] of this.#context.unacknowledged) {
      if (sentMs > beforeMs) return;
      task.agent.repeat(task);
    }
  }
}

/**
 * Shares the resources and labels of identical tasks. Tasks of one role are usually alike, and copies would dominate
 * the emulator's memory.
 */
class TaskFieldCache {
  /** The shared fields of the most recent task, by role. */
  readonly #last = new Map<string | undefined, SharedTaskFields>();

  of({ health_check, labels, name, resources }: mesos.TaskInfo): SharedTaskFields {
    const role = resources?.[0]?.allocation_info?.role;
    const last = this.#last.get(role);
    const isAlike = last !== undefined && sameMessage(last.resources, resources) && sameMessage(last.labels, labels);
    if (isAlike && last.name === name && sameMessage(last.health_check, health_check)) return last;
    const fields = isAlike
      ? { health_check, labels: last.labels, name, resources: last.resources }
      : { health_check, labels, name, resources };
    this.#last.set(role, fields);
    return fields;
  }
}
