/**
 * A fake cluster whose agents have disks. Reservations and volumes use the real master's resource arithmetic, and
 * operation statuses are resent until acknowledged. All offers are for one role.
 */
import { assertPresent } from '../../../src/base/assert.js';
import { isRejection } from '../../../src/base/rejection.js';
import { applyOperation } from '../../../src/offers/resources/operations.js';
import { Resources } from '../../../src/offers/resources/resources.js';
import type { OperationToReconcile } from '../../../src/services/core/protocol/protocol.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { isTerminal } from '../../../src/wire/task-state.js';
import { FakeCluster, type Scheduler } from './cluster.js';

export const ROLE = 'db';

export function resourcesOf(text: string): Resources {
  const resources = Resources.parse(text);
  if (isRejection(resources)) throw new Error(resources.message);
  return resources;
}

export function volumeIdsIn(resources: readonly mesos.Resource[] = []): readonly string[] {
  return resources.flatMap(({ disk }) => disk?.persistence?.id ?? []);
}

/** The delay between the exit of a pod's last task and the exit of its executor. */
const EXECUTOR_LINGERS_MS = 3_000;

interface Executor {
  readonly agentId: string;
  readonly resources: Resources;
  readonly taskIds: readonly string[];
  endsAt?: number;
}

export class ReservingCluster extends FakeCluster {
  /** Total resources, by agent id. */
  readonly totals = new Map<string, Resources>();
  /** Agents on which creating, growing or destroying a volume fails. */
  readonly broken = new Set<string>();
  /** The ids of the tasks that were launched with each volume, by volume id. */
  readonly users = new Map<string, string[]>();
  /** The framework's roles. */
  roles: readonly string[] = [];
  /** While true, agents do not confirm the operations of a resize, which the master has already applied. */
  delaysResizes = false;
  /** Selects the free resources that the next offer contains. */
  selectOffered: (free: Resources) => Resources = (free) => free;
  /** Decides whether an operation that enlarges a reservation arrives twice. */
  duplicates: () => boolean = () => false;
  /** The offer of the next ACCEPT with such an operation is rescinded while that is in flight. */
  rescindsBefore: mesos.Offer_Operation['type'] | undefined;
  /** Called after each allocation run. */
  onAllocated: () => void = () => {};
  /** Called when tasks have arrived at their agent. */
  onLaunched: (tasks: readonly mesos.TaskInfo[], executor: mesos.ExecutorInfo | undefined) => void = () => {};
  /** Called when an agent has applied an operation, before it sends the status. */
  onConverted: (agentId: string, operation: mesos.Offer_Operation) => void = () => {};
  /** If set, it is called when the master has applied operations. They reach the agent with `confirm`, or ahead of a launch. */
  onDeferred: ((agentId: string) => void) | undefined;
  /** Unconfirmed operations, by agent id. */
  readonly #pending = new Map<string, readonly mesos.Offer_Operation[]>();
  #isSuppressed = false;
  #serial = 0;
  readonly #used = new Map<string, Resources>();
  readonly #executors = new Set<Executor>();
  readonly #offered = new Map<string, { readonly agentId: string; readonly resources: Resources }>();
  readonly #filters = new Map<string, { readonly resources: Resources; readonly until: number }>();
  /** Unacknowledged terminal operation statuses, by operation id. */
  readonly #ends = new Map<string, mesos.OperationStatus>();

  override addAgent(id: string, cpus: number, attributes: Readonly<Record<string, string>> = {}): void {
    super.addAgent(id, cpus, attributes);
    this.totals.set(id, resourcesOf(`cpus:${cpus};mem:4096;disk:1000;ports:[31000-31099]`));
  }

  override connect(scheduler: Scheduler, isNewProcess: boolean): void {
    this.#offered.clear();
    this.#filters.clear();
    if (isNewProcess) this.#isSuppressed = false;
    super.connect(scheduler, isNewProcess);
    this.#reportTerminations();
  }

  override returnAgent(id: string): void {
    super.returnAgent(id);
    this.#reportTerminations();
  }

  override loseAgent(id: string, standing: 'unreachable' | 'gone'): void {
    this.rescindOffersOf(id);
    super.loseAgent(id, standing);
  }

