/** Divides an offer among tasks, and collects their launches for one ACCEPT call. */
import { MesoError } from '../base/error.js';
import type { ScalarRequest, TakenPorts } from '../client/offer-resources.js';
import { RemainingOffer } from '../client/remaining-offer.js';
import { toMilli } from '../offers/resources/resource-value.js';
import type * as mesos from '../wire/gen/mesos.js';

export interface Needs extends ScalarRequest {
  /** Port numbers, with 0 for any port. */
  readonly ports?: readonly number[] | undefined;
}

/** The resources of one task, and its ports in the requested order. */
export type Taken = TakenPorts;

type Task = Omit<mesos.TaskInfo, 'agent_id'>;

const SCALARS = ['cpus', 'mem', 'disk', 'gpus'] as const;

/** Returns a task that runs a shell command. */
export function commandTask(id: string, command: string, { resources }: Taken): Task {
  return { name: id, task_id: { value: id }, command: { value: command }, resources };
}

/** The resources that remain of an offer. */
export class OfferResources {
  readonly #remaining: RemainingOffer;

  constructor(resources: readonly mesos.Resource[]) {
    this.#remaining = new RemainingOffer(resources);
  }

  /**
   * Takes resources for one task, preferring reserved ones and the lowest free ports. Returns undefined, and takes
   * nothing, if they do not suffice.
   */
  take(needs: Needs): Taken | undefined {
    const invalid = SCALARS.find((name) => !((needs[name] ?? 0) >= 0));
    if (invalid) throw new MesoError('BAD_INPUT', `cannot take ${needs[invalid]} ${invalid}: expected a number from 0`);
    const milli = SCALARS.map((name) => [name, toMilli(needs[name] ?? 0)] as const);
    if (milli.some(([name, amount]) => amount > this.#remaining.free()[name])) return undefined;
    const wanted = (needs.ports ?? []).map((port) => port || undefined);
    const taken = this.#remaining.takePorts(wanted, { random: { next: () => 0 } });
    taken?.resources.unshift(...(this.#remaining.takeScalars(Object.fromEntries(milli)) ?? []));
    return taken;
  }
}

/** The part of the scheduler driver that an `Offer` uses to send its response. */
export interface OfferDriver {
  /** The offers that are accepted or declined when the next event is requested. */
  readonly due: Set<Offer>;
  /** Accepts the offer with `operations`, or declines it if there are none. */
  respond(offer: mesos.Offer, operations: readonly mesos.Offer_Operation[], filters?: mesos.Filters): void;
}

export class Offer extends OfferResources {
  readonly type = 'OFFER';
  readonly #driver: OfferDriver;
  readonly #tasks: mesos.TaskInfo[] = [];
  #isUsed = false;

  constructor(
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
    if (this.#tasks.length === 0) this.#driver.due.delete(this);
  }

  /** Accepts the offer now, with `operations` followed by the queued launches. With neither, it declines the offer. */
  accept(...operations: mesos.Offer_Operation[]): void {
    this.#respond(operations, operations.length + this.#tasks.length > 0 ? 0 : undefined);
  }

  /** Sends any queued launches and declines the remaining resources for `seconds` (default 5). */
  decline(seconds?: number): void {
    this.#respond([], seconds);
  }

  #respond(operations: mesos.Offer_Operation[], seconds: number | undefined): void {
    this.#requireUnused();
    this.#isUsed = true;
    this.#driver.due.delete(this);
    if (this.#tasks.length > 0) operations.push({ type: 'LAUNCH', launch: { task_infos: this.#tasks } });
    this.#driver.respond(this.info, operations, { refuse_seconds: seconds });
  }

  #requireUnused(): void {
    if (!this.#isUsed) return;
    const message = `offer ${this.info.id.value} was already accepted or declined: call hold() to use an offer later`;
    throw new MesoError('REFUSED', message);
  }
}
