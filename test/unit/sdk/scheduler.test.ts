/** The scheduler driver against a scripted master. */
import type { ServerResponse } from 'node:http';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { commandTask, executorInfo, type Offer } from '../../../src/sdk/offers.js';
import { Scheduler } from '../../../src/sdk/scheduler.js';
import type { TaskState } from '../../../src/wire/gen/mesos.js';
import { until } from '../../harness/process.mjs';
import { FakeMaster, openStream, schedulerRecord, subscribedRecord } from '../client/fake-master.js';

const agent_id = { value: 'S1' };
const task = (id: string) => commandTask(id, 'true', { resources: [], ports: [] });
let master: FakeMaster;
let scheduler: Scheduler;
let stream: ServerResponse;
/** The outcome of the next call of each type: a status, or the loss of all connections. */
let faults: Record<string, number | 'cut'>;

beforeEach(async () => {
  faults = {};
  master = await FakeMaster.start(({ call }, response) => {
    const fault = faults[String(call.type)];
    delete faults[String(call.type)];
    if (fault === 'cut') return master.cutConnections();
    if (call.type !== 'SUBSCRIBE') return void response.writeHead(fault ?? 202).end();
    stream = response;
    openStream(stream);
    stream.write(subscribedRecord());
  });
  const framework = { name: 'test', user: 'me' };
  scheduler = new Scheduler({ masters: master.address, framework, format: 'json', leaderTimeoutMs: 60_000 }, []);
  await scheduler.poll();
});
afterEach(async () => {
  await scheduler.close();
  await master.close();
});

async function receiveOffer(value: string, fields = {}): Promise<Offer> {
  const offers = [{ id: { value }, framework_id: { value: 'fw-1' }, agent_id, hostname: 'node', ...fields }];
  stream.write(schedulerRecord({ type: 'OFFERS', offers: { offers } }));
  return (await scheduler.poll()) as Offer;
}

/** Without further fields, the update is the master's own. */
function emitUpdate(value: string, state: TaskState, fields = {}): void {
  const status = { task_id: { value }, state, agent_id, ...fields };
  stream.write(schedulerRecord({ type: 'UPDATE', update: { status } }));
}

function receiveUpdate(value: string, state: TaskState, fields: object = { uuid: new Uint8Array(16) }) {
  emitUpdate(value, state, fields);
  return scheduler.poll();
}

async function resubscribe(): Promise<void> {
  while ((await scheduler.poll())?.type !== 'SUBSCRIBED');
}

const typesAfter = (type: string) => master.types.slice(master.types.lastIndexOf(type));
const callsOf = (type: string) =>
  master.seen.flatMap(({ call }) => (call.type === type ? [call[type.toLowerCase()]] : []));

it('acknowledges an update when the next event is requested, but not at close', async () => {
  await receiveUpdate('a', 'TASK_RUNNING');
  expect(await scheduler.poll(0)).toBeUndefined();
  await receiveUpdate('b', 'TASK_RUNNING');
  await scheduler.close();
  expect(callsOf('ACKNOWLEDGE')).toMatchObject([{ task_id: { value: 'a' } }]);
});

it("delivers an executor's data as a Buffer, which String decodes", async () => {
  const data = new TextEncoder().encode('größe');
  const update = await receiveUpdate('a', 'TASK_RUNNING', { data });
  stream.write(schedulerRecord({ type: 'MESSAGE', message: { agent_id, executor_id: { value: 'e' }, data } }));
  const message = await scheduler.poll();
  expect(update?.type === 'UPDATE' && String(update.status.data)).toBe('größe');
  expect(message?.type === 'MESSAGE' && String(message.message.data)).toBe('größe');
});

