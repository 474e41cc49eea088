/** Runs the shell lines that open a run's output file. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { RunSpec } from '../../../src/services/spec/job-spec.js';
import { commandOfRun } from '../../../src/services/spec/run-command.js';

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
