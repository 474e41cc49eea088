/**
 * A framework on the released SDK that launches short tasks on all agents in rotation and records their status updates.
 * It never reuses a task id, and it reconciles tasks that have no terminal status.
 */
import { userInfo } from 'node:os';
import { join } from 'node:path';
import type { Random } from '../../src/base/random.js';
import type { mesos, SchedulerClient } from '../../src/client/index.js';
import { offered, scalars, TERMINAL_STATES } from '../harness/api.mjs';
import type { Evidence } from './mixed-evidence.js';

type Sdk = typeof import('../../src/client/index.js');

export interface Launch {
  readonly id: string;
  readonly agentId: string;
  /** Launch time, from `performance.now()`. */
  readonly atMs: number;
  /** Received status updates in order, without consecutive repeats of a state. */
  readonly heard: Pick<mesos.TaskStatus, 'state' | 'reason' | 'message'>[];
  /** Whether a daemon was terminated or the subscription was lost before the terminal status arrived. */
  wasDisturbed: boolean;
}

const LAUNCH_EVERY_MS = 500;
const RECONCILE_EVERY_MS = 5_000;
const LONGEST_SLEEP_SECONDS = 3;
const TASK = { cpus: 0.1, mem: 32 };

export class BusyFramework {
  readonly launches = new Map<string, Launch>();
  /** Launches that have no terminal status yet. */
  readonly open = new Set<Launch>();
  /** The error that stopped the event stream, if any. */
  failure: unknown;
  readonly #offers = new Map<string, mesos.Offer>();
  readonly #client: SchedulerClient;
  readonly #evidence: Evidence;
  readonly #ended: Promise<void>;
  readonly #reconciling = setInterval(() => this.#reconcile(RECONCILE_EVERY_MS), RECONCILE_EVERY_MS);
  #launching: NodeJS.Timeout | undefined;
  #isDisturbed = false;

  /** `released` is the directory of a built release. `masters` is a comma-separated list of HOST:PORT. */
  static async start(released: string, masters: string, evidence: Evidence): Promise<BusyFramework> {
    const sdk = (await import(join(released, 'dist/client/index.js'))) as Sdk;
    const framework: mesos.FrameworkInfo = {
      name: 'busy',
      user: userInfo().username,
      roles: ['busy'],
      failover_timeout: 3600,
      checkpoint: true,
      capabilities: [{ type: 'MULTI_ROLE' }, { type: 'PARTITION_AWARE' }],
    };
    return new BusyFramework(new sdk.SchedulerClient({ masters, waitForMaster: true, framework }), evidence);
  }

  private constructor(client: SchedulerClient, evidence: Evidence) {
    this.#client = client;
    this.#evidence = evidence;
    this.#ended = this.#follow().catch((error: unknown) => {
      this.failure = error;
    });
  }

  /** Port of the master to which the framework is subscribed. Undefined while it is disconnected. */
  get leaderPort(): number | undefined {
    return this.#client.isSubscribed ? this.#client.master?.port : undefined;
  }

  /**
   * Launches a task on the agent, or returns undefined if it has no sufficient offers. `command` receives the task id.
   */
  launch(agentId: string, kind: 'short' | 'long', command: (id: string) => string): Launch | undefined {
    const offers = [...this.#offers.values()].filter(({ agent_id }) => agent_id.value === agentId);
    const isEnough = Object.entries(TASK).every(([name, value]) => offered(offers, name) >= value);
    if (!isEnough || !this.#client.isSubscribed) return undefined;
    for (const { id } of offers) this.#offers.delete(id.value);
    const id = `${kind}-${this.launches.size + 1}`;
    const launch: Launch = { id, agentId, atMs: performance.now(), heard: [], wasDisturbed: this.#isDisturbed };
    this.launches.set(id, launch);
    this.open.add(launch);
    const task: mesos.TaskInfo = {
      name: id,
      task_id: { value: id },
      agent_id: { value: agentId },
      resources: scalars(TASK),
      command: { shell: true, value: command(id) },
    };
    const offerIds = offers.map((offer) => offer.id);
    // Reconciliation reveals the outcome of a failed call. Its offers may still be outstanding, so decline them.
    this.#client.launch(offerIds, [task], { refuse_seconds: 0 }).catch(() => {
      launch.wasDisturbed = true;
      this.#client.decline(offerIds, { refuse_seconds: 0 }).catch(() => undefined);
    });
    return launch;
  }

  /** Launches short tasks periodically, each on the least recently used agent that has capacity. */
  startLaunching(agentIds: readonly string[], random: Random): void {
    const turns = [...agentIds];
    const command = (id: string) => this.#evidence.shortCommand(id, random.next() * LONGEST_SLEEP_SECONDS);
    this.#launching = setInterval(() => {
      const at = turns.findIndex((agentId) => this.launch(agentId, 'short', command) !== undefined);
      if (at >= 0) turns.push(...turns.splice(at, 1));
    }, LAUNCH_EVERY_MS);
  }

  stopLaunching(): void {
    clearInterval(this.#launching);
  }

  /** Runs `action`, and marks every launch that is pending meanwhile as allowed to be dropped. */
  async disturbedBy(action: () => Promise<void>): Promise<void> {
    this.#disturbOpen();
    this.#isDisturbed = true;
    await action();
    this.#isDisturbed = false;
  }

  close(): Promise<void> {
    this.stopLaunching();
    clearInterval(this.#reconciling);
    this.#client.close();
    return this.#ended;
  }

  #disturbOpen(): void {
    for (const launch of this.open) launch.wasDisturbed = true;
  }

  #reconcile(olderThanMs: number): void {
    const tasks = [...this.open]
      .filter(({ atMs }) => performance.now() - atMs >= olderThanMs)
      .map(({ id, agentId }) => ({ task_id: { value: id }, agent_id: { value: agentId } }));
    // A failed call is retried at the next interval.
    if (tasks.length > 0) this.#client.reconcile(tasks).catch(() => undefined);
  }

  async #follow(): Promise<void> {
    for await (const event of this.#client.events()) {
      if (event.type === 'SUBSCRIBED') this.#reconcile(0);
      else if (event.type === 'OFFERS') for (const offer of event.offers) this.#offers.set(offer.id.value, offer);
      else if (event.type === 'RESCIND') this.#offers.delete(event.offerId.value);
      else if (event.type === 'UPDATE') this.#hear(event.status);
      else if (event.type === 'DISCONNECTED') {
        this.#offers.clear();
        this.#disturbOpen();
      }
    }
  }

  #hear(status: mesos.TaskStatus): void {
    const { task_id: id, state, reason, message } = status;
    const launch = this.launches.get(id.value);
    if (launch === undefined) throw new Error(`${state} of ${id.value}, which was never launched`);
    if (launch.heard.at(-1)?.state !== state) launch.heard.push({ state, reason, message });
    if (TERMINAL_STATES.has(state) || state === 'TASK_UNKNOWN') this.open.delete(launch);
    // If the acknowledgement is lost, the update is resent.
    this.#client.acknowledge(status).catch(() => undefined);
  }
}

export function hasReceivedState({ heard }: Launch, ...states: readonly mesos.TaskState[]): boolean {
  return heard.some(({ state }) => states.includes(state));
}
