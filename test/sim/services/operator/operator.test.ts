/** Random sequences of operator actions and faults, compared with a reference model. operator.slow.test.ts runs more seeds. */
import { expect, it } from 'vitest';
import { budgetedRuns } from '../../../harness/random-budget.js';
import { testSeed } from '../../../harness/seed.js';
import { checkSeed, MODELS } from './find-violation.js';

it.each(MODELS)('does what the operator expects in random $name scenarios', async (model) => {
  for (const run of budgetedRuns(50, 3)) await expect(checkSeed(model, testSeed() + run)).resolves.toBeUndefined();
});
