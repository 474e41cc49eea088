import { expect, it } from 'vitest';
import { batchByGang } from '../../../src/services/core/offers/launches.js';
import type { PlacedTask } from '../../../src/services/placement/placement.js';
import { buildFileVolumes } from '../../../src/services/spec/secrets/secret-volumes.js';
import { ServicesSimulation } from '../../sim/services/services-simulation.js';
import { simpleMatch } from '../../sim/services/simple-match.js';
import { appSpec } from '../../sim/services/specs.js';

const MAX_CALL_BYTES = 16 * 2 ** 20;

it('launches instances that together exceed the size of one call in several ACCEPTs', () => {
  const command = { value: 'x'.repeat(2 ** 20) };
  const sizes: number[] = [];
  const world = new ServicesSimulation({
    onEffect: (effect) => effect.kind === 'accept' && sizes.push(JSON.stringify(effect.operations).length),
    core: {
      *match(input) {
        const result = yield* simpleMatch(input);
        return { ...result, placed: result.placed.map((one) => ({ ...one, task: { ...one.task, command } })) };
      },
    },
  });
  world.cluster.addAgent('a1', 100);
  const spec = appSpec('/wide', { instances: 17 });
  world.ask({ type: 'apps', apps: [{ id: '/wide', spec, basedOn: null }], force: false });
  world.advance(60_000);
  expect(Math.max(...sizes)).toBeLessThan(MAX_CALL_BYTES);
  expect(world.cluster.tasks.size).toBe(17);
});

it('counts files at their size in base64 when it fills an ACCEPT', () => {
  const volumes = buildFileVolumes({ secrets: {}, files: { a: { content: 'x'.repeat(256 * 1024) } } });
  const counts: number[] = [];
  const world = new ServicesSimulation({
    onEffect: (effect) => effect.kind === 'accept' && counts.push(effect.taskIds.length),
    core: {
      *match(input) {
        const result = yield* simpleMatch(input);
        const container = { type: 'MESOS', volumes } as const;
        return { ...result, placed: result.placed.map((one) => ({ ...one, task: { ...one.task, container } })) };
      },
    },
  });
  world.cluster.addAgent('a1', 100);
  world.ask({
    type: 'apps',
    apps: [{ id: '/wide', spec: appSpec('/wide', { instances: 17 }), basedOn: null }],
    force: false,
  });
  world.advance(60_000);
  expect(counts).toEqual([11, 6]);
});

it('puts gangs into one call only if they share an offer', () => {
  const tasks = 'a1 x1 b2 c4 x4 a3 b3 c5'
    .split(' ')
    .map(([demandId, offerId]) => ({ demandId, offerId }) as PlacedTask);
  const batches = batchByGang(tasks, new Map(Object.entries({ a: 2, b: 2, c: 2 })));
  const names = batches.map((batch) => batch.map(({ demandId, offerId }) => demandId + offerId).join(' '));
  expect(names).toEqual(['a1 x1 a3 b3 b2', 'c4 x4 c5']);
});
