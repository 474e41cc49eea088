/** The answers that clients get when the scheduler is cut off or its store is full. The port, the term and the core are real; the store is in memory. */
import { randomBytes } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { ServicesClient } from '../../../src/services/api/services-client.js';
import { encodeProtobuf } from '../../../src/wire/codec.js';
import { Event } from '../../../src/wire/gen/mesoctl-api.js';
import { encodeRecord } from '../../../src/wire/recordio.js';
import { until } from '../http/fixture.js';
import { MemoryStore } from './memory-store.js';
import { startScheduler } from './real-scheduler.js';

const JOB = { id: 'pay', run: { cmd: 'true', cpus: 0.1, mem: 32 } };
const APP = { id: '/web', cmd: 'true', instances: 0 };
const RUNS = '/mesoctl/v1/jobs/pay/runs';
const KEY = { 'Idempotency-Key': 'k1' };

/** Sends a request whose write is never answered, and lets another process take over. */
async function takeOverDuring<T>(
  store: MemoryStore,
  old: Awaited<ReturnType<typeof startScheduler>>,
  request: () => Promise<T>,
) {
  await old.services.whenDurable();
  store.writesLeft = 0;
  const answer = request();
  await until('the write hangs', () => store.unanswered > 0);
  await old.loseLease();
  store.heal();
  return { answer, next: await startScheduler(store) };
}

describe('a change whose write is not confirmed', () => {
  test.each([
    ['POST', RUNS, {}, 201],
    ['POST', '/v1/jobs/pay/runs', {}, 201],
    ['POST', '/v1/jobs', { ...JOB, id: 'other' }, 201],
    ['DELETE', '/v1/jobs/pay', undefined, 200],
    ['POST', '/v2/apps', { ...APP, id: '/other' }, 201],
    ['PUT', '/v2/apps/other', { ...APP, id: '/other' }, 201],
    ['DELETE', '/v2/apps/web', undefined, 200],
    ['POST', '/v2/groups', { id: '/shop', apps: [{ ...APP, id: 'db' }] }, 201],
  ])('gets 504, and the successor replays its reply: %s %s', async (method, path, body, status) => {
    const store = new MemoryStore();
    store.appliesUnanswered = true;
    const old = await startScheduler(store);
    await old.ask('POST', '/v1/jobs', JOB);
    await old.ask('POST', '/v2/apps', APP);
    const { answer, next } = await takeOverDuring(store, old, () => old.ask(method, path, body, KEY));
    expect((await answer).status).toBe(504);
    const again = await next.ask(method, path, body, KEY);
    expect([again.status, again.headers.get('mesoctl-idempotency')]).toEqual([status, 'replayed']);
    expect(again.json).toBeTypeOf('object');
    expect(next.services.jobs.runsOf('pay').length).toBe(path.endsWith('/runs') ? 1 : 0);
  });

  test.each([true, false])(
    'is retried by the client and runs the job once (first write stored: %s)',
    async (stored) => {
      const store = new MemoryStore();
      store.appliesUnanswered = stored;
      const old = await startScheduler(store);
      await old.ask('POST', '/v1/jobs', JOB);
      let { address } = old;
      const client = new ServicesClient({ address, lookUpAddress: async () => address });
      const { signal } = new AbortController();
      const { answer, next } = await takeOverDuring(store, old, () => client.native.submitRun({ job: 'pay' }, signal));
      address = next.address;
      const { name: id } = await answer;
      expect(next.services.jobs.runsOf('pay').map((run) => run.id)).toEqual([id]);
    },
  );

  test.each([true, false])('submits exactly one inline run if the key is repeated (stored: %s)', async (stored) => {
    const store = new MemoryStore();
    store.appliesUnanswered = stored;
    const old = await startScheduler(store);
    const submit = ({ ask }: typeof old) =>
      ask('POST', '/mesoctl/v2/runs', { document: { kind: 'job', cmd: 'true' } }, KEY);
    const { answer, next } = await takeOverDuring(store, old, () => submit(old));
    expect(await answer).toMatchObject({ status: 504, json: { error: { code: 'OUTCOME_UNKNOWN' } } });
    const { job, name } = (await submit(next)).json;
    expect([...next.services.jobs.jobs.keys()]).toEqual([job]);
    expect(next.services.jobs.runsOf(job).map(({ id }) => id)).toEqual([name]);
    expect(await submit(old)).toMatchObject({ status: 504, json: { error: { code: 'OUTCOME_UNKNOWN' } } });
    const late = await old.ask('POST', '/mesoctl/v2/apply', { documents: [APP] });
    expect(late).toMatchObject({ status: 503, json: { error: { code: 'NO_LEADER' } } });
  });

  test.each([true, false])('is retried by the native client, with the same key (stored: %s)', async (stored) => {
    const store = new MemoryStore();
    store.appliesUnanswered = stored;
    const old = await startScheduler(store);
    let { address } = old;
    const { signal } = new AbortController();
    const client = new ServicesClient({ address, lookUpAddress: async () => address }).native;
    const document = { kind: 'job', cmd: 'true' };
    const { answer, next } = await takeOverDuring(store, old, () => client.submitRun({ document }, signal));
    address = next.address;
    const { name } = await answer;
    const { jobs } = next.services;
    expect([...jobs.jobs.keys()].flatMap((id) => jobs.runsOf(id)).map(({ id }) => id)).toEqual([name]);
  });

  test('is not visible in any answer', async () => {
    const store = new MemoryStore();
    const old = await startScheduler(store);
    await old.ask('POST', '/v2/apps', APP);
    await old.services.whenDurable();
    store.writesLeft = 0;
    const changes = [old.ask('DELETE', '/v2/apps/web'), old.ask('POST', '/v2/apps', { ...APP, id: '/new' })];
    await until('both are decided', () => old.services.view.apps.has('/new') && !old.services.view.apps.has('/web'));
    const held = old.heldReplies();
    const others = [
      old.ask('DELETE', '/v2/apps/web'),
      old.ask('POST', '/v2/apps', { ...APP, id: '/new' }),
      old.ask('GET', '/v2/apps/web'),
      old.ask('GET', '/mesoctl/v1/apps/new'),
    ];
    await until('the replies are held', () => old.heldReplies() >= held + others.length);
    await old.loseLease();
    const statuses = (await Promise.all([...changes, ...others])).map(({ status }) => status);
    expect(statuses).toEqual([504, 504, 503, 503, 503, 503]);
  });
});

