/** Random scenarios of the storage model find each planted bug, as a violation of the invariant that it breaks. */
import { setImmediate } from 'node:timers/promises';
import { beforeAll, expect, it } from 'vitest';
import { loadModel, type Play } from './load-model.js';
import { STORAGE_BUGS } from './planted-bugs.js';
import { scenarioOf } from './scenario.js';

const MAX_SEEDS = 300;

let play: Play;
beforeAll(async () => {
  play = await loadModel(STORAGE_BUGS);
});

it.for(STORAGE_BUGS)('finds that $name', { timeout: 900_000 }, async (bug, { annotate }) => {
  let { seed } = bug;
  while ((await play(scenarioOf(seed), bug)).failure !== bug.invariant) {
    expect(++seed - bug.seed, 'the number of seeds that have missed the bug').toBeLessThan(MAX_SEEDS);
    // Yield, because a scenario does no I/O and the test worker has to respond to its runner.
    await setImmediate();
  }
  await annotate(`found by seed ${seed}`);
  expect((await play(scenarioOf(seed))).error).toBeUndefined();
});
