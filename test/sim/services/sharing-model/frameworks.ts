/**
 * Schedulers that treat offers as Marathon, Aurora, Singularity and Toil do with their default settings. Each comment
 * names the source files that have those defaults. Times are seconds.
 */
import { Resources } from '../../../../src/offers/resources/resources.js';
import type * as mesos from '../../../../src/wire/gen/mesos.js';
import type { FakeScheduler } from '../../../unit/master/support/fake-scheduler.js';
import { cpusMem } from '../../../unit/master/support/harness.js';
import type { Lab } from '../queue-model/lab.js';

/** A task that its framework is ready to launch. */
export interface Wanted {
  readonly name: string;
  readonly cpus: number;
  /** The indexes of the only agents whose offers it accepts. */
  readonly agents?: readonly number[] | undefined;
}

export const MEM_PER_CPU = 256;
/** The tolerance for sums of CPUs. */
export const EPSILON = 1e-6;

export abstract class Framework {
  readonly scheduler: FakeScheduler;
  readonly pending: Wanted[] = [];
  /** The part of each task's CPUs that its custom executor has, or 0 for the command executor. */
  executorCpus = 0;
  protected launches = 0;

  constructor(
    protected readonly lab: Lab,
    name: string,
    role: string,
  ) {
    this.scheduler = lab.harness.scheduler({ name, role, failover_timeout: 1e6 });
    this.scheduler.subscribe();
  }

  want(task: Wanted): void {
    this.pending.push(task);
  }

  /** Subscribes to a new leader, which knows none of the earlier offers. */
  resubscribe(): void {
    this.scheduler.subscribe();
  }

  /** Returns all offers, and asks for no more. */
  suppress(): void {
    this.scheduler.call({ type: 'SUPPRESS' });
  }

  /** Handles the master's events, and returns whether there were any. */
  step(): boolean {
    const events = this.scheduler.events.splice(0);
    const rescinded = new Set(events.map(({ rescind }) => rescind?.offer_id.value));
    for (const { offers, rescind, update } of events) {
      if (rescind !== undefined) this.rescinded(rescind.offer_id.value);
      if (update?.status.uuid !== undefined) this.scheduler.acknowledge(update.status);
      else if (update !== undefined) throw new Error(`a launch was refused: ${update.status.message}`);
      for (const offer of offers?.offers ?? []) if (!rescinded.has(offer.id.value)) this.offered(offer);
    }
    return events.length > 0;
  }

  protected abstract offered(offer: mesos.Offer): void;

  protected rescinded(_offerId: string): void {}

  /** Launches up to `max` pending tasks that fit the offer, and returns whether there were any. */
  protected launchOn(offer: mesos.Offer, max: number, refuse_seconds: number): boolean {
    const offered = Resources.of(offer.resources ?? []);
    let left = Math.min(offered.scalar('cpus'), offered.scalar('mem') / MEM_PER_CPU);
    const task_infos: mesos.TaskInfo[] = [];
    for (const task of [...this.pending]) {
      if (task.cpus > left + EPSILON || task_infos.length === max) continue;
      if (task.agents?.some((index) => this.lab.machines[index]?.agent.id === offer.agent_id.value) === false) continue;
      left -= task.cpus;
      this.pending.splice(this.pending.indexOf(task), 1);
      task_infos.push(this.describe(task, offer));
    }
    if (task_infos.length === 0) return false;
    this.scheduler.accept([offer], [{ type: 'LAUNCH', launch: { task_infos } }], { refuse_seconds });
    return true;
  }

  protected describe({ cpus, name }: Wanted, { agent_id, resources = [] }: mesos.Offer): mesos.TaskInfo {
    const task_id = { value: `${this.scheduler.info.name}-${name}-${++this.launches}` };
    // An agent is reserved either entirely or not at all.
    const { role } = resources[0] ?? {};
    const sized = (amount: number) => cpusMem(amount, amount * MEM_PER_CPU).map((one) => ({ ...one, role }));
    const info = { name, task_id, agent_id, resources: sized(cpus - this.executorCpus) };
    const command = { value: 'true' };
    if (this.executorCpus === 0) return { ...info, command };
    const executor_id = { value: `executor-${task_id.value}` };
    return { ...info, executor: { executor_id, command, resources: sized(this.executorCpus) } };
  }
}

/**
 * Suppresses offers while it has nothing to launch, revives at most every 5 s and once more later, and declines for two
 * minutes (ReviveOffersConfig, OfferProcessorConfig, TaskLauncherImpl).
 */