describe('an idempotency key', () => {
  test('applies concurrent retries once, and cannot be reused for a different request', async () => {
    const { ask, services } = await startScheduler(new MemoryStore());
    await ask('POST', '/v1/jobs', JOB);
    const answers = await Promise.all([1, 2, 3].map(() => ask('POST', RUNS, {}, KEY)));
    expect(new Set(answers.map(({ status, text }) => `${status} ${text}`)).size).toBe(1);
    expect((await ask('POST', RUNS, { args: ['false'] }, KEY)).status).toBe(422);
    expect((await ask('POST', RUNS, {}, { 'Idempotency-Key': 'x'.repeat(256) })).status).toBe(400);
    expect(services.jobs.runsOf('pay').length).toBe(1);
  });

  test('is not used up by a refusal', async () => {
    const { ask } = await startScheduler(new MemoryStore());
    expect((await ask('POST', RUNS, {}, KEY)).status).toBe(404);
    await ask('POST', '/v1/jobs', JOB);
    expect((await ask('POST', RUNS, {}, KEY)).status).toBe(201);
  });

  test("does not return another principal's reply", async () => {
    const { ask, master, services } = await startScheduler(new MemoryStore());
    await ask('POST', '/v1/jobs', JOB);
    for (const principal of ['ann', 'bob']) {
      master.callers.set(`Bearer ${principal}`, { principal, level: 'OPERATE', security: 'required' });
      await ask('POST', RUNS, {}, { ...KEY, authorization: `Bearer ${principal}` });
    }
    expect(services.jobs.runsOf('pay').length).toBe(2);
  });
});

