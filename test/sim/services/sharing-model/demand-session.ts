/**
 * Plays a demand scenario, and checks that each instance starts within the time that the rules of turns allow. It judges by
 * the tasks on the agents and by the offers that the framework receives. Times are seconds.
 */
import { Resources } from '../../../../src/offers/resources/resources.js';
import type * as mesos from '../../../../src/wire/gen/mesos.js';
import type { Machine } from '../queue-model/lab.js';
import { sumOf } from '../queue-model/oracle.js';
import { BaseSession, type Invariant, type Outcome } from './base-session.js';
import { HOUR } from './demand-scenario.js';
import { Aurora, EPSILON, type Wanted } from './frameworks.js';
import type { OtherTask } from './lab.js';
import type { DemandScenario, DemandStep, Service } from './scenario.js';

const SECONDS = {
  /** The start of a batch task, the master's review, and the replacement of an offer by a larger one. */
  toOffer: 4,
  /** A default filter, or Marathon's pause between two REVIVE calls, and one allocation interval. */
  toAnswer: 6,
  /** How long a complete turn lasts if the framework holds its offer, and if it declines. */
  heldTurn: 65,
  declinedTurn: 4,
  /** The least time of the turn on a lost task's own agent. */
  ownTurn: 31,
  rest: 30,
  /** The limit for all instances of a drained agent, if the operator has protected the services. */
  withArrangement: 60,
};
/** A turn waits for this multiple of a batch task's length. */
const COLLECT_FACTOR = 1.25;
/** The time limit of a batch task, as a multiple of its length. */
const LIMIT_FACTOR = 4;

interface Need {
  readonly invariant: Invariant;
  readonly wanted: readonly Wanted[];
  /** The agents on which the instances have ended. The first turns go there. */
  readonly origins?: readonly Machine[];
  readonly backoff?: number;
  /** True if the master cannot know of the need, so that the framework may have to finish a rest. */
  readonly isUnannounced?: boolean;
}

export class DemandSession extends BaseSession {
  readonly #services = new Map<string, Service>();
  /** The tasks that have started and are not yet matched with a need. */
  readonly #launched: OtherTask[] = [];
  /** True once an instance fits no agent. It stays pending, which would distort later steps. */
  #isStuck = false;

  constructor(
    private readonly scenario: DemandScenario,
    checks: Outcome['checks'],
  ) {
    super(scenario, checks);
    this.lab.onLaunch = (task) => this.#launched.push(task);
  }

