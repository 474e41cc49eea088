/** The test runner: reruns, missing prerequisites and interruption. It runs on a small project in a scratch folder. */
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { projectRoot, until } from './process.mjs';

const ENV = { PATH: process.env.PATH ?? '' };
const PRELUDE = `
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
appendFileSync(import.meta.filename + '.runs', 'x');
const isFirstRun = readFileSync(import.meta.filename + '.runs').length === 1;
`;
const CONFIG = `export default { test: {
  projects: [{ test: { name: 'system', include: ['system/*.test.mjs'] } }],
} };`;
const PROGRAM = `
import { runTiers } from ${JSON.stringify(join(projectRoot, 'tools/test/run-tiers.mjs'))};
import { formatSummary } from ${JSON.stringify(join(projectRoot, 'tools/test/summary.mjs'))};
const flakyTests = ['race', 'broken', 'mixed', 'other'].map((file) => ({ path: 'system/' + file + '.test.mjs', name: 'races' }));
const { files, interruption } = await runTiers(process.cwd(), [{ name: 'system' }], { flakyTests });
process.stdout.write(interruption ?? formatSummary(files).join('\\n'), () => process.exit(0));
`;

function createProject(tests: Readonly<Record<string, string>>): string {
  const root = mkdtempSync(join(tmpdir(), 'mesoctl-runner-'));
  const files = Object.entries(tests).map(([name, code]) => [`${name}.test.mjs`, PRELUDE + code] as const);
  for (const [name, text] of [...files, ['vitest.config.mjs', CONFIG], ['run.mjs', PROGRAM]] as const) {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), text);
  }
  mkdirSync(join(root, 'node_modules'));
  symlinkSync(join(projectRoot, 'node_modules/vitest'), join(root, 'node_modules/vitest'));
  return root;
}

const runProject = (cwd: string) => execa(process.execPath, ['run.mjs'], { cwd, env: ENV, extendEnv: false });

describe('a failed test', () => {
  let root: string;
  let lines: readonly string[];
  const runsOf = (name: string) => readFileSync(join(root, `${name}.test.mjs.runs`)).length;

  beforeAll(async () => {
    const failsOnce = (name: string) => `test('${name}', () => expect(isFirstRun).toBe(false));`;
    root = createProject({
      'system/race': `${failsOnce('races')} test('holds', () => {});`,
      'system/broken': `test('races', () => expect(1).toBe(2));`,
      'system/unlisted': failsOnce('races'),
      'system/other': failsOnce('is linearizable'),
      'system/mixed': `${failsOnce('races')} ${failsOnce('is linearizable')}`,
      'system/crash': `test('crashes', () => process.kill(process.pid, 'SIGKILL'));`,
    });
    lines = (await runProject(root)).stdout.split('\n');
    return () => rmSync(root, { recursive: true });
  });

  it('that the list names is reported as flaky if it passes the rerun', () => {
    expect(lines.filter((line) => line.startsWith('flaky:'))).toEqual(['flaky: system/race.test.mjs > races']);
    expect(lines.at(-1)).toMatch(/^2 passed, /);
  });

  it('that the list names is rerun only once', () => {
    expect(runsOf('system/broken')).toBe(2);
    expect(lines).toContain('failed: system/broken.test.mjs > races');
  });

  it.each([
    ['the list names it in another file', 'system/unlisted', 'races'],
    ['the list names another test of its file', 'system/other', 'is linearizable'],
    ['a test that the list does not name has failed too', 'system/mixed', 'races'],
  ])('is not rerun if %s', (_condition, file, name) => {
    expect(runsOf(file)).toBe(1);
    expect(lines).toContain(`failed: ${file}.test.mjs > ${name}`);
  });

  it('is reported when it kills its worker', () => {
    expect(lines).toContain('failed: system/crash.test.mjs > (worker)');
  });
});

it('reports both results of a file that two tiers run', async () => {
  const root = createProject({ 'system/shared': `test('runs', () => expect(process.env.TIER).toBe('system'));` });
  onTestFinished(() => rmSync(root, { recursive: true }));
  const projects = ['system', 'other'].map((name) => ({
    test: { name, include: ['system/*.test.mjs'], env: { TIER: name } },
  }));
  writeFileSync(join(root, 'vitest.config.mjs'), `export default ${JSON.stringify({ test: { projects } })};`);
  writeFileSync(join(root, 'run.mjs'), PROGRAM.replace("{ name: 'system' }", "$&, { name: 'other' }"));
  expect((await runProject(root)).stdout.split('\n').at(-1)).toBe('1 passed, 1 failed, 0 skipped');
});

it('runs the cleanup hooks of a running file when it is interrupted', async () => {
  const root = createProject({
    'system/endless': `afterAll(() => writeFileSync('cleaned', ''));
      test('hangs', { timeout: 0 }, () => new Promise(() => writeFileSync('started', '')));`,
  });
  onTestFinished(() => rmSync(root, { recursive: true }));
  const run = runProject(root);
  await until('the test has started', () => existsSync(join(root, 'started')));
  run.kill('SIGTERM');
  expect((await run).stdout).toMatch(/SIGTERM$/);
  expect(existsSync(join(root, 'cleaned'))).toBe(true);
});

it.each([
  { ci: '', lastLine: '0 passed, 0 failed, 1 skipped' },
  { ci: 'true', lastLine: '0 passed, 1 failed, 0 skipped' },
])('says what to install for a tier that lacks a program, with CI=$ci', async ({ ci, lastLine }) => {
  const args = ['tools/test.mjs', '--system', '--no-build', 'web'];
  const options = { cwd: projectRoot, env: { PATH: '', CI: ci }, extendEnv: false, reject: false };
  const { stdout, exitCode } = await execa(process.execPath, args, options);
  expect(stdout).toContain('the web tier cannot run: apt-get install --no-install-recommends chromium');
  expect(stdout.split('\n').at(-1)).toBe(lastLine);
  // No test has passed, which is never a success.
  expect(exitCode).toBe(1);
});

it('refuses a path that matches no file, also beside one that does', async () => {
  const args = ['tools/test.mjs', '--no-build', './test/unit/metrics', 'test/unit/typo.test.ts'];
  const { stderr, exitCode } = await execa(process.execPath, args, { cwd: projectRoot, reject: false });
  expect(stderr).toContain('No tier or test file matches "test/unit/typo.test.ts"');
  expect(exitCode).toBe(2);
});
