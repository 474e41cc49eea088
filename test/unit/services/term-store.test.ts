/** Steps that need several writes, receipts, and the space of the store. */
import { randomBytes } from 'node:crypto';
import { describe, expect, test, vi } from 'vitest';
import { systemClock } from '../../../src/base/system/clock.js';
import { TermStore, type TermStoreOptions } from '../../../src/services/shell/term-store.js';
import { IdempotencyReceipts } from '../../../src/services/store/receipts.js';
import { type RecordChange, RecordCodec } from '../../../src/services/store/record-codec.js';
import { StoreUsageTracker } from '../../../src/services/store/store-space.js';
import type { KeyChanges } from '../../../src/services/store/value-parts.js';
import { appSpec } from '../../sim/services/specs.js';
import { until } from '../http/fixture.js';
import { MemoryStore, newLease } from './memory-store.js';

function open(store: MemoryStore, onRead?: TermStoreOptions['onRead']) {
  const onFailure = (error: unknown) => expect.unreachable(String(error));
  const lease = newLease();
  return TermStore.open({ store, lease, clock: systemClock, signal: lease.lost, onRead, onFailure });
}

/** Resolves to false if the store stops answering first. */
async function finishes(store: MemoryStore, work: Promise<unknown>): Promise<boolean> {
  let isDone = false;
  void work.then(() => {
    isDone = true;
  });
  await until('the work ends or hangs', () => isDone || store.unanswered > 0);
  return isDone;
}

async function write(store: MemoryStore, changes: KeyChanges): Promise<boolean> {
  const { writer } = (await open(store)).termStore;
  writer.write(changes, () => undefined);
  return finishes(store, writer.whenDurable());
}

/** Groups as the core would store them, some of them so large that they are kept in parts. */
function groups(prefix: string, sizes: readonly number[]) {
  return sizes.map((size, at) => {
    const dependencies = [randomBytes(size).toString('base64')];
    const group = { id: `/${prefix}${at}`, dependencies, enforceRole: false, version: 'v' };
    return { type: 'persist', kind: 'put', record: { kind: 'group', group } } as const;
  });
}

/** Reads the store as an earlier release does, which knows nothing of staging. */
function decodeAsBefore(store: MemoryStore) {
  const work = new RecordCodec().decode([...store.entries.values()].filter(({ key }) => key !== 'turn'));
  for (;;) {
    const { done, value } = work.next();
    if (done === true) return value;
  }
}

describe('a takeover', () => {
  test('reads apps, instances and histories concurrently, and gets each key once', async () => {
    const store = new MemoryStore();
    const keys = ['app/a', 'instances/', 'instances/a/0', 'part/-4/usage', 'run/a/1', 'versions/', 'versions/é'];
    const value = Buffer.from('x');
    await store.write([...keys, 'part/-10/archived/0'].map((key) => ({ key, value })));
    const list = vi.spyOn(store, 'list');
    const opening = open(store);
    expect(list).toHaveBeenCalledTimes(4);
    expect((await opening).entries.map(({ key }) => key)).toEqual(keys);
  });

  test('parses an app when it arrives, and not again', async () => {
    const store = new MemoryStore();
    const small = { kind: 'app', app: { spec: appSpec('/small') } };
    const large = { kind: 'app', app: { spec: appSpec('/large', { cmd: randomBytes(300_000).toString('base64') }) } };
    const changes = [large, small].map((record) => ({ type: 'persist', kind: 'put', record }) as RecordChange);
    await write(store, new RecordCodec().encode(changes));
    const records = new RecordCodec();
    const { entries } = await open(store, (entry) => records.parseAhead(entry));
    // A second parse would fail.
    store.entries.get('app/small')?.value.fill(0);
    expect(records.decode(entries).next().value?.records).toEqual([large, small]);
  });
});