it('declines an unused offer, keeps a held one, and sends its launches in one call', async () => {
  const held = await receiveOffer('held');
  held.hold();
  const unused = await receiveOffer('unused');
  await scheduler.poll(0);
  expect(() => unused.launch(task('late'))).toThrow('hold()');
  held.launch(task('a'));
  held.launch(task('b'));
  await scheduler.close();
  expect(callsOf('DECLINE')).toMatchObject([{ offer_ids: [{ value: 'unused' }] }]);
  expect(callsOf('ACCEPT')).toMatchObject([
    { operations: [{ launch: { task_infos: [{ agent_id }, { name: 'b' }] } }] },
  ]);
});

it('reconciles a launch that was lost with its leader until each task is reported, and never repeats it', async () => {
  faults.ACCEPT = 'cut';
  (await receiveOffer('o')).launch(task('a'), task('b'));
  await resubscribe();
  await receiveUpdate('a', 'TASK_LOST');
  const onlyB = { tasks: [{ task_id: { value: 'b' }, agent_id }] };
  await expect.poll(() => callsOf('RECONCILE'), { timeout: 60_000 }).toContainEqual(onlyB);
  expect(callsOf('RECONCILE')[0]).toMatchObject({ tasks: [{}, {}] });
  expect(callsOf('ACCEPT')).toHaveLength(1);
});

it('declines and reconciles a launch that fails while the subscription lasts', async () => {
  faults.ACCEPT = 503;
  (await receiveOffer('o')).launch(task('a'));
  await scheduler.poll(0);
  await until('a reconciliation', () => master.types.includes('RECONCILE'));
  expect([...new Set(master.types)]).toEqual(['SUBSCRIBE', 'ACCEPT', 'DECLINE', 'RECONCILE']);
});

it('sends a kill after its launch, and again if the task outlives a failover', async () => {
  (await receiveOffer('o')).launch(task('a'));
  scheduler.kill('a');
  await scheduler.call({ type: 'REVIVE' });
  expect(master.types).toEqual(['SUBSCRIBE', 'ACCEPT', 'KILL', 'REVIVE']);
  master.cutConnections();
  await resubscribe();
  await receiveUpdate('a', 'TASK_RUNNING');
  await scheduler.close();
  expect(callsOf('KILL')).toHaveLength(2);
});

it.each(['TASK_UNREACHABLE', 'TASK_LOST', 'TASK_UNKNOWN'] as const)(
  'repeats a kill with its grace period when the master finds the task again after %s',
  async (away) => {
    (await receiveOffer('o')).launch(task('a'));
    scheduler.kill('a', { graceMs: 2_000 });
    await receiveUpdate('a', away, {});
    await receiveUpdate('a', 'TASK_RUNNING', {});
    await receiveUpdate('a', 'TASK_RUNNING');
    await scheduler.close();
    const kill = { kill_policy: { grace_period: { nanoseconds: 2e9 } } };
    expect(callsOf('KILL')).toMatchObject([kill, kill]);
  },
);

it('reconciles a lost task for its kill, without reporting the loss again', async () => {
  (await receiveOffer('o')).launch(task('a'));
  scheduler.kill('a');
  await receiveUpdate('a', 'TASK_LOST', {});
  await scheduler.call({ type: 'REVIVE' });
  master.cutConnections();
  await resubscribe();
  emitUpdate('a', 'TASK_LOST', { reason: 'REASON_RECONCILIATION' });
  expect(await receiveUpdate('a', 'TASK_RUNNING', {})).toMatchObject({ status: { state: 'TASK_RUNNING' } });
  await scheduler.close();
  expect(callsOf('RECONCILE')[0]).toEqual({ tasks: [{ task_id: { value: 'a' } }] });
  expect(typesAfter('SUBSCRIBE')).toContain('KILL');
});

it('reconciles an unknown task whose kill gets no response', async () => {
  scheduler.kill('a');
  await until('a reconciliation', () => callsOf('RECONCILE')[0]);
  await scheduler.call({ type: 'REVIVE' });
  await receiveUpdate('a', 'TASK_RUNNING', {});
  await scheduler.close();
  expect(typesAfter('REVIVE')).toContain('KILL');
});

