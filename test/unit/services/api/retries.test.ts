/** Tests when the services client retries a request, and what it reports if the outcome is unknown. */
import type { ServerResponse } from 'node:http';
import { expect, onTestFinished, test, vi } from 'vitest';
import { MesoError } from '../../../../src/base/error.js';
import { systemClock } from '../../../../src/base/system/clock.js';
import { SchedulerConnection } from '../../../../src/services/api/connection/scheduler-connection.js';
import { HttpNativeClient } from '../../../../src/services/api/native-client.js';
import { ServicesClient } from '../../../../src/services/api/services-client.js';
import { FakeMaster } from '../../client/fake-master.js';

type Responder = (response: ServerResponse) => void;

const CURRENT = { 'Mesoctl-Idempotency': 'supported' };
const EARLIER = {};
const NEVER = new AbortController().signal;

const respondWith =
  (status: number, message = '', headers = {}): Responder =>
  (response) =>
    void response
      .writeHead(status, headers)
      .end(JSON.stringify({ message, id: 'run-1', spec: { id: 'pay' }, runs: [] }));
const drop: Responder = (response) => void response.destroy();

/**
 * Starts a fake scheduler that sends `answers` in order and repeats the last. `release` holds the response headers for
 * the client's probe.
 */
async function scheduler(release: Record<string, string>, ...answers: readonly Responder[]) {
  const keys: unknown[] = [];
  const server = await FakeMaster.start(({ headers, path }, response) => {
    if (path === '/v2/leader') return respondWith(200, '', release)(response);
    keys.push(headers['idempotency-key']);
    return (answers[keys.length - 1] ?? answers.at(-1))?.(response);
  });
  onTestFinished(() => server.close());
  return { address: { host: '127.0.0.1', port: server.port }, keys };
}

test('retries a change with the same idempotency key until it succeeds', async () => {
  const { address, keys } = await scheduler(
    CURRENT,
    drop,
    respondWith(504),
    respondWith(503),
    respondWith(201, '', CURRENT),
  );
  expect(await new ServicesClient({ address }).native.submitRun({ job: 'pay' }, NEVER)).toMatchObject({ id: 'run-1' });
  expect([keys.length, new Set(keys).size, typeof keys[0]]).toEqual([4, 1, 'string']);
});

test.each([
  ['a lost connection', drop],
  ['504', respondWith(504)],
  ['500', respondWith(500)],
  [
    'its 503',
    respondWith(503, 'another process schedules services now: look at what became of the change, then try again'),
  ],
  ['its 502', respondWith(502, 'The connection to whoever schedules was lost: a change may have been made or not')],
])('does not repeat a change at a release that ignores keys, and reports %s as unknown', async (_, answer) => {
  const { address, keys } = await scheduler(EARLIER, answer);
  const run = new ServicesClient({ address, waitsForTakeover: true }).native.submitRun({ job: 'pay' }, NEVER);
  await expect(run).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN', suggestions: ['mesoctl job list'] });
  expect(keys.length).toBe(1);
});

test('does not repeat a change at a successor that ignores keys', async () => {
  const [old, next] = [await scheduler(CURRENT, respondWith(504)), await scheduler(EARLIER, respondWith(201))];
  const client = new ServicesClient({ address: old.address, lookUpAddress: async () => next.address });
  await expect(client.native.submitRun({ job: 'pay' }, NEVER)).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN' });
  expect(next.keys).toEqual([]);
});

test.each([
  ['OUTCOME_UNKNOWN', respondWith(401)],
  ['OUTCOME_UNKNOWN', respondWith(404)],
  ['REFUSED', respondWith(409, '', CURRENT)],
])('reports a refusal after an unknown outcome only if the key was looked up: %s', async (code, refusal) => {
  const { address } = await scheduler(CURRENT, respondWith(504), refusal);
  await expect(new ServicesClient({ address }).native.submitRun({ job: 'pay' }, NEVER)).rejects.toMatchObject({ code });
});

test.each([
  ['while the answer is awaited', []],
  ['during the retries', [respondWith(504), respondWith(503)]],
])('reports a deadline that passes %s as an unknown outcome', async (_, before) => {
  const late = new AbortController();
  const { address } = await scheduler(CURRENT, ...before, () => late.abort(new MesoError('TIMEOUT', 'too late')));
  const run = new ServicesClient({ address }).native.submitRun({ job: 'pay' }, late.signal);
  await expect(run).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN' });
});

test.each([
  ['answers 503', respondWith(503)],
  ['stays silent', () => undefined],
])('reads from the successor of a scheduler that %s', async (_, answer) => {
  const [old, next] = [await scheduler(CURRENT, answer), await scheduler(CURRENT, respondWith(200))];
  const client = new ServicesClient({
    address: old.address,
    lookUpAddress: async () => next.address,
    waitsForTakeover: true,
  });
  expect(await client.history('/pay', NEVER)).toMatchObject({ id: 'run-1' });
});

test('opens the stream of events at the successor of a scheduler that is cut off', async () => {
  const events: Responder = (response) => void response.end('event: deployment_info\ndata: {}\n\n');
  const [old, next] = [await scheduler(CURRENT, respondWith(503)), await scheduler(CURRENT, events)];
  const client = new ServicesClient({
    address: old.address,
    lookUpAddress: async () => next.address,
    waitsForTakeover: true,
  });
  expect((await client.events(NEVER, () => undefined).next()).value).toEqual({ type: 'deployment_info', body: {} });
});

test('closes a silent stream of events once the masters name a successor, and opens the next one there', async () => {
  const events =
    (type: string): Responder =>
    (response) =>
      void response.write(`event: ${type}\ndata: {}\n\n`);
  const [old, next] = [await scheduler(CURRENT, events('old')), await scheduler(CURRENT, events('next'))];
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  const lookUpAddress = vi.fn(async () => next.address);
  const client = new ServicesClient({ address: old.address, lookUpAddress });
  const stream = client.events(NEVER, () => undefined);
  expect((await stream.next()).value?.type).toBe('old');
  lookUpAddress.mockClear();
  vi.advanceTimersByTime(6_000);
  expect(lookUpAddress).not.toHaveBeenCalled();
  vi.advanceTimersByTime(2_000);
  expect((await stream.next()).done).toBe(true);
  const reopened = client.events(NEVER, () => undefined);
  expect((await reopened.next()).value?.type).toBe('next');
  await reopened.return();
});

test.each([
  [60_000, 2],
  [0, 1],
])('a read that waits for %i ms and fails after 50 s is sent %i times', async (waitMs, count) => {
  const { now } = systemClock;
  const failLate: Responder = (response) => {
    const clock = vi.spyOn(systemClock, 'now');
    onTestFinished(() => clock.mockRestore());
    clock.mockImplementation(() => ({ ...now(), monotonicMs: now().monotonicMs + 50_000 }));
    respondWith(503)(response);
  };
  const { address, keys } = await scheduler(CURRENT, failLate, respondWith(200));
  const client = new HttpNativeClient(new SchedulerConnection({ address, waitsForTakeover: true }));
  await client.job({ name: 'pay', waitMs }, NEVER).catch(() => undefined);
  expect(keys.length).toBe(count);
});
