/**
 * Plays a scenario and checks the rules of sharing (src/offers/DESIGN.md#sharing-with-batch-work). It judges by the tasks
 * on the agents alone, and reads nothing of the allocator. Times are seconds.
 */

import { sumOf } from '../queue-model/oracle.js';
import { BaseSession, type Invariant, type Outcome } from './base-session.js';
import { DemandSession } from './demand-session.js';
import type { OtherTask } from './lab.js';
import type { Scenario, Service, SharingScenario, Step } from './scenario.js';

export type { Invariant, Outcome };

const SECONDS = {
  toReplace: 10,
  /** Aurora retries a task once a minute, and an offer that a framework holds stays with it for a little longer. */
  toAnswer: 70,
  /** The first attempt of a claim that waits for tasks without a time limit. */
  attempt: 600,
  endless: 1e6,
};
const MAX_UPDATE_SLOWDOWN = 1.5;
/** The part of what they are entitled to that an array and Toil must get on average. */
const MIN_USE = 0.5;

export function play(scenario: Scenario): Outcome {
  const checks = {};
  try {
    if (scenario.kind === 'demand') return { checks, digest: new DemandSession(scenario, checks).run().digest };
    const { steps } = scenario;
    const updates = steps.filter((step) => step.do === 'update');
    const alone = { ...scenario, array: undefined, blockedGang: undefined, toil: undefined, steps: updates };
    const usual = updates.length === 0 ? undefined : new Session(alone, {}).run();
    const session = new Session(scenario, checks, usual);
    session.run();
    return { checks, digest: session.digest, gangWait: session.gangWait };
  } catch (error) {
    const { invariant = 'error', message, stack } = error as Error & { readonly invariant?: Invariant };
    return { checks, failure: invariant, message: invariant === 'error' ? (stack ?? message) : message };
  }
}

class Session extends BaseSession {
  gangWait: number | undefined;
  readonly #services: Service[];
  readonly #updateTimes = new Map<Step, number>();
  /** The CPU seconds that the array and Toil have used, and those that they were entitled to. */
  readonly #use = { array: { got: 0, due: 0 }, toil: { got: 0, due: 0 } };
  #samples = 0;
  #isSharing = false;
  #sharedSince = 0;
  #hasAdded = false;

  /** `usual` has the duration of each update in a cluster without batch work. */
  constructor(
    private readonly scenario: SharingScenario,
    checks: Outcome['checks'],
    private readonly usual?: ReadonlyMap<Step, number>,
  ) {
    super(scenario, checks);
    this.#services = [];
  }

  run(): ReadonlyMap<Step, number> {
    const { array, blockedGang, seed, services, steps, toil } = this.scenario;
    const lab = this.lab;
    // The largest services go first, and those that no longer fit are left out.
    for (const service of [...services].sort((a, b) => b.cpus - a.cpus)) {
      const room = sumOf(lab.machines, (machine) => Math.floor(this.roomOn(machine) / service.cpus));
      if (room === 0) continue;
      const { instances, name } = this.#deploy({ ...service, instances: Math.min(room, service.instances) });
      if (!this.until(400, () => this.tasksOf(name).length === instances)) throw new Error(`${name} does not start`);
    }
    this.until(10);
    if (blockedGang !== undefined) this.#submitBlockedGang(blockedGang);
    if (array !== undefined) {
      const limit = array.hasLimit ? 4 * array.seconds : undefined;
      // Planning takes most of a seed's time, so usually only a few more indexes wait than the agents could run.
      const room = sumOf(lab.machines, (machine) => Math.floor(this.roomOn(machine) / array.cpus));
      this.submit('array', { ...array, limit, indexes: 100_000, maxActive: seed % 10 === 0 ? undefined : room + 4 });
    }
    if (toil !== undefined) lab.startToil(toil);
    this.until(15);
    this.#isSharing = true;
    this.#sharedSince = lab.now;
    for (const step of steps) this.#perform(step);
    return this.#updateTimes;
  }

