/** `app exec` against a real agent. */
import { expect, onTestFinished, test } from 'vitest';
import { mesoctl } from '../e2e/cli-process.js';
import { requestApi, running, SLEEP, startServicesCluster } from '../e2e/services-fixture.js';

test('app exec runs a command with the environment of an instance, and returns its exit status', async () => {
  const cluster = await startServicesCluster();
  onTestFinished(() => cluster.stop());
  const [api = ''] = cluster.apis;
  await requestApi(api, '/v2/apps', { ...SLEEP, id: '/shop/web', env: { MODE: 'fast' } });
  await running(api, '/shop/web', 1);
  const env = { MESOCTL_MASTER: cluster.master.address };
  const result = await mesoctl(['app', 'exec', 'web', '--', 'echo "$MODE"; exit 4'], env);
  expect(result).toMatchObject({ status: 4, stdout: 'fast\n' });
  expect((await mesoctl(['app', 'exec', '--user', 'daemon', 'web', '--', 'id', '-un'], env)).stdout).toBe('daemon\n');
});
