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
  const worker = { id: 'worker', upgradeStrategy: { minimumHealthCapacity: 0, maximumOverCapacity: 0 } };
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