  #submitBlockedGang({ by, role }: NonNullable<Scenario['blockedGang']>): void {
    const { agentCpus, agents } = this.scenario;
    const rooms = this.lab.machines.map((machine) => this.roomOn(machine));
    const cpus = Math.min(...rooms);
    if (by === 'services' || cpus === 0) {
      this.submit('blocked', { role, cpus: agentCpus - 0.2, mem: 32, nodes: agents });
      return;
    }
    // Wherever this run starts, it leaves too little for the gang.
    const long = { role, cpus: Math.max(...rooms), mem: 32, seconds: SECONDS.endless };
    this.submit('long', { ...long, limit: SECONDS.endless });
    if (this.until(30, () => this.runsOf('long').length > 0))
      this.submit('blocked', { role, cpus, mem: 32, nodes: agents, limit: 900 });
  }

  #perform(step: Step): void {
    this.lab.note(JSON.stringify(step));
    if (step.do === 'wait') this.until(step.seconds);
    else if (step.do === 'measure') this.#checkUse();
    else if (step.do === 'probe') this.#probe();
    else if (step.do === 'gang') this.#startGang(step);
    else if (step.do === 'add') this.#add(step.cpus);
    else {
      const service = this.#services.find(({ name }) => name === step.service);
      // Without batch work that waits, offers follow DRF, which promises a service nothing beside Toil.
      const { array, blockedGang, toil } = this.scenario;
      if (service === undefined || (toil !== undefined && (array ?? blockedGang) === undefined)) return;
      if (step.do === 'crash' || step.do === 'exit') this.#crash(service, step);
      else if (step.do === 'update') this.#updateInPlace(service, step);
      else this.#surge(service);
    }
  }

  /* -------------------------------------------------------------- rule 1 */

  #crash(service: Service, { backoff, do: kind }: Extract<Step, { readonly backoff: number }>): void {
    const lab = this.lab;
    const [task] = this.tasksOf(service.name).sort((a, b) => this.roomOn(a.machine) - this.roomOn(b.machine));
    if (task === undefined) return;
    if (lab.owner === undefined) lab.putApp(service, { backoffSeconds: backoff, backoffFactor: 1 });
    this.until(60, () => this.tasksOf(service.name).every((one) => lab.isRunning(one)));
    lab.end(task, kind === 'exit' ? 'TASK_FINISHED' : 'TASK_FAILED');
    lab.after(backoff, () => lab.owner?.want(service));
    const isReplaced = () => this.tasksOf(service.name).length === service.instances;
    this.expect('replacement', backoff + SECONDS.toReplace, isReplaced, `${service.name} is not replaced`);
  }

  #updateInPlace(service: Service, step: Step): void {
    const lab = this.lab;
    const start = lab.now;
    // A framework's own rhythm, such as the expiry of a filter, can add 5 s to each instance with or without batch work.
    const usual = Math.max(this.usual?.get(step) ?? 1000, 12 * service.instances);
    const left = () => start + MAX_UPDATE_SLOWDOWN * usual - lab.now;
    const wait = (isDone: () => boolean) => this.expect('update', left(), isDone, `${service.name} is not updated`);
    const old = this.tasksOf(service.name);
    const minimumHealthCapacity = (service.instances - 1) / service.instances;
    if (lab.owner === undefined) this.#redeployApp(service, { minimumHealthCapacity, maximumOverCapacity: 0 });
    for (const [done, task] of lab.owner === undefined ? [] : old.entries()) {
      lab.owner?.scheduler.kill(task.id);
      wait(() => !lab.others.has(task.id));
      lab.owner?.want(service);
      wait(() => this.#countNew(service, old) > done);
    }
    wait(() => this.#countNew(service, old) === service.instances);
    this.#updateTimes.set(step, lab.now - start);
  }

  #surge(service: Service): void {
    const lab = this.lab;
    const { instances, name } = service;
    // A framework above its share gets one extra task at a time, and may already have spent it on a new service.
    if (!this.#fits(service.cpus) || (this.#hasAdded && !this.#mayGrow(service.cpus))) return;
    const old = this.tasksOf(name);
    const wait = (isDone: () => boolean) =>
      this.expect('extra instance', this.#turnSeconds, isDone, `the update of ${name} is stuck`);
    if (lab.owner === undefined) this.#redeployApp(service, { minimumHealthCapacity: 1, maximumOverCapacity: 0 });
    for (const [done, task] of old.entries()) {
      lab.owner?.want(service);
      wait(() => this.#countNew(service, old) > done);
      lab.owner?.scheduler.kill(task.id);
      wait(() => this.tasksOf(name).length - this.#countNew(service, old) < instances - done);
    }
  }

  /* -------------------------------------------------------------- rule 2 */

  #add(cpus: number): void {
    const { array, blockedGang } = this.scenario;
    if ((array ?? blockedGang) === undefined || !this.#fits(cpus) || !this.#mayGrow(cpus)) return;
    const { name } = this.#deploy({ name: `s${100 + this.#services.length}`, cpus, instances: 1 });
    this.#hasAdded = true;
    this.expect('fair share', this.#turnSeconds, () => this.tasksOf(name).length > 0, `${name} does not start`);
  }

  /** The time to collect resources on each agent in turn, with the pauses that limit the cost of that. */
  get #turnSeconds(): number {
    const { agents, array, toil } = this.scenario;
    const drain = 1.25 * Math.max(array?.seconds ?? 0, toil?.seconds ?? 0);
    return (5 * agents + 1) * (drain + SECONDS.toAnswer);
  }

  /** Returns the CPUs that a framework is entitled to in its role, if every framework wants offers. */
  #fairCpus(role: string): number {
    const { agentCpus, agents, array, blockedGang, owner, role: ownerRole, toil } = this.scenario;
    const builtIn = new Set([array?.role, blockedGang?.role, owner === 'apps' ? ownerRole : undefined]);
    const roles = [...builtIn, owner === 'apps' ? undefined : ownerRole, toil?.role].filter(Boolean);
    return (agents * agentCpus) / new Set(roles).size / roles.filter((other) => other === role).length;
  }

  /** Whether the master knows that the owner's tasks are services. */
  get #isKnown(): boolean {
    const { isMarked, owner } = this.scenario;
    return isMarked === true || owner === 'marathon' || owner === 'apps';
  }

  /** Above the fair share, known services still get a few tasks, up to the size of their largest. */
  #mayGrow(addedCpus: number): boolean {
    if (this.#isKnown && this.#services.some(({ cpus }) => cpus >= addedCpus)) return true;
    return this.serviceCpus() + addedCpus <= this.#fairCpus(this.scenario.role);
  }

  /* -------------------------------------------------------------- rule 3 */

  #startGang({ nodes, role }: Extract<Step, { readonly do: 'gang' }>): void {
    const rooms = this.lab.machines.map((machine) => this.roomOn(machine)).sort((a, b) => b - a);
    const cpus = rooms[nodes - 1] ?? 0;
    if (cpus === 0) return;
    this.submit('gang', { role, cpus, mem: 32, nodes, limit: 60, priority: 60 });
    const seconds = 3 * SECONDS.attempt + this.#turnSeconds;
    const start = this.lab.now;
    this.expect('gang', seconds, () => this.runsOf('gang').length === nodes, 'the gang does not start');
    this.gangWait = this.lab.now - start;
  }

  /** A gang that waits for services must leave the rest to other roles: at once if they are known, or after one attempt. */
  #probe(): void {
    if (!this.#fits(0.5)) return;
    const left = this.#isKnown ? 0 : Math.max(0, this.#sharedSince + SECONDS.attempt - this.lab.now);
    this.submit('probe', { role: 'other', cpus: 0.5, mem: 32 });
    const hasStarted = () => this.runsOf('probe').length > 0;
    this.expect('idle resources', left + 2 * SECONDS.toAnswer, hasStarted, 'a run waits beside idle resources');
  }

  /** Adds what the streams use now, and what their shares and the services leave for them. */
  protected override sample(): void {
    if (!this.#isSharing) return;
    const { array, blockedGang, toil } = this.scenario;
    const streams = { array, toil };
    // What a service that restarts leaves free is its own by rule 1.
    if (this.#services.some(({ instances, name }) => this.tasksOf(name).length < instances)) return;
    this.#samples++;
    for (const name of ['array', 'toil'] as const) {
      const stream = streams[name];
      // An array yields to a gang ahead of it in the queue, which the queue model judges.
      if (stream === undefined || (name === 'array' && blockedGang) || (array ?? blockedGang) === undefined) continue;
      const room = sumOf(this.lab.machines, (machine) => Math.floor(this.roomOn(machine) / stream.cpus));
      const share =
        (this.#fairCpus(stream.role) - (stream.role === this.scenario.role ? this.serviceCpus() : 0)) / stream.cpus;
      this.#use[name].due += Math.max(0, Math.floor(Math.min(room / (array && toil ? 2 : 1), share)));
      this.#use[name].got += (name === 'toil' ? this.tasksOf(name) : this.runsOf(name)).length;
    }
  }

  /** Judges the averages once they cover several generations of tasks. */
  #checkUse(): void {
    const { array, toil } = this.scenario;
    const longest = Math.max(array?.seconds ?? 0, toil?.seconds ?? 0);
    this.until(100 + 2 * longest - this.#samples);
    for (const [name, invariant] of [
      ['array', 'idle resources'],
      ['toil', 'fair share'],
    ] as const) {
      const use = this.#use[name];
      // Room that a new service has since taken entitles to nothing.
      if (use.due < this.#samples * 0.8) continue;
      this.expect(invariant, 3 * this.#turnSeconds, () => use.got >= MIN_USE * use.due, `${name} is starved`);
    }
  }

  /* -------------------------------------------------------------- the cluster */

  #deploy(service: Service): Service {
    this.#services.push(service);
    if (this.lab.owner === undefined) this.lab.putApp(service);
    for (let instance = 0; instance < service.instances; instance++) this.lab.owner?.want(service);
    return service;
  }

  #redeployApp(
    service: Service,
    upgradeStrategy: { minimumHealthCapacity: number; maximumOverCapacity: number },
  ): void {
    this.lab.putApp(service, { upgradeStrategy, cmd: `serve ${this.lab.now}` });
  }

  #countNew({ name }: Service, old: readonly OtherTask[]): number {
    return this.tasksOf(name).filter((task) => !old.includes(task) && this.lab.isRunning(task)).length;
  }

  #fits(cpus: number): boolean {
    return this.lab.machines.some((machine) => this.roomOn(machine) >= cpus);
  }
}
