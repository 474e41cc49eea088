// Tests POST /api/v1/executor on a complete agent. The test acts as the executor.
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { AgentHandle } from '../../../src/daemon/agent/agent-handle.js';
import * as executor from '../../../src/wire/gen/executor.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { CONTENT_TYPE_OF, type MessageFormat } from '../../../src/wire/media-type.js';
import { decodeMessage, encodeMessage } from '../../../src/wire/message-body.js';
import { RecordDecoder } from '../../../src/wire/recordio.js';
import { until } from '../http/fixture.js';
import { AgentFixture } from './agent-fixture.js';
import { AGENT_ID, BOOT_ID, FRAMEWORK_ID, frameworkInfo, taskInfo } from './core-harness.js';
import { FakeContainerizer, FakeMachine } from './fake-containerizer.js';

const framework_id = { value: FRAMEWORK_ID };
const infoOf = (executor_id: mesos.ExecutorID): mesos.ExecutorInfo => ({
  executor_id,
  framework_id,
  name: 'many tasks',
  command: { value: './program', environment: { variables: [{ name: 'OWN', value: 'x' }] } },
  resources: [{ name: 'mem', type: 'SCALAR', scalar: { value: 32 } }],
});

let fixture: AgentFixture;
let machine: FakeMachine;
let agent: AgentHandle;
/** Each test gets its own executor with one task. */
let executor_id: mesos.ExecutorID = { value: '' };
let task: string;
let launched = 0;

beforeAll(async () => {
  fixture = new AgentFixture();
  machine = new FakeMachine();
  await fixture.master.listen();
  agent = await fixture.start({
    bootId: BOOT_ID,
    createContainerizer: async ({ events }) => new FakeContainerizer(machine, events),
  });
});
afterAll(() => fixture.close());
beforeEach(async () => {
  launched += 1;
  executor_id = { value: `e${launched}` };
  task = `t${launched}`;
  run(task, true);
  await until('its container runs', () => containerOf() !== undefined);
});

const containerOf = () =>
  [...machine.running].find(([, spec]) => spec.environment.MESOS_EXECUTOR_ID === executor_id.value);

function run(taskId: string, launch_executor: boolean): void {
  const info = infoOf(executor_id);
  const tasks = [taskInfo(taskId, { command: undefined, executor: info })];
  fixture.master.send({
    run_tasks: { framework_info: frameworkInfo(), tasks, executor: info, group: false, launch_executor },
  });
}

function post(call: Partial<executor.Call>, format: MessageFormat = 'json', headers: Record<string, string> = {}) {
  const body = encodeMessage(format, executor.Call, { framework_id, executor_id, ...call });
  const type = CONTENT_TYPE_OF[format];
  const init = { method: 'POST', headers: { 'content-type': type, accept: type, ...headers }, body: Buffer.from(body) };
  return fetch(`${agent.url}/slave(1)/api/v1/executor`, init);
}

const update = (state: mesos.TaskState, more: Partial<mesos.TaskStatus> = {}): Partial<executor.Call> => ({
  type: 'UPDATE',
  update: {
    status: { task_id: { value: task }, state, source: 'SOURCE_EXECUTOR', uuid: new Uint8Array(16).fill(1), ...more },
  },
});

/** Subscribes and collects the events of the stream. */
async function subscribe(format: MessageFormat) {
  const response = await post({ type: 'SUBSCRIBE', subscribe: {} }, format);
  const events: executor.Event[] = [];
  const decoder = new RecordDecoder({ maxRecordBytes: 1 << 20 });
  const state = { ended: false };
  void (async () => {
    for await (const chunk of response.body ?? []) {
      const records = decoder.push(Buffer.from(chunk));
      for (const record of records as readonly Buffer[])
        events.push(decodeMessage(format, executor.Event, record) as executor.Event);
    }
    state.ended = true;
  })().catch(() => undefined);
  return { response, events, state, types: () => events.map(({ type }) => type) };
}

describe.each<MessageFormat>(['json', 'protobuf'])('an executor that uses %s', (format) => {
  it('subscribes, receives its tasks, and has its updates and messages forwarded', async () => {
    const { events, response, types } = await subscribe(format);
    expect([response.status, response.headers.get('content-type')]).toEqual([200, CONTENT_TYPE_OF[format]]);
    await until('the executor receives the task', () => types().includes('LAUNCH'));
    expect(events[0]?.subscribed).toMatchObject({
      executor_info: { executor_id, name: 'many tasks' },
      framework_info: { id: framework_id },
      agent_info: { id: { value: AGENT_ID } },
      container_id: { value: containerOf()?.[0] },
    });
    const answer = await post(update('TASK_RUNNING'), format);
    expect([answer.status, answer.headers.get('content-type'), await answer.text()]).toEqual([202, null, '']);
    await until('the update is acknowledged', () => types().includes('ACKNOWLEDGED'));
    await fixture.master.waitFor(task, 'TASK_RUNNING');
    expect(fixture.master.findStatus(task, 'TASK_RUNNING')).toMatchObject({
      agent_id: { value: AGENT_ID },
      executor_id,
      container_status: { executor_pid: 4343, network_infos: [{}] },
    });
    run(`${task}-2`, false);
    await until('the next event arrives', () => types().filter((type) => type === 'LAUNCH').length === 2);
    expect(containerOf()?.[1].requests).toEqual({ cpus: 2, memMb: 32, diskMb: 0 });
    expect((await post({ type: 'MESSAGE', message: { data: Buffer.from('hi') } }, format)).status).toBe(202);
    await until('the message is delivered', () =>
      fixture.master.frames.some(({ executor_message }) => executor_message),
    );
  });
});

