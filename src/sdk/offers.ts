/** Collects the operations and launches on an offer for one ACCEPT call. */
import { MesoError } from '../base/error.js';
import { isReservedResource } from '../client/remaining-offer.js';
import type * as mesos from '../wire/gen/mesos.js';
import { hasLabels, type Labels, type Needs, OfferResources, type Taken, withReservations } from './offer-resources.js';
import type { RunningExecutors } from './running-executors.js';

/** @inline */
type Task = Omit<mesos.TaskInfo, 'agent_id'>;

/** Returns a task that runs a shell command. */
export function commandTask(id: string, command: string, { resources }: Taken): Task {
  return { name: id, task_id: { value: id }, command: { value: command }, resources };
}

/**
 * Describes a custom executor for `Offer.take`. It runs a shell command, or a program with its arguments, by default
 * with 0.1 CPUs and 128 MB. It reads `data` from `Executor.subscription`.
 */
export function executorInfo(
  id: string,
  run: string | string[],
  { cpus = 0.1, data, mem = 128 }: { cpus?: number; mem?: number; data?: string | Uint8Array } = {},
): mesos.ExecutorInfo {
  return {
    ...(data !== undefined && { data: Buffer.from(data) }),
    executor_id: { value: id },
    command: typeof run === 'string' ? { value: run } : { shell: false, value: run[0], arguments: run },
    resources: Object.entries({ cpus, mem }).map(([name, value]) => ({ name, type: 'SCALAR', scalar: { value } })),
  };
}

/** Returns a task whose executor receives `data`. */
export function executorTask(id: string, data: string | Uint8Array, { executor, resources }: Taken): Task {
  if (!executor) throw new MesoError('BAD_INPUT', `task ${id} has no executor: pass one to take({ executor })`);
  return { name: id, task_id: { value: id }, executor, data: Buffer.from(data), resources };
}

/** The part of the scheduler driver that an `Offer` uses to send its response. */
export interface OfferDriver {
  /** The offers that are accepted or declined when the next event is requested. */
  readonly due: Set<Offer>;
  readonly executors: RunningExecutors;
  readonly principal: string | undefined;
  /** Accepts the offer with `operations`, or declines it if there are none. */
  respond(offer: mesos.Offer, operations: readonly mesos.Offer_Operation[], filters?: mesos.Filters): void;
}

/**
 * The resources of one agent. Requesting the next event sends the launches, or declines the offer unless it is held.
 * The methods for reservations and volumes queue an operation and add its product to the offer, or return false.
 */
export class Offer extends OfferResources {
  /** Identifies an offer among the events of a `Scheduler`. */
  readonly type = 'OFFER';
  readonly #driver: OfferDriver;
  readonly #tasks: mesos.TaskInfo[] = [];
  readonly #operations: mesos.Offer_Operation[] = [];
  readonly #executorResources = new Map<string, mesos.Resource[] | undefined>();
  #isUsed = false;

  constructor(
    /** The master's message, with the agent's id, host name, attributes and resources. */
    readonly info: mesos.Offer,
    driver: OfferDriver,
  ) {
    super(info.resources ?? []);
    this.#driver = driver;
  }

  /** The tasks that `launch` has added. */
  get tasks(): readonly mesos.TaskInfo[] {
    return this.#tasks;
  }

