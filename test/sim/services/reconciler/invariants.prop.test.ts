/** The reconciler's invariants in random situations that are larger than those of invariants.slow.test.ts. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { findBrokenInvariant, KINDS, PHASES, Situation } from './invariants.js';

it('keeps its invariants with up to ten instances', async () => {
  const kinds = fc.array(fc.constantFrom(...KINDS), { maxLength: 10 });
  const property = fc.property(fc.constantFrom(...PHASES), kinds, (phase, instances) => {
    expect(findBrokenInvariant(phase, new Situation(instances))).toBeUndefined();
  });
  await fc.assert(property, { numRuns: 20_000 });
});
