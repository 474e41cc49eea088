// Tests the framework store over HTTP, through the SDK and raw calls: write limits, leases, and fencing of schedulers.
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { OperatorClient } from '../../src/client/operator-client.js';
import { SchedulerClient } from '../../src/client/scheduler-client.js';
import { Store, type StoreEvent } from '../../src/client/store.js';
import { type Cluster, startCluster } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';
import { STOPPABLE_CLOCK, StoreFlood } from './store-flood.js';

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startCluster({ agents: 0, master: { args: ['--store-limit', '3MB'], nodeArgs: STOPPABLE_CLOCK } });
});
const stores: Store[] = [];
afterAll(async () => {
  for (const store of stores) store.close();
  await cluster?.stop();
});

const text = (value: Uint8Array | undefined) => (value === undefined ? undefined : Buffer.from(value).toString());
const put = (key: string, value: string, ifRevision?: number) => ({ key, value: Buffer.from(value), ifRevision });

function open(namespace: string): Store {
  const store = new Store({ masters: cluster.master.address, namespace });
  stores.push(store);
  return store;
}

describe('keys and values', () => {
  test('rejects creating a key that exists, and names the key', async () => {
    const store = open('twice');
    const revision = await store.write([put('app/web', '1', 0)]);
    await expect(store.write([put('app/web', '2', 0)])).rejects.toMatchObject({
      code: 'REFUSED',
      message: expect.stringContaining('key app/web is at revision'),
    });
    expect(await store.read(['app/web', 'app/none'])).toEqual([{ key: 'app/web', value: Buffer.from('1'), revision }]);
  });

  test('applies no change of a batch if one revision is stale', async () => {
    const store = open('stale');
    const revision = await store.write([put('a', '1'), put('b', '1')]);
    await store.write([put('b', '2')]);
    await expect(
      store.write([put('a', '3', revision), put('b', '3', revision), put('c', '3', 0)]),
    ).rejects.toMatchObject({
      code: 'REFUSED',
      message: expect.stringContaining('Revision mismatch: key b is at revision'),
    });
    const found: unknown[] = [];
    for await (const { key, value } of store.list('')) found.push([key, text(value)]);
    expect(found).toEqual([
      ['a', '1'],
      ['b', '2'],
    ]);
  });

  test('limits a value to exactly 256 KiB', async () => {
    const store = open('large');
    await store.write([{ key: 'k', value: Buffer.alloc(256 * 1024, 'x') }]);
    await expect(store.write([{ key: 'k', value: Buffer.alloc(256 * 1024 + 1) }])).rejects.toMatchObject({
      code: 'BAD_INPUT',
      message: expect.stringContaining('at most 262144 bytes'),
    });
    expect((await store.read(['k']))[0]?.value.length).toBe(256 * 1024);
    await store.write([{ key: 'k', value: undefined }]);
  });

  test('a full store rejects new data but allows reads and deletes', async () => {
    const store = open('full');
    const fill = async () => {
      for (let i = 0; i < 100; i++) await store.write([{ key: `k/${i}`, value: Buffer.alloc(200 * 1024, 'x') }]);
    };
    await expect(fill()).rejects.toMatchObject({ code: 'REFUSED', message: expect.stringContaining('is full') });
    const keys: string[] = [];
    // The listing spans several responses.
    for await (const { key } of store.list('k/')) keys.push(key);
    expect(keys.length).toBeGreaterThan(8);
    await store.write(keys.map((key) => ({ key, value: undefined })));
    await store.write([put('k/0', 'small')]);
    await store.write([{ key: 'k/0', value: undefined }]);
  });
});

