/** A seeded chaos simulation of apps with persistent volumes: random requests and faults, checked by `VolumeRules`. */

import { type Random, seededRandom } from '../../../src/base/random.js';
import type { ServicesChange } from '../../../src/services/core/protocol/protocol.js';
import type { App } from '../../../src/services/records/apps.js';
import { persistentVolumesOf } from '../../../src/services/spec/app-traits.js';
import { Violation } from './chaos.js';
import { resourcesOf } from './reserving-cluster.js';
import { type Footprint, type ResidentSimulation, residentPodSpec, residentSpec } from './resident-simulation.js';
import type { ServicesSimulationOptions } from './services-simulation.js';
import { VolumeRules } from './volume-rules.js';

const AGENTS = ['a0', 'a1', 'a2', 'a3'];
const APPS = ['/db', '/shop/unique', '/pod'];
const ROUNDS = 50;
/** A run that needs more core steps is in a loop, such as declining and reviving the same offers. */
const MAX_STEPS = 5_000;
const RECOVERY_ROUNDS = 25;
/** Every this many seeds, the master is of an earlier release, under which nothing is resized. */
const EARLIER_MASTER_PERIOD = 4;
const AUTOMATIC_ROLLBACK = {
  onFailure: 'rollback',
  canary: 0,
  drainSeconds: 0,
  autoPromote: false,
  minHealthySeconds: 0,
  deadlineSeconds: 200,
} as const;

export class VolumeChaos {
  readonly #random: Random;
  readonly #rules: VolumeRules;
  readonly #world: ResidentSimulation;
  #hasFaults = true;
  #steps = 0;

  constructor(seed: number, world?: Partial<ServicesSimulationOptions>) {
    this.#random = seededRandom(seed);
    this.#rules = new VolumeRules({
      seed,
      splitsWrites: true,
      onStep: (step) => {
        if (++this.#steps > MAX_STEPS) throw new Violation('the scheduler never becomes idle');
        step();
      },
      crashes: () => this.#hasFaults && this.#random.next() < 0.006,
      fateOfAccept: () =>
        this.#hasFaults && this.#random.next() < 0.15
          ? this.#pick(['refused', 'arrives, answer lost', 'lost'])
          : 'arrives',
      ...world,
    });
    this.#world = this.#rules.world;
    this.#world.cluster.dying = new Set();
    this.#world.reportsReservations = seed % EARLIER_MASTER_PERIOD !== 0;
    this.#world.cluster.duplicates = () => this.#hasFaults && this.#random.next() < 0.1;
    this.#world.cluster.selectOffered = (free) =>
      this.#hasFaults && this.#world.reportsReservations && this.#random.next() < 0.1
        ? free.filter(() => this.#random.next() < 0.7)
        : free;
    for (const id of AGENTS) this.#world.addAgent(id);
  }

  run(): void {
    const world = this.#world;
    for (let round = 0; round < ROUNDS; round++) {
      this.#disturb();
      if (world.reportsReservations) this.#disturbResizes();
      this.#live();
      world.advance(this.#pick([0, 10, 1000, 5000, 60_000, 300_000]));
    }
    this.#hasFaults = false;
    for (const id of AGENTS) world.cluster.returnAgent(id);
    world.cluster.broken.clear();
    world.cluster.dying = undefined;
    world.cluster.delaysResizes = false;
    world.isStreamStalled = false;
    for (const [id, total] of world.cluster.totals)
      world.cluster.totals.set(id, total.add(resourcesOf('cpus:100;mem:100000;disk:100000')));
    for (let round = 0; round < RECOVERY_ROUNDS; round++) {
      if (round % 5 === 1) this.#unblock();
      this.#rules.startStagingTasks();
      world.advance(60_000);
    }
    this.#rules.checkConverged();
  }

  /** Resolves what waits for an operator by design: imports, pauses, port conflicts, and volumes that failed to grow. */
  #unblock(): void {
    const { view } = this.#world.core;
    this.#rules.finishImports();
    for (const { appId, instanceId, isOutdated } of view.allReservations())
      if (isOutdated) this.#rules.ask({ type: 'finish-import', appId, instanceId });
    for (const { isDeleting, spec, version } of view.apps.values()) {
      const { id, instances, constraints } = spec;
      if (view.rolloutOf(id)?.state === 'paused') this.#rules.ask({ type: 'rollout', appId: id, action: 'resume' });
      const isBlocked =
        view
          .reservationsOf(id)
          .some(({ resize }) => resize?.obstacle?.kind === 'growth-failed' || resize?.missing?.ports.length) ||
        view.waitOf(id)?.offers.rejects.some(({ declined, reason }) => reason === 'InsufficientPorts' && declined > 0);
      if (isDeleting || !isBlocked) continue;
      const next = specFactoryOf(id)(id, { instances, constraints }, { volumes: volumeSizesOf({ spec }) });
      this.#rules.ask({ type: 'apps', apps: [{ id, spec: next, basedOn: version, restarts: true }], force: true });
    }
  }