  rescindOffersOf(id: string): void {
    for (const [offerId, { agentId }] of this.#offered)
      if (agentId === id && this.#offered.delete(offerId)) this.scheduler?.rescinded(offerId);
  }

  override suppress(): void {
    this.#isSuppressed = true;
  }

  override revive(): void {
    this.#isSuppressed = false;
    this.#filters.clear();
  }

  override setRoles(roles: readonly string[]): void {
    this.roles = roles;
  }

  override offer(): void {
    this.#endExecutors();
    if (!this.delaysResizes && this.onDeferred === undefined)
      for (const agentId of [...this.#pending.keys()]) this.confirm(agentId);
    this.#allocate();
    this.onAllocated();
  }

  /** Returns the agent's resources as the master sees them, including the effect of unconfirmed operations. */
  speculativeTotal(agentId: string): Resources {
    return (this.#pending.get(agentId) ?? []).reduce(
      (total, operation) => {
        const next = applyOperation(total, operation);
        return isRejection(next) ? total : next;
      },
      assertPresent(this.totals.get(agentId), agentId),
    );
  }

  hasPendingOperations(agentId: string): boolean {
    return this.#pending.has(agentId);
  }

  /** Loses the unconfirmed operations without any status, as a failover of the master does. */
  losePendingOperations(): void {
    this.#pending.clear();
  }

  /** Lets the agent apply its unconfirmed operations. Only the first `count` have reached it, and the others are returned. */
  confirm(agentId: string, count = Number.POSITIVE_INFINITY): readonly mesos.Offer_Operation[] {
    const operations = this.#pending.get(agentId) ?? [];
    this.#pending.delete(agentId);
    for (const operation of operations.slice(0, count)) this.#convert(agentId, operation);
    return operations.slice(count);
  }

  #defer(agentId: string, operations: readonly mesos.Offer_Operation[]): void {
    for (const operation of operations) {
      const result = applyOperation(this.#freeOn(agentId), operation);
      if (!isRejection(result)) this.#pending.set(agentId, [...(this.#pending.get(agentId) ?? []), operation]);
      else if (operation.id !== undefined)
        this.scheduler?.operation({ operation_id: operation.id, state: 'OPERATION_ERROR', message: result.message });
    }
    this.onDeferred?.(agentId);
  }

  #allocate(): void {
    if (this.scheduler === undefined || this.#isSuppressed || !this.roles.includes(ROLE)) return;
    const offers = [...this.agents.values()].flatMap(({ attributes, id: agentId, standing }): mesos.Offer[] => {
      if (standing !== 'registered' || [...this.#offered.values()].some((out) => out.agentId === agentId)) return [];
      const free = this.#availableOn(agentId);
      const filter = this.#filters.get(agentId);
      const isRefused = filter !== undefined && filter.until > this.unixMs && filter.resources.contains(free);
      if (free.isEmpty || isRefused) return [];
      const resources = this.selectOffered(free);
      const id = `o${++this.#serial}`;
      this.#offered.set(id, { agentId, resources });
      const ids = { id: { value: id }, framework_id: { value: 'services' }, agent_id: { value: agentId } };
      const wire = resources.allocatedTo(ROLE).toPreRefinement();
      return [{ ...ids, hostname: agentId, attributes, allocation_info: { role: ROLE }, resources: wire }];
    });
    if (offers.length > 0) this.scheduler.offers(offers);
  }

  override decline(offerId: string, refuseSeconds: number): void {
    const offer = this.#offered.get(offerId);
    if (offer === undefined) return;
    this.#offered.delete(offerId);
    this.#filters.set(offer.agentId, { resources: offer.resources, until: this.unixMs + refuseSeconds * 1000 });
  }

  override accept([offerId = '']: readonly string[], operations: readonly mesos.Offer_Operation[]): void {
    if (operations.some(({ type }) => type === this.rescindsBefore)) {
      this.rescindsBefore = undefined;
      this.#offered.delete(offerId);
      this.scheduler?.rescinded(offerId);
    }
    const agentId = this.#offered.get(offerId)?.agentId;
    this.#offered.delete(offerId);
    if (agentId !== undefined && this.onDeferred && !operations.some(({ type }) => type?.startsWith('LAUNCH'))) {
      this.#defer(agentId, operations);
      return;
    }
    if (agentId !== undefined) this.confirm(agentId);
    if (agentId !== undefined && operations.every(({ id }) => id?.value.startsWith('resize.'))) {
      const repeated = operations.filter(({ type }) => type !== 'UNRESERVE' && this.duplicates());
      this.#pending.set(agentId, [...operations, ...repeated]);
      return;
    }
    for (const operation of operations) {
      const { launch, launch_group: group } = operation;
      if (group !== undefined) this.#launch(agentId, group.task_group.tasks ?? [], group.executor);
      else if (launch === undefined) this.#convert(agentId, operation);
      for (const task of launch?.task_infos ?? []) this.#launch(agentId, [task]);
    }
  }

  override freeResources(agentId: string, operations: readonly mesos.Offer_Operation[]): void {
    if (this.onDeferred) this.#defer(agentId, operations);
    else for (const operation of operations) this.#convert(agentId, operation);
  }

  override acknowledgeOperation({ operation_id }: mesos.OperationStatus): void {
    this.#ends.delete(operation_id?.value ?? '');
  }

  override reconcileOperations(operations: readonly OperationToReconcile[]): void {
    const states = { silent: 'RECOVERING', unreachable: 'UNREACHABLE', gone: 'GONE_BY_OPERATOR' } as const;
    for (const { id, agentId } of operations) {
      const standing = this.agents.get(agentId)?.standing ?? 'registered';
      const isHere = standing === 'registered' || standing === 'draining';
      const state = isHere ? (this.#ends.get(id)?.state ?? 'OPERATION_UNKNOWN') : `OPERATION_${states[standing]}`;
      const status = { operation_id: { value: id }, agent_id: { value: agentId }, state };
      this.scheduler?.operation(status as mesos.OperationStatus);
    }
  }

  /** Returns the reserved resources of all agents that are not marked as gone. */
  reserved(): Resources {
    const here = [...this.totals].filter(([id]) => this.agents.get(id)?.standing !== 'gone');
    return Resources.sum(here.map(([, total]) => total.reserved()));
  }

  /** Shared volumes can be offered and mounted while tasks use them. */
  #availableOn(agentId: string): Resources {
    const shared = Resources.of(
      this.speculativeTotal(agentId)
        .toWire()
        .filter((one) => one.shared),
    );
    return Resources.sum([this.#freeOn(agentId).subtract(shared), shared]);
  }

  #freeOn(agentId: string): Resources {
    const live = [...this.tasks.values()].filter((task) => task.agentId === agentId && !isTerminal(task.state));
    const used = Resources.sum(live.map(({ id }) => assertPresent(this.#used.get(id), id)));
    const held = [...this.#executors].filter((one) => one.agentId === agentId).map(({ resources }) => resources);
    return this.speculativeTotal(agentId).subtract(used).subtract(Resources.sum(held));
  }

  #endExecutors(): void {
    for (const executor of this.#executors) {
      if (executor.taskIds.some((id) => !isTerminal(this.tasks.get(id)?.state ?? 'TASK_GONE'))) continue;
      executor.endsAt ??= this.unixMs + EXECUTOR_LINGERS_MS;
      if (executor.endsAt <= this.unixMs) this.#executors.delete(executor);
    }
  }

  #convert(agentId: string | undefined, operation: mesos.Offer_Operation): void {
    const { id: operation_id, type } = operation;
    if (agentId === undefined) {
      const message = 'the offer is no longer valid';
      if (operation_id !== undefined) this.scheduler?.operation({ operation_id, state: 'OPERATION_ERROR', message });
      return;
    }
    // An operation cannot convert resources that tasks are using.
    const isPossible = !isRejection(applyOperation(this.#freeOn(agentId), operation));
    const isDone = isPossible && !(this.broken.has(agentId) && type !== 'RESERVE' && type !== 'UNRESERVE');
    const total = applyOperation(assertPresent(this.totals.get(agentId), agentId), operation);
    if (isDone && !isRejection(total)) {
      this.totals.set(agentId, total);
      this.onConverted(agentId, operation);
    }
    if (operation_id === undefined) return;
    const status: mesos.OperationStatus = {
      operation_id,
      agent_id: { value: agentId },
      uuid: { value: new Uint8Array([1]) },
      ...(isDone ? { state: 'OPERATION_FINISHED' } : { state: 'OPERATION_FAILED', message: 'the disk is broken' }),
    };
    this.#ends.set(operation_id.value, status);
    this.scheduler?.operation(status);
  }

  /** Launches the tasks atomically. */
  #launch(agentId: string | undefined, tasks: readonly mesos.TaskInfo[], executor?: mesos.ExecutorInfo): void {
    const neededBy = ({ resources = [] }: Pick<mesos.TaskInfo, 'resources'> = {}) =>
      Resources.of(resources).unallocated();
    const taskIds = tasks.map(({ task_id }) => task_id.value);
    for (const id of taskIds) this.launches.set(id, (this.launches.get(id) ?? 0) + 1);
    if (
      agentId === undefined ||
      !this.#availableOn(agentId).contains(Resources.sum([...tasks, executor].map(neededBy)))
    ) {
      const state = agentId === undefined ? 'TASK_DROPPED' : 'TASK_ERROR';
      for (const { agent_id, task_id } of tasks)
        this.scheduler?.status({ task_id, agent_id, state, source: 'SOURCE_MASTER' });
      return;
    }
    if (executor !== undefined) this.#executors.add({ agentId, resources: neededBy(executor), taskIds });
    for (const task of tasks) {
      const [id, wanted] = [task.task_id.value, neededBy(task)];
      this.#used.set(id, wanted);
      this.tasks.set(id, { id, agentId, cpus: wanted.scalar('cpus'), state: 'TASK_STAGING', updates: [] });
      for (const volume of volumeIdsIn((executor ?? task).resources))
        this.users.set(volume, [...(this.users.get(volume) ?? []), id]);
    }
    this.onLaunched(tasks, executor);
  }

  #reportTerminations(): void {
    for (const status of this.#ends.values())
      if (this.agents.get(status.agent_id?.value ?? '')?.standing === 'registered') this.scheduler?.operation(status);
  }
}
