/**
 * `logs --since` on real daemons.
 */
import { chmodSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { afterAll, beforeAll, expect } from 'vitest';
import { CliRun, CommandHost } from '../e2e/cli-process.js';
import { API_POLL, waitForScheduler } from '../e2e/services-fixture.js';
import { type Cluster, freePorts, startCluster, untilAgentsActive } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';
import { createSteps } from '../harness/steps.js';

const commands = new CommandHost();
const dir = mkdtempSync(`${tmpdir()}/logs-since-`);
const step = createSteps();
const SMALL = { cpus: 0.01, mem: '32M' };
const WAIT = { ...API_POLL, deadlineMs: 150_000 };
let cluster: Cluster;
let api: string;
let since: string;

beforeAll(async () => {
  chmodSync(dir, 0o755);
  const args = (name: string) => ['--attributes', `name:${name}`, '--max-log-size', '4KB', '--max-log-files', '5'];
  const agentOptions = [{ args: args('a') }, { args: args('b') }];
  // The API keeps a fixed port across the restart.
  const master = { args: ['--services', '--services-port', String((await freePorts(1))[0])] };
  cluster = await startCluster({ agents: 2, master, agentOptions });
  api = await waitForScheduler(cluster.master);
});
afterAll(async () => {
  await Promise.all([commands.stop(), cluster?.stop()]);
  rmSync(dir, { recursive: true });
});

const mesoctl = (...args: string[]) => commands.run(args, { MESOCTL_MASTER: cluster.master.address });
const logs = (kind: string, name: string, ...flags: string[]) =>
  mesoctl(kind, 'logs', name, '--since', since, ...flags);
const linesOf = ({ stdout }: { stdout: string }) =>
  stdout
    .replaceAll(/^.* \| /gm, '')
    .split('\n')
    .slice(0, -1);
const numbered = (word: string, count: number) => Array.from({ length: count }, (_, i) => `${word} ${i + 1}`);

async function apply(document: object): Promise<void> {
  const body = JSON.stringify({ documents: [document], force: true });
  const response = await fetch(`${api}/mesoctl/v2/apply`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body,
  });
  expect(response.ok, await response.text()).toBe(true);
}

const web = (name: string, cmd: string) => ({
  kind: 'app',
  name: 'web',
  ...SMALL,
  cmd,
  where: { name },
  marathon: { backoffSeconds: 0 },
});
const untilPrinted = (app: string, line: string) =>
  until(line, async () => linesOf(await mesoctl('app', 'logs', app, '--tail', '1')).includes(line), {
    ...WAIT,
    pollMs: 1_000,
    explain: async () => (await mesoctl('app', 'show', app)).stdout,
  });
const expected = [...numbered('new', 1000), ...numbered('crash', 30), 'recovered', 'moved'];

step(
  'finds every line after rotation, 30 crashes, a move and restarts of the agent and the master',
  async () => {
    const first = `seq -f 'old %g' 700; until [ -e ${dir}/go ]; do sleep 0.2; done; seq -f 'new %g' 1000`;
    const cmd = `n=\${MESOS_TASK_ID##*.}; if [ $n = 1 ]; then ${first}; fi; if [ $n -le 30 ]; then echo crash $n; exit 1; fi; echo recovered; exec sleep 1000`;
    await apply(web('a', cmd));
    const slaves = `${cluster.agents[0]?.workDir}/slaves`;
    const size = numbered('old', 700).join('\n').length + 1;
    const isMarked = (path: string) =>
      path.endsWith('.stdout.marks') && readFileSync(`${slaves}/${path}`, 'utf8').includes(`,${size}]`);
    await until(
      'the old lines are marked',
      () => existsSync(slaves) && readdirSync(slaves, { recursive: true, encoding: 'utf8' }).some(isMarked),
      WAIT,
    );
    const second = Math.ceil(Date.now() / 1000 + 0.01) * 1000;
    await until('the next second', () => Date.now() > second);
    since = new Date(second).toISOString();
    writeFileSync(`${dir}/go`, '');
    await untilPrinted('web', 'recovered');
    await apply(web('b', `echo moved; until [ -e ${dir}/more ]; do sleep 0.2; done; echo more; exec sleep 1000`));
    await until('the app has moved', async () => (await mesoctl('app', 'logs', 'web')).stdout === 'moved\n', {
      ...WAIT,
      pollMs: 500,
    });
    await Promise.all([cluster.master.restart(), cluster.agents[0]?.restart()]);
    api = await waitForScheduler(cluster.master);
    await untilAgentsActive(cluster);
    const result = await logs('app', 'web');
    expect(result).toMatchObject({ status: 0, stderr: '' });
    expect(linesOf(result)).toEqual(expected);
  },
  { timeout: 400_000 },
);

