/** The executor driver against a scripted agent that fails every update. test/clients has the cases on real agents. */
import type { ServerResponse } from 'node:http';
import { expect, it, onTestFinished } from 'vitest';
import { Executor, type ExecutorTask } from '../../../src/sdk/executor.js';
import { encodeRecord } from '../../../src/wire/recordio.js';
import type { Json } from '../../harness/api.mjs';
import { until } from '../../harness/process.mjs';
import { FakeMaster, openStream } from '../client/fake-master.js';

const TASK = { name: 't', task_id: { value: 't' }, agent_id: { value: 'a' } };
const ENV = {
  MESOS_FRAMEWORK_ID: 'f',
  MESOS_EXECUTOR_ID: 'e',
  MESOS_RECOVERY_TIMEOUT: '1.5hrs',
  MESOS_SUBSCRIPTION_BACKOFF_MAX: '1ms',
  MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD: '1ms',
};

async function start() {
  const streams: ServerResponse[] = [];
  const agent = await FakeMaster.start(({ call }, response) => {
    if (call.type !== 'SUBSCRIBE') return void response.writeHead(503).end();
    openStream(response);
    streams.push(response);
  });
  const executor = new Executor({ ...ENV, MESOS_AGENT_ENDPOINT: agent.address });
  onTestFinished(() => executor.close().then(() => agent.close()));
  const events = executor[Symbol.asyncIterator]();
  const emit = async (stream: number, event: object) =>
    (await until('a subscription', () => streams[stream])).write(encodeRecord(JSON.stringify(event)));
  await emit(0, { type: 'LAUNCH_GROUP', launch_group: { task_group: { tasks: [{ ...TASK, data: 'MQ==' }] } } });
  const { task } = (await events.next()).value as { task: ExecutorTask };
  const callAt = (index: number): Promise<Json> => until('a call', () => agent.seen[index]?.call);
  return { agent, callAt, emit, events, executor, task };
}

it('resubscribes after a failed update with what is unacknowledged, in order', async () => {
  const { callAt, emit, events, task } = await start();
  task.update('TASK_STARTING');
  task.running();
  const { update } = await callAt(1);
  const { unacknowledged_tasks, unacknowledged_updates } = (await callAt(2)).subscribe;
  expect(unacknowledged_tasks).toEqual([TASK]);
  expect(unacknowledged_updates).toMatchObject([update, { status: { state: 'TASK_RUNNING' } }]);
  await emit(1, { type: 'ACKNOWLEDGED', acknowledged: { task_id: TASK.task_id, uuid: update.status.uuid } });
  await emit(1, { type: 'MESSAGE', message: { data: '' } });
  await events.next();
  task.finish();
  task.killed();
  const remaining = [unacknowledged_updates[1], (await callAt(3)).update];
  expect((await callAt(4)).subscribe).toEqual({ unacknowledged_updates: remaining });
});

it('stores no invalid update, and kills its tasks when it is refused', async () => {
  const { agent, callAt, events, task } = await start();
  expect(() => task.finish(Buffer.alloc(6 * 2 ** 20))).toThrow('8 MiB');
  expect(() => task.update('TASK_STAGING' as never)).toThrow('TASK_STAGING');
  agent.handler = (_, response) => void response.writeHead(agent.seen.length === 2 ? 503 : 401).end();
  agent.cutConnections();
  expect((await events.next()).value).toEqual({ type: 'KILL', task });
  await expect(events.next()).rejects.toMatchObject({ code: 'NOT_AUTHENTICATED' });
  expect((await callAt(2)).subscribe).toEqual({ unacknowledged_tasks: [TASK] });
});

it('keeps the contents of SUBSCRIBED', async () => {
  const { emit, executor } = await start();
  const subscription = executor.subscription();
  const executor_info = { executor_id: { value: 'e' }, data: 'MQ==' };
  const subscribed = { executor_info, framework_info: { name: 'f', user: 'u' }, agent_info: { hostname: 'h' } };
  await emit(0, { type: 'SUBSCRIBED', subscribed });
  expect(await subscription).toMatchObject({ data: Buffer.from('1'), agent_info: { hostname: 'h' } });
});

it('rejects the wait for SUBSCRIBED at a shutdown', async () => {
  const { emit, executor } = await start();
  await emit(0, { type: 'SHUTDOWN' });
  await expect(executor.subscription()).rejects.toMatchObject({ code: 'REFUSED' });
});

it('takes a grace period from the kill or the task, and limits it at a shutdown', async () => {
  const { emit, events, task } = await start();
  const graceAfter = async (event: object) => {
    await emit(0, event);
    return ((await events.next()).value as { task: ExecutorTask }).task.killGraceMs;
  };
  const policy = (seconds: number) => ({ kill_policy: { grace_period: { nanoseconds: seconds * 1e9 } } });
  const kill = (fields = {}) => ({ type: 'KILL', kill: { task_id: TASK.task_id, ...fields } });
  expect(task.killGraceMs).toBeUndefined();
  expect(await graceAfter({ type: 'LAUNCH', launch: { task: { ...TASK, ...policy(9) } } })).toBe(9_000);
  expect(await graceAfter(kill(policy(2)))).toBe(2_000);
  expect(await graceAfter(kill())).toBe(2_000);
  expect(await graceAfter({ type: 'SHUTDOWN' })).toBe(1);
});

it('names a missing variable', () => {
  expect(() => new Executor(ENV)).toThrow('MESOS_AGENT_ENDPOINT is not set');
});
