// Tests an app's persistent volume on a real cluster: the data outlives tasks and is deleted with the app.
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { OperatorClient } from '../../src/client/operator-client.js';
import type { AppReport } from '../../src/services/api/reports.js';
import { mesoctl } from '../e2e/cli-process.js';
import {
  API_POLL,
  killServices,
  requestApi,
  type ServicesCluster,
  startServicesCluster,
} from '../e2e/services-fixture.js';
import type { Daemon } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';

const DB = {
  id: '/db',
  cmd: 'echo $MESOS_TASK_ID >> data/tasks && exec sleep 1000',
  cpus: 0.01,
  mem: 32,
  container: { type: 'MESOS', volumes: [{ containerPath: 'data', mode: 'RW', persistent: { size: 10 } }] },
};

let cluster: ServicesCluster | undefined;
let operator: OperatorClient | undefined;
afterEach(async () => {
  operator?.close();
  await cluster?.stop();
});

const volumesOf = ({ workDir }: Daemon) => join(workDir, 'volumes/roles/marathon');

/** The agent can delete a volume at any moment, so a missing file has no lines. */
function linesIn(file: string): readonly string[] {
  try {
    return readFileSync(file, 'utf8').split('\n').slice(0, -1);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}

/** Returns the lines that tasks have written, by volume id. */
function dataOn(agent: Daemon): Record<string, readonly string[]> {
  const ids = existsSync(volumesOf(agent)) ? readdirSync(volumesOf(agent)) : [];
  return Object.fromEntries(ids.map((id) => [id, linesIn(join(volumesOf(agent), id, 'tasks'))]));
}

/** Returns the reserved scalars and volumes, such as "mem 32". */
async function reservedAmounts(): Promise<readonly string[]> {
  const scalars = (await reservedResources()).filter(({ scalar }) => scalar !== undefined);
  return scalars.map(({ disk, name, scalar }) => `${disk?.persistence?.id ?? name} ${scalar?.value}`).sort();
}

async function hasReservations(): Promise<boolean> {
  return (await reservedResources()).length > 0;
}

async function reservedResources() {
  const agents = (await operator?.getAgents()) ?? [];
  const resources = agents.flatMap(({ total_resources = [] }) => total_resources);
  return resources.filter(({ reservations = [] }) => reservations.length > 0);
}

test('a volume is created on a working agent, outlives tasks and the scheduler, grows, and is freed by wipe and delete', async () => {
  cluster = await startServicesCluster();
  operator = new OperatorClient({ masters: [{ host: cluster.master.ip, port: cluster.master.port }] });
  const {
    master,
    apis: [api = ''],
    agents: [broken],
  } = cluster;
  if (broken === undefined) throw new Error('there is no agent');
  const env = { MESOCTL_MASTER: master.address };
  const report = async () => (await (await requestApi(api, '/mesoctl/v1/apps/db')).json()) as AppReport;

  // A file in place of the volume directory makes CREATE fail.
  mkdirSync(dirname(volumesOf(broken)), { recursive: true });
  writeFileSync(volumesOf(broken), '');
  await requestApi(api, '/v2/apps', DB);
  const failed = await until(
    'a CREATE that has failed',
    async () => (await report()).reservations?.find(({ reason }) => reason),
    API_POLL,
  );
  expect(failed.reason).toContain('cannot create the volume');
  await until('its reservation is freed', async () => !(await hasReservations()), API_POLL);

  const agent = await cluster.addAgent();
  const written = (count: number) =>
    until(`${count} tasks have written`, () =>
      Object.entries(dataOn(agent)).find(([, lines]) => lines.length >= count),
    );
  const [volume, [first = '']] = await written(1);
  const instance = first.replace(/\._app\.1$/, '');
  expect(volume).toBe(instance.replace('.instance-', '#data#'));

  await requestApi(api, `/v2/apps/db/tasks/${first}`, undefined, 'DELETE');
  await written(2);

  await requestApi(api, '/v2/apps/db?force=true', { instances: 0 }, 'PUT');
  await until('its volume is spare', async () => (await report()).instances?.length === 0, API_POLL);
  await killServices(master);
  await requestApi(api, '/v2/apps/db?force=true', { instances: 1, env: { VERSION: '2' } }, 'PUT');
  await written(3);
  expect(dataOn(agent)).toEqual({ [volume]: [1, 2, 3].map((task) => `${instance}._app.${task}`) });

  // A quota blocks the resize at first. The old task keeps running until the quota is lifted.
  const limitMemory = (value: number) =>
    operator?.call({
      type: 'UPDATE_QUOTA',
      update_quota: { force: true, quota_configs: [{ role: 'marathon', limits: { mem: { value } } }] },
    });
  await limitMemory(40);
  const set = await mesoctl(['app', 'set', 'db', '--mem', '64', '--volume-size', '20', '--force', '--detach'], env);
  expect(set.status, set.stderr).toBe(0);
  await until(
    'a blocked resize',
    async () => (await report()).reservations?.some(({ resize }) => resize?.missing),
    API_POLL,
  );
  // Outstanding offers count against the quota, so the amounts vary from moment to moment.
  await expect
    .poll(async () => (await mesoctl(['why', 'app', 'db'], env)).stdout.replaceAll(/\s+/g, ' '), { interval: 1000 })
    .toMatch(
      /must grow by 32M mem, 10M disk on [\d.]+, .*\. Quota withholds the resources: .* leaves 8M of the 32M mem needed/,
    );
  expect((await report()).instances).toMatchObject([{ incarnation: 3 }]);
  await limitMemory(1000);
  await written(4);
  expect(await reservedAmounts()).toEqual(['cpus 0.01', `${volume} 20`, 'mem 64']);
  await requestApi(api, '/v2/apps/db?force=true', { mem: 48, rollout: null }, 'PUT');
  await until('the surplus is released', async () => (await reservedAmounts()).includes('mem 48'), API_POLL);

  const wiped = await mesoctl(['app', 'wipe', `db/${volume.slice('db#data#'.length)}`, '--confirm', 'db'], env);
  expect(wiped.status, wiped.stderr).toBe(0);
  await until('another volume in its place', () => {
    const data = dataOn(agent);
    return !(volume in data) && Object.values(data).flat().length > 0;
  });

  const unasked = await mesoctl(['app', 'delete', 'db'], env);
  expect([unasked.status, unasked.stderr]).toEqual([2, expect.stringContaining('nothing was changed')]);
  await requestApi(api, '/v2/apps/db', undefined, 'DELETE');
  await until(
    'neither volume nor reservation',
    async () => Object.keys(dataOn(agent)).length === 0 && !(await hasReservations()),
    API_POLL,
  );
}, 180_000);
