/** Runs the shell lines that set a run's directory and environment, and open its output file. */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { RunSpec } from '../../../src/services/spec/job-spec.js';
import { commandOfRun, formatEnvironmentFile } from '../../../src/services/spec/run-command.js';

it.each([
  ['empties the file after a failed launch', '1', '0', 'new\n'],
  ['appends after a failed attempt', '2', '0', 'old\nnew\n'],
  ['appends after a preemption', '1', '1', 'old\nnew\n'],
])('the second task of a run %s', (_, attempt, preemptions, expected) => {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-output-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const output = join(directory, 'out');
  writeFileSync(output, 'old\n');
  const { cmd = '' } = commandOfRun({ cmd: 'echo new', env: {}, output } as RunSpec);
  const env = { MESOS_TASK_ID: 'run.2', MESOCTL_RUN_ATTEMPT: attempt, MESOCTL_RUN_PREEMPTIONS: preemptions };
  execFileSync('/bin/sh', ['-c', cmd], { env: { ...process.env, ...env }, stdio: 'pipe' });
  expect(readFileSync(output, 'utf8')).toBe(expected);
});

it.each([
  [{ output: 'o' }, 'o', 'out\nerr\n'],
  [{ output: 'o', error: 'e' }, 'o', 'out\n'],
  [{ output: 'o', error: 'e' }, 'e', 'err\n'],
  [{ error: 'e%3a', array: '7' }, 'e007', 'err\n'],
  [{ error: 'e%3j', array: '7' }, 'erun_7', 'err\n'],
  [{ error: 'e%A', array: '7' }, 'erun', 'old\nerr\n'],
  [{ error: 'e%t', nodes: 2 }, 'e1', 'err\n'],
  [{ error: 'e%a', nodes: 2 }, 'e7', 'old\nerr\n'],
])('the first task of a run with %j leaves the file %s as %j', (run, name, expected) => {
  const workdir = mkdtempSync(join(tmpdir(), 'mesoctl-output-'));
  onTestFinished(() => rmSync(workdir, { recursive: true }));
  writeFileSync(join(workdir, name), 'old\n');
  const { cmd = '' } = commandOfRun({ cmd: 'echo out; echo err >&2', env: {}, workdir, ...run } as RunSpec);
  const ids = { MESOCTL_RUN_ID: 'run', MESOCTL_ARRAY_INDEX: '7', MESOCTL_RANK: '1' };
  const env = { ...process.env, ...ids, MESOCTL_RUN_ATTEMPT: '1', MESOCTL_RUN_PREEMPTIONS: '0' };
  execFileSync('/bin/sh', ['-c', cmd], { env, stdio: 'pipe' });
  expect(readFileSync(join(workdir, name), 'utf8')).toBe(expected);
});

/** Runs `cmd` as a task of a run that was submitted with `--export` and the variables `exported`. */
function runWithExport(cmd: string, exported: Record<string, string>, own: Record<string, string> = {}) {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-export-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'env'), formatEnvironmentFile(exported, 0o027));
  const env = { MESOCTL_EXPORT_FILE: join(directory, 'env'), ...own };
  const defaults = { HOME: '/sandbox', PATH: '/usr/bin:/bin' };
  const script = commandOfRun({ cmd, env } as unknown as RunSpec).cmd ?? '';
  return spawnSync('/bin/sh', ['-c', script], { env: { ...defaults, ...env }, encoding: 'utf8' });
}

it("a run with exported variables creates files with the submitter's umask", () => {
  expect(runWithExport('umask', {}).stdout).toBe('0027\n');
});

it('exported values stay text, and names that a shell cannot set are omitted', () => {
  const TEXT = `'"; $(echo no) \`echo no\` \\\n`;
  expect(runWithExport('printenv TEXT', { TEXT, 'A;echo no': '', 'BASH_FUNC_f%%': '' }).stdout).toBe(`${TEXT}\n`);
});

it("exported variables replace the default HOME and PATH, but not the run's own variables", () => {
  const [cmd, exported] = ['echo $HOME $PATH "$A"', { HOME: tmpdir(), PATH: '/venv', A: 'shell' }];
  expect(runWithExport(cmd, exported).stdout).toBe(`${tmpdir()} /venv shell\n`);
  expect(runWithExport(cmd, exported, { HOME: '/h', PATH: '/bin', A: '' }).stdout).toBe('/h /bin \n');
  expect(runWithExport(cmd, { ...exported, HOME: '/absent' })).toMatchObject({
    stdout: '/sandbox /venv shell\n',
    stderr: expect.stringContaining('HOME is the sandbox'),
  });
});

it("a run that is submitted from a task gets the client's settings, but not that task's identity", () => {
  const names = ['MESOCTL_ARRAY_INDEX', 'MESOS_TASK_ID', 'CUDA_VISIBLE_DEVICES', 'MESOCTL_CONTEXT'];
  const exported = Object.fromEntries(names.map((name) => [name, name]));
  expect(runWithExport(`echo $${names.join(' $')}`, exported).stdout).toBe('MESOCTL_CONTEXT\n');
});

it('a run whose exported variables are missing does not start', () => {
  expect(runWithExport('echo started', {}, { MESOCTL_EXPORT_FILE: '/absent' })).toMatchObject({
    status: 125,
    stdout: '',
  });
});

it.each([
  [{}, 0],
  [{ output: '/dev/null' }, 0],
  [{ output: 'train.log' }, 125],
  [{ output: '/dev/null', error: 'train.err' }, 125],
])('a run with %j whose directory is missing exits with %i', (files, status) => {
  const [cwd, env] = [mkdtempSync(join(tmpdir(), 'mesoctl-output-')), { MESOCTL_SUBMIT_DIR: '/absent' }];
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const { cmd = '' } = commandOfRun({ cmd: 'true', env, ...files } as unknown as RunSpec);
  expect(spawnSync('/bin/sh', ['-c', cmd], { cwd, env: { ...process.env, ...env } }).status).toBe(status);
});
