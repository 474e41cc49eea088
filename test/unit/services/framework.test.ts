/** What the scheduler does when the masters refuse its calls, or send faster than its core works. */

import type { ServerResponse } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { deferred } from '../../../src/base/system/deferred.js';
import { OperatorClient } from '../../../src/client/operator-client.js';
import type { AcceptEffect, ServicesEvent } from '../../../src/services/core/protocol/protocol.js';
import { FrameworkConnection } from '../../../src/services/shell/framework.js';
import { ACCEPT_BATCHES_HEADER } from '../../../src/wire/call-batches.js';
import { encodeProtobuf } from '../../../src/wire/codec.js';
import * as scheduler from '../../../src/wire/gen/scheduler.js';
import {
  encodeOfferRequestUpdate,
  OFFER_REQUESTS_HEADER,
  offerReportToEvent,
} from '../../../src/wire/offer-requests.js';
import { encodeRecord } from '../../../src/wire/recordio.js';
import { TASK_DIGESTS_HEADER, taskDigestToEvent } from '../../../src/wire/task-digests.js';
import { FakeMaster } from '../client/fake-master.js';
import { silentLogger, until } from '../http/fixture.js';

const SUBSCRIBED = encodeRecord(
  encodeProtobuf(scheduler.Event, { type: 'SUBSCRIBED', subscribed: { framework_id: { value: 'f' } } }),
);

async function subscribe({
  statuses = [] as number[],
  headers = {},
  handled = Promise.resolve(),
  stored = Promise.resolve(),
}) {
  let stream: ServerResponse | undefined;
  const master = await FakeMaster.start(({ call, path }, response) => {
    if (path === '/api/v1') return void response.writeHead(200).end();
    if (call.type === 'UPDATE_FRAMEWORK') return void stored.then(() => response.writeHead(200).end());
    if (call.type !== 'SUBSCRIBE') return void response.writeHead(statuses.shift() ?? 202).end();
    response.writeHead(200, { 'Content-Type': 'application/x-protobuf', 'Mesos-Stream-Id': 's', ...headers });
    stream = response;
    response.write(SUBSCRIBED);
  });
  const over = new AbortController();
  const operator = new OperatorClient({ masters: master.address });
  const events: ServicesEvent[] = [];
  const framework = new FrameworkConnection({
    client: { masters: master.address },
    operator,
    user: 'nobody',
    hostname: 'here',
    url: 'http://here',
    logger: silentLogger,
    signal: over.signal,
    post: (event) => events.push(event),
    whenHandled: () => handled,
    storeId: () => Promise.resolve(),
  });
  const running = framework.run('f');
  onTestFinished(async () => {
    over.abort();
    operator.close();
    await Promise.all([running, master.close()]);
  });
  await until('the subscription', () => events.length > 0);
  const send = (event: scheduler.Event) => stream?.write(encodeRecord(encodeProtobuf(scheduler.Event, event)));
  return { events, framework, master, send };
}

test('neither reads nor reconciles while the core is behind', async () => {
  const handled = deferred<void>();
  const { events, framework, master, send } = await subscribe({
    headers: { [TASK_DIGESTS_HEADER]: '1' },
    handled: handled.promise,
  });
  expect(events[0]).toMatchObject({ kind: 'connected', hasDigests: true });
  const hasSeen = (type: string) => master.seen.some(({ call }) => call.type === type);
  const task_ids = Array.from({ length: 2_000 }, (_, at) => `t${at}`);
  send(taskDigestToEvent({ groups: [{ status: { task_id: { value: 't0' }, state: 'TASK_RUNNING' }, task_ids }] }));
  await until('the digest', () => events.length === 2);
  send(taskDigestToEvent({ end: {} }));
  framework.perform({ type: 'now', kind: 'reconcile', tasks: [] });
  framework.perform({ type: 'now', kind: 'decline', offerIds: ['o1'], refuseSeconds: 1 });
  await until('a later call', () => hasSeen('DECLINE'));
  const whileBehind = [events.length, hasSeen('RECONCILE')];
  handled.resolve();
  expect(whileBehind).toEqual([2, false]);
  await until('the rest', () => events.length === 3 && hasSeen('RECONCILE'));
});

test("expects no digests from an earlier master, and does not take an executor's message for one", async () => {
  const { events, send } = await subscribe({});
  send({ type: 'MESSAGE', message: { agent_id: { value: 'a1' }, executor_id: { value: '' }, data: new Uint8Array() } });
  send({ type: 'RESCIND', rescind: { offer_id: { value: 'o1' } } });
  await until('the next event', () => events.length > 1);
  expect(events).toMatchObject([{ kind: 'connected', hasDigests: false, hasRequests: false }, { kind: 'rescinded' }]);
});

