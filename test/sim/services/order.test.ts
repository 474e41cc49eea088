/** The core's decisions must not depend on the order or batching of events, or on the work budget of a step. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { type Random, seededRandom, shuffle } from '../../../src/base/random.js';
import type { ServicesEvent } from '../../../src/services/core/protocol/protocol.js';
import { type Instance, taskIdOf } from '../../../src/services/records/instances.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import { ServicesSimulation, type ServicesSimulationOptions } from './services-simulation.js';
import { appSpec } from './specs.js';

const ROUNDS = 12;
const APP = '/w';

/** Runs the seed's scenario with these options, and returns the state of every instance after each round. */
function play(seed: number, options: ServicesSimulationOptions): readonly string[] {
  const random = seededRandom(seed);
  const world = new ServicesSimulation(options);
  for (const agent of ['a1', 'a2', 'a3']) world.cluster.addAgent(agent, 100);
  const story: string[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const app = world.core.view.apps.get(APP);
    if (random.next() < 0.5) {
      const spec = nextSpec(random, app?.spec);
      world.ask({ type: 'apps', apps: [{ id: APP, spec, basedOn: app?.version ?? null }], force: true });
      world.settle();
    }
    for (const instance of instancesOf(world)) happen(world, instance, random.next());
    world.advance(10_000);
    story.push(instancesOf(world).map(describe).join('\n'));
  }
  return story;
}

function nextSpec(random: Random, before: AppSpec | undefined): AppSpec {
  const version = String(Math.floor(random.next() * 3));
  const upgradeStrategy = { minimumHealthCapacity: random.next(), maximumOverCapacity: random.next() };
  return appSpec(APP, {
    ...before,
    instances: Math.floor(random.next() * 9),
    env: { VERSION: version },
    upgradeStrategy,
  });
}

function instancesOf({ core }: ServicesSimulation): readonly Instance[] {
  return [...core.view.instancesOf(APP).values()].sort((a, b) => (a.id < b.id ? -1 : 1));
}

function happen({ cluster }: ServicesSimulation, instance: Instance, dice: number): void {
  const taskId = taskIdOf(instance);
  if (dice < 0.6) cluster.update(taskId, 'TASK_RUNNING');
  else if (dice < 0.7) cluster.update(taskId, 'TASK_KILLED');
  else if (dice < 0.8) cluster.update(taskId, 'TASK_FAILED');
}

function describe({ id, incarnation, configId, phase, isReady }: Instance): string {
  return [id, incarnation, configId, phase, isReady].join(' ');
}

/** Shuffles events. Requests keep their order, because they are handled in arrival order. */
function mixed(events: readonly ServicesEvent[], random: Random): readonly ServicesEvent[] {
  const isFixed = ({ kind }: ServicesEvent): boolean => kind === 'request' || kind === 'loaded' || kind === 'connected';
  return [
    ...events.filter(isFixed),
    ...shuffle(
      events.filter((event) => !isFixed(event)),
      random,
    ),
  ];
}

it('scheduling decisions do not depend on the order of events in a step', async () => {
  const isSame = fc.property(fc.integer({ min: 1, max: 1e9 }), (seed) => {
    const random = seededRandom(seed);
    expect(play(seed, { arrange: (events) => [mixed(events, random)] })).toEqual(play(seed, {}));
  });
  await fc.assert(isSame, { numRuns: 40 });
});

it('scheduling decisions do not depend on the work budget of a step', async () => {
  const isSame = fc.property(fc.integer({ min: 1, max: 1e9 }), (seed) => {
    expect(play(seed, { core: { stepBudget: 1 } })).toEqual(play(seed, {}));
  });
  await fc.assert(isSame, { numRuns: 40 });
});
