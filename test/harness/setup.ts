/** Runs before each test file. A worker runs many files, so what must happen only once is guarded by `worker`. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import * as fc from 'fast-check';
import { afterAll, expect, inject, vi } from 'vitest';
import { cpuBudget, randomBudgetMs } from './random-budget.js';

declare module 'vitest' {
  interface ProvidedContext {
    admissionSocket: string | undefined;
  }
}

/** USER_HZ, the unit of the times in /proc/PID/stat. */
const TICKS_PER_SECOND = 100;

/** Returns the CPU time of this process and of the children that it has waited for. */
function cpuSeconds(): number {
  if (process.platform !== 'linux') return 0;
  const stat = readFileSync('/proc/self/stat', 'utf8');
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / TICKS_PER_SECOND;
}

const worker = globalThis as { mesoctlCpuSeconds?: number; mesoctlAdmission?: Socket };
if (worker.mesoctlCpuSeconds === undefined) {
  worker.mesoctlCpuSeconds = 0;
  fc.configureGlobal({ seed: Number(process.env.MESOCTL_SEED) });
  fc.installGlobalPlugin(cpuBudget(randomBudgetMs));
  // Ctrl-C reaches the whole process group. The runner cancels the run, and the worker must live to run its hooks.
  if (process.env.MESOCTL_TEST_RUNNER === '1') process.on('SIGINT', () => undefined);
}

// Waits for this file's turn (tools/test/admission.mjs). The previous turn ends here, because a file that fails to load runs no hooks.
const admissionSocket = inject('admissionSocket');
if (admissionSocket !== undefined) {
  worker.mesoctlAdmission?.destroy();
  worker.mesoctlAdmission = connect(admissionSocket);
  worker.mesoctlAdmission.write(String(expect.getState().testPath));
  await once(worker.mesoctlAdmission, 'data');
  worker.mesoctlAdmission.unref();
}

// biome-ignore lint/correctness/noEmptyPattern: vitest requires a destructuring pattern as the first parameter
afterAll(({}, file) => {
  vi.unstubAllEnvs();
  const total = cpuSeconds();
  Object.assign(file.meta, { cpuSeconds: total - (worker.mesoctlCpuSeconds ?? 0) });
  worker.mesoctlCpuSeconds = total;
});
