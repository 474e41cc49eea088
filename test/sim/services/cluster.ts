/**
 * A fake master with agents, from a scheduler's point of view: offers, tasks, retried status updates and
 * reconciliation. The test decides every task transition and agent failure.
 */
import type { OperationToReconcile, TaskToReconcile } from '../../../src/services/core/protocol/protocol.js';
import type { TaskDigest } from '../../../src/wire/gen/mesoctl-digests.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { buildTaskDigest } from '../../../src/wire/task-digests.js';
import { isTerminal } from '../../../src/wire/task-state.js';

export interface FakeTask {
  readonly id: string;
  readonly agentId: string;
  readonly cpus: number;
  state: mesos.TaskState;
  /** The result of the agent's health check. */
  healthy?: boolean | undefined;
  /** Unacknowledged status updates, oldest first. */
  readonly updates: mesos.TaskStatus[];
}

export interface FakeAgent {
  readonly id: string;
  readonly cpus: number;
  readonly attributes: mesos.Attribute[];
  standing: 'registered' | 'draining' | 'silent' | 'unreachable' | 'gone';
  unreachableAt?: number;
}

export interface Scheduler {
  status(status: mesos.TaskStatus): void;
  /** Undefined if the master runs a release without task digests. */
  readonly digest?: ((digest: TaskDigest) => void) | undefined;
  offers(offers: mesos.Offer[]): void;
  rescinded(offerId: string): void;
  operation(status: mesos.OperationStatus): void;
}

export class FakeCluster {
  readonly agents = new Map<string, FakeAgent>();
  readonly tasks = new Map<string, FakeTask>();
  /** How often each task id was launched. */
  readonly launches = new Map<string, number>();
  scheduler: Scheduler | undefined;
  /** Killed tasks that keep running until the test terminates them. If undefined, kills take effect immediately. */
  dying: Set<string> | undefined;
  unixMs = 0;
  #isSuppressed = false;
  /** The serial number of the first offer on the current connection. */
  #firstOffer = 0;
  /** The agent of each outstanding offer, by offer id. */
  readonly #offered = new Map<string, string>();
  /** Decline filters by agent id: the declined CPUs and the expiry time. */
  readonly #filters = new Map<string, { readonly cpus: number; readonly until: number }>();
  /** The agents whose digest has been sent on the current connection. */
  readonly #digested = new Set<string>();
  #serial = 0;

  addAgent(id: string, cpus: number, attributes: Readonly<Record<string, string>> = {}): void {
    const texts = Object.entries(attributes).map(([name, value]) => ({ name, type: 'TEXT' as const, text: { value } }));
    this.agents.set(id, { id, cpus, attributes: texts, standing: 'registered' });
  }

