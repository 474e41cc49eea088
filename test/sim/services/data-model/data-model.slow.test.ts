/**
 * The data model over many seeds, starting at MESOCTL_SEED. MESOCTL_SEEDS sets their number. Without it, the test ends
 * with its CPU budget, or with `--duration` in the long form.
 */
import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { isLong, soakDurationMs } from '../../../harness/long.js';
import { cpuTimeMs } from '../../../harness/random-budget.js';
import { testSeed } from '../../../harness/seed.js';
import { checkSeed } from './check-seed.js';
import { loadModel } from './load-model.js';

const SEEDS = Number(process.env.MESOCTL_SEEDS ?? 0);
const CPU_BUDGET_MS = 12_000;
const SOAK_MS = isLong ? soakDurationMs('1h') : 0;
const MAX_FAILURES = 10;

it('keeps both invariants for many seeds', { timeout: SOAK_MS + SEEDS * 2000 + 300_000 }, async ({ annotate }) => {
  const play = await loadModel();
  const clockMs = isLong ? () => performance.now() : cpuTimeMs;
  const endMs = clockMs() + (SOAK_MS || CPU_BUDGET_MS);
  const failures: string[] = [];
  let count = 0;
  while (failures.length < MAX_FAILURES && (SEEDS > 0 ? count < SEEDS : clockMs() < endMs)) {
    await checkSeed(play, testSeed() + count++).catch((error: Error) => failures.push(error.message));
    // Yield, because a scenario does no I/O and the test worker has to respond to its runner.
    await setImmediate();
  }
  await annotate(`The data model ran ${count} seeds from ${testSeed()}.`);
  expect(failures.length, failures.join('\n\n')).toBe(0);
});
