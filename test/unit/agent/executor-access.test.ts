// Tests an agent that requires tokens from executors and credentials from other clients. The test acts as two
// executors.
import { createHmac } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { isRejection } from '../../../src/base/rejection.js';
import type { AgentHandle } from '../../../src/daemon/agent/agent-handle.js';
import { parseAcls } from '../../../src/security/rules/acls.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { until } from '../http/fixture.js';
import { AgentFixture } from './agent-fixture.js';
import { BOOT_ID, FRAMEWORK_ID, frameworkInfo, taskInfo } from './core-harness.js';
import { FakeContainerizer, FakeMachine } from './fake-containerizer.js';

const KEY = 'the key';
const acls = parseAcls({
  view_flags: [{ principals: { type: 'NONE' }, flags: { type: 'ANY' } }],
  view_roles: [{ principals: { type: 'NONE' }, roles: { values: ['hidden'] } }],
  access_sandboxes: [{ principals: { type: 'NONE' }, users: { values: ['db'] } }],
});
if (isRejection(acls)) throw new Error(acls.message);
const framework_id = { value: FRAMEWORK_ID };
const infoOf = (executor: string): mesos.ExecutorInfo => ({
  executor_id: { value: executor },
  framework_id,
  command: { value: './program', user: executor === 'one' ? 'www' : 'db' },
  resources: [{ name: 'mem', type: 'SCALAR', scalar: { value: 32 } }],
});

let fixture: AgentFixture;
let machine: FakeMachine;
let agent: AgentHandle;

beforeAll(async () => {
  fixture = new AgentFixture();
  machine = new FakeMachine();
  await fixture.master.listen();
  const [jwtSecretKey, httpCredentials] = ['key', 'credentials'].map((name) => join(fixture.scratch, name));
  writeFileSync(jwtSecretKey ?? '', KEY);
  writeFileSync(httpCredentials ?? '', 'old pw\n', { mode: 0o600 });
  agent = await fixture.start(
    { bootId: BOOT_ID, createContainerizer: async ({ events }) => new FakeContainerizer(machine, events) },
    {
      acls,
      authenticatesExecutors: true,
      authenticatesOperators: true,
      jwtSecretKey,
      httpCredentials,
      resources: 'cpus:4;cpus(shown):1;cpus(hidden):1;mem:1024;disk:1024',
    },
  );
  for (const executor of ['one', 'two']) {
    const info = infoOf(executor);
    fixture.master.send({
      run_tasks: {
        framework_info: frameworkInfo(),
        tasks: [taskInfo(`of-${executor}`, { command: undefined, executor: info })],
        executor: info,
        group: false,
        launch_executor: true,
      },
    });
  }
  await until('their containers run', () => machine.running.size === 2);
});
afterAll(() => fixture.close());

function containerOf(executor: string) {
  const [id = '', spec] =
    [...machine.running].find(([, { environment }]) => environment.MESOS_EXECUTOR_ID === executor) ?? [];
  return { id, token: spec?.environment.MESOS_EXECUTOR_AUTHENTICATION_TOKEN ?? '' };
}