  run(): this {
    this.startServices();
    this.startBatchWork();
    for (const step of this.scenario.steps) if (!this.#isStuck) this.#perform(step);
    return this;
  }

  /** Starts the largest services first, and leaves out the instances that no longer fit. */
  protected startServices(): void {
    const { arrangement, serviceAge = 6, services, spareGuaranteedCpus } = this.scenario;
    const { lab } = this;
    if (arrangement === 'reserved') for (const machine of lab.machines.slice(0, -1)) lab.reserve(machine);
    for (const given of [...services].sort((a, b) => b.cpus - a.cpus)) {
      const first = { ...given, agents: given.firstAgent === undefined ? given.agents : [given.firstAgent] };
      const slots = (machine: Machine) => Math.floor((this.roomOn(machine) + EPSILON) / given.cpus);
      const room = sumOf(lab.machines, (machine) => (this.#suits(machine, first) ? slots(machine) : 0));
      const service = { ...given, instances: Math.min(room, given.instances) };
      if (service.instances === 0) continue;
      this.#deploy(service, first);
      const isUp = () => this.tasksOf(service.name).length === service.instances;
      if (!this.until(400 + 10 * service.instances, isUp)) throw new Error(`${service.name} does not start`);
    }
    if (spareGuaranteedCpus !== undefined) lab.guarantee(this.serviceCpus() + spareGuaranteedCpus);
    lab.advanceTo(lab.now + serviceAge);
  }

  protected startBatchWork(): void {
    const { agentCpus, agents, arrangement, array, blockedGang } = this.scenario;
    if (blockedGang !== undefined)
      this.submit('blocked', { role: blockedGang.role, cpus: agentCpus - 0.2, mem: 32, nodes: agents });
    if (array === undefined) return;
    // Indexes must still wait when a service has released its resources.
    const maxActive = Math.floor(sumOf(this.lab.machines, ({ cpus }) => cpus) / array.cpus) + 2;
    const limit = array.hasLimit ? LIMIT_FACTOR * array.seconds : undefined;
    this.submit('array', { ...array, limit, indexes: 100_000, maxActive, preemptible: arrangement === 'preemptible' });
  }

  #perform(step: DemandStep): void {
    const { lab } = this;
    lab.note(JSON.stringify(step));
    this.#launched.length = 0;
    if (step.do === 'wait') lab.advanceTo(lab.now + step.seconds);
    else if (step.do === 'failover') lab.failOver();
    else if (step.do === 'add') this.#add(step);
    else if (step.do === 'watch offers') this.#watchOffers(step);
    else {
      const service = this.#services.get(step.service);
      if (service === undefined) return;
      this.until(10, () => [...lab.others.values()].every((task) => lab.isRunning(task)));
      if (step.do === 'drain') this.#drain(service);
      else if (step.do === 'grow' && lab.owner === undefined) this.#growApp(service, step);
      else if (step.do === 'grow') this.#grow(service, step);
      else this.#endInstances(service, step);
    }
  }

  /* -------------------------------------------------------------- steps */

  #endInstances(service: Service, { backoff, count, do: kind }: Extract<DemandStep, { readonly count: number }>): void {
    const { lab } = this;
    const tasks = this.tasksOf(service.name).slice(0, count);
    const wanted = tasks.map((task) => this.#replacementOf(task));
    for (const task of tasks) lab.end(task, kind === 'exit' ? 'TASK_FINISHED' : 'TASK_FAILED');
    for (const one of wanted) lab.after(backoff, () => lab.owner?.want(one));
    const origins = tasks.map(({ machine }) => machine);
    this.#expectLaunches({ invariant: kind === 'exit' ? 'exit' : 'replacement', wanted, origins, backoff });
  }

  /** Updates the instances sequentially, and stops at the first whose replacement would not fit. */
  #grow(service: Service, { hasFailover, percent }: Extract<DemandStep, { readonly do: 'grow' }>): void {
    const { lab } = this;
    for (const [index, task] of this.tasksOf(service.name).entries()) {
      const larger = { ...this.#replacementOf(task), cpus: grown(task.cpus, percent) };
      if (!this.#fitAfter([task], [larger])) return;
      this.until(10, () => this.tasksOf(service.name).every((one) => lab.isRunning(one)));
      lab.owner?.scheduler.kill(task.id);
      if (!this.until(10, () => !lab.others.has(task.id))) throw new Error(`${task.id} is not killed`);
      const isForgotten = hasFailover === true && index === 0;
      if (isForgotten) lab.failOver();
      lab.owner?.want(larger);
      this.#expectLaunches({ invariant: 'growth', wanted: [larger], origins: isForgotten ? [] : [task.machine] });
    }
  }

  /** The built-in scheduler chooses the order of its update, so every instance must fit before it begins. */
  #growApp(service: Service, { hasFailover, percent }: Extract<DemandStep, { readonly do: 'grow' }>): void {
    const { lab } = this;
    const larger = { ...service, cpus: grown(service.cpus, percent) };
    const old = new Set(this.tasksOf(service.name));
    if (
      !this.#fitAfter(
        [...old],
        Array.from(old, () => larger),
      )
    )
      return;
    this.#services.set(service.name, larger);
    const minimumHealthCapacity = (service.instances - 1) / service.instances;
    lab.putApp(larger, { upgradeStrategy: { minimumHealthCapacity, maximumOverCapacity: 0 } });
    while (old.size > 0 && !this.#isStuck) {
      const findEnded = () => [...old].find(({ id }) => !lab.others.has(id));
      this.expect('growth', 20, () => findEnded() !== undefined, `the update of ${service.name} stops no instance`);
      const task = findEnded();
      if (task === undefined) return;
      if (hasFailover === true && old.size === service.instances) lab.failOver();
      old.delete(task);
      this.#expectLaunches({ invariant: 'growth', wanted: [larger], origins: [task.machine] });
    }
  }

  #drain(service: Service): void {
    const { lab } = this;
    const machine = this.tasksOf(service.name)[0]?.machine;
    const tasks = [...lab.others.values()].filter((task) => task.machine === machine);
    const wanted = tasks.map((task) => this.#replacementOf(task));
    if (machine === undefined || !this.#fitAfter([], wanted, machine)) return;
    lab.drain(machine);
    this.until(10, () => tasks.every(({ id }) => !lab.others.has(id)));
    for (const one of wanted) lab.owner?.want(one);
    if (this.scenario.arrangement === undefined) {
      // Nothing preempts an ordinary run, so nothing is promised beside long ones.
      if ((this.scenario.array?.seconds ?? 0) < HOUR) this.#expectLaunches({ invariant: 'drain', wanted });
      else this.#isStuck = true;
      return;
    }
    const missing = [...wanted];
    const isDone = () => {
      this.#matchLaunches(missing);
      return !lab.machines.some((other) => missing.some((one) => this.#suits(other, one)));
    };
    this.expect('arrangement', SECONDS.withArrangement, isDone, 'a drained instance is not replaced');
    this.#isStuck = missing.length > 0;
  }

  #add({ agents, cpus }: Extract<DemandStep, { readonly do: 'add' }>): void {
    const service = { name: `s${100 + this.#services.size}`, cpus, instances: 1, agents };
    if (this.serviceCpus() + cpus > this.#fairCpus + EPSILON || !this.#fitAfter([], [service])) return;
    this.#deploy(service, service);
    const { owner } = this.scenario;
    const isUnannounced = owner === 'aurora' || owner === 'singularity';
    this.#expectLaunches({ invariant: 'new job', wanted: [service], isUnannounced });
  }

  #watchOffers({ cpus, seconds }: Extract<DemandStep, { readonly do: 'watch offers' }>): void {
    const { owner } = this.lab;
    if (!(owner instanceof Aurora)) throw new Error('only Aurora holds offers');
    const cpusOf = (offer: mesos.Offer) => Resources.of(offer.resources ?? []).scalar('cpus');
    let [largeOffers, returnedOffers] = [0, 0];
    // Indexes of the array always wait, so an offer of this size has been collected for the framework.
    owner.onOffer = (offer, held) => {
      if (cpusOf(offer) >= cpus) largeOffers++;
      if (held === undefined || Math.max(cpusOf(offer), cpusOf(held)) < cpus) return;
      returnedOffers++;
      this.lab.note(`an offer of ${cpusOf(offer)} CPUs arrives while Aurora holds one of ${cpusOf(held)}`);
    };
    this.until(seconds, () => returnedOffers > 0);
    owner.onOffer = undefined;
    this.expect('single offer', 0, () => returnedOffers === 0, 'Aurora gets a second offer for an agent');
    this.expect('single offer', 0, () => largeOffers > 0, `Aurora gets no offer of ${cpus} CPUs`);
  }

  /* -------------------------------------------------------------- deadlines */

  /** Waits for one launch after another. Each has its own deadline, because each may need its own turn. */
  #expectLaunches({ backoff = 0, invariant, isUnannounced = false, origins = [], wanted }: Need): void {
    const missing = [...wanted];
    for (this.#matchLaunches(missing); missing.length > 0; this.#matchLaunches(missing)) {
      const suits = (machine: Machine) => missing.some((one) => this.#suits(machine, one));
      const unsuitable = this.#usableMachines.filter((machine) => !suits(machine)).length;
      this.#isStuck = unsuitable === this.#usableMachines.length;
      if (this.#isStuck) return;
      const isFirst = missing.length === wanted.length;
      const wrongAgents = isFirst && origins.length > 0 && origins.every(suits) ? 0 : unsuitable;
      const seconds = (isFirst ? backoff : 0) + this.#secondsToLaunch(wrongAgents, isUnannounced, origins.length > 0);
      const names = missing.map(({ cpus, name }) => `${name} (${cpus} CPUs)`).join(' or ');
      const text = `${names} does not start, with ${wrongAgents} unsuitable agents to try,`;
      this.expect(invariant, seconds, () => this.#launched.length > 0, text);
    }
  }

  /** Returns the time for an unused turn and a rest on each of `wrongAgents`, and for a turn that the framework uses. */
  #secondsToLaunch(wrongAgents: number, startsWithRest: boolean, startsOnOwnAgent: boolean): number {
    const { array, owner } = this.scenario;
    // Beside long tasks, only the resources that the instance itself has released are promised.
    const batchSeconds = array === undefined || array.seconds >= HOUR ? 0 : array.seconds;
    // An app waits for the time limits of its own role's runs, because later runs may backfill until then.
    const isBackfilled = owner === 'apps' && array?.hasLimit === true && array.role === this.scenario.role;
    const collect = (isBackfilled ? LIMIT_FACTOR : COLLECT_FACTOR) * batchSeconds + SECONDS.toOffer;
    const turn = collect + (owner === 'aurora' ? SECONDS.heldTurn : SECONDS.declinedTurn);
    const isAboveShare = this.serviceCpus() >= this.#fairCpus - EPSILON;
    const restAfter = (seconds: number) => Math.max(SECONDS.rest, isAboveShare ? seconds : 0);
    const turns = Array.from({ length: wrongAgents }, (_, index) =>
      index === 0 && startsOnOwnAgent ? Math.max(turn, SECONDS.ownTurn) : turn,
    );
    const unused = sumOf(turns, (seconds) => seconds + restAfter(seconds));
    const offeredAfter = (startsWithRest ? restAfter(turn) : 0) + unused + collect;
    if (owner !== 'aurora') return offeredAfter + SECONDS.toAnswer;
    let retry = 1;
    while (retry < offeredAfter) retry += Math.min(60, retry + 1);
    return retry + 1;
  }

  /* -------------------------------------------------------------- the cluster */

  #deploy(service: Service, wanted: Wanted): void {
    this.#services.set(service.name, service);
    if (this.lab.owner === undefined) this.lab.putApp(service, { backoffSeconds: 1, backoffFactor: 1 });
    for (let instance = 0; instance < service.instances; instance++) this.lab.owner?.want(wanted);
  }

  #replacementOf({ cpus, name }: OtherTask): Wanted {
    return { name, cpus, agents: this.#services.get(name)?.agents };
  }

  /** Removes from `missing` the instances that have started since the last call. */
  #matchLaunches(missing: Wanted[]): void {
    for (const task of this.#launched.splice(0)) {
      const index = missing.findIndex(({ cpus, name }) => name === task.name && Math.abs(cpus - task.cpus) < 0.005);
      if (index >= 0) missing.splice(index, 1);
    }
  }

  get #usableMachines(): Machine[] {
    return this.lab.machines.filter(({ outage }) => outage === undefined);
  }

  /** The services and the batch work have equal shares. A drained agent does not count, which errs on the low side. */
  get #fairCpus(): number {
    return sumOf(this.#usableMachines, ({ cpus }) => cpus) / 2;
  }

  /** Whether the instance is promised to start on the machine, once batch tasks have left `room` there. */
  #suits(machine: Machine, { agents, cpus }: Wanted, room = this.roomOn(machine)): boolean {
    const { machines } = this.lab;
    if (this.scenario.arrangement === 'reserved' && machine === machines.at(-1)) return false;
    return (
      machine.outage === undefined && room + EPSILON >= cpus && agents?.includes(machines.indexOf(machine)) !== false
    );
  }

  /** Whether a first-fit placement finds room for all of `wanted` once `ending` has ended, without `excluded`. */
  #fitAfter(ending: readonly OtherTask[], wanted: readonly Wanted[], excluded?: Machine): boolean {
    const slots = this.lab.machines
      .filter((machine) => machine !== excluded)
      .map((machine) => ({
        machine,
        room: this.roomOn(machine) + sumOf(ending, (task) => (task.machine === machine ? task.cpus : 0)),
      }));
    return [...wanted]
      .sort((a, b) => b.cpus - a.cpus)
      .every((one) => {
        const slot = slots.find(({ machine, room }) => this.#suits(machine, one, room));
        if (slot !== undefined) slot.room -= one.cpus;
        return slot !== undefined;
      });
  }
}

function grown(cpus: number, percent: number): number {
  return Math.round(cpus * (100 + percent)) / 100;
}
