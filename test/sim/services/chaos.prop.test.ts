/** Under any faults, apps converge to their desired state, and no task is lost or launched twice. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { Chaos } from './chaos.js';

it('apps keep their invariants under faults and converge to the desired state afterwards', async () => {
  const isSound = fc.property(fc.integer({ min: 1, max: 1e9 }), (seed) => new Chaos({ seed }).run());
  await expect(fc.assert(isSound, { numRuns: 60 })).resolves.toBeUndefined();
});

it('pods whose containers start, finish and fail independently also converge after faults', async () => {
  const isSound = fc.property(fc.integer({ min: 1, max: 1e9 }), (seed) => new Chaos({ seed, hasPods: true }).run());
  await expect(fc.assert(isSound, { numRuns: 30, examples: [[395], [811_850_817]] })).resolves.toBeUndefined();
});