async function post(path: string, call: object, authorization?: string) {
  const response = await fetch(`${agent.url}${path}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...(authorization === undefined ? {} : { authorization }) },
    body: JSON.stringify(call),
  });
  const { headers, status } = response;
  const isStream = status === 200 && 'subscribe' in call;
  const text = isStream ? '' : await response.text();
  if (isStream) await response.body?.cancel();
  return { status, text, challenge: headers.get('www-authenticate') };
}

function subscribe(executor: string, authorization?: string, framework = FRAMEWORK_ID) {
  const ids = { framework_id: { value: framework }, executor_id: { value: executor } };
  return post('/api/v1/executor', { type: 'SUBSCRIBE', subscribe: {}, ...ids }, authorization);
}

function signed(claims: object, header: object = { alg: 'HS256' }): string {
  const body = [header, claims].map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
  return `${body}.${createHmac('sha256', KEY).update(body).digest('base64url')}`;
}

describe('the executor API', () => {
  it('responds 401 with a Bearer challenge to an anonymous call', async () => {
    const { challenge, status } = await subscribe('one');
    expect([status, challenge]).toEqual([401, expect.stringContaining('Bearer realm="mesos-agent-executor"')]);
  });

  it("accepts an executor's token only for its own framework and executor IDs", async () => {
    const authorization = `Bearer ${containerOf('one').token}`;
    expect(await subscribe('one', authorization)).toMatchObject({ status: 200 });
    const ofOther = await subscribe('one', authorization, 'another');
    expect(ofOther).toMatchObject({ status: 403, text: expect.stringContaining("'fid'") });
    expect(await subscribe('two', authorization)).toMatchObject({
      status: 403,
      text: expect.stringContaining("'eid'"),
    });
  });

  it('rejects a token that is for another container, unsigned or expired', async () => {
    const claims = { fid: FRAMEWORK_ID, eid: 'one', cid: containerOf('one').id };
    expect(await subscribe('one', `Bearer ${signed(claims)}`)).toMatchObject({ status: 200 });
    const before = await subscribe('one', `Bearer ${signed({ ...claims, cid: 'gone' })}`);
    expect(before).toMatchObject({ status: 403, text: expect.stringContaining("'cid'") });
    const unsigned = signed(claims, { alg: 'none' }).replace(/[^.]+$/, '');
    for (const token of [unsigned, signed({ ...claims, exp: 1 })]) {
      const { challenge, status } = await subscribe('one', `Bearer ${token}`);
      expect([status, challenge]).toEqual([401, expect.stringContaining('error="invalid_token"')]);
    }
  });
});

describe('an executor', () => {
  const kill = (id: object, token: string) =>
    post('/api/v1', { type: 'KILL_CONTAINER', kill_container: { container_id: id } }, `Bearer ${token}`);

  it("cannot kill another executor's container or its children", async () => {
    const [one, two] = [containerOf('one'), containerOf('two')];
    expect(await kill({ value: two.id }, one.token)).toMatchObject({ status: 403, text: '403 Forbidden.' });
    const inOther = { value: 'x', parent: { value: two.id } };
    expect(await kill(inOther, one.token)).toMatchObject({ status: 403 });
    // The call is authorized, but the container does not exist.
    expect(await kill({ value: 'x', parent: { value: one.id } }, one.token)).toMatchObject({ status: 404 });
  });

  it('can launch nested containers only in its own container and as its own user', async () => {
    const { id, token } = containerOf('one');
    const launch = (parent: string, user?: string) =>
      post(
        '/api/v1',
        {
          type: 'LAUNCH_NESTED_CONTAINER',
          launch_nested_container: {
            container_id: { value: 'inner', parent: { value: parent } },
            command: { value: 'true', user },
          },
        },
        `Bearer ${token}`,
      );
    expect(await launch(id, 'root')).toMatchObject({ status: 403 });
    expect(await launch(containerOf('two').id)).toMatchObject({ status: 403 });
    expect(await launch(id, 'www')).not.toMatchObject({ status: 403 });
  });

  it('sees no tasks and cannot read flags', async () => {
    const { token } = containerOf('one');
    const tasks = await post('/api/v1', { type: 'GET_TASKS' }, `Bearer ${token}`);
    expect(Object.values(JSON.parse(tasks.text).get_tasks).flat()).toEqual([]);
    expect(await post('/api/v1', { type: 'GET_FLAGS' }, `Bearer ${token}`)).toMatchObject({ status: 403 });
  });
});

it('/flags and /state hide flags from unauthorized callers', async () => {
  expect(await (await fetch(`${agent.url}/flags`)).text()).toBe('403 Forbidden.');
  expect(await (await fetch(`${agent.url}/state`)).json()).toMatchObject({ flags: {}, hostname: expect.any(String) });
});

it('/state has only the reservations of roles that the caller may view', async () => {
  const text = await (await fetch(`${agent.url}/state`)).text();
  expect(Object.keys(JSON.parse(text).reserved_resources_full)).toEqual(['shown']);
  expect(text).not.toContain('hidden');
});

it('/files/debug lists only the sandboxes that the caller may read', async () => {
  const paths = Object.keys((await (await fetch(`${agent.url}/files/debug`)).json()) as object);
  const runs = paths.flatMap((path) => path.split('/executors/')[1] ?? []);
  expect(runs).toEqual([`one/runs/${containerOf('one').id}`, 'one/runs/latest', 'one/runs/latest']);
});

it('an --http-credentials user sees all tasks but cannot subscribe as an executor', async () => {
  const authorization = `Basic ${Buffer.from('old:pw').toString('base64')}`;
  const tasks = await post('/api/v1', { type: 'GET_TASKS' }, authorization);
  expect(Object.values(JSON.parse(tasks.text).get_tasks).flat()).toHaveLength(2);
  expect(await post('/api/v1', { type: 'GET_TASKS' })).toMatchObject({ status: 401, text: '401 Unauthorized.' });
  expect(await subscribe('one', authorization)).toMatchObject({ status: 403 });
});
