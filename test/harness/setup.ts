/** Runs before each test file. A worker runs many files, so what must happen only once is guarded by `worker`. */
import { readFileSync } from 'node:fs';
import fc from 'fast-check';
import { afterAll, vi } from 'vitest';
import { cpuBudget, randomBudgetMs } from './random-budget.js';

/** USER_HZ, the unit of the times in /proc/PID/stat. */
const TICKS_PER_SECOND = 100;

/** Returns the CPU time of this process and of the children that it has waited for. */
function cpuSeconds(): number {
  if (process.platform !== 'linux') return 0;
  const stat = readFileSync('/proc/self/stat', 'utf8');
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / TICKS_PER_SECOND;
}

const worker = globalThis as { mesoctlCpuSeconds?: number };
if (worker.mesoctlCpuSeconds === undefined) {
  worker.mesoctlCpuSeconds = 0;
  fc.configureGlobal({ seed: Number(process.env.MESOCTL_SEED) });
  fc.installGlobalPlugin(cpuBudget(randomBudgetMs));
  // Ctrl-C reaches the whole process group. The runner cancels the run, and the worker must live to run its hooks.
  if (process.env.MESOCTL_TEST_RUNNER === '1') process.on('SIGINT', () => undefined);
}

// biome-ignore lint/correctness/noEmptyPattern: vitest requires a destructuring pattern as the first parameter
afterAll(({}, file) => {
  vi.unstubAllEnvs();
  const total = cpuSeconds();
  Object.assign(file.meta, { cpuSeconds: total - (worker.mesoctlCpuSeconds ?? 0) });
  worker.mesoctlCpuSeconds = total;
});
