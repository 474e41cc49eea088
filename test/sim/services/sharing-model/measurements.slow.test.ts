/** The limits on what a framework can gain from turns, and on what its unused turns cost. */
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { bundleModel } from '../bundle-model.js';
import { FAIR_TASKS, GREEDY_CASES, type Measurement, measureGangWaits } from './measurements.js';

const OPTIONS = { timeout: 300_000 };

const NO_TURNS = {
  file: 'offers/sharing/turns.ts',
  from: 'this.keeps.isEnforced && this.needsTurns(client)',
  to: 'false',
};

let measure: (measurement: Measurement, change?: typeof NO_TURNS) => Readonly<Record<string, number>>;
beforeAll(async () => {
  measure = await bundleModel(join(import.meta.dirname, 'measurements.ts'), [NO_TURNS]);
}, 300_000);

it.for(Object.entries(GREEDY_CASES))('limits a framework that accepts everything and %s', OPTIONS, ([, greedy]) => {
  const { framework } = measure({ greedy });
  expect(framework).toBeLessThanOrEqual(FAIR_TASKS + 1);
  // A framework that ends its tasks on purpose is not promised its share.
  if ((greedy.end?.by ?? 'finish') === 'finish') expect(framework).toBeGreaterThanOrEqual(FAIR_TASKS - 1);
});

it.for(['aurora', 'singularity'] as const)('loses at most 16.4 percent of 3 agents to an idle %s', OPTIONS, (owner) => {
  expect(measure({ idle: { owner, agents: 3 } }).mean).toBeLessThanOrEqual(16.4);
});

it('loses under 2 percent of 100 agents to an idle framework that declines', OPTIONS, () => {
  const { above, below } = measure({ idle: { owner: 'singularity', agents: 100 } });
  expect(below).toBeLessThan(2);
  expect(above).toBeLessThan(2);
});

// Below its fair share, Aurora also holds the ordinary offers that DRF gives it, with or without turns.
it('loses under 2 percent of 100 agents to the turns of an idle Aurora', OPTIONS, () => {
  const idle = { owner: 'aurora', agents: 100 } as const;
  const { above, below = Number.NaN } = measure({ idle });
  expect(below - (measure({ idle }, NO_TURNS).below ?? Number.NaN)).toBeLessThan(2);
  expect(above).toBeLessThan(2);
});

it('reports the wait of a gang', OPTIONS, () => {
  const waits = [...measureGangWaits(37, 1).values()];
  expect(waits).toEqual([expect.any(Number)]);
});
