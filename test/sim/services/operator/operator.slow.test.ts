/** The operator model over many seeds. The long form draws new seeds until `--duration` is over, half of it for each kind of scenario. */
import { randomInt } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { isLong, soakDurationMs } from '../../../harness/long.js';
import { cpuTimeMs } from '../../../harness/random-budget.js';
import { testSeed } from '../../../harness/seed.js';
import { checkSeed, MODELS } from './find-violation.js';

const SEEDS = 300;
const CPU_BUDGET_MS = 5_000;
const SOAK_MS = isLong ? soakDurationMs('1h') / MODELS.length : 0;

function* seeds(): Generator<number> {
  if (isLong) {
    const endMs = performance.now() + SOAK_MS;
    for (let seed = randomInt(2 ** 30); performance.now() < endMs; seed++) yield seed;
    return;
  }
  const [first, endMs] = [testSeed(), cpuTimeMs() + CPU_BUDGET_MS];
  for (let seed = first; seed < first + SEEDS && cpuTimeMs() < endMs; seed++) yield seed;
}

it.for(MODELS)(
  'does what the operator expects for many $name seeds',
  { timeout: SOAK_MS + 300_000 },
  async (model, { annotate }) => {
    let count = 0;
    for (const seed of seeds()) {
      await checkSeed(model, seed);
      count++;
      // Yield, because a scenario does no I/O and the test worker has to respond to its runner.
      await setImmediate();
    }
    await annotate(`The operator model passed ${count} ${model.name} seeds.`);
    expect(count).toBeGreaterThan(0);
  },
);
