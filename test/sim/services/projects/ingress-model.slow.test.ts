/**
 * Changes a routed app at random while its two ingresses are partitioned and its scheduler fails over.
 * `MESOCTL_SEED=N MESOCTL_SEEDS=1 npm run test:system -- ingress-model` repeats a failure.
 */

import { expect, test } from 'vitest';
import { seededRandom } from '../../../../src/base/random.js';
import { backendsOf } from '../../../../src/services/core/decisions/backends.js';
import { taskIdOf } from '../../../../src/services/records/instances.js';
import { type KnownIngress, STREAM_LEASE_MS } from '../../../../src/services/records/routes.js';
import { isLong } from '../../../harness/long.js';
import { testSeed } from '../../../harness/seed.js';
import { app, ProjectSimulation, shop } from './project-simulation.js';

const SEEDS = Number(process.env.MESOCTL_SEEDS ?? (isLong ? 1_000 : 20));
const STEPS = 25;
const WEB = '/shop/web';
const ROUTED = { routes: [{ url: 'http://shop.test' }], portDefinitions: [{ port: 0, protocol: 'tcp' }] } as const;
const STOPS_FIRST = { upgradeStrategy: { minimumHealthCapacity: 0, maximumOverCapacity: 0 } };
/** An app that stops first is down for the lease of a partitioned ingress, its drain time and its start. */
const MAX_OUTAGE_MS = STREAM_LEASE_MS + 20_000;

interface Ingress {
  readonly id: string;
  /** The tasks to which it sends requests. */
  table: readonly string[];
  partitionedAtMs?: number | undefined;
  loss?: KnownIngress['loss'] | undefined;
}

class IngressModel {
  readonly world = new ProjectSimulation();
  readonly ingresses: readonly Ingress[] = ['a', 'b'].map((id) => ({ id, table: [] }));
  /** When the app last had a backend, or the scheduler last failed over, which restarts the wait for the ingresses. */
  #servedAtMs = 0;

  constructor() {
    this.world.addAgent('a2');
    this.#publish();
  }

  partition(ingress: Ingress): void {
    ingress.partitionedAtMs ??= this.world.elapsedMs;
  }

  reconnect(ingress: Ingress): void {
    [ingress.partitionedAtMs, ingress.loss] = [undefined, undefined];
    this.#publish();
    this.#acknowledge(ingress);
  }

  failOver(): void {
    this.world.restart();
    for (const one of this.ingresses) one.loss ??= { cause: 'silent', at: this.world.unixMs };
    this.#publish();
    this.#servedAtMs = this.world.elapsedMs;
    this.run(2);
    for (const one of this.ingresses) if (one.partitionedAtMs === undefined) this.reconnect(one);
  }

  run(seconds: number): void {
    const { world } = this;
    for (let passed = 0; passed < seconds; passed++) {
      world.run(1);
      for (const ingress of this.ingresses) {
        const silentMs = world.elapsedMs - (ingress.partitionedAtMs ?? world.elapsedMs);
        if (silentMs < STREAM_LEASE_MS)
          expect(world.taskIds, `the table of ${ingress.id} has a dead task`).toEqual(
            expect.arrayContaining([...ingress.table]),
          );
        if (ingress.loss !== undefined) continue;
        if (ingress.partitionedAtMs === undefined) this.#acknowledge(ingress);
        else if (silentMs >= STREAM_LEASE_MS) {
          ingress.loss = { cause: 'silent', at: world.unixMs };
          this.#publish();
        }
      }
      if (this.#backends.length > 0) this.#servedAtMs = world.elapsedMs;
      const partitions = this.ingresses.flatMap(({ partitionedAtMs }) => partitionedAtMs ?? []);
      const outageMs = world.elapsedMs - Math.max(this.#servedAtMs, ...partitions);
      expect(outageMs, 'the app has had no backend for too long').toBeLessThan(MAX_OUTAGE_MS);
    }
  }

  get #backends(): readonly string[] {
    return backendsOf(this.world.core.view, WEB).map(({ instance }) => taskIdOf(instance));
  }

  #acknowledge(ingress: Ingress): void {
    const { world } = this;
    ingress.table = this.#backends;
    const revision = world.core.view.ingressWaits.routeRevision;
    world.post({ kind: 'routes-acknowledged', ingressId: ingress.id, revision });
    world.settle();
  }

  #publish(): void {
    const common = { httpPort: 80, listen: [], holdsRollouts: true, acknowledges: true };
    const ingresses = this.ingresses.map(({ id, loss }) => ({ ...common, id, name: id, ...(loss && { loss }) }));
    this.world.post({ kind: 'ingresses', ingresses });
    this.world.settle();
  }
}

test.for(Array.from({ length: SEEDS }, (_, index) => testSeed() + index))(
  'a task outlives its place in the table of each ingress that is not lost, and every release ends (seed %i)',
  (seed) => {
    const random = seededRandom(seed);
    const pick = <T>(choices: readonly T[]) => choices[Math.floor(random.next() * choices.length)] as T;
    const model = new IngressModel();
    const { ingresses, world } = model;
    const strategy = pick([{}, STOPS_FIRST]);
    const deploy = (version: number, instances: number) =>
      world.deploy(shop([app('web', `serve v${version}`, {}, { ...ROUTED, ...strategy, instances })]));
    const runToEnd = () => {
      for (let left = 100; left > 0 && world.summary.release.ended_at === undefined; left--) model.run(5);
      return world.summary.release.state;
    };
    let version = 0;
    deploy(version, pick([1, 2, 3]));
    expect(runToEnd()).toBe('succeeded');
    const operations = [
      () => deploy(++version, pick([1, 1, 2, 3])),
      () => deploy(version, pick([1, 2, 3])),
      () => world.request({ action: 'restart' }),
      () => world.request({ action: 'rollback' }),
      () => model.partition(pick(ingresses)),
      () => model.reconnect(pick(ingresses)),
      () => model.failOver(),
    ];
    for (let step = 0; step < STEPS; step++) {
      pick(operations)();
      model.run(pick([0, 1, 3, 10, 40]));
    }
    for (const one of ingresses) model.reconnect(one);
    runToEnd();
    deploy(++version, 2);
    expect(runToEnd()).toBe('succeeded');
    model.run(10);
    expect(world.commands).toEqual([`serve v${version}`, `serve v${version}`]);
  },
);
