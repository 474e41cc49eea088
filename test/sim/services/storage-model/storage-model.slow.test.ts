/**
 * The storage model over many seeds, starting at MESOCTL_SEED. MESOCTL_SEEDS sets their number. Without it, the test ends
 * with its CPU budget, or with `--duration` in the long form.
 */
import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { isLong, soakDurationMs } from '../../../harness/long.js';
import { cpuTimeMs } from '../../../harness/random-budget.js';
import { testSeed } from '../../../harness/seed.js';
import { explainFailure, loadModel } from './load-model.js';
import { scenarioOf } from './scenario.js';

const SEEDS = Number(process.env.MESOCTL_SEEDS ?? 0);
const CPU_BUDGET_MS = 8_000;
const SOAK_MS = isLong ? soakDurationMs('1h') : 0;
const MAX_FAILURES = 10;

it('keeps the invariants of storage for many seeds', { timeout: SOAK_MS + SEEDS * 1000 + 300_000 }, async (test) => {
  const play = await loadModel();
  const clockMs = isLong ? () => performance.now() : cpuTimeMs;
  const endMs = clockMs() + (SOAK_MS || CPU_BUDGET_MS);
  const failures: string[] = [];
  let count = 0;
  while (failures.length < MAX_FAILURES && (SEEDS > 0 ? count < SEEDS : clockMs() < endMs)) {
    const scenario = scenarioOf(testSeed() + count++);
    const { error, failure } = await play(scenario);
    if (failure !== undefined) failures.push(`Seed ${scenario.seed} breaks "${failure}": ${error?.message}`);
    if (failure !== undefined && SEEDS === 1) failures.push(await explainFailure(play, scenario, failure));
    // Yield, because a scenario does no I/O and the test worker has to respond to its runner.
    await setImmediate();
  }
  await test.annotate(`The storage model ran ${count} seeds from ${testSeed()}.`);
  const hint = 'To shrink one: MESOCTL_SEED=SEED MESOCTL_SEEDS=1 npm test -- storage-model.slow';
  expect(failures.length, [...failures, hint].join('\n')).toBe(0);
});

it('passes the seeds that have found faults', { timeout: 300_000 }, async () => {
  const play = await loadModel();
  for (const seed of [724597, 732471, 737857, 7320247, 7320390])
    expect((await play(scenarioOf(seed))).error, `seed ${seed}`).toBeUndefined();
});