describe('a step that needs several writes', () => {
  const records = new RecordCodec();
  const old = groups('old', [300_000, ...Array<number>(500).fill(1)]);
  const before = records.encode(old);
  const step = records.encode([
    ...groups('new', [200_000, 300_000, 200_000, 1]),
    ...old.map(
      ({ record }) => ({ type: 'persist', kind: 'remove', name: { kind: 'group', id: record.group.id } }) as const,
    ),
  ]);
  const keysOf = (changes: KeyChanges) => [...changes].flatMap(([key, value]) => (value ? key : [])).sort();

  test.each([0, 1])('is atomic wherever it is interrupted, even if a successor stops after %i writes', async (more) => {
    const outcomes: string[] = [];
    for (let writes = 0, isDone = false; !isDone; writes++) {
      const store = new MemoryStore();
      await write(store, before);
      store.writesLeft = writes;
      isDone = await write(store, step);
      store.heal();
      store.writesLeft = more;
      await finishes(store, open(store));
      expect(decodeAsBefore(store).records.every(({ kind }) => kind === 'group')).toBe(true);
      store.heal();
      const { entries } = await open(store);
      const isApplied = store.entries.has('group/new0');
      const expected = isApplied ? step : before;
      expect(entries.map(({ key }) => key)).toEqual(keysOf(expected));
      expect(entries.every(({ key, value }) => expected.get(key) === value)).toBe(true);
      outcomes.push(isApplied ? 'all' : 'nothing');
    }
    expect(outcomes.join(' ')).toMatch(/^(nothing ){3,}all( all)+$/);
  });
});

describe('receipts', () => {
  const receipt = (key: string, body = '{}') => ({ key, fingerprint: 'f', status: 200, body });

  test('expire after ten minutes, and the oldest are evicted when the budget is exceeded', () => {
    const receipts = new IdempotencyReceipts([], 0);
    for (let at = 0; at < 100; at++) receipts.add(receipt(`k${at}`), 2_000, at);
    expect([receipts.find('k0'), receipts.find('k99')]).toEqual([undefined, receipt('k99')]);
    expect(receipts.expire(599_000).size).toBe(0);
    receipts.expire(600_098);
    expect([receipts.find('k98'), receipts.find('k99')]).toEqual([undefined, receipt('k99')]);
  });

  test.each([
    ['bytes', 2_000, 100],
    ['number', 2 ** 30, 10_001],
  ])('of one owner survive when another exhausts their %s, also after a takeover', (_, budgetBytes, count) => {
    const own = { ...receipt('own'), owner: 'a' };
    const stored = [...new IdempotencyReceipts([], 0).add(own, budgetBytes, 0)];
    const receipts = new IdempotencyReceipts(
      stored.flatMap(([key, value]) => (value ? { key, value } : [])),
      0,
    );
    for (let at = 0; at < count; at++) receipts.add({ ...receipt(`k${at}`), owner: 'b' }, budgetBytes, at);
    expect([receipts.find('own'), receipts.find('k0')]).toEqual([own, undefined]);
  });

  test('drop a large body instead of other receipts', () => {
    const receipts = new IdempotencyReceipts([], 0);
    receipts.add(receipt('small'), 2_000, 0);
    receipts.add(receipt('large', 'x'.repeat(1_900)), 2_000, 0);
    expect([receipts.find('small')?.body, receipts.find('large')]).toEqual([
      '{}',
      { key: 'large', fingerprint: 'f', status: 200 },
    ]);
  });

  test('are leftovers to an earlier release, which would fail on an unknown record', async () => {
    const store = new MemoryStore();
    await write(store, new IdempotencyReceipts([], 0).add(receipt('k'), 2_000, 0));
    expect(decodeAsBefore(store)).toMatchObject({ records: [], leftovers: { length: 1 } });
  });
});

test('changes that wait for the core count against the free bytes and keys', () => {
  const space = new StoreUsageTracker();
  space.capacity = { bytes: 1_000, keys: 10 };
  const release = space.reserve({ bytes: 500, keys: 5 });
  expect(space.reserve({ bytes: 500, keys: 0 })).toContain('needs about 500B, and 300B of 800B is free');
  expect(space.reserve({ bytes: 0, keys: 4 })).toContain('more than 8 records');
  if (typeof release === 'function') release();
  expect(space.reserve({ bytes: 800, keys: 8 })).toBeTypeOf('function');
});