  /** Also takes the resources of `executor`, unless the agent runs it already. */
  override take({ executor, ...needs }: Needs & { readonly executor?: mesos.ExecutorInfo }): Taken | undefined {
    if (executor === undefined) return super.take(needs);
    const [id, chosen, before] = [executor.executor_id.value, this.#executorResources, this.left];
    const amounts = (executor.resources ?? []).map(({ name, scalar }) => {
      if (scalar) return [name, scalar.value];
      throw new MesoError('BAD_INPUT', `cannot take ${name} for executor ${id}: use scalars, and give ports to tasks`);
    });
    const { executors } = this.#driver;
    if (this.info.executor_ids?.some(({ value }) => value === id)) chosen.set(id, executors.find(this.info, id));
    const own = super.take({
      reservation: needs.reservation,
      custom: chosen.has(id) ? {} : Object.fromEntries(amounts),
    });
    const taken = own && super.take(needs);
    if (taken && !chosen.has(id))
      chosen.set(id, executors.add(this.info.agent_id, id, own.resources) ? own.resources : undefined);
    if (taken && chosen.get(id)) return { ...taken, executor: { ...executor, resources: chosen.get(id) } };
    this.left = before;
    return undefined;
  }

  /** Reserves unreserved resources for the offer's role. They outlast the framework until `unreserve`. */
  reserve(labels: Labels, needs: Omit<Needs, 'reservation' | 'volume'>): boolean {
    const role = this.info.allocation_info?.role ?? '*';
    const list = Object.entries(labels).map(([key, value]) => ({ key, value }));
    if (role === '*' || list.length === 0)
      throw new MesoError('BAD_INPUT', 'cannot reserve: pass at least one label, and use a role other than "*"');
    const reservation = { type: 'DYNAMIC', role, principal: this.#driver.principal, labels: { labels: list } } as const;
    const taken = this.takeWhere(needs, (one) => !isReservedResource(one));
    const resources = taken?.resources.map((one) => withReservations(one, [reservation]));
    return this.#convert({ type: 'RESERVE', reserve: { resources } }, resources);
  }

  /** Unreserves all remaining resources with these labels, except volumes. */
  unreserve(labels: Labels): boolean {
    if (Object.keys(labels).length === 0) throw new MesoError('BAD_INPUT', 'cannot unreserve: pass at least one label');
    const resources = this.left.filter((one) => hasLabels(one, labels) && !one.disk?.persistence);
    this.left = this.left.filter((one) => !resources.includes(one));
    const freed = resources.map((one) => withReservations(one, one.reservations?.slice(0, -1)));
    return this.#convert({ type: 'UNRESERVE', unreserve: { resources } }, freed);
  }

  /** Creates a volume from `size` MB of reserved disk, unless the offer has it. `path` is in the sandbox. */
  createVolume(id: string, { path, reservation, size }: { path: string; size: number; reservation: Labels }): boolean {
    if ([...(this.info.resources ?? []), ...this.left].some(({ disk }) => disk?.persistence?.id === id)) return false;
    const fits = (one: mesos.Resource) => isReservedResource(one) && (one.scalar?.value ?? 0) >= size;
    const persistence = { id, principal: this.#driver.principal };
    const disk = { persistence, volume: { container_path: path, mode: 'RW' } } as const;
    const volumes = this.takeWhere({ disk: size, reservation }, fits)?.resources.map((one) => ({ ...one, disk }));
    return this.#convert({ type: 'CREATE', create: { volumes } }, volumes);
  }

  /** Deletes a volume and its data. Its disk stays reserved. */
  destroyVolume(id: string): boolean {
    const volumes = this.take({ volume: id })?.resources;
    const freed = volumes?.map((one) => ({ ...one, disk: one.disk?.source && { source: one.disk.source } }));
    return this.#convert({ type: 'DESTROY', destroy: { volumes } }, freed);
  }

  /** Adds tasks to the launch that is sent when the next event is requested. This also ends a `hold`. */
  launch(...tasks: Task[]): void {
    this.#requireUnused();
    for (const task of tasks) this.#tasks.push({ ...task, agent_id: this.info.agent_id });
    this.#driver.due.add(this);
  }

  /**
   * Prevents an unused offer from being declined when the next event is requested. A held offer becomes invalid on its
   * RESCIND event or on DISCONNECTED.
   */
  hold(): void {
    if (this.#tasks.length + this.#operations.length === 0) this.#driver.due.delete(this);
  }

  /** Accepts the offer now, with the queued operations, these, and the launches. With none, it declines the offer. */
  accept(...operations: mesos.Offer_Operation[]): void {
    this.#respond(operations, this.#operations.length + operations.length + this.#tasks.length > 0 ? 0 : undefined);
  }

  /** Sends any queued launches and declines the remaining resources for `seconds` (default 5). */
  decline(seconds?: number): void {
    this.#respond([], seconds);
  }

  #convert(operation: mesos.Offer_Operation, product: readonly mesos.Resource[] = []): boolean {
    if (product.length === 0) return false;
    this.#requireUnused();
    this.#operations.push(operation);
    this.left = [...this.left, ...product];
    this.#driver.due.add(this);
    return true;
  }

  #respond(operations: mesos.Offer_Operation[], seconds: number | undefined): void {
    this.#requireUnused();
    this.#isUsed = true;
    this.#driver.due.delete(this);
    if (this.#tasks.length > 0) operations.push({ type: 'LAUNCH', launch: { task_infos: this.#tasks } });
    this.#driver.respond(this.info, [...this.#operations, ...operations], { refuse_seconds: seconds });
  }

  #requireUnused(): void {
    if (!this.#isUsed) return;
    const message = `offer ${this.info.id.value} was already accepted or declined: call hold() to use an offer later`;
    throw new MesoError('REFUSED', message);
  }
}
