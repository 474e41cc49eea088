/** Fuzzes the supervisor's parsers with libFuzzer. The long form continues from a cached corpus. */
import { globSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { TEST_CACHE } from '../../harness/conda.js';
import { isLong, soakDurationMs } from '../../harness/long.js';
import { testSeed } from '../../harness/seed.js';
import { buildFuzzer, runFuzzer } from './libfuzzer.js';
import { TARGETS } from './targets.js';

const DURATION_MS = soakDurationMs('10m');
const TIMEOUT_MS = 600_000;
/** The seed 0 would make libFuzzer choose one. */
const SEED = `-seed=${testSeed() || 1}`;

describe.each(TARGETS)('the $name target of the supervisor', (target) => {
  const { bug, name, shortRuns } = target;
  let directory: string;

  beforeAll(() => {
    directory = mkdtempSync(join(tmpdir(), 'mesoctl-libfuzzer-'));
    return buildFuzzer(target, directory);
  });
  afterAll(() => rmSync(directory, { recursive: true, force: true }));

  it('passes on its seeds and on earlier findings', async ({ signal }) => {
    const inputs = globSync([join(directory, 'seeds/*'), join(import.meta.dirname, `findings/${name}-*`)]);
    const { hasPassed, log } = await runFuzzer(directory, inputs, signal);
    expect(hasPassed, log).toBe(true);
  });

  it('passes on mutated inputs', { timeout: TIMEOUT_MS + (isLong ? DURATION_MS : 0) }, async ({ signal }) => {
    const corpus = isLong ? join(TEST_CACHE, 'fuzz-corpus', `supervisor-${name}`) : join(directory, 'corpus');
    mkdirSync(corpus, { recursive: true });
    const limit = isLong ? `-max_total_time=${Math.ceil(DURATION_MS / 1000)}` : `-runs=${shortRuns}`;
    const { finding, hasPassed, log } = await runFuzzer(directory, [SEED, limit, corpus, 'seeds'], signal);
    const path = `test/fuzz/supervisor/findings/${name}-DESCRIPTION`;
    const advice =
      finding && `To replay it: echo ${finding.toString('base64')} | base64 -d | install -Dm644 /dev/stdin ${path}`;
    expect(hasPassed, `${log}\n${advice ?? ''}`).toBe(true);
  });

  it(`finds a planted bug that ${bug.summary}`, { timeout: TIMEOUT_MS }, async ({ signal }) => {
    const planted = mkdtempSync(join(directory, 'planted-'));
    await buildFuzzer(target, planted, [bug]);
    const seedsOnly = await runFuzzer(planted, ['-runs=0', 'seeds'], signal);
    expect(seedsOnly.hasPassed, seedsOnly.log).toBe(true);
    const { finding, log } = await runFuzzer(planted, [SEED, `-runs=${50 * shortRuns}`, 'seeds'], signal);
    expect(log).toContain('check failed');
    // The input must fail because of the planted bug, so it must pass without it.
    writeFileSync(join(planted, 'input'), finding ?? '');
    const unchanged = await runFuzzer(directory, [join(planted, 'input')], signal);
    expect(unchanged.hasPassed, unchanged.log).toBe(true);
  });
});
