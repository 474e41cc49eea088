/** Raft under simulated faults, with many seeds on all cores. The long form draws new seeds for two hours. */
import { fork } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { expect, it } from 'vitest';
import { compileProgram } from '../harness/compiled.js';
import { isLong, soakDurationMs } from '../harness/long.js';
import { testSeed } from '../harness/seed.js';
import type { SeedOutcome } from './simulate-seed.js';

const SEEDS = 50;
const SOAK_MS = soakDurationMs('2h');
const TIMEOUT_MS = (isLong ? SOAK_MS : 0) + 15 * 60_000;
/** About 1 % of all seeds are weak. The margin keeps a sample of 50 from failing by chance. */
const MAX_WEAK_SHARE = 0.04;

function* seeds(): Generator<number> {
  if (!isLong) {
    const first = testSeed();
    for (let seed = first; seed < first + SEEDS; seed++) yield seed;
    return;
  }
  const endMs = performance.now() + SOAK_MS;
  for (let seed = randomInt(2 ** 30); performance.now() < endMs; seed++) yield seed;
}

/** All workers draw from the same `queue`. */
async function simulateInWorker(program: string, queue: Iterable<number>, signal: AbortSignal): Promise<SeedOutcome[]> {
  const worker = fork(program, { execArgv: [] });
  const exited = new AbortController();
  worker.once('exit', (code, name) => exited.abort(new Error(`The simulation worker exited with ${code ?? name}.`)));
  const outcomes: SeedOutcome[] = [];
  try {
    for (const seed of queue) {
      worker.send(seed);
      const [outcome] = await once(worker, 'message', { signal: AbortSignal.any([signal, exited.signal]) });
      outcomes.push(outcome);
      // A soak stops at the first failure, which would otherwise be reported hours later.
      if (outcome.failure !== undefined) break;
    }
    return outcomes;
  } finally {
    worker.kill();
  }
}

it('keeps the safety properties of Raft and a linearizable history for many seeds', { timeout: TIMEOUT_MS }, async ({
  annotate,
  signal,
}) => {
  const program = await compileProgram(import.meta.url, 'seed-worker');
  const queue = seeds();
  const workers = Array.from({ length: availableParallelism() }, () => simulateInWorker(program, queue, signal));
  const outcomes = (await Promise.all(workers)).flat();
  expect(outcomes.flatMap(({ failure }) => failure ?? []).join('\n\n')).toBe('');
  const weakSeeds = outcomes.filter(({ isWeak }) => isWeak).map(({ seed }) => seed);
  expect(weakSeeds.length, `weak seeds: ${weakSeeds}`).toBeLessThanOrEqual(1 + outcomes.length * MAX_WEAK_SHARE);
  const totals = (['faults', 'elections', 'commits', 'snapshots'] as const).map(
    (name) => `${outcomes.reduce((sum, { report }) => sum + (report?.[name] ?? 0), 0)} ${name}`,
  );
  await annotate(`${outcomes.length} seeds, ${weakSeeds.length} weak: ${totals.join(', ')}`);
});