step('-f continues with the running task and repeats nothing', async ({ onTestFinished }) => {
  const run = new CliRun(['app', 'logs', 'web', '-f', '--since', since], { MESOCTL_MASTER: cluster.master.address });
  onTestFinished(() => void run.child.kill('SIGKILL'));
  await until('the history is printed', () => run.stdout.includes('moved\n'), WAIT);
  writeFileSync(`${dir}/more`, '');
  await until('the new line is printed', () => run.stdout.includes('more\n'), WAIT);
  expect(linesOf(run)).toEqual([...expected, 'more']);
});

step('prints the runs of a job, the containers of a pod and the services of a project', async () => {
  for (const word of ['one', 'two']) await mesoctl('job', 'run', 'report', '--', `echo ${word}`);
  const runs = await logs('job', 'report');
  expect(linesOf(runs)).toEqual(['one', 'two']);
  expect((await logs('task', `report.${runs.stdout.split(' ')[0]}`)).stdout).toBe('one\n');

  const echo = (word: string) => ({ ...SMALL, cmd: `echo ${word}; exec sleep 1000` });
  await apply({ kind: 'pod', name: 'site', containers: { left: echo('left'), right: echo('right') } });
  await untilPrinted('site', 'right');
  await mesoctl('app', 'scale', 'site', '0', '--force');
  expect(await logs('app', 'site', '--container', 'right')).toMatchObject({
    status: 0,
    stdout: expect.stringMatching(/^\w{8} right \| right\n$/),
  });

  await apply({ kind: 'project', name: 'shop', services: { api: { ...echo('api'), network: 'host' } } });
  await untilPrinted('shop/api', 'api');
  expect((await logs('project', 'shop')).stdout).toMatch(/^api \w{8} \| api\n$/);
});

step('prints and follows the current tasks of a project without --since', async ({ onTestFinished }) => {
  expect(await mesoctl('project', 'logs', 'shop')).toMatchObject({ status: 0, stdout: 'api | api\n' });
  expect(await mesoctl('project', 'logs', 'shop', 'shop/api')).toMatchObject({ status: 0, stdout: 'api | api\n' });
  expect(await mesoctl('project', 'logs', 'shop/api')).toMatchObject({ status: 0, stdout: 'api | api\n' });
  expect(await mesoctl('project', 'logs', 'shop/absent')).toMatchObject({ status: 3, stdout: '' });
  const run = new CliRun(['project', 'logs', 'shop', '-f'], { MESOCTL_MASTER: cluster.master.address });
  onTestFinished(() => void run.child.kill('SIGKILL'));
  await run.shows('stdout', 'api\n');
  run.child.kill('SIGINT');
  expect(await run.done).toMatchObject({ status: 130, stdout: 'api | api\n' });
});

step('reports rotated output, an unreachable agent and invalid times', async () => {
  await apply({ ...web('b', 'seq 20000; exec sleep 1000'), name: 'noisy' });
  await untilPrinted('noisy', '20000');
  const noisy = await logs('app', 'noisy');
  expect(noisy.stderr).toMatch(/\w{8}: some of the task's stdout was rotated away/);
  expect(linesOf(noisy).at(-1)).toBe('20000');

  await cluster.agents[0]?.stop();
  const partial = await logs('app', 'web');
  expect(partial).toMatchObject({ status: 5, stderr: expect.stringContaining('the output may be incomplete') });
  expect(linesOf(partial)).toEqual(['moved', 'more']);
  for (const time of ['soon', '2200-01-01'])
    expect(await mesoctl('app', 'logs', 'web', '--since', time)).toMatchObject({
      status: 2,
      stderr: expect.stringMatching(/--since.*(invalid time|in the future)/s),
    });
});
