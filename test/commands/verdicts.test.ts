/**
 * Verdicts on a real cluster with the default stability period. Other test clusters shorten it.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CommandHost } from '../e2e/cli-process.js';
import { requestApi, waitForScheduler } from '../e2e/services-fixture.js';
import { type Cluster, startCluster } from '../harness/cluster.mjs';

const commands = new CommandHost();
afterAll(commands.stop);

let cluster: Cluster;
let api: string;

const mesoctl = (...args: string[]) => commands.run(args, { MESOCTL_MASTER: cluster.master.address });
const read = async (path: string) => (await requestApi(api, `/mesoctl/${path}`)).json();

function deploy(name: string, apps: readonly object[], ...flags: string[]) {
  const path = join(cluster.scratchDir, `${name}.json`);
  writeFileSync(path, JSON.stringify(apps.map((app) => ({ cpus: 0.01, mem: 32, ...app }))));
  return mesoctl('app', 'deploy', path, ...flags);
}

beforeAll(async () => {
  cluster = await startCluster({
    agents: 1,
    master: { args: ['--services'], env: { MESOS_STABILITY_PERIOD: undefined } },
  });
  api = await waitForScheduler(cluster.master);
});

afterAll(() => cluster?.stop());

test.concurrent('a worker that exits after five seconds fails its deployment, also when that is repeated', async ({
  expect,
}) => {
  const rollout = { on_failure: 'none', min_healthy: 0, drain: 0 };
  const worker = { id: 'worker', rollout, upgradeStrategy: { minimumHealthCapacity: 0, maximumOverCapacity: 0 } };
  expect((await deploy('worker', [{ ...worker, cmd: 'sleep 1000' }])).status).toBe(0);
  for (const start of ['worker: ', 'worker: no changes.']) {
    const { status, stderr } = await deploy('worker', [{ ...worker, cmd: 'echo no queue; sleep 5; exit 1' }]);
    expect(stderr).toContain(start);
    expect(stderr).toMatch(/Error: worker is in a crash loop[\s\S]*\n {2}no queue\n/);
    expect(status).toBe(1);
  }
  const { ready, verdict, version } = await read('v1/apps/worker');
  expect([ready, verdict.code]).toEqual([0, 'crash-loop']);
  expect((await mesoctl('why', 'app', 'worker')).stdout).toMatch(/crash\s+loop/);
  await expect
    .poll(async () => (await mesoctl('top', '--once')).stdout, { timeout: 60_000, interval: 2_000 })
    .toContain('/worker is down');
  expect((await mesoctl('app', 'rollback', 'worker')).status).toBe(0);
  expect((await read('v1/apps/worker')).spec.cmd).toBe('sleep 1000');
  expect((await read(`v2/apps/worker?version=${version}`)).verdict.code).toBe('crash-loop');
}, 180_000);

test.concurrent('an update that crashes is rolled back, also when it is repeated or detached', async ({ expect }) => {
  const broken = 'echo bad build; sleep 2; exit 1';
  const small = ['--cpus', '0.01', '--mem', '32'];
  expect((await mesoctl('app', 'run', 'site', '-n', '3', ...small, '--', 'sleep 1000')).status).toBe(0);
  const { status, stderr } = await mesoctl('app', 'set', 'site', '--', broken);
  expect(stderr).toContain('site: warning: this update has neither a health check nor');
  expect(stderr).toMatch(/was rolled back: .*crash loop.* The previous version runs again\.[\s\S]*\n {2}bad build\n/);
  expect(status).toBe(1);
  const restored = { ready: 3, state: 'running', spec: { cmd: 'sleep 1000' }, problem: { code: 'rolled-back' } };
  expect(await read('v1/apps/site')).toMatchObject(restored);
  expect((await mesoctl('why', 'app', 'site')).stdout).toMatch(/rolled\s+back[\s\S]*bad build/);
  await expect
    .poll(async () => (await mesoctl('problem', 'list', '--json')).stdout, { timeout: 90_000, interval: 1_000 })
    .toMatch(/site was rolled back/);

  expect((await deploy('site', [{ id: 'site', cmd: broken }], '--detach')).status).toBe(0);
  await expect.poll(() => read('v1/apps/site'), { timeout: 90_000, interval: 500 }).toMatchObject(restored);
  expect(await mesoctl('app', 'rollback', 'site')).toMatchObject({
    status: 0,
    stderr: expect.stringContaining('already rolled back'),
  });
  expect((await mesoctl('app', 'history', 'site')).stdout.match(/back from .*crash loop/g)).toHaveLength(2);
  expect((await mesoctl('app', 'set', 'site', '--min-healthy', '3s')).status).toBe(0);
  expect((await read('v1/apps/site')).spec.rollout.minHealthySeconds).toBe(3);
}, 240_000);

test.concurrent('an update of a pod that crashes is rolled back', async ({ expect }) => {
  const deployPod = (cmd: string) => {
    const path = join(cluster.scratchDir, 'pair.json');
    const containers = { main: { cmd, cpus: 0.01, mem: '32M' }, side: { cmd: 'sleep 1000', cpus: 0.01, mem: '32M' } };
    writeFileSync(path, JSON.stringify({ kind: 'pod', name: 'pair', containers }));
    return mesoctl('app', 'deploy', path);
  };
  expect((await deployPod('sleep 1000')).status).toBe(0);
  expect(await deployPod('exit 1')).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('The previous version runs again.'),
  });
}, 180_000);

test.concurrent('a deployment fails when one of two apps exits, although the other never becomes ready', async () => {
  const apps = [
    {
      id: 'shop/db',
      cmd: 'echo no password; exit 1',
      healthChecks: [{ protocol: 'COMMAND', command: { value: 'false' } }],
    },
    { id: 'shop/web', cmd: 'sleep 1000', cpus: 1_000 },
  ];
  const { status, stderr } = await deploy('shop', apps);
  expect(stderr).toContain('shop/web: the deployment continues in the background');
  expect(stderr).toMatch(/Error: shop\/db is in a crash loop[\s\S]*\n {2}no password\n/);
  expect(status).toBe(1);
});

test.concurrent('an app that exceeds the quota of its role is over-quota', async () => {
  expect((await mesoctl('quota', 'set', 'team', '--limit', 'cpus=0.1')).status).toBe(0);
  expect(
    (await deploy('greedy', [{ id: 'greedy', role: 'team', cmd: 'sleep 1000', cpus: 0.2 }], '--detach')).status,
  ).toBe(0);
  await expect
    .poll(async () => (await read('v2/apps/greedy')).verdict.code, { timeout: 60_000, interval: 250 })
    .toBe('over-quota');
});