describe('leases', () => {
  test('a waiting client acquires a lease when its holder releases it', async () => {
    const store = open('leases');
    const options = { ttlMs: 2_000, value: 'node1:80' };
    const first = await store.lease('leader', { ...options, holder: 'a' });
    expect(await store.holderOf('leader')).toEqual({ holder: 'a', value: 'node1:80' });
    const reasons: string[] = [];
    const second = store.lease('leader', {
      ...options,
      holder: 'b',
      onWaiting: ({ message }) => reasons.push(message),
    });
    await until('b has to wait', () => reasons.length > 0);
    expect(reasons[0]).toContain('a holds the lease leases/leader: node1:80');
    await first.release();
    expect(first.lost.aborted).toBe(true);
    const { id } = await second;
    expect(Number(id.split('/')[2])).toBeGreaterThan(Number(first.id.split('/')[2]));
  });

  test('an expired lease passes to a waiting client, and writes with the old token are rejected', async () => {
    const options = { ttlMs: 2_000, value: '' };
    const dying = new AbortController();
    const key = { namespace: 'dying', name: 'leader' };
    const client = new OperatorClient({ masters: cluster.master.address });
    const requestedMs = performance.now();
    // This lease is never renewed.
    const { lease: old } = await client.callExtension({
      type: 'LEASE_TAKE',
      lease_take: { ...key, holder: 'a', ttl_ms: 2_000 },
    });
    const others = ['b', 'c'].map((holder) =>
      open('dying').lease('leader', { ...options, holder, signal: dying.signal }),
    );
    const next = await Promise.race(others);
    expect(performance.now() - requestedMs).toBeGreaterThanOrEqual(1_999);
    expect(Number(next.id.split('/')[2])).toBeGreaterThan(Number(old?.token));
    const changes = [{ key: 'state', value: Buffer.from('old') }];
    const late = { namespace: 'dying', changes, lease: `dying/leader/${old?.token}` };
    await expect(client.callExtension({ type: 'STORE_WRITE', store_write: late })).rejects.toMatchObject({
      code: 'REFUSED',
      message: expect.stringContaining('was lost to another holder'),
    });
    await open('dying').write([put('state', 'new')], { lease: next });
    dying.abort();
    await next.release();
    await Promise.allSettled(others);
    client.close();
  });

  test('a scheduler that lost its lease can neither subscribe nor accept offers', async () => {
    const options = { ttlMs: 2_000, value: '' };
    const framework = { user: 'nobody', name: 'leased' };
    const subscribe = async (lease: string) => {
      const scheduler = new SchedulerClient({ masters: cluster.master.address, framework, lease: () => lease });
      const events = scheduler.events();
      await events.next();
      return { scheduler, events };
    };
    const first = await open('fenced').lease('leader', { ...options, holder: 'a' });
    const { events, scheduler } = await subscribe(first.id);
    await scheduler.accept([{ value: 'no offer' }], []);
    await first.release();
    const second = await open('fenced').lease('leader', { ...options, holder: 'b' });
    const refusal = { code: 'REFUSED', message: expect.stringContaining('is no longer held by this scheduler') };
    await expect(scheduler.accept([{ value: 'no offer' }], [])).rejects.toMatchObject(refusal);
    // Calls that terminate something are still accepted.
    await scheduler.teardown();
    await events.return();
    await expect(subscribe(first.id)).rejects.toMatchObject(refusal);
    const other = await subscribe(second.id);
    await other.scheduler.teardown();
    await other.events.return();
    await second.release();
  });
});

test('a store watch sends a snapshot of its prefix and then the changes', async () => {
  const store = open('watched');
  await store.write([put('a/1', 'x'), put('b/1', 'y')]);
  const seen: StoreEvent[] = [];
  const stop = new AbortController();
  const watching = (async () => {
    for await (const event of store.watch('a/', stop.signal)) seen.push(event);
  })();
  await until('the picture is whole', () => seen.some(({ type }) => type === 'SNAPSHOT_END'));
  await store.write([put('a/2', 'z'), put('b/2', 'y'), { key: 'a/1', value: undefined }]);
  await until('a CHANGED event arrives', () => seen.some(({ type }) => type === 'CHANGED'));
  stop.abort();
  await watching;
  const told = seen.flatMap((event) =>
    'entries' in event ? event.entries.map(({ key, value }) => [event.type, key, text(value)]) : [[event.type]],
  );
  expect(told).toEqual([
    ['ENTRIES', 'a/1', 'x'],
    ['SNAPSHOT_END'],
    ['CHANGED', 'a/2', 'z'],
    ['CHANGED', 'a/1', undefined],
  ]);
});

test('the store accepts raw JSON calls', async () => {
  const client = new OperatorClient({ masters: cluster.master.address, format: 'json' });
  const written = await client.callExtension({
    type: 'STORE_WRITE',
    store_write: { namespace: 'json', changes: [{ key: 'k', value: Buffer.from('v') }] },
  });
  const read = await client.callExtension({ type: 'STORE_READ', store_read: { namespace: 'json' } });
  expect(read.store_entries?.entries).toEqual([
    { key: 'k', value: new Uint8Array(Buffer.from('v')), revision: written.store_written?.revision },
  ]);
  client.close();
});

// test/cluster/store-flood.test.ts also registers agents during the flood.
test('a client that writes too fast gets 429 with Retry-After', async () => {
  // With a running clock, a busy machine cannot write faster than the limit.
  process.kill(cluster.master.pid, 'SIGUSR2');
  const flood = new StoreFlood(cluster.master.address);
  await flood.until('a write is rejected', () => flood.responses.has('429 1'));
  expect([...flood.responses].sort()).toEqual(['200 null', '429 1']);
});
