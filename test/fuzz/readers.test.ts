/** Fuzzes the TypeScript readers with Jazzer.js. The long form continues from a cached corpus, and finds planted bugs. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { TEST_CACHE } from '../harness/conda.js';
import { isLong, soakDurationMs } from '../harness/long.js';
import { testSeed } from '../harness/seed.js';
import { loadTarget, TARGET_NAMES, type TargetName } from './fuzz-target.js';
import { PLANTED_BUGS } from './planted-bugs.js';
import { runJazzer } from './run-jazzer.js';

/** The number of inputs in the short form, which take a few CPU seconds. */
const SHORT_RUNS: Readonly<Record<TargetName, number>> = {
  protobuf: 10_000,
  json: 8_000,
  recordio: 10_000,
  http: 10_000,
  tar: 600,
  zip: 1_000,
  der: 1_000,
};
/** The fuzzer needs some thousand inputs to find a planted bug. */
const MAX_PLANTED_RUNS = 200_000;
const DURATION_MS = soakDurationMs('10m');
const TIMEOUT_MS = 600_000;
/** The seed 0 would make libFuzzer choose one. */
const SEED = `-seed=${testSeed() || 1}`;

function createDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-jazzer-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

describe.each(TARGET_NAMES)('the %s target', (name) => {
  it('passes on mutated inputs', { timeout: TIMEOUT_MS + (isLong ? DURATION_MS : 0) }, async ({ signal }) => {
    const { edges, findings, hasPassed, log } = await runJazzer(name, {
      directory: createDirectory(),
      corpus: isLong ? join(TEST_CACHE, 'fuzz-corpus', name) : undefined,
      flags: [SEED, isLong ? `-max_total_time=${Math.ceil(DURATION_MS / 1000)}` : `-runs=${SHORT_RUNS[name]}`],
      signal,
    });
    const advice = findings.map(
      (input) => `To replay it: echo ${input.toString('base64')} | base64 -d >test/fuzz/findings/${name}-DESCRIPTION`,
    );
    expect(hasPassed, [log, ...advice].join('\n')).toBe(true);
    // Jazzer.js silently skips a module that it cannot instrument. A cached corpus may leave nothing new to cover.
    expect(edges.final, log).toBeGreaterThan(isLong ? 0 : edges.initial);
  });

  if (!isLong) return;
  const bug = PLANTED_BUGS[name];
  it(`finds the planted bug that ${bug.summary}`, { timeout: TIMEOUT_MS }, async ({ signal }) => {
    const run = (runs: number) =>
      runJazzer(name, { directory: createDirectory(), changes: [bug], flags: [SEED, `-runs=${runs}`], signal });
    const seedsOnly = await run(0);
    expect(seedsOnly.hasPassed, seedsOnly.log).toBe(true);
    const { findings, log } = await run(MAX_PLANTED_RUNS);
    expect(findings, log).toHaveLength(1);
    // The input must fail because of the planted bug, so it must pass without it.
    await (await loadTarget(name)).check(findings[0] as Buffer);
  });
});
