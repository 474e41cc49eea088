/**
 * A seeded chaos simulation: tasks fail, agents leave and return, responses are lost, the scheduler crashes between any
 * two effects, and users keep changing apps. Invariants are checked at each effect and after the faults stop.
 */

import type { Random } from '../../../src/base/random.js';
import { seededRandom } from '../../../src/base/random.js';
import { minReadyInstances } from '../../../src/services/core/decisions/phases.js';
import type { ServicesChange, ServicesEffect } from '../../../src/services/core/protocol/protocol.js';
import { isPodTerminating } from '../../../src/services/core/status/pod-status.js';
import { appIdFromInstanceId, parseTaskId } from '../../../src/services/records/instance-id.js';
import type { Instance } from '../../../src/services/records/instances.js';
import { liveTaskIds } from '../../../src/services/records/instances.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import { isTerminal } from '../../../src/wire/task-state.js';
import type { FakeTask } from './cluster.js';
import type { ServicesSimulationOptions } from './services-simulation.js';
import { ServicesSimulation } from './services-simulation.js';
import { simpleMatch } from './simple-match.js';
import { appSpec, httpCheck, podKeys } from './specs.js';

const AGENTS = 4;
const APPS = ['/a', '/b', '/shop/c'];
const ROUNDS = 60;
const RECOVERY_ROUNDS = 40;

export interface ChaosOptions {
  readonly seed: number;
  /** If true, the apps are pods with three containers. */
  readonly hasPods?: boolean | undefined;
  readonly world?: Partial<ServicesSimulationOptions> | undefined;
}

export class Chaos {
  readonly #random: Random;
  readonly #world: ServicesSimulation;
  readonly #hasPods: boolean;
  #hasFaults = true;
  /** True if a user has just requested a kill, which may take an app below its minimum capacity. */
  #isAsked = false;
  /** The instances whose failed check the next step receives. A stopped instance no longer shows its health. */
  readonly #failing = new Set<string>();

