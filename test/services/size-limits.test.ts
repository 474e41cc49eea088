/** Apps that reach the limits of the store and of a scheduler call. */
import { randomBytes } from 'node:crypto';
import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  API_POLL,
  idsOf,
  requestApi,
  running,
  type ServicesCluster,
  SLEEP,
  startServicesCluster,
} from '../e2e/services-fixture.js';
import { until } from '../harness/process.mjs';

let cluster: ServicesCluster;
let api: string;

beforeAll(async () => {
  cluster = await startServicesCluster({ masterArgs: ['--store-limit', '1MB'] });
  api = cluster.apis[0] ?? '';
});

afterAll(() => cluster?.stop());

function largeApp(id: string) {
  return { ...SLEEP, id, instances: 0, env: { DATA: randomBytes(60_000).toString('base64') } };
}

async function appIds(): Promise<readonly string[]> {
  const { apps } = (await (await requestApi(api, '/mesoctl/v1/apps')).json()) as {
    readonly apps: readonly { readonly id: string }[];
  };
  return apps.map(({ id }) => id);
}

test('launches instances that together exceed the 16 MiB of one ACCEPT', async () => {
  const env = Object.fromEntries(Array.from({ length: 9 }, (_, at) => [`DATA${at}`, 'x'.repeat(100_000)]));
  await requestApi(api, '/v2/apps', { ...SLEEP, id: '/wide', instances: 20, env });
  await running(api, '/wide', 20);
  await requestApi(api, '/v2/apps/wide', undefined, 'DELETE');
  await until('the app is gone', async () => (await appIds()).length === 0, API_POLL);
});

test('a full store refuses new apps, and the scheduler still replaces tasks and deletes apps', async () => {
  await requestApi(api, '/v2/apps', { ...SLEEP, id: '/web' });
  const [first] = idsOf(await running(api, '/web', 1));
  const group = (count: number) => ({
    id: '/shop',
    apps: Array.from({ length: count }, (_, at) => largeApp(`a${at}`)),
  });
  await expect(requestApi(api, '/v2/groups/shop', group(30), 'PUT')).rejects.toThrow(
    '409 {"message":"The key-value store is full',
  );
  expect(await appIds()).toEqual(['/web']);

  // These need more than one write.
  await requestApi(api, '/v2/groups/shop', group(11), 'PUT');
  const more = ['/b0', '/b1', '/b2'].map(largeApp);
  await expect(requestApi(api, '/v2/apps', more, 'PUT')).rejects.toThrow('The key-value store is full');
  await requestApi(api, `/v2/apps/web/tasks/${first}`, undefined, 'DELETE');
  await until('another task runs', async () => !idsOf(await running(api, '/web', 1)).includes(first ?? ''), API_POLL);

  await requestApi(api, '/v2/groups/shop', undefined, 'DELETE');
  await until('the group is gone', async () => (await appIds()).length === 1, API_POLL);
  await requestApi(api, '/v2/apps', more, 'PUT');
  expect(cluster.master.log()).not.toContain('failed to become or remain the active services scheduler');
});