  /** Handles SUBSCRIBE and resends unacknowledged updates. A new process starts with offers unsuppressed. */
  connect(scheduler: Scheduler, isNewProcess: boolean): void {
    this.scheduler = scheduler;
    this.#digested.clear();
    this.#offered.clear();
    this.#firstOffer = this.#serial + 1;
    this.#filters.clear();
    if (isNewProcess) this.#isSuppressed = false;
    for (const { updates, agentId } of this.tasks.values())
      if (this.#isHeard(agentId) && updates[0] !== undefined) scheduler.status(updates[0]);
  }

  disconnect(): void {
    this.scheduler = undefined;
    this.#offered.clear();
  }

  suppress(): void {
    this.#isSuppressed = true;
  }

  revive(): void {
    this.#isSuppressed = false;
    this.#filters.clear();
  }

  /** Offers the free resources of each agent that has no outstanding offer. */
  offer(): void {
    if (this.scheduler === undefined || this.#isSuppressed) return;
    const busy = new Set(this.#offered.values());
    const offers = [...this.agents.values()].flatMap((agent) => {
      const free = this.freeOf(agent);
      const filter = this.#filters.get(agent.id);
      const isRefused = filter !== undefined && filter.until > this.unixMs && free <= filter.cpus;
      if (agent.standing !== 'registered' || busy.has(agent.id) || free <= 0 || isRefused) return [];
      const id = `o${++this.#serial}`;
      this.#offered.set(id, agent.id);
      return [offerOf(id, agent, free)];
    });
    if (offers.length > 0) this.scheduler.offers(offers);
  }

  freeOf({ id, cpus }: FakeAgent): number {
    const used = [...this.tasks.values()].filter(({ agentId, state }) => agentId === id && !isTerminal(state));
    return cpus - used.reduce((sum, task) => sum + task.cpus, 0);
  }

  decline(offerId: string, refuseSeconds: number): void {
    const agent = this.agents.get(this.#offered.get(offerId) ?? '');
    if (this.#offered.delete(offerId) && agent !== undefined)
      this.#filters.set(agent.id, { cpus: this.freeOf(agent), until: this.unixMs + refuseSeconds * 1000 });
  }

  accept(offerIds: readonly string[], operations: readonly mesos.Offer_Operation[]): void {
    const isValid = offerIds.every((id) => this.#offered.delete(id));
    for (const { launch, launch_group } of operations)
      for (const { task_id, agent_id, resources } of launch?.task_infos ?? launch_group?.task_group.tasks ?? []) {
        const id = task_id.value;
        this.launches.set(id, (this.launches.get(id) ?? 0) + 1);
        if (!isValid || this.agents.get(agent_id.value)?.standing !== 'registered') {
          const reason = 'REASON_INVALID_OFFERS';
          this.scheduler?.status({ task_id, agent_id, state: 'TASK_DROPPED', source: 'SOURCE_MASTER', reason });
          continue;
        }
        const cpus = resources?.find(({ name }) => name === 'cpus')?.scalar?.value ?? 0;
        this.tasks.set(id, { id, agentId: agent_id.value, cpus, state: 'TASK_STAGING', updates: [] });
      }
  }

  /** Sends a status update from the task's agent. */
  update(taskId: string, state: mesos.TaskState, more: Partial<mesos.TaskStatus> = {}): void {
    const task = this.tasks.get(taskId);
    if (task === undefined || isTerminal(task.state)) return;
    task.state = state;
    task.healthy = more.healthy ?? task.healthy;
    const status: mesos.TaskStatus = {
      task_id: { value: taskId },
      agent_id: { value: task.agentId },
      state,
      source: 'SOURCE_AGENT',
      timestamp: this.unixMs / 1000,
      uuid: new Uint8Array([++this.#serial >> 24, this.#serial >> 16, this.#serial >> 8, this.#serial]),
      ...more,
    };
    task.updates.push(status);
    if (task.updates.length === 1 && this.#isHeard(task.agentId)) this.scheduler?.status(status);
  }

  acknowledge({ task_id, uuid }: mesos.TaskStatus): void {
    const task = this.tasks.get(task_id.value);
    if (task === undefined || !isEqual(task.updates[0]?.uuid, uuid)) return;
    task.updates.shift();
    const [next] = task.updates;
    if (next !== undefined) this.scheduler?.status(next);
    else if (isTerminal(task.state)) this.tasks.delete(task.id);
  }

  kill(taskId: string): void {
    const task = this.tasks.get(taskId);
    if (task === undefined || !this.#isHeard(task.agentId)) return;
    if (this.dying === undefined) this.update(taskId, 'TASK_KILLED');
    else this.dying.add(taskId);
  }

  reconcile(tasks: readonly TaskToReconcile[]): void {
    const all = Array.from(this.tasks.values(), ({ id, agentId }) => ({ taskId: id, agentId }));
    const sendDigest = this.scheduler?.digest;
    if (tasks.length > 0 || sendDigest === undefined) {
      for (const status of this.#statusesOf(tasks.length === 0 ? all : tasks)) this.scheduler?.status(status);
      return;
    }
    const awaited_agent_ids: string[] = [];
    for (const { id, standing } of this.agents.values()) {
      if (standing === 'silent') awaited_agent_ids.push(id);
      if (!this.#isHeard(id) || this.#digested.has(id)) continue;
      this.#digested.add(id);
      sendDigest(buildTaskDigest(this.#statusesOf(all.filter(({ agentId }) => agentId === id))));
    }
    sendDigest({ end: { awaited_agent_ids } });
  }

  *#statusesOf(tasks: readonly TaskToReconcile[]): Generator<mesos.TaskStatus, void> {
    for (const { taskId, agentId } of tasks) {
      const agent = this.agents.get(agentId ?? '');
      const task = this.tasks.get(taskId);
      const state = agent === undefined ? 'TASK_UNKNOWN' : stateOf(agent, task);
      if (state === undefined) continue;
      const reason = 'REASON_RECONCILIATION';
      const unreachable_time =
        agent?.unreachableAt === undefined ? undefined : { nanoseconds: agent.unreachableAt * 1e6 };
      yield {
        task_id: { value: taskId },
        agent_id: agentId === undefined ? undefined : { value: agentId },
        state,
        reason,
        source: 'SOURCE_MASTER',
        timestamp: this.unixMs / 1000,
        unreachable_time,
        healthy: task?.healthy,
      };
    }
  }

  /** These three methods do nothing here. `reserving-cluster.ts` overrides them for agents with disks. */
  setRoles(_roles: readonly string[]): void {}
  freeResources(_agentId: string, _operations: readonly mesos.Offer_Operation[]): void {}

  acknowledgeOperation(_status: mesos.OperationStatus): void {}
  reconcileOperations(_operations: readonly OperationToReconcile[]): void {}

  /** Marks an agent as unreachable or gone. The tasks of an unreachable agent keep running. */
  loseAgent(id: string, standing: 'unreachable' | 'gone'): void {
    const agent = this.agents.get(id);
    if (agent === undefined) return;
    agent.standing = standing;
    agent.unreachableAt = this.unixMs;
    this.#rescindOf(id);
    const state = standing === 'gone' ? 'TASK_GONE_BY_OPERATOR' : 'TASK_UNREACHABLE';
    const reason = standing === 'gone' ? 'REASON_AGENT_REMOVED_BY_OPERATOR' : 'REASON_AGENT_REMOVED';
    for (const task of this.tasks.values()) {
      if (task.agentId !== id || isTerminal(task.state)) continue;
      const unreachable_time = standing === 'gone' ? undefined : { nanoseconds: this.unixMs * 1e6 };
      this.scheduler?.status({ task_id: { value: task.id }, agent_id: { value: id }, state, reason, unreachable_time });
      if (standing === 'gone') this.tasks.delete(task.id);
    }
  }

  /** Reregisters an agent with all its tasks. */
  returnAgent(id: string): void {
    const agent = this.agents.get(id);
    if (agent === undefined || agent.standing === 'gone') return;
    agent.standing = 'registered';
    delete agent.unreachableAt;
    this.#digested.delete(id);
    for (const task of this.tasks.values()) {
      if (task.agentId !== id) continue;
      const [first] = task.updates;
      const reason = 'REASON_AGENT_REREGISTERED';
      const status = first ?? {
        task_id: { value: task.id },
        agent_id: { value: id },
        state: task.state,
        reason,
        healthy: task.healthy,
      };
      this.scheduler?.status(status);
    }
  }

  /** Returns true if the offer was made on an earlier connection. */
  isStale(offerId: string): boolean {
    return Number(offerId.slice(1)) < this.#firstOffer;
  }

  #isHeard(agentId: string): boolean {
    const standing = this.agents.get(agentId)?.standing;
    return standing === 'registered' || standing === 'draining';
  }

  #rescindOf(agentId: string): void {
    for (const [offerId, of] of this.#offered)
      if (of === agentId) {
        this.#offered.delete(offerId);
        this.scheduler?.rescinded(offerId);
      }
  }
}

function stateOf({ standing }: FakeAgent, task: FakeTask | undefined): mesos.TaskState | undefined {
  if (standing === 'silent') return undefined;
  if (standing === 'unreachable') return 'TASK_UNREACHABLE';
  if (standing === 'gone') return 'TASK_GONE_BY_OPERATOR';
  return task?.state ?? 'TASK_GONE';
}

function offerOf(id: string, { id: agentId, attributes }: FakeAgent, cpus: number): mesos.Offer {
  return {
    id: { value: id },
    framework_id: { value: 'services' },
    agent_id: { value: agentId },
    hostname: agentId,
    resources: [{ name: 'cpus', type: 'SCALAR', scalar: { value: cpus } }],
    attributes,
  };
}

function isEqual(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  return a !== undefined && b !== undefined && a.length === b.length && a.every((byte, i) => byte === b[i]);
}