it('does not kill a new task with the id of a lost one', async () => {
  scheduler.kill('a');
  await receiveUpdate('a', 'TASK_LOST', {});
  (await receiveOffer('o')).launch(task('a'));
  await receiveUpdate('a', 'TASK_RUNNING', {});
  await scheduler.close();
  expect(typesAfter('ACCEPT')).not.toContain('KILL');
});

it('repeats a teardown at the next leader, and ends the events', async () => {
  faults.TEARDOWN = 'cut';
  await scheduler.teardown();
  expect(master.types).toEqual(['SUBSCRIBE', 'TEARDOWN', 'SUBSCRIBE', 'TEARDOWN']);
  expect(await scheduler.poll()).toBeUndefined();
});

it('throws the error of an invalid call', async () => {
  faults.SUPPRESS = 400;
  scheduler.suppress();
  await expect(scheduler.poll()).rejects.toMatchObject({ code: 'BAD_INPUT' });
});

it('ends a waiting poll at close', async () => {
  expect(await Promise.all([scheduler.poll(), scheduler.close()])).toEqual([undefined, undefined]);
});

it.each(['kill', 'reconcile'] as const)('sends the launch on a held offer before a %s', async (call) => {
  const offer = await receiveOffer('o');
  offer.launch(task('a'));
  offer.hold();
  scheduler[call]('a');
  await scheduler.close();
  expect(master.types).toEqual(['SUBSCRIBE', 'ACCEPT', call.toUpperCase()]);
});

it('filters what a launch leaves only after a decline', async () => {
  (await receiveOffer('o')).launch(task('a'));
  const offer = await receiveOffer('p');
  offer.launch(task('b'));
  offer.decline(9);
  await scheduler.close();
  expect(callsOf('ACCEPT')).toMatchObject([{ filters: { refuse_seconds: 0 } }, { filters: { refuse_seconds: 9 } }]);
});

it('refuses to suppress a role that the framework lacks, and resubscribes without it', async () => {
  expect(() => scheduler.suppress('typo')).toThrow('no role "typo"');
  scheduler.suppress('*');
  master.cutConnections();
  await resubscribe();
  expect(callsOf('SUBSCRIBE').at(-1)).toMatchObject({ suppressed_roles: ['*'] });
});

it('reports an unknown task as terminal', async () => {
  expect(await receiveUpdate('a', 'TASK_UNREACHABLE')).toMatchObject({ isTerminal: false });
  expect(await receiveUpdate('a', 'TASK_UNKNOWN')).toMatchObject({ isTerminal: true });
});

it('withholds a reconciled end, and reconciles until the agent is lost', async () => {
  const reconciled = (state: TaskState) => {
    const status = { task_id: { value: 'a' }, state, reason: 'REASON_RECONCILIATION' } as const;
    stream.write(schedulerRecord({ type: 'UPDATE', update: { status } }));
  };
  await receiveUpdate('a', 'TASK_RUNNING');
  reconciled('TASK_FINISHED');
  const next = scheduler.poll();
  await until('a reconciliation', () => master.types.includes('RECONCILE'));
  reconciled('TASK_LOST');
  expect(await next).toMatchObject({ status: { state: 'TASK_LOST' } });
});

it('charges an executor once, and never changes its resources', async () => {
  const executor = executorInfo('e', 'true', { cpus: 1, mem: 0 });
  const take = async (role: string, amounts: number[], executor_ids: { value: string }[] = []) => {
    const resources = [{ name: 'cpus', type: 'SCALAR', scalar: { value: 3 }, role }];
    const offer = await receiveOffer('o', { resources, executor_ids });
    return amounts.map((cpus) => offer.take({ cpus, executor })?.executor?.resources?.[0]?.role);
  };
  expect(await take('*', [3, 1, 1, 1])).toEqual([undefined, '*', '*', undefined]);
  expect(await take('web', [3], [{ value: 'e' }])).toEqual(['*']);
  expect(await take('web', [1, 1])).toEqual([undefined, undefined]);
  expect(await take('web', [1])).toEqual(['web']);
});
