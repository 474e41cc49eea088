/**
 * The model of members over many seeds, starting at MESOCTL_SEED. MESOCTL_SEEDS sets their number. Without it, the test
 * ends with its CPU budget, or with `--duration` in the long form.
 */
import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { isLong, soakDurationMs } from '../../../harness/long.js';
import { cpuTimeMs } from '../../../harness/random-budget.js';
import { testSeed } from '../../../harness/seed.js';
import { REQUIRED_COVERAGE } from './coverage.js';
import { explainFailure, loadModel } from './load-model.js';
import { scenarioOf } from './scenario.js';

const SEEDS = Number(process.env.MESOCTL_SEEDS ?? 0);
const CPU_BUDGET_MS = 10_000;
const SOAK_MS = isLong ? soakDurationMs('1h') : 0;
const MAX_FAILURES = 10;
/** Without MESOCTL_SEEDS, the test continues until it has covered every required situation, for at most this many seeds. */
const COVERAGE_SEEDS = 3000;

it('keeps the invariants of members for many seeds', { timeout: SOAK_MS + SEEDS * 1000 + 900_000 }, async (test) => {
  const play = await loadModel();
  const clockMs = isLong ? () => performance.now() : cpuTimeMs;
  const endMs = clockMs() + (SOAK_MS || CPU_BUDGET_MS);
  const counts = new Map(REQUIRED_COVERAGE.map((name) => [name, 0]));
  const listUncovered = () => REQUIRED_COVERAGE.filter((name) => counts.get(name) === 0);
  const failures: string[] = [];
  let count = 0;
  const hasMore = () =>
    SEEDS > 0 ? count < SEEDS : clockMs() < endMs || (count < COVERAGE_SEEDS && listUncovered().length > 0);
  while (failures.length < MAX_FAILURES && hasMore()) {
    const scenario = scenarioOf(testSeed() + count++);
    const { covered, error, failure } = await play(scenario);
    for (const name of covered) counts.set(name, (counts.get(name) ?? 0) + 1);
    if (failure !== undefined) failures.push(`Seed ${scenario.seed} breaks "${failure}": ${error?.message}`);
    if (failure !== undefined && SEEDS === 1) failures.push(await explainFailure(play, scenario, failure));
    // Yield, because a scenario does no I/O and the test worker has to respond to its runner.
    await setImmediate();
  }
  const coverage = [...counts].map(([name, seeds]) => `${name}: ${seeds}`).join(', ');
  await test.annotate(`The model of members ran ${count} seeds from ${testSeed()}. They covered ${coverage}.`);
  const hint = 'To shrink one: MESOCTL_SEED=SEED MESOCTL_SEEDS=1 npm test -- members-model.slow';
  expect(failures.length, [...failures, hint].join('\n')).toBe(0);
  if (count >= COVERAGE_SEEDS) expect(listUncovered()).toEqual([]);
});