it('a preempted executor receives SHUTDOWN only after it has killed its task, which Thermos needs time for', async () => {
  const { events, types } = await subscribe('json');
  await until('the executor receives the task', () => types().includes('LAUNCH'));
  const preemption = { message: 'Preempted', max_grace_ms: 120_000 };
  fixture.master.send({ kill_task: { framework_id, task_id: { value: task }, preemption } });
  await until('the executor receives the kill', () => types().includes('KILL'));
  await post(update('TASK_KILLED'));
  await until('the executor is shut down', () => types().includes('SHUTDOWN'));
  expect(types().slice(2)).toEqual(['KILL', 'ACKNOWLEDGED', 'SHUTDOWN']);
  expect(events[2]?.kill).toEqual({ task_id: { value: task } });
});

describe('the environment of an executor', () => {
  it('has its IDs, the agent endpoint and timeouts, but no task ID', () => {
    const environment = containerOf()?.[1].environment;
    expect(environment).toMatchObject({
      MESOS_EXECUTOR_ID: executor_id.value,
      MESOS_FRAMEWORK_ID: FRAMEWORK_ID,
      MESOS_AGENT_ENDPOINT: agent.url.slice('http://'.length),
      MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD: '5secs',
      MESOS_CHECKPOINT: '1',
      MESOS_RECOVERY_TIMEOUT: '15mins',
      MESOS_SUBSCRIPTION_BACKOFF_MAX: '2secs',
      OWN: 'x',
    });
    expect(Object.keys(environment ?? {})).not.toEqual(expect.arrayContaining(['MESOS_TASK_ID']));
    expect(Object.keys(environment ?? {})).not.toEqual(expect.arrayContaining(['MESOS_ALLOCATION_ROLE']));
  });
});

describe('validation of executor calls', () => {
  const subscription: Partial<executor.Call> = { type: 'SUBSCRIBE', subscribe: {} };
  it.each<[number, string, () => Partial<executor.Call>, Record<string, string>]>([
    [400, 'Framework cannot be found', () => ({ ...subscription, framework_id: { value: 'x' } }), {}],
    [400, 'Executor cannot be found', () => ({ ...subscription, executor_id: { value: 'x' } }), {}],
    [400, "'subscribe'", () => ({ type: 'SUBSCRIBE' }), {}],
    [400, 'SOURCE_EXECUTOR', () => update('TASK_RUNNING', { source: 'SOURCE_AGENT' }), {}],
    [400, 'TASK_STAGING', () => update('TASK_STAGING'), {}],
    [400, 'uuid', () => update('TASK_RUNNING', { uuid: undefined }), {}],
    [403, 'not subscribed', () => update('TASK_RUNNING'), {}],
    [403, 'not subscribed', () => ({ type: 'MESSAGE', message: { data: new Uint8Array() } }), {}],
    [406, '', () => subscription, { accept: 'text/html' }],
    [415, '', () => subscription, { 'content-type': 'text/html' }],
    [501, '', () => ({ type: 'UNKNOWN' }), {}],
    [202, '', () => ({ type: 'HEARTBEAT', framework_id: { value: 'x' } }), {}],
  ])('responds with %i %s', async (status, text, callOf, headers) => {
    const answer = await post(callOf(), 'json', headers);
    expect([answer.status, await answer.text()]).toEqual([status, expect.stringContaining(text)]);
  });

  it('responds with 405 to GET', async () => {
    expect((await fetch(`${agent.url}/api/v1/executor`)).status).toBe(405);
  });
});

it('a second executor subscription closes and replaces the first', async () => {
  const first = await subscribe('json');
  await until('the executor is subscribed', () => first.types().includes('SUBSCRIBED'));
  const second = await subscribe('json');
  await until('the first stream closes', () => first.state.ended);
  await until('the second stream is subscribed', () => second.types().includes('SUBSCRIBED'));
});

it("an executor's tasks are listed as queued until it subscribes, then as launched", async () => {
  const read = async (type: string) => {
    const headers = { 'content-type': 'application/json' };
    const answer = await fetch(`${agent.url}/api/v1`, { method: 'POST', headers, body: JSON.stringify({ type }) });
    return (await answer.json()) as Record<string, unknown>;
  };
  const has = (more: object) => expect.arrayContaining([expect.objectContaining(more)]) as unknown;
  const readState = async () => (await fetch(`${agent.url}/state`)).json();
  const tasks = has({ id: task, executor_id: executor_id.value });
  expect(await read('GET_TASKS')).toMatchObject({ get_tasks: { queued_tasks: has({ executor_id }) } });
  expect(await readState()).toMatchObject({
    frameworks: [{ executors: has({ id: executor_id.value, tasks: [], queued_tasks: tasks }) }],
  });
  const { types } = await subscribe('json');
  await until('the executor receives the task', () => types().includes('LAUNCH'));
  expect(await read('GET_EXECUTORS')).toMatchObject({
    get_executors: { executors: has({ executor_info: expect.objectContaining({ executor_id, name: 'many tasks' }) }) },
  });
  expect(await read('GET_TASKS')).toMatchObject({ get_tasks: { launched_tasks: has({ executor_id }) } });
  expect(await read('GET_CONTAINERS')).toMatchObject({
    get_containers: { containers: has({ executor_id, executor_name: 'many tasks' }) },
  });
  expect(await readState()).toMatchObject({
    frameworks: [{ executors: has({ id: executor_id.value, name: 'many tasks', tasks, queued_tasks: [] }) }],
  });
});

// This test stops the agent of the file, so it stays the last one.
it('closes the stream without the last chunk when the agent stops', async () => {
  const response = await post({ type: 'SUBSCRIBE', subscribe: {} });
  const outcome = response.text().then(
    () => 'complete',
    () => 'cut',
  );
  await agent.stop();
  expect(await outcome).toBe('cut');
});