export class Marathon extends Framework {
  #revivedAt = Number.NEGATIVE_INFINITY;

  override want(task: Wanted): void {
    super.want(task);
    const wait = Math.max(0, this.#revivedAt + 5 - this.lab.now);
    for (const seconds of [wait, wait + 10]) this.lab.after(seconds, () => this.#revive());
  }

  #revive(): void {
    if (this.pending.length === 0) return;
    this.#revivedAt = this.lab.now;
    this.scheduler.call({ type: 'REVIVE' });
  }

  protected offered(offer: mesos.Offer): void {
    if (!this.launchOn(offer, 5, 0)) this.scheduler.decline([offer], 120);
    if (this.pending.length === 0) this.scheduler.call({ type: 'SUPPRESS' });
  }

  protected override describe(task: Wanted, offer: mesos.Offer): mesos.TaskInfo {
    const info = super.describe(task, offer);
    return { ...info, task_id: { value: `${task.name}.instance-${String(this.launches).padStart(36, '0')}._app.1` } };
  }
}

/**
 * Holds one offer for each agent for five minutes, declines both if a second one arrives, and sets filters of 5 s
 * (OfferManagerModule, OfferManagerImpl). It retries a task that fits no held offer after 1 s, doubling up to a minute
 * (SchedulingModule). Each task has an executor of its own.
 */
export class Aurora extends Framework {
  override executorCpus = 0.25;
  /** Called for each offer, with the offer that Aurora already holds for the agent. */
  onOffer: ((offer: mesos.Offer, held: mesos.Offer | undefined) => void) | undefined;
  readonly #held = new Map<string, mesos.Offer>();
  #isRetrying = false;

  override want(task: Wanted): void {
    super.want(task);
    if (!this.#isRetrying) this.#retryAfter(0.001);
  }

  override resubscribe(): void {
    this.#held.clear();
    super.resubscribe();
  }

  override suppress(): void {
    super.suppress();
    for (const offer of this.#held.values()) this.scheduler.decline([offer], 5);
    this.#held.clear();
  }

  #retryAfter(seconds: number): void {
    this.#isRetrying = true;
    this.lab.after(seconds, () => {
      this.step();
      const before = this.pending.length;
      // The master answers at once here, so one launch can cause the rescind of the next offer.
      const isRescinded = ({ id }: mesos.Offer) =>
        this.scheduler.events.some(({ rescind }) => rescind?.offer_id.value === id.value);
      for (const [agentId, offer] of this.#held)
        if (!isRescinded(offer) && this.launchOn(offer, 1, 5)) this.#held.delete(agentId);
      this.#isRetrying = false;
      const penalty = this.pending.length < before ? 0.001 : Math.min(60, Math.max(1, 2 * seconds));
      if (this.pending.length > 0) this.#retryAfter(penalty);
    });
  }

  protected offered(offer: mesos.Offer): void {
    const agentId = offer.agent_id.value;
    const first = this.#held.get(agentId);
    this.onOffer?.(offer, first);
    if (first !== undefined) {
      this.#held.delete(agentId);
      for (const one of [offer, first]) this.scheduler.decline([one], 5);
      return;
    }
    this.#held.set(agentId, offer);
    this.lab.after(300, () => {
      if (this.#held.get(agentId) === offer && this.#held.delete(agentId)) this.scheduler.decline([offer], 5);
    });
  }

  protected override rescinded(offerId: string): void {
    for (const [agentId, { id }] of this.#held) if (id.value === offerId) this.#held.delete(agentId);
  }
}

/**
 * Never suppresses, and answers each offer at once with the default filter of 5 s. That is how Singularity
 * (SingularityConfiguration, SingularityMesosOfferScheduler) and Toil (batchSystems/mesos/batchSystem.py) behave.
 */
export class DecliningFramework extends Framework {
  protected offered(offer: mesos.Offer): void {
    if (!this.launchOn(offer, Infinity, 5)) this.scheduler.decline([offer], 5);
  }
}

/** Fills every offer with tasks of one size, as a framework with endless demand does. */
export class GreedyFramework extends Framework {
  taskCpus = 1;

  protected offered(offer: mesos.Offer): void {
    const count = Math.floor(Resources.of(offer.resources ?? []).scalar('cpus') / this.taskCpus);
    while (this.pending.length < count)
      this.want({ name: `s${this.launches + this.pending.length}`, cpus: this.taskCpus });
    if (!this.launchOn(offer, Infinity, 0)) this.scheduler.decline([offer], 5);
  }
}
