/** Random sequences of operator actions and faults, compared with a reference model. operator.slow.test.ts runs more seeds. */
import { expect, it } from 'vitest';
import { commitSeed } from '../../../harness/commit-seed.js';
import { budgetedRuns } from '../../../harness/random-budget.js';
import { checkSeed } from './find-violation.js';

it('does what the operator expects in random scenarios', async () => {
  for (const run of budgetedRuns(50, 3)) await expect(checkSeed(commitSeed() + run)).resolves.toBeUndefined();
});
