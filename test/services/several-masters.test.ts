/**
 * Apps in a cluster of three masters, while masters, agents and the scheduling process fail.
 */

import { chmod, mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { OperatorClient } from '../../src/client/operator-client.js';
import { Store } from '../../src/client/store.js';
import type { AppReport } from '../../src/services/api/reports.js';
import { CommandHost } from '../e2e/cli-process.js';
import {
  API_POLL,
  idsOf,
  lastApiOf,
  type ReportedApp,
  requestApi,
  running,
  type ServicesCluster,
  SLEEP,
  startServicesCluster,
  waitForServicesPid,
} from '../e2e/services-fixture.js';
import { isAlive, until } from '../harness/process.mjs';

const commands = new CommandHost();
afterAll(commands.stop);

let cluster: ServicesCluster | undefined;
afterEach(async () => {
  await cluster?.stop();
  cluster = undefined;
});

test('all masters return the same apps, and tasks survive the loss of the scheduler together with its master', async () => {
  cluster = await startServicesCluster({ masters: 3 });
  const { apis, masters } = cluster;
  await requestApi(apis[0] ?? '', '/v2/apps', { ...SLEEP, id: '/web', instances: 2 });
  const before = idsOf(await running(apis[0] ?? '', '/web', 2));

  const answers = await Promise.all(apis.map((api) => requestApi(api, '/v2/apps')));
  const leaders = new Set(answers.map(({ headers }) => headers.get('x-marathon-leader')));
  expect([leaders.size, answers.filter(({ headers }) => headers.has('x-marathon-via')).length]).toEqual([1, 2]);
  expect(new Set(await Promise.all(answers.map((answer) => answer.text()))).size).toBe(1);

  const [leader] = leaders;
  const at = apis.indexOf(leader ?? '');
  await masters[at]?.kill();
  const other = apis.find((api) => api !== leader) ?? '';
  expect(idsOf(await running(other, '/web', 2))).toEqual(before);

  const env = { MESOCTL_MASTER: masters.map(({ address }) => address).join() };
  const showsLoss = async () => /! master \S+ is unreachable/.test((await commands.run(['top', '--once'], env)).stdout);
  await until('top lists the lost master', showsLoss, { deadlineMs: 90_000, pollMs: 3_000 });
});

test('replaces the tasks of a machine with the leader and an agent without waiting for the reregistration timeout', async () => {
  const silence = ['--agent-ping-timeout', '1secs', '--max-agent-ping-timeouts', '5'];
  cluster = await startServicesCluster({ masters: 3, agents: 3, masterArgs: silence });
  const { agents, apis, masters } = cluster;
  await requestApi(apis[0] ?? '', '/v2/apps', { ...SLEEP, id: '/web', instances: 6 });
  const before = idsOf(await running(apis[0] ?? '', '/web', 6));
  const client = new OperatorClient({ masters: masters.map(({ address }) => address).join() });
  const { master: leader } = await client.members();
  const at = masters.findIndex(({ port }) => port === leader.port);
  const [task] = (await client.getTasks()).tasks ?? [];
  const host = (await client.getAgents()).find(({ agent_info: { id } }) => id?.value === task?.agent_id.value);
  const agent = agents.find(({ port }) => port === host?.agent_info.port);
  await Promise.all([masters[at]?.kill(), agent?.kill()]);
  const other = apis.find((_, each) => each !== at) ?? '';
  const after = await until(
    'as many as before, none of them on the lost agent',
    async () => {
      const app = await running(other, '/web', 6);
      const { tasks = [] } = await client.getTasks();
      const there = new Set((await client.getAgents()).map(({ agent_info }) => agent_info.id?.value));
      return (
        tasks.filter(({ agent_id, state }) => state === 'TASK_RUNNING' && there.has(agent_id.value)).length === 6 &&
        idsOf(app)
      );
    },
    API_POLL,
  );
  client.close();
  expect(after).not.toEqual(before);
});

describe('rolling updates', () => {
  let shared: ServicesCluster;
  beforeAll(async () => {
    shared = await startServicesCluster({ masters: 3 });
  });
  afterAll(() => shared?.stop());

  test('the same scheduler finishes a rolling update across a change of the leading master', async () => {
    const { apis, masters } = shared;
    const [api = ''] = apis;
    await requestApi(api, '/v2/apps', { ...SLEEP, id: '/web', instances: 4 });
    const before = idsOf(await running(api, '/web', 4));
    const leader = (await requestApi(api, '/v2/apps')).headers.get('x-marathon-leader');
    // Instances are replaced one at a time.
    const upgradeStrategy = { minimumHealthCapacity: 1, maximumOverCapacity: 0.25 };
    await requestApi(api, '/v2/apps/web', { cmd: 'sleep 2000', upgradeStrategy }, 'PUT');
    await until('half of the update', async () => {
      const { app } = (await (await requestApi(api, '/v2/apps/web')).json()) as { readonly app: ReportedApp };
      return idsOf(app).some((id) => !before.includes(id));
    });
    const client = new OperatorClient({ masters: masters.map(({ address }) => address).join() });
    const { members } = await client.members();
    const next = members.members?.find((member) => !member.leader)?.name;
    await client.changeMembers({ type: 'TRANSFER_LEADERSHIP', transfer_leadership: { name: next } });
    const after = await until('the end of the update', async () => {
      const ids = idsOf(await running(api, '/web', 4));
      return ids.every((id) => !before.includes(id)) && ids;
    });
    const { completed_tasks: completed = [], tasks = [] } = await client.getTasks();
    client.close();
    // Nothing of the new version was started twice.
    const started = [...completed, ...tasks].map(({ task_id: { value } }) => value);
    expect(started.filter((id) => !before.includes(id)).sort()).toEqual(after);
    expect((await requestApi(api, '/v2/apps')).headers.get('x-marathon-leader')).toBe(leader);
  });

  test('a secret is rolled out exactly once although the leader and the scheduler are killed right after it is set', async ({
    onTestFinished,
  }) => {
    const { apis, masters } = shared;
    const client = new OperatorClient({ masters: masters.map(({ address }) => address).join() });
    onTestFinished(() => client.close());
    const { master } = await client.members();
    const leader = masters.find(({ port }) => port === master.port);
    const schedulerApi = (await requestApi(apis[0] ?? '', '/v2/apps')).headers.get('x-marathon-leader') ?? '';
    const schedulerPid = await waitForServicesPid(masters[apis.indexOf(schedulerApi)] ?? { pid: 0 });
    const api = apis.find((it, at) => it !== schedulerApi && masters[at] !== leader) ?? '';
    const report = async () => (await (await requestApi(api, '/mesoctl/v1/apps/db')).json()) as AppReport;
    const folder = await mkdtemp(join(tmpdir(), 'mesoctl-secret-'));
    onTestFinished(() => rm(folder, { recursive: true }));
    await chmod(folder, 0o777);
    const received = () => readFile(join(folder, 'received'), 'utf8').catch(() => '');

    const cmd = `echo "$PW" >> ${folder}/received; exec sleep 1000`;
    const usesSecret = { env: { PW: { secret: 'pw' } }, secrets: { pw: { source: 'shop/db' } } };
    await requestApi(api, '/v2/apps', { ...SLEEP, id: '/db', cmd, instances: 2, ...usesSecret });
    await until('the app waits for its secret', async () => (await report()).awaitedSecret?.reason === 'missing');
    await client.setSecret({ name: 'shop/db', value: Buffer.from('old') });
    await running(api, '/db', 2);
    await until('both tasks have the first value', async () => (await received()) === 'old\nold\n');

    await client.setSecret({ name: 'shop/db', value: Buffer.from('new') });
    process.kill(schedulerPid, 'SIGKILL');
    await leader?.kill();
    await until('both tasks have the second value', async () => (await received()).endsWith('new\nnew\n'), API_POLL);
    await running(api, '/db', 2);
    const { secrets, versions } = await report();
    expect(secrets).toMatchObject([{ version: 2, running: [{ version: 2, instances: 2 }] }]);
    expect(versions.map(({ by }) => by?.message)).toEqual(['secret shop/db: 1 to 2', undefined]);
    expect(await received()).toBe('old\nold\nnew\nnew\n');
  });
});

test('a stopped scheduler is replaced, and only forwards requests after it continues', async () => {
  cluster = await startServicesCluster({ masters: 3 });
  const { apis, masters } = cluster;
  await requestApi(apis[0] ?? '', '/v2/apps', { ...SLEEP, id: '/web', instances: 2 });
  const before = idsOf(await running(apis[0] ?? '', '/web', 2));
  const leader = (await requestApi(apis[0] ?? '', '/v2/apps')).headers.get('x-marathon-leader') ?? '';
  const master = masters[apis.indexOf(leader)];
  const pid = await waitForServicesPid(master ?? { pid: 0 });
  process.kill(pid, 'SIGSTOP');
  const store = new Store({ masters: masters.map(({ address }) => address).join(), namespace: 'services' });
  const value = new URL(leader).host;
  await until(
    'another process schedules',
    async () => ![undefined, value].includes((await store.holderOf('scheduler'))?.value),
    API_POLL,
  );
  const other = apis.find((api) => api !== leader) ?? '';
  await requestApi(other, '/v2/apps/web?force=true', { instances: 3 }, 'PUT');
  const after = idsOf(await running(other, '/web', 3));
  const newer = (await store.holderOf('scheduler'))?.value;
  if (isAlive(pid)) process.kill(pid, 'SIGCONT');
  // On a slow machine its master has replaced it by now, and the new process has another port.
  const woken = await until('the process forwards requests', async () => {
    const api = master && lastApiOf(master);
    const answer = await fetch(`${api}/v2/apps`, { signal: AbortSignal.timeout(5_000) }).catch(() => undefined);
    return answer?.headers.get('x-marathon-leader') === `http://${newer}` ? api : undefined;
  });
  expect(idsOf(await running(woken, '/web', 3))).toEqual(after);
  expect(after).toEqual(expect.arrayContaining([...before]));
  store.close();
});
