/** The table of tiers, the CI jobs, and the table of costs. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { mergeCosts } from '../../../tools/test/costs.mjs';
import { findMissingPackages } from '../../../tools/test/prerequisites.mjs';
import { testFilesOf } from '../../../tools/test/tier-files.mjs';
import { FLAKY_TESTS } from '../../flaky-tests.mjs';
import { projectRoot } from '../../harness/process.mjs';
import { DEFAULT_TIERS, JOBS, SYSTEM_TIERS, TIERS } from '../../tiers.mjs';
import { RELEASES } from '../../upgrade/released.js';

describe('the table of tiers', () => {
  const tiersOf = (job: readonly string[]) => SYSTEM_TIERS.filter(({ name }) => job.includes(name));
  const landing = [...DEFAULT_TIERS, ...tiersOf(JOBS.landing)].flatMap(testFilesOf);
  const compatibility = tiersOf(JOBS.compatibility).flatMap(testFilesOf);

  it('assigns every test file to a CI job, and a file to every tier', () => {
    const assigned = new Set([...landing, ...compatibility]);
    const all = readdirSync(join(projectRoot, 'test'), { recursive: true, encoding: 'utf8' });
    expect(all.filter((name) => /\.test\.\w+$/.test(name) && !assigned.has(`test/${name}`))).toEqual([]);
    expect(TIERS.filter((tier) => testFilesOf(tier).length === 0)).toEqual([]);
  });

  it('assigns exactly the system tiers to CI jobs', () => {
    expect(new Set(Object.values(JOBS).flat())).toEqual(new Set(SYSTEM_TIERS.map(({ name }) => name)));
  });

  it('runs no file twice in one job', () => {
    for (const files of [landing, compatibility])
      expect(files.filter((path, at) => files.indexOf(path) < at)).toEqual([]);
  });

  it('keeps the stored fixtures and an upgrade from the newest release in the landing job', () => {
    expect(landing).toContain('test/contract/released-state.test.ts');
    expect(landing).toContain('test/contract/released-surface.test.ts');
    expect(landing).toContain(`test/upgrade/rolling-${RELEASES.at(-1)?.commit}.test.ts`);
  });

  it('excludes only files that exist, and that another tier runs', () => {
    expect(TIERS.flatMap(({ excludedFiles = [] }) => excludedFiles).filter((path) => !landing.includes(path))).toEqual(
      [],
    );
  });

  it('names only known prerequisites', () => {
    expect(() =>
      findMissingPackages(TIERS.flatMap(({ needs = [], longNeeds = [] }) => [...needs, ...longNeeds])),
    ).not.toThrow();
    expect(() => findMissingPackages(['dockre'])).toThrow('Unknown prerequisite "dockre"');
  });
});

describe('the list of flaky tests', () => {
  it('has at most ten entries', () => {
    expect(FLAKY_TESTS.length).toBeLessThanOrEqual(10);
  });

  it('names only existing tests of system tiers, each with a reason', () => {
    const files = SYSTEM_TIERS.flatMap(testFilesOf);
    const isValid = ({ name, path, reason }: (typeof FLAKY_TESTS)[number]) =>
      files.includes(path) &&
      readFileSync(join(projectRoot, path), 'utf8').includes(name.split(' > ').at(-1) ?? name) &&
      reason.length > 0;
    expect(FLAKY_TESTS.filter((entry) => !isValid(entry))).toEqual([]);
  });
});

describe('the table of costs', () => {
  const path = 'test/unit/tools/tiers.test.ts';

  it.each([
    ['takes the figures of a file that passed', {}, { [path]: [7, 2.3] }],
    ['ignores a run that failed', { tests: [{ state: 'failed' }] }, { [path]: [5, 1] }],
    ['ignores a file that ran twice', { tests: [{ state: 'flaky' }] }, { [path]: [5, 1] }],
    ['ignores a run with a larger budget', { tier: 'properties' }, { [path]: [5, 1] }],
    ['ignores a run with sanitizers', { tier: 'sanitizers' }, { [path]: [5, 1] }],
    ['drops a file that has become trivial', { seconds: 0.2 }, {}],
    ['omits a deleted file', { path: 'test/deleted.test.ts' }, { [path]: [5, 1] }],
  ])('%s', (_title, changed, expected) => {
    const result = { path, seconds: 7.2, cpuSeconds: 2.34, tests: [{ state: 'passed' }], ...changed };
    expect(mergeCosts({ [path]: [5, 1] }, [result])).toEqual(expected);
  });
});
