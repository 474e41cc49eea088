/** Random scenarios of the data model find each fault whose fix is removed. */
import { setImmediate } from 'node:timers/promises';
import { beforeAll, expect, it } from 'vitest';
import { scenarioOf } from './data-accidents.js';
import { loadModel, type Play } from './load-model.js';
import { DATA_BUGS } from './planted-bugs.js';
import { basicScenarioOf } from './scenario.js';

const MAX_SEEDS = 2000;

let play: Play;
beforeAll(async () => {
  play = await loadModel(DATA_BUGS);
});

it.for(DATA_BUGS)('finds that $name', { timeout: 900_000 }, async (bug, { annotate }) => {
  const draw = bug.needsAccidents ? scenarioOf : basicScenarioOf;
  let { seed } = bug;
  while ((await play(draw(seed), bug)).failure !== bug.invariant) {
    expect(++seed - bug.seed, 'the number of seeds that have missed the bug').toBeLessThan(MAX_SEEDS);
    // Yield, because a scenario does no I/O and the test worker has to respond to its runner.
    await setImmediate();
  }
  await annotate(`found by seed ${seed}`);
  expect((await play(draw(seed))).error).toBeUndefined();
});
