/** `app set`, `app history` and `app exec`, on an app that runs. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { until } from '../harness/process.mjs';
import { schemaErrors } from '../harness/schemas.js';
import { mesoctl } from './cli-process.js';
import { type ServicesCluster, startServicesCluster } from './services-fixture.js';

let cluster: ServicesCluster;

const app = (...args: string[]) => mesoctl(['app', ...args], { MESOCTL_MASTER: cluster.master.address });

beforeAll(async () => {
  cluster = await startServicesCluster();
  await until('services answer', async () => (await app('list')).status === 0, { explain: () => cluster.logs() });
});

afterAll(() => cluster?.stop());

test('what is set is in the next instance, and in the history with its message', async () => {
  const small = ['--cpus', '0.01', '--mem', '32'];
  const started = await app('run', 'shop/web', ...small, '-e', 'OLD=1', '-m', 'first', '--', 'sleep', '1000');
  expect(started.status, started.stderr).toBe(0);
  expect(await app('set', 'web', '--mem', '64', '--dry-run')).toMatchObject({
    status: 0,
    stderr: 'shop/web: mem 32 -> 64. Restarts 1 instance, new ones first.\n',
  });
  expect(await app('set', 'web', '--mem', '32')).toMatchObject({ status: 0, stderr: 'shop/web: nothing changes.\n' });
  const set = await app('set', 'web', '-e', 'MODE=fast', '-e', 'OLD-', '-m', 'größer,\n100% 速い', '--json');
  expect(set.status, set.stderr).toBe(0);
  expect(schemaErrors('app-change', JSON.parse(set.stdout))).toEqual([]);
  expect(await app('exec', 'web', '--', 'echo "$MODE/$OLD"; exit 4')).toMatchObject({ status: 4, stdout: 'fast/\n' });

  const history = JSON.parse((await app('history', 'web', '--json')).stdout);
  expect(schemaErrors('app-history', history)).toEqual([]);
  expect(history).toMatchObject([
    { change: 'env -OLD +MODE', message: 'größer, 100% 速い', definition: { mem: 32 } },
    { message: 'first', definition: { env: { OLD: '1' } } },
  ]);
  expect((await app('history', 'web')).stdout).toMatch(/^VERSION +AGE +BY +CHANGE +MESSAGE\n\S+ +\S+ +- +env -OLD /);
});

test('exec says where the command belongs', async () => {
  expect(await app('exec', 'web', 'ls')).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('mesoctl app exec web -- ls'),
  });
});
