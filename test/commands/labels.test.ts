/** Every command that takes a label, when the label names several runs. */
import { chmodSync, existsSync, mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { CliRun, CommandHost } from '../e2e/cli-process.js';
import { API_POLL, waitForScheduler } from '../e2e/services-fixture.js';
import type { Json } from '../harness/api.mjs';
import { type Cluster, startCluster, untilAgentsActive } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';

const directory = realpathSync(mkdtempSync(join(tmpdir(), 'mesoctl-labels-')));
const commands = new CommandHost({ cwd: directory, env: { HOME: directory } });
/** Only the submitter can read the file of `--export`, and under a root master jobs run as `nobody` by default. */
const EXPORT = `--export --user ${userInfo().username}`;
const VENV = { DATASET: 'birds', PATH: `${directory}/bin:${process.env.PATH}` };
let cluster: Cluster;
let labels = 0;

beforeAll(async () => {
  chmodSync(directory, 0o777);
  mkdirSync(join(directory, 'bin'));
  writeFileSync(join(directory, 'bin/venv-tool'), '#!/bin/sh\necho "$DATASET $HOME"\n', { mode: 0o755 });
  const master = { args: ['--services', '--allocation-interval', '100ms'] };
  cluster = await startCluster({ agents: 1, agent: { resources: 'cpus:4;mem:8192;disk:1024' }, master });
  await waitForScheduler(cluster.master);
  await untilAgentsActive(cluster);
});

afterAll(async () => {
  await commands.stop();
  await cluster?.stop();
  rmSync(directory, { recursive: true, force: true });
});

function mesoctl(line: string, script?: string, env: Record<string, string> = {}) {
  const words = [...line.split(' '), ...(script === undefined ? [] : ['--', script])];
  return commands.run(words, { ...env, MESOCTL_MASTER: cluster.master.address });
}

async function output(...args: Parameters<typeof mesoctl>): Promise<string> {
  const { status, stderr, stdout } = await mesoctl(...args);
  expect(status, `${args[0]}: ${stderr}`).toBe(0);
  return stdout.trim();
}

const show = async (run: string): Promise<Json> => JSON.parse(await output(`job show ${run} --json`));
const stateOf = async (run: string) => (await show(run)).last_run.state;
const untilState = (run: string, state: string) =>
  until(`${run} is ${state}`, async () => (await stateOf(run)) === state, API_POLL);
const jobOf = (run: string) => run.slice(0, run.indexOf('.'));

/** Submits a run for each script under a new label, oldest first. */
async function submit(flags: string, ...scripts: string[]) {
  const label = `label${++labels}x`;
  const runs: string[] = [];
  for (const script of scripts) runs.push(await output(`job run -d --name ${label} ${flags}`.trim(), script));
  return { label, runs, older: runs[0] ?? '', newest: runs.at(-1) ?? '' };
}

async function finish(run: string, state: string): Promise<void> {
  await output(`job resume ${run}`);
  await untilState(run, state);
}

describe('a command that changes runs changes all runs of the label', () => {
  const queued = async (run: string) =>
    JSON.parse(await output('job queue --json')).find((row: Json) => row.run === run);
  const ofRun = (key: string) => async (run: string) => (await show(run)).last_run[key];
  const limitOf = async (run: string) =>
    /(Timeout|Time limit|Kill after):? +(\S+)/i.exec(await output(`job show ${run}`))?.[2];

  test.each([
    ['job stop LABEL', '--suspend', ofRun('state'), 'stopped'],
    ['job stop LABEL --index 1', '--suspend --array 1', ofRun('state'), 'stopped'],
    ['job suspend LABEL', '--cpus 99', async (run: string) => (await queued(run)).reason, 'held'],
    ['job resume LABEL', '--cpus 99 --suspend', async (run: string) => (await queued(run)).reason, 'too-large'],
    ['job priority LABEL 70', '--suspend', async (run: string) => (await queued(run)).priority, 70],
    ['job set LABEL --kill-after 90s', '--suspend', limitOf, '90s'],
    ['job delete LABEL', '--suspend', async (run: string) => (await mesoctl(`job show ${run}`)).status, 3],
  ])('%s', async (line, flags, read, expected) => {
    const { label, runs } = await submit(flags, 'true', 'true');
    await output(`${line.replace('LABEL', label)} --yes`);
    for (const run of runs) expect(await read(run)).toBe(expected);
  });

  test('job set --max-running passes over a run that is no array', async () => {
    const { label, older } = await submit('--suspend --array 1-9', 'true');
    await output(`job run -d --suspend --name ${label}`, 'true');
    await output(`job set ${label} --max-running 2 --yes`);
    expect(await output(`job show ${older}`)).toContain('1-9%2');
  });

  test('job signal LABEL', async () => {
    const script = 'trap "exit 0" USR1; touch $MESOCTL_RUN_ID$MESOCTL_ARRAY_INDEX; while :; do sleep 1; done';
    const { label, older } = await submit('', script);
    const array = await output(`job run -d --name ${label} --array 1-2`, script);
    for (const name of [older, `${array}1`, `${array}2`])
      await until(`${name} has its handler`, () => existsSync(join(directory, name)), API_POLL);
    const isRunning = ({ state }: Json) => state === 'running';
    await until('both indexes run', async () => (await show(array)).members.every(isRunning), API_POLL);
    await untilState(older, 'running');
    expect(await mesoctl(`job signal ${label} USR3`)).toMatchObject({ status: 2 });
    expect(await mesoctl(`job signal ${label} USR1 --index 3`)).toMatchObject({ status: 6 });
    expect(JSON.parse(await output(`job signal ${label} USR1 --yes --json`))).toHaveLength(3);
    for (const run of [older, array]) await untilState(run, 'succeeded');
  });

  test('a refusal for one run leaves no other run unchanged', async () => {
    const script = `trap '' TERM; touch trapped; sleep 600`;
    const { label, older } = await submit('--suspend', 'true');
    const newest = await output(`job run -d --name ${label} --grace 10m`, script);
    await until('the run ignores SIGTERM', () => existsSync(join(directory, 'trapped')), API_POLL);
    await output(`job stop -d ${newest}`);
    expect(await mesoctl(`job set ${label} --kill-after 1h --yes`)).toMatchObject({
      status: 6,
      stderr: expect.stringContaining(`${newest}: it is being stopped`),
    });
    expect(await limitOf(older)).toBe('3600s');
  });
});

describe('a command that uses one run takes the newest, and names the others on stderr', () => {
  let twins: Awaited<ReturnType<typeof submit>>;

  beforeAll(async () => {
    const scripts = ['older', 'newest'].map((word) => `echo ${word}; touch ${word}; sleep 600`);
    twins = await submit('', ...scripts);
    for (const word of ['older', 'newest']) await until(word, () => existsSync(join(directory, word)), API_POLL);
    for (const run of twins.runs) await untilState(run, 'running');
  });

  test.each([
    ['job show LABEL', 'JOB'],
    ['job show LABEL --json', 'JOB'],
    ['job logs LABEL', 'newest'],
    ['why job LABEL', 'JOB'],
    ['task show LABEL', 'JOB'],
    ['task logs LABEL', 'newest'],
    ['task files LABEL', 'stdout'],
    ['task get LABEL stdout -o -', 'newest'],
    ['task exec LABEL -- printenv MESOCTL_RUN_ID', 'JOB'],
    ['why task LABEL', 'JOB'],
    ['job run LABEL -d --suspend', 'JOB'],
  ])('%s', async (line, expected) => {
    const { label, newest, older } = twins;
    expect(await mesoctl(line.replace('LABEL', label))).toMatchObject({
      status: 0,
      stdout: expect.stringContaining(expected.replace('JOB', jobOf(newest))),
      stderr: expect.stringContaining(`${older} (running)`),
    });
  });

  test('task forward LABEL', async () => {
    const forward = new CliRun(['task', 'forward', twins.label, '0:8888'], { MESOCTL_MASTER: cluster.master.address });
    onTestFinished(() => void forward.child.kill());
    await until('it listens', () => `${forward.stdout}${forward.stderr}`.includes('127.0.0.1:'), API_POLL);
    expect(forward.stderr).toContain(`using ${jobOf(twins.newest)}`);
  });

  test('a run that is named as in job queue needs no note', async () => {
    const name = twins.older.replace(/\..*-/, '/');
    expect(await mesoctl(`task logs ${name}`)).toMatchObject({ status: 0, stdout: 'older\n', stderr: '' });
  });

  test('task kill points to job stop', async () => {
    expect(await mesoctl(`task kill ${twins.label}`)).toMatchObject({
      status: 3,
      stderr: expect.stringContaining(`mesoctl job stop ${twins.label}`),
    });
  });
});

describe('a dependency waits for all runs of the label', () => {
  test.each([
    ['--after', 'true', 'true', 'succeeded'],
    ['--after', 'false', 'true', 'skipped'],
    ['--after-any', 'false', 'true', 'succeeded'],
    ['--after-failure', 'false', 'true', 'succeeded'],
    ['--after-failure', 'true', 'false', 'succeeded'],
    ['--after-failure', 'true', 'true', 'skipped'],
  ])('%s, if the older run is "%s" and the newest "%s": %s', async (flag, first, second, outcome) => {
    const stateAfter = (script: string) => (script === 'true' ? 'succeeded' : 'failed');
    const { label, newest, older } = await submit('--suspend', first, second);
    const dependent = await output(`job run -d ${flag} ${label}`, 'true');
    await finish(newest, stateAfter(second));
    expect((await show(dependent)).last_run).toMatchObject({ state: 'waiting', blocked_by: [{ run: older }] });
    await finish(older, stateAfter(first));
    await untilState(dependent, outcome);
  });

  test('a run that failed beside the newest one still counts', async () => {
    const { label, older } = await submit('--suspend', 'false', 'true');
    await finish(older, 'failed');
    expect(await stateOf(await output(`job run -d --after ${label}`, 'true'))).toBe('skipped');
  });

  test('a run does not count if it had ended before the newest was submitted, or was stopped in its favour', async () => {
    const { label, newest, older } = await submit('--suspend', 'false', 'true');
    await finish(older, 'failed');
    const replacement = await output(`job run -d --suspend --name ${label}`, 'true');
    await output(`job stop ${newest}`);
    const dependent = await output(`job run -d --after ${label}`, 'true');
    expect((await show(dependent)).last_run).toMatchObject({ state: 'waiting', blocked_by: [{ run: replacement }] });
  });
});

test('job retry repeats every failed run of the label, and exits as the first that fails again', async () => {
  const failing = (name: string) => `echo ${name}; test -e ${name}-fixed || exit 4`;
  const { label, runs } = await submit('--suspend', failing('first'), failing('second'), 'echo third');
  for (const [index, run] of runs.entries()) await finish(run, index < 2 ? 'failed' : 'succeeded');
  writeFileSync(join(directory, 'second-fixed'), '');
  expect(await mesoctl(`job retry ${label}`)).toMatchObject({ status: 4, stdout: 'first\nsecond\n' });
});

test('job run LABEL names a queued run that can never start', async () => {
  const { label, older } = await submit('--mem 999G', 'true');
  expect(await mesoctl(`job run ${label} --mem 100M`)).toMatchObject({
    status: 0,
    stderr: expect.stringContaining(`mesoctl job stop ${older}`),
  });
});

test('job run --start-at waits in the queue, and refuses a time in the past', async () => {
  const { older } = await submit('--start-at 2200-01-01T12:00', 'true');
  expect(await output('job queue')).toMatch(RegExp(`${jobOf(older)}.* waits for its start time, 2200-01-01 12:00`));
  expect(await mesoctl('job run --start-at 2020-01-01', 'true')).toMatchObject({ status: 2 });
});

test('a gang starts at its start time', async () => {
  const { older } = await submit('--nodes 1 --start-at 1s', 'true');
  await untilState(older, 'succeeded');
});

describe('--export and the home directory', () => {
  const expected = `birds ${directory}`;

  test('reach a scheduled job, until --no-export', async () => {
    const schedule = 'job schedule nightly --cron @yearly';
    await output(`${schedule} ${EXPORT}`, 'venv-tool || true', VENV);
    await output(`${schedule} --mem 100M`);
    expect(await output('job run nightly')).toBe(expected);
    await output(`${schedule} --no-export`);
    expect(await output('job run nightly')).toBe('');
  });

  test.each(['job retry', 'job run'])('reach %s LABEL', async (command) => {
    const label = `export${++labels}x`;
    await mesoctl(`job run --name ${label} ${EXPORT}`, 'venv-tool; false', VENV);
    expect(await mesoctl(`${command} ${label}`)).toMatchObject({ status: 1, stdout: `${expected}\n` });
  });

  test('reach task exec if it names the run, but not if it names the task', async () => {
    const run = await output(`job run -d --name notebook ${EXPORT} -o notebook.out`, 'sleep 600', VENV);
    await untilState(run, 'running');
    expect(await output('task exec notebook', 'venv-tool; pwd')).toBe(`${expected}\n${directory}`);
    await output(`task exec ${run}.1`, 'test "$PWD" = "$MESOS_SANDBOX" -a -z "$DATASET"');
  });
});
