/** The CPU time budget of properties. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { checkProperty, cpuBudget, withoutBudget } from '../../harness/random-budget.js';

/** Each case costs 1 ms on a fake clock. */
function check(budgetMs: number, holds: (value: number) => boolean, plugins: fc.Plugin<unknown>[] = []) {
  let nowMs = 0;
  const property = fc.property(fc.noBias(fc.integer({ min: 0, max: 1e9 })), (value) => {
    nowMs += 1;
    return holds(value);
  });
  return checkProperty(property, {
    seed: 1,
    numRuns: 50,
    plugins: [
      cpuBudget(
        () => budgetMs,
        () => nowMs,
      ),
      ...plugins,
    ],
  });
}

it('passes after the minimum number of cases when the budget is spent', async () => {
  expect(await check(0, () => true)).toMatchObject({ failed: false, interrupted: true, numRuns: 3 });
});

it('runs every case of an exempt property', async () => {
  expect(await check(0, () => true, [withoutBudget])).toMatchObject({ failed: false, numRuns: 50 });
});

it('shrinks a counterexample completely after the budget is spent', async () => {
  expect(await check(0, (value) => value < 1000)).toMatchObject({ failed: true, counterexample: [1000] });
});