describe('a small store', () => {
  const FULL = {
    status: 409,
    json: { message: expect.stringMatching(/^The key-value store is full, .*--store-limit/) },
  };
  const large = (id: string, bytes = 60_000) => ({ ...APP, id, env: { DATA: randomBytes(bytes).toString('base64') } });

  test('refuses a group that does not fit, and creates none of its apps', async () => {
    const store = new MemoryStore(2 ** 20);
    const { ask, services } = await startScheduler(store);
    const apps = Array.from({ length: 30 }, (_, at) => large(`a${at}`));
    expect(await ask('PUT', '/v2/groups/shop', { id: '/shop', apps })).toMatchObject(FULL);
    expect([services.view.apps.size, store.bytes < 1_000]).toEqual([0, true]);
  });

  test('keeps histories from exhausting the overdraft when large apps are scaled repeatedly', async () => {
    const store = new MemoryStore(2 ** 18);
    const { ask } = await startScheduler(store);
    let count = 0;
    while ((await ask('POST', '/v2/apps', { ...large(`/a${count}`, 30_000), instances: 9 })).status === 201) count += 1;
    for (let instances = 8; instances > 0; instances--)
      for (let at = 0; at < count; at++)
        expect((await ask('PUT', `/v2/apps/a${at}?force=true`, { instances })).status).toBe(200);
    expect(store.bytes).toBeLessThan(4 * store.limitBytes);
  });

  test('refuses growth when it is full, and still accepts what changes nothing, shrinks or deletes', async () => {
    const store = new MemoryStore(2 ** 20);
    const { ask } = await startScheduler(store);
    const first = { ...large('/first'), instances: 2 };
    await ask('POST', '/v2/apps', first);
    let count = 0;
    while (count < 20 && (await ask('POST', '/v2/apps', large(`/a${count}`))).status === 201) count += 1;
    expect(store.bytes).toBeLessThan(0.85 * 2 ** 20);
    const job = { ...JOB, run: { ...JOB.run, env: large('').env } };
    expect(await ask('POST', '/v2/apps', large('/last'))).toMatchObject(FULL);
    expect(await ask('PUT', '/v2/apps/a0', large('/a0'))).toMatchObject(FULL);
    expect(await ask('POST', '/v1/jobs', job)).toMatchObject(FULL);
    expect((await ask('PUT', '/v2/apps/first?force=true&partialUpdate=false', first)).status).toBe(200);
    expect((await ask('PUT', '/v2/apps/first?force=true', { instances: 1 })).status).toBe(200);
    for (const id of ['first', 'a0', 'a1']) expect((await ask('DELETE', `/v2/apps/${id}`)).status).toBe(200);
    expect((await ask('POST', '/v2/apps', large('/last'))).status).toBe(201);
  });
});

test('begins a term under a master of a release without teams', async () => {
  const { services } = await startScheduler(new MemoryStore(), undefined, { knowsTeams: false });
  expect(services.view.teams.size).toBe(0);
});

test('follows the agents while it loads, and passes them to the core afterwards', async () => {
  const events: readonly Event[] = [
    { type: 'SUBSCRIBED', time: 0 },
    { type: 'SNAPSHOT_END', time: 0 },
  ];
  const hasSentAgents = Promise.withResolvers<void>();
  const { services } = await startScheduler(new MemoryStore(), undefined, {
    intercept({ subscribe, type }, response) {
      if (subscribe?.kinds?.includes('AGENTS'))
        response.write(Buffer.concat(events.map((event) => encodeRecord(encodeProtobuf(Event, event)))), () =>
          hasSentAgents.resolve(),
        );
      // The load ends only with this response.
      return type === 'GET_INFO' ? hasSentAgents.promise : undefined;
    },
  });
  await until('the core has the agents', () => services.view.hasAgentList);
});