  constructor({ hasPods = false, seed, world }: ChaosOptions) {
    this.#hasPods = hasPods;
    this.#random = seededRandom(seed);
    this.#world = new ServicesSimulation({
      seed,
      crashes: () => this.#hasFaults && this.#random.next() < 0.004,
      fateOfAccept: () => this.#fate(),
      core: { match: (input) => this.#match(input) },
      onEffect: (effect) => this.#check(effect),
      onStep: (step) => this.#checkReady(step),
      ...world,
    });
    this.#world.cluster.dying = new Set();
    for (let i = 0; i < AGENTS; i++) this.#world.cluster.addAgent(`a${i}`, 8, { rack: `r${i % 2}` });
  }

  run(): void {
    for (let round = 0; round < ROUNDS; round++) {
      this.#disturb();
      this.#live();
      this.#world.advance(this.#pick([0, 10, 1000, 5000, 60_000]));
    }
    this.#hasFaults = false;
    for (const id of this.#world.cluster.agents.keys()) this.#world.cluster.returnAgent(id);
    this.#world.cluster.dying = undefined;
    for (let round = 0; round < RECOVERY_ROUNDS; round++) {
      for (const task of this.#tasks()) this.#startStagingTasks(task);
      this.#world.advance(60_000);
    }
    this.#checkConverged();
  }

  /* -------------------------------------------------------------- what happens */

  #disturb(): void {
    const { cluster } = this.#world;
    const agentId = `a${Math.floor(this.#random.next() * AGENTS)}`;
    const dice = this.#random.next();
    if (dice < 0.4) this.#world.ask(this.#change());
    else if (dice < 0.5) cluster.loseAgent(agentId, 'unreachable');
    else if (dice < 0.7) cluster.returnAgent(agentId);
    else if (dice < 0.75) {
      this.#world.post({ kind: 'disconnected' });
      this.#world.connect();
    } else if (dice < 0.8) this.#takeOver(agentId);
  }

  /** Fails over to a new scheduler process while one agent has not reconnected. */
  #takeOver(agentId: string): void {
    const agent = this.#world.cluster.agents.get(agentId);
    if (agent?.standing === 'registered') agent.standing = 'silent';
    this.#world.replaceScheduler();
  }

  /** Advances each task's state at random. */
  #live(): void {
    const { dying } = this.#world.cluster;
    for (const task of this.#tasks()) {
      const dice = this.#random.next();
      // A KILL may get lost.
      if (dying?.delete(task.id) === true && dice < 0.7) this.#world.cluster.update(task.id, 'TASK_KILLED');
      else if (dice < 0.6) this.#startStagingTasks(task);
      else if (dice < 0.65)
        this.#world.cluster.update(task.id, this.#pick(['TASK_FAILED', 'TASK_FINISHED', 'TASK_KILLED']));
      else if (dice < 0.7) this.#probe(task, false);
    }
  }

  #startStagingTasks(task: FakeTask): void {
    if (task.state !== 'TASK_RUNNING') this.#world.cluster.update(task.id, 'TASK_RUNNING');
    this.#world.settle();
    this.#probe(task, true);
  }

  #probe(task: FakeTask, isGood: boolean): void {
    const { container, incarnation = 0, instanceId = '' } = parseTaskId(task.id) ?? {};
    if (container === undefined) {
      if (!isGood && this.#world.core.view.apps.get(appIdFromInstanceId(instanceId) ?? '')?.spec.healthChecks.length)
        this.#failing.add(instanceId);
      this.#world.post({ kind: 'probed', results: [{ instanceId, incarnation, check: 0, isGood }] });
    } else if (task.state === 'TASK_RUNNING' && task.healthy !== isGood)
      this.#world.cluster.update(task.id, 'TASK_RUNNING', { healthy: isGood });
  }

  #tasks(): readonly FakeTask[] {
    return [...this.#world.cluster.tasks.values()].filter(({ state }) => !isTerminal(state));
  }

  #change(): ServicesChange {
    const { view } = this.#world.core;
    const id = this.#pick(APPS);
    const app = view.apps.get(id);
    const force = this.#random.next() < 0.5;
    const basedOn = app?.version ?? null;
    const dice = this.#random.next();
    if (dice < 0.1) return { type: 'apps', apps: [{ id, spec: null, basedOn }], force };
    if (dice < 0.2) {
      const [deploymentId = ''] = view.deployments.keys();
      return { type: 'cancel', deploymentId, force };
    }
    if (dice < 0.3) {
      const [instance] = view.instancesOf(id).values();
      const instances = instance === undefined ? [] : [instance.id];
      this.#isAsked = true;
      return { type: 'kill', instances, scale: this.#random.next() < 0.5, wipe: false, force };
    }
    return { type: 'apps', apps: [{ id, spec: this.#spec(id, app?.spec), basedOn }], force };
  }

  #spec(id: string, before: AppSpec | undefined): AppSpec {
    const isSteady = before !== undefined && this.#random.next() < 0.5;
    return appSpec(id, {
      ...before,
      // At this size, all apps just fit into an otherwise empty cluster.
      cpus: 2,
      instances: Math.floor(this.#random.next() * 6),
      env: isSteady ? before.env : { VERSION: String(this.#random.next()) },
      healthChecks: id === '/b' ? [httpCheck()] : [],
      ...(this.#hasPods ? podKeys(['x', 'y', 'z'], id === '/b' ? ['x', 'z'] : []) : {}),
      upgradeStrategy: this.#pick([
        { minimumHealthCapacity: 1, maximumOverCapacity: 1 },
        { minimumHealthCapacity: 0.5, maximumOverCapacity: 0 },
        { minimumHealthCapacity: 1, maximumOverCapacity: 0 },
      ]),
      unreachableStrategy: this.#pick([
        { inactiveAfterSeconds: 0, expungeAfterSeconds: 0 },
        { inactiveAfterSeconds: 5, expungeAfterSeconds: 60 },
      ]),
    });
  }

  /** Runs placement, sometimes holding on to unused offers, as when too many launches are in flight. */
  *#match(input: PlacementInput): Generator<undefined, PlacementResult, undefined> {
    const keeps = this.#hasFaults && this.#random.next() < 0.3;
    if (this.#hasFaults && this.#random.next() < 0.3) yield;
    const result = yield* simpleMatch(input);
    return keeps ? { ...result, unused: [] } : result;
  }

  #fate(): 'arrives' | 'refused' | 'arrives, answer lost' | 'lost' {
    if (!this.#hasFaults || this.#random.next() < 0.9) return 'arrives';
    return this.#pick(['refused', 'arrives, answer lost', 'lost']);
  }

  #pick<const T>(items: readonly T[]): T {
    return items[Math.floor(this.#random.next() * items.length)] as T;
  }

  /* -------------------------------------------------------------- what has to hold */

  #check(effect: ServicesEffect): void {
    if (effect.kind === 'kill') {
      const stored = this.#storedTask(effect.taskId);
      if (stored !== undefined && stored.phase !== 'stopping' && !isPodTerminating(stored))
        throw new Violation(`${effect.taskId} is killed, but its stored phase is ${stored.phase}`);
    }
    if (effect.type !== 'afterPersist') return;
    if (effect.kind === 'accept')
      for (const taskId of effect.taskIds) {
        if (this.#storedTask(taskId)?.phase !== 'placed')
          throw new Violation(`${taskId} is launched before it is stored`);
        if (effect.offerIds.some((id) => this.#world.cluster.isStale(id)))
          throw new Violation('a stale offer is accepted');
        if (this.#world.cluster.launches.has(taskId)) throw new Violation(`${taskId} is launched twice`);
      }
    if (effect.kind !== 'acknowledge' || !isTerminal(effect.status.state)) return;
    const taskId = effect.status.task_id.value;
    const stored = this.#storedTask(taskId);
    if (stored !== undefined)
      throw new Violation(`the terminal update of ${taskId} is acknowledged, but its stored phase is ${stored.phase}`);
  }

  #storedTask(taskId: string): Instance | undefined {
    const record = this.#world.stored.get(`instance ${parseTaskId(taskId)?.instanceId}`);
    if (record?.kind !== 'instance' || !liveTaskIds(record.instance).includes(taskId)) return undefined;
    return record.instance;
  }

  /** Checks that kills initiated by the scheduler leave each app's minimum of ready instances. */
  #checkReady(step: () => readonly ServicesEffect[]): void {
    const readyBefore = new Map(APPS.map((id) => [id, this.#readyOf(id)]));
    step();
    const isAsked = this.#isAsked;
    const failing = new Set(this.#failing);
    this.#isAsked = false;
    this.#failing.clear();
    if (isAsked) return;
    for (const [id, before] of readyBefore) {
      const app = this.#world.core.view.apps.get(id);
      if (app === undefined || app.isDeleting) continue;
      const instances = this.#world.core.view.instancesOf(id);
      const ended = [...before.difference(failing)].filter((instance) => isEndedWhileWell(instances.get(instance)));
      if (ended.length > 0 && this.#readyOf(id).size < minReadyInstances(app.spec))
        throw new Violation(`${id}: ${ended.length} are ended and only ${this.#readyOf(id).size} are left ready`);
    }
  }

  #readyOf(appId: string): ReadonlySet<string> {
    const { dying } = this.#world.cluster;
    const instances = [...this.#world.core.view.instancesOf(appId).values()];
    const serving = instances.filter(
      (instance) => instance.isReady && !liveTaskIds(instance).some((id) => dying?.has(id)),
    );
    return new Set(serving.map(({ id }) => id));
  }

  /** No app is locked any more. A restart tests that, because an unchanged app never conflicts with a deployment. */
  #checkFree(): void {
    for (const { spec, version } of [...this.#world.core.view.apps.values()]) {
      const apps = [{ id: spec.id, spec, basedOn: version, restarts: true }];
      const id = this.#world.ask({ type: 'apps', apps, force: false });
      this.#world.settle();
      const answer = this.#world.answers.get(id);
      if (answer?.type !== 'deployed') throw new Violation(`${spec.id} cannot be changed: ${answer?.type}`);
    }
  }

  /** Checks that exactly the desired instances run after the faults have stopped. */
  #checkConverged(): void {
    const { view } = this.#world.core;
    const running = new Set(this.#tasks().map(({ id }) => id));
    for (const app of view.apps.values()) {
      const { id, instances: wanted } = app.spec;
      const instances = [...view.instancesOf(id).values()];
      const ready = instances.filter(({ isReady }) => isReady);
      const state = JSON.stringify({ rollout: view.rolloutOf(id), instances });
      if (app.isDeleting) throw new Violation(`the deletion of ${id} never completes: ${state}`);
      if (ready.length !== wanted || instances.length !== wanted)
        throw new Violation(`${id} wants ${wanted}, and ${ready.length} of ${instances.length} are ready: ${state}`);
      for (const taskId of instances.flatMap(liveTaskIds))
        if (!running.delete(taskId)) throw new Violation(`${taskId} does not run`);
    }
    if (running.size > 0) throw new Violation(`orphaned tasks: ${[...running].join(', ')}`);
    if (view.deployments.size > 0) throw new Violation('a deployment never ends');
    const kept = [...this.#world.stored.values()].filter(({ kind }) => kind === 'instance').length;
    const known = [...view.apps.keys()].reduce((sum, id) => sum + view.instancesOf(id).size, 0);
    if (kept !== known) throw new Violation(`${kept} instances are stored, ${known} are known`);
    this.#checkFree();
  }
}

/**
 * Returns true if a healthy instance is being stopped. A pod's container may have become unhealthy or failed in the
 * same step.
 */
function isEndedWhileWell(instance: Instance | undefined): boolean {
  if (instance?.phase !== 'stopping' || isPodTerminating(instance)) return false;
  return (instance.containers ?? []).every(({ isHealthy }) => isHealthy !== false);
}

export class Violation extends Error {
  override readonly name = 'Violation';
}
