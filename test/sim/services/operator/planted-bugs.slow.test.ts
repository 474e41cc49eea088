/** The operator model finds each planted bug in a scenario written for it. The long form also has to find each one in random scenarios. */
import { setImmediate } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { isLong } from '../../../harness/long.js';
import { APP_MODEL, type Model, RELEASE_MODEL } from './find-violation.js';
import { OPERATOR_BUGS, plantProduct } from './planted-bugs.js';
import { RELEASE_BUGS } from './releases/planted-bugs.js';
import type { Product } from './session.js';

const MAX_SEEDS = 20_000;
const DEADLINE_MS = isLong ? 3_600_000 : 300_000;

async function firstFailingSeed(model: Model, product: Product): Promise<number | undefined> {
  for (let seed = 1; seed <= MAX_SEEDS; seed++) {
    if ((await model.play(model.scenarioOf(seed), product)) !== undefined) return seed;
    // Yield, because a scenario does no I/O and the test worker has to respond to its runner.
    await setImmediate();
  }
  return undefined;
}

const BUGS = [
  ...OPERATOR_BUGS.map((bug) => [bug.name, bug, APP_MODEL as Model] as const),
  ...RELEASE_BUGS.map((bug) => [bug.name, bug, RELEASE_MODEL as Model] as const),
];

describe.each(BUGS)('planted bug: %s', (_name, bug, model) => {
  it(
    `is found by the ${model.name} scenarios`,
    async ({ annotate, onTestFinished }) => {
      const { product, remove } = await plantProduct(bug);
      onTestFinished(remove);
      expect(await model.play(bug.scenario)).toBeUndefined();
      expect(await model.play(bug.scenario, product)).toMatchObject({ invariant: bug.invariant });
      if (!isLong) return;
      const seed = await firstFailingSeed(model, product);
      await annotate(`found by seed ${seed}`);
      expect(seed).toBeDefined();
      expect(await model.play(model.scenarioOf(seed ?? 0))).toBeUndefined();
    },
    DEADLINE_MS,
  );
});
