/** Whatever goes wrong, apps end up as they are wanted, and no task is lost or started twice on the way. */
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { Chaos } from './chaos.js';

it('runs what is wanted when the faults are over, and keeps its rules on the way', () => {
  const isSound = fc.property(fc.integer({ min: 1, max: 1e9 }), (seed) => new Chaos({ seed }).run());
  expect(() => fc.assert(isSound, { numRuns: 60 })).not.toThrow();
});

it('does the same with pods, whose containers start, finish and fail each by itself', () => {
  const isSound = fc.property(fc.integer({ min: 1, max: 1e9 }), (seed) => new Chaos({ seed, hasPods: true }).run());
  expect(() => fc.assert(isSound, { numRuns: 30, examples: [[395], [811_850_817]] })).not.toThrow();
});
