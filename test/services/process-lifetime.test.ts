/** The services process exits with its master. SIGTERM and SIGKILL are tested in test/services/services-start.test.ts. */
import { expect, onTestFinished, test } from 'vitest';
import { Store } from '../../src/client/store.js';
import { CliRun } from '../e2e/cli-process.js';
import {
  API_POLL,
  apiOfCommand,
  requestApi,
  running,
  SLEEP,
  unlistedRoleError,
  waitForServicesPid,
} from '../e2e/services-fixture.js';
import { startCluster } from '../harness/cluster.mjs';
import { isAlive, until } from '../harness/process.mjs';

async function startWithServices() {
  const cluster = await startCluster({ agents: 0, master: { args: ['--services', '--services-port', '0'] } });
  onTestFinished(() => cluster.stop());
  return { master: cluster.master, pid: await waitForServicesPid(cluster.master) };
}

test.each(['SIGINT', 'SIGABRT', 'SIGSEGV', 'SIGBUS', 'SIGHUP'] as const)(
  'the services process exits when its master receives %s',
  async (signal) => {
    const { master, pid } = await startWithServices();
    master.signal(signal);
    await master.exited;
    await until('the services process exits', () => !isAlive(pid));
  },
);

test('a stopped services process is killed with its master', async () => {
  const { master, pid } = await startWithServices();
  process.kill(pid, 'SIGSTOP');
  await master.kill();
  await until('the services process exits', () => !isAlive(pid));
});

test('a scheduler that is paused until its lease expires continues its term', async () => {
  const { master, pid } = await startWithServices();
  const store = new Store({ masters: master.address, namespace: 'services' });
  onTestFinished(() => store.close());
  await until('it schedules', () => master.log().includes('services scheduler connected to the leading master'));
  process.kill(pid, 'SIGSTOP');
  await until('the lease expires', async () => (await store.holderOf('scheduler')) === undefined, API_POLL);
  process.kill(pid, 'SIGCONT');
  const { value } = await until('the lease is renewed', () => store.holderOf('scheduler'), API_POLL);
  await requestApi(`http://${value}`, '/v2/apps');
  expect(master.log().match(/became the active services scheduler/g)).toHaveLength(1);
});

test('a standalone services process outlives its master, and accepts a role that the restarted master lists', async () => {
  const cluster = await startCluster({ master: { env: { MESOS_ROLES: 'web' } } });
  onTestFinished(() => cluster.stop());
  const { master } = cluster;
  const run = new CliRun(['services', 'start', '--master', master.address, '--listen', '127.0.0.1:0']);
  try {
    const api = await apiOfCommand(run);
    const submit = () => requestApi(api, '/v2/apps/app', { ...SLEEP, role: 'hr' }, 'PUT');
    await expect(submit()).rejects.toThrow(unlistedRoleError('/app'));
    await master.restart(['--roles', 'web,hr']);
    await until('the app is accepted', () => submit().catch(() => undefined), API_POLL);
    await running(api, '/app', 1);
  } finally {
    run.child.kill('SIGTERM');
    await run.done;
  }
});
