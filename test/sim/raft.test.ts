/** A sample of the Raft simulation. raft.slow.test.ts runs many more seeds. */
import { expect, it } from 'vitest';
import { budgetedRuns } from '../harness/random-budget.js';
import { testSeed } from '../harness/seed.js';
import { simulateSeed } from './simulate-seed.js';

it('keeps the safety properties of Raft and a linearizable history under simulated faults', () => {
  for (const run of budgetedRuns(20)) expect(simulateSeed(testSeed() + run).failure).toBeUndefined();
});
