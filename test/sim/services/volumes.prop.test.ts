/** Persistent volumes: under any fault and any crash of the scheduler, no data is lost and no reservation is leaked. */
import { describe, expect, it } from 'vitest';
import { budgetedRuns } from '../../harness/random-budget.js';
import { testSeed } from '../../harness/seed.js';
import { residentSpec } from './resident-simulation.js';
import { VolumeChaos } from './volume-chaos.js';
import { VolumeRules } from './volume-rules.js';

const SEEDS = 40;
const DB = '/db';

describe('persistent volumes', () => {
  it('are destroyed only on request, and always on request', () => {
    for (const run of budgetedRuns(SEEDS, 3)) {
      // These are the seeds with which volumes.slow.test.ts finds its planted bugs. The run's seed chooses the first.
      const seed = 1 + ((testSeed() + run) % SEEDS);
      expect(() => new VolumeChaos(seed).run(), `seed ${seed}`).not.toThrow();
    }
  });

  it('release their surplus only once while the inventory lags', () => {
    expect(() => new VolumeChaos(26).run()).not.toThrow();
  });

  it('respect UNIQUE when instances of two configurations wait for their first reservation', () => {
    const rules = new VolumeRules({});
    const { world } = rules;
    const want = (instances: number, VERSION: string): void => {
      const spec = residentSpec(DB, { instances, env: { VERSION }, constraints: [['hostname', 'UNIQUE']] });
      const basedOn = world.core.view.apps.get(DB)?.version ?? null;
      rules.ask({ type: 'apps', apps: [{ id: DB, spec, basedOn }], force: true });
      world.settle();
    };
    want(1, '1');
    want(3, '2');
    // A paused update keeps an instance of the old configuration.
    world.ask({ type: 'rollout', appId: DB, action: 'pause' });
    world.settle();
    expect(new Set([...world.core.view.instancesOf(DB).values()].map(({ configId }) => configId)).size).toBe(2);
    world.addAgent('a1');
    world.advance(60_000);
    expect(world.core.view.reservationsOf(DB)).toHaveLength(1);
  });
});
