/** Secret updates with a scheduler crash at each effect, and with many apps. */
import { describe, expect, it } from 'vitest';
import { ServicesSimulation } from '../services-simulation.js';
import { DB, rollout, SecretSimulation, webSpec } from './secret-simulation.js';

const ROLLS_BACK = rollout({ onFailure: 'rollback' });
const UPDATE = 'secret shop/db: 1 to 2';

describe('a new version of a secret', { timeout: 300_000 }, () => {
  it.each([
    ['good', '2', [UPDATE]],
    ['bad', '1', [UPDATE, 'back']],
  ] as const)(
    'is rolled out exactly once if it is %s, whichever effect the scheduler crashes at',
    (value, version, messages) => {
      for (let effect = 1; ; effect++) {
        const sim = new SecretSimulation()
          .set('good')
          .put(webSpec({ instances: 1, ...ROLLS_BACK }))
          .run(11);
        [sim.effectsUntilCrash, sim.fewestHealthy] = [effect, 1];
        sim.set(value).run();
        expect([effect, sim.taskVersions, sim.messages, sim.fewestHealthy, sim.report.state]).toEqual([
          effect,
          version,
          messages,
          1,
          'running',
        ]);
        if (sim.effectsUntilCrash > 0) return expect(effect).toBeGreaterThan(20);
      }
    },
  );

  it('updates 1,000 apps in steps of at most 25', () => {
    const perStep: number[] = [];
    const world = new ServicesSimulation({
      onStep: (step) => perStep.push(step().filter((it) => it.kind === 'put' && it.record.kind === 'versions').length),
    });
    world.secrets.set(DB, 'good');
    for (let i = 0; i < 1_000; i++) {
      const spec = webSpec({ id: `/app${i}`, role: '*', instances: 0 });
      const version = new Date(i).toISOString();
      const app = { spec, version, lastScalingAt: version, lastConfigChangeAt: version, isDeleting: false };
      world.stored.set(`app ${spec.id}`, {
        kind: 'app',
        app: { ...app, isUnproven: false, secretVersions: { [DB]: 1 } },
      });
    }
    world.restart();
    world.settle();
    perStep.length = 0;
    world.secrets.set(DB, 'good');
    world.settle();
    expect(perStep.reduce((a, b) => a + b)).toBe(1_000);
    expect(Math.max(...perStep)).toBeLessThanOrEqual(25);
  });
});