test('declines the offers of a refused ACCEPT, and repeats a DECLINE that fails', async () => {
  const { events, framework, master } = await subscribe({ statuses: [413, 503] });
  framework.perform({ type: 'afterPersist', kind: 'accept', offerIds: ['o1'], operations: [], taskIds: ['t1'] });
  const declines = () => master.seen.flatMap(({ call }) => (call.type === 'DECLINE' ? [call.decline] : []));
  await until('the second DECLINE', () => declines().length === 2);
  expect(declines()[1]).toMatchObject({ offer_ids: [{ value: 'o1' }] });
  expect(events.at(-1)).toMatchObject({ kind: 'not-accepted', taskIds: ['t1'], outcome: 'refused' });
});

test.for([
  { name: 'in one call', header: '1', bytes: 1, calls: [['a', 'b']] },
  { name: 'by agent to an earlier master', header: '', bytes: 1, calls: [['a'], ['b']] },
  { name: 'by agent if one call cannot hold it', header: '1', bytes: 8 * 2 ** 20, calls: [['a'], ['b']] },
])('sends a gang $name', async ({ bytes, calls, header }) => {
  const { events, framework, master } = await subscribe({
    headers: { [ACCEPT_BATCHES_HEADER]: header },
    statuses: [503],
  });
  const operations = [{ id: { value: 'x'.repeat(bytes) } }];
  const acceptOf = (...ids: string[]): AcceptEffect => ({
    type: 'afterPersist',
    kind: 'accept',
    offerIds: ids,
    operations,
    taskIds: ids,
  });
  framework.perform({ ...acceptOf('a', 'b'), parts: [acceptOf('a'), acceptOf('b')] });
  const sent = () =>
    master.seen.flatMap(({ call }) => (call.accept ? [[call.accept, call.more_accepts ?? []].flat()] : []));
  await until('the calls and the refusal', () => sent().length === calls.length && events.length > 1);
  expect(sent()).toMatchObject(calls.map((ids) => ids.map((value) => ({ offer_ids: [{ value }] }))));
  expect(events[1]).toMatchObject({ kind: 'not-accepted', taskIds: calls[0], isBatch: calls.length === 1 });
});

test('revives a role only after the master has stored a change of roles, which would otherwise undo it', async () => {
  const stored = deferred<void>();
  const { framework, master } = await subscribe({ stored: stored.promise });
  const callsOf = (type: string) => master.seen.map(({ call }) => call).filter((call) => call.type === type);
  framework.perform({ type: 'now', kind: 'roles', roles: ['*', 'new'] });
  framework.perform({ type: 'now', kind: 'suppress', roles: ['*'] });
  framework.perform({ type: 'now', kind: 'revive', roles: ['*', 'new', 'removed'], budgets: [] });
  framework.perform({ type: 'now', kind: 'decline', offerIds: ['o1'], refuseSeconds: 1 });
  await until('a later call', () => callsOf('DECLINE').length > 0);
  const early = callsOf('REVIVE');
  stored.resolve();
  expect(early).toEqual([]);
  await until('the REVIVE', () => callsOf('REVIVE').length > 0);
  const lastCalls = master.seen.flatMap(({ call }) => (call.suppress || call.revive ? [call] : []));
  expect(lastCalls).toMatchObject([{ suppress: { roles: ['*'] } }, { revive: { roles: ['*', 'new'] } }]);
});

test('keeps a role suppressed until its offer requests are sent, and passes on their report', async () => {
  const { events, framework, master, send } = await subscribe({ headers: { [OFFER_REQUESTS_HEADER]: '1' } });
  const calls = () => master.seen.filter(({ path }) => path !== '/api/v1').map(({ call }) => call);
  const update = { role: 'a', sequence: 1, isWhole: true, requests: [], withdrawn: [] };
  framework.perform({ type: 'now', kind: 'roles', roles: ['a'] });
  framework.perform({ type: 'now', kind: 'request-offers', update });
  framework.perform({ type: 'now', kind: 'revive', roles: ['a'], budgets: [] });
  framework.perform({ type: 'now', kind: 'roles', roles: ['a', 'b'] });
  await until('the REVIVE', () => calls().length === 5);
  framework.perform({ type: 'afterPersist', kind: 'accept', offerIds: ['o1'], operations: [], taskIds: [] });
  const report = { role: 'a', sequence: 1, unmet: [] };
  send(offerReportToEvent(report));
  await until('the ACCEPT and the report', () => calls().length === 6 && events.length === 2);
  expect(calls()).toMatchObject([
    { subscribe: expect.not.objectContaining({ suppressed_roles: ['*'] }) },
    { update_framework: { suppressed_roles: ['a'] } },
    { update_framework: { suppressed_roles: ['a', 'b'] } },
    { request: { requests: encodeOfferRequestUpdate(update) } },
    { revive: { roles: ['a'] } },
    { accept: { filters: { refuse_seconds: 0 } } },
  ]);
  expect(events).toMatchObject([{ hasRequests: true }, { kind: 'offer-report', report }]);
});