  #disturbResizes(): void {
    const world = this.#world;
    if (this.#random.next() < 0.3) world.cluster.losePendingOperations();
    world.cluster.delaysResizes = this.#random.next() < 0.3;
    world.isStreamStalled = !world.isStreamStalled && !world.cluster.delaysResizes && this.#random.next() < 0.1;
    const appId = this.#pick(APPS);
    const reservation = this.#pick([undefined, ...world.core.view.reservationsOf(appId)]);
    const dice = this.#random.next();
    if (dice < 0.15)
      this.#rules.ask({ type: 'rollout', appId, action: this.#pick(['abort', 'abort', 'pause', 'resume']) });
    else if (dice < 0.22) this.#rollBack(appId);
    else if (dice < 0.28) this.#rules.ask({ type: 'create-reservation', appId, agentId: this.#pick(AGENTS) });
    else if (dice < 0.36) this.#rules.finishImports(reservation?.instanceId);
    else if (dice < 0.44) this.#rules.deleteOrphans();
    else if (dice < 0.48 && reservation?.state === 'created') this.#rules.forget(reservation.instanceId);
  }

  /** Restores any earlier version, as the rollback of an app or a group does. */
  #rollBack(id: string): void {
    const [current, ...older] = this.#world.core.view.versionsOf(id);
    if (current === undefined || older.length === 0) return;
    this.#rules.ask({
      type: 'apps',
      apps: [{ id, spec: this.#pick(older).spec, basedOn: current.version, isRollback: true }],
      force: true,
    });
  }

  /** Returns a random size. Some exceed every agent, and some shrink a volume, which must be refused. */
  #footprint(app: App | undefined): Footprint {
    if (app === undefined || !this.#world.reportsReservations) return {};
    const volumes = volumeSizesOf(app);
    const name = this.#pick(['data', 'data', 'log']);
    return {
      mem: this.#pick([32, 64, 256, 512, 1024, 5000]),
      ports: this.#pick([[], [0], [0], [0, 0], [31_050, 0]]),
      volumes: { ...volumes, [name]: (volumes[name] ?? 50) + this.#pick([0, 0, 20, 20, 100, -1]) },
    };
  }

  #disturb(): void {
    const { cluster } = this.#world;
    const agentId = this.#pick(AGENTS);
    const isGone = cluster.agents.get(agentId)?.standing === 'gone';
    const dice = this.#random.next();
    if (dice < 0.45) this.#rules.ask(this.#change());
    else if (dice < 0.53 && !isGone) cluster.loseAgent(agentId, 'unreachable');
    else if (dice < 0.7) cluster.returnAgent(agentId);
    else if (dice < 0.76) cluster.broken.add(agentId);
    else if (dice < 0.84) cluster.broken.clear();
    else if (dice < 0.88) this.#world.replaceScheduler();
    else if (dice < 0.9 && agentId === 'a3') this.#world.markGone(agentId);
  }

  #live(): void {
    const { cluster } = this.#world;
    for (const { id, state } of [...cluster.tasks.values()]) {
      const dice = this.#random.next();
      if (cluster.dying?.delete(id) === true && dice < 0.7) cluster.update(id, 'TASK_KILLED');
      else if (dice < 0.6 && state === 'TASK_STAGING') cluster.update(id, 'TASK_RUNNING');
      else if (dice > 0.92) cluster.update(id, this.#pick(['TASK_FAILED', 'TASK_FINISHED', 'TASK_KILLED']));
    }
  }

  #change(): ServicesChange {
    const { view } = this.#world.core;
    const id = this.#pick(APPS);
    const app = view.apps.get(id);
    const basedOn = app?.version ?? null;
    const dice = this.#random.next();
    if (dice < 0.08) return { type: 'apps', apps: [{ id, spec: null, basedOn }], force: true };
    if (dice < 0.14) return { type: 'cancel', deploymentId: [...view.deployments.keys()][0] ?? '', force: dice < 0.11 };
    if (dice < 0.4) {
      const mode = this.#pick(['plain', 'scale', 'wipe']);
      const ids =
        mode === 'wipe' ? view.reservationsOf(id).map((it) => it.instanceId) : [...view.instancesOf(id).keys()];
      const instances = ids.length === 0 ? [] : [this.#pick(ids)];
      return { type: 'kill', instances, scale: mode === 'scale', wipe: mode === 'wipe', force: true };
    }
    const instances = Math.floor(this.#random.next() * 4);
    if (app !== undefined && dice < 0.6)
      return { type: 'apps', apps: [{ id, spec: { ...app.spec, instances }, basedOn }], force: true };
    const spec = specFactoryOf(id)(
      id,
      {
        instances: dice < 0.8 ? instances : (app?.spec.instances ?? instances),
        env: { VERSION: String(dice) },
        constraints: id === '/shop/unique' ? [['hostname', 'UNIQUE']] : [],
        rollout: this.#pick([undefined, AUTOMATIC_ROLLBACK]),
        ...(id === '/db' &&
          this.#world.reportsReservations && { cpus: this.#pick([0.25, 0.5, 1]), disk: this.#pick([0, 30]) }),
      },
      this.#footprint(app),
    );
    return { type: 'apps', apps: [{ id, spec, basedOn }], force: true };
  }

  #pick<const T>(items: readonly T[]): T {
    return items[Math.floor(this.#random.next() * items.length)] as T;
  }
}

function specFactoryOf(id: string): typeof residentSpec {
  return id === '/pod' ? residentPodSpec : residentSpec;
}

function volumeSizesOf({ spec }: Pick<App, 'spec'>): Readonly<Record<string, number>> {
  return Object.fromEntries(
    persistentVolumesOf(spec).map(({ containerPath, persistent }) => [containerPath, persistent.size]),
  );
}
