// Tests the leader's store service over a simulated log: compare-and-set, write rate limits and namespace ownership.
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { seededRandom } from '../../../src/base/random.js';
import { isRejection, type Rejection } from '../../../src/base/rejection.js';
import type { StoreService } from '../../../src/daemon/master/store/store-service.js';
import { WriteRateLimiter } from '../../../src/daemon/master/store/write-rate-limiter.js';
import { SimulatedCluster } from './support/simulated-masters.js';

let cluster: SimulatedCluster;
let desk: StoreService;
beforeEach(async () => {
  vi.useFakeTimers();
  cluster = new SimulatedCluster(seededRandom(1), 1);
  cluster.elect();
  desk = (await inTime(
    (async () => {
      for (;;) {
        const leader = cluster.masters.find(({ isLeading }) => isLeading);
        if (leader !== undefined) return leader.desk;
        await cluster.pause(10);
      }
    })(),
  )) as StoreService;
});
afterEach(() => {
  cluster.close();
  vi.useRealTimers();
});

/** Lets simulated time pass until `work` is done. */
async function inTime<T>(work: Promise<T>): Promise<T> {
  let isDone = false;
  const settled = work.finally(() => {
    isDone = true;
  });
  settled.catch(() => undefined);
  while (!isDone) await vi.advanceTimersByTimeAsync(50);
  return settled;
}

const put = (key: string, value = 'v') => ({ key, value: Buffer.from(value) });

test('two clients that each increment 1,000 times by compare-and-set reach 2,000', async () => {
  const read = async () => {
    const page = await desk.read({ namespace: 'n', keys: ['sum'] }, {});
    if (isRejection(page)) throw new Error(page.message);
    const [entry] = page.entries ?? [];
    return { sum: Number(Buffer.from(entry?.value ?? []).toString()), revision: entry?.revision ?? 0 };
  };
  const add = async () => {
    for (let done = 0; done < 1_000;) {
      const { revision, sum } = await read();
      const written = await desk.write(
        { namespace: 'n', changes: [{ ...put('sum', String(sum + 1)), if_revision: revision }] },
        {},
      );
      if (!isRejection(written)) done += 1;
    }
  };
  await inTime(Promise.all([add(), add()]));
  expect((await inTime(read())).sum).toBe(2_000);
});

test('a namespace is owned by its first authenticated writer until it is empty', async () => {
  const write = (principal: string | undefined, delete_ = false) => {
    const change = delete_ ? { key: 'k', delete: true } : put('k');
    return inTime(desk.write({ namespace: 'n', changes: [change] }, { principal }));
  };
  const others = { code: 'forbidden', message: 'The namespace n belongs to another principal' };
  // An anonymous write leaves the namespace unowned. The first authenticated writer becomes the owner.
  expect(await write(undefined)).toBe(1);
  expect(await write('ann')).toBe(2);
  expect(await write('bob')).toMatchObject(others);
  expect(await inTime(desk.read({ namespace: 'n' }, { principal: 'bob' }))).toMatchObject(others);
  const lease = { namespace: 'n', name: 'l', holder: 'b', ttl_ms: 2_000 };
  expect(await inTime(desk.takeLease(lease, { principal: 'bob' }))).toMatchObject(others);
  expect(await inTime(desk.read({ namespace: 'n' }, { principal: 'root', may_all: true }))).toMatchObject({
    revision: 2,
  });
  await write('ann', true);
  expect(await write('bob')).toBe(4);
});

test('an expired lease has no holder and is deleted after a delay', async () => {
  const lease = { namespace: 'n', name: 'l', holder: 'a', ttl_ms: 2_000, value: 'here' };
  await inTime(desk.takeLease(lease, {}));
  expect(await inTime(desk.holderOf(lease))).toMatchObject({ holder: 'a', value: 'here' });
  await vi.advanceTimersByTimeAsync(2_000);
  expect(await inTime(desk.holderOf(lease))).toBeUndefined();
  expect(await inTime(desk.read({ namespace: 'n' }, { principal: 'ann' }))).toMatchObject({ revision: 1 });
  await vi.advanceTimersByTimeAsync(61_000);
  // The lease was the last item, so the namespace was deleted with it.
  expect(await inTime(desk.write({ namespace: 'n', changes: [put('k')] }, { principal: 'ann' }))).toBe(2);
});

test('the grace period of a renewal delays other holders, and the old token is fenced afterwards', async () => {
  const lease = { namespace: 'n', name: 'l', holder: 'a', ttl_ms: 2_000 };
  const take = (more: object) => inTime(desk.takeLease({ ...lease, ...more }, {}));
  expect(await take({})).toMatchObject({ token: 1 });
  await take({ token: 1, grace_ms: 20_000 });
  await vi.advanceTimersByTimeAsync(18_000);
  expect(await take({ holder: 'b' })).toMatchObject({ code: 'conflict' });
  await vi.advanceTimersByTimeAsync(4_000);
  expect(await take({ holder: 'b' })).toMatchObject({ holder: 'b' });
  expect(await take({ token: 1, grace_ms: 20_000 })).toMatchObject({ code: 'conflict' });
});

test('a lease from an earlier term is deleted even if it is never accessed', async () => {
  await inTime(desk.takeLease({ namespace: 'n', name: 'l', holder: 'b', ttl_ms: 2_000 }, { principal: 'bob' }));
  cluster.elect();
  await vi.advanceTimersByTimeAsync(62_000);
  expect(await inTime(desk.write({ namespace: 'n', changes: [put('k')] }, { principal: 'ann' }))).toBe(2);
});

test('writes and bytes are rate-limited per namespace with a four-second burst', () => {
  const rates = new WriteRateLimiter();
  const small = { bytes: 10, changes: 1 };
  const admitted = (namespace: string, what: typeof small, nowMs: number) => {
    let count = 0;
    while (rates.admits(namespace, what, nowMs)) count += 1;
    return count;
  };
  expect(admitted('n', small, 0)).toBe(4_000);
  expect(admitted('n', small, 500)).toBe(500);
  // Each namespace has its own budget.
  expect(admitted('m', { bytes: 512 * 1024, changes: 1 }, 500)).toBe(31);
  expect(admitted('m', { bytes: 512 * 1024, changes: 1 }, 1_500)).toBe(8);
});

test('a namespace that writes 10 MiB/s is throttled without affecting other namespaces', async () => {
  const value = Buffer.alloc(256 * 1024, 'x');
  const before = cluster.log.length;
  const flood: Promise<number | Rejection>[] = [];
  const others: Promise<number | Rejection>[] = [];
  for (let ms = 0; ms < 10_000; ms += 25) {
    flood.push(desk.write({ namespace: 'flood', changes: [{ key: 'k', value }] }, {}));
    if (ms % 1_000 === 0) others.push(desk.write({ namespace: 'other', changes: [put('k')] }, {}));
    await vi.advanceTimersByTimeAsync(25);
  }
  const refusals = (await inTime(Promise.all(flood))).filter(isRejection);
  expect(new Set(refusals.map(({ code }) => code))).toEqual(new Set(['too-many']));
  expect((await inTime(Promise.all(others))).filter(isRejection)).toEqual([]);
  // A burst of 16 MiB, then 4 MiB per second.
  const loggedMib = cluster.log.slice(before).reduce((sum, { length }) => sum + length, 0) / 2 ** 20;
  expect(loggedMib).toBeGreaterThan(55);
  expect(loggedMib).toBeLessThanOrEqual(56);
});

test("a team's accounts together get its share of namespaces and leases, and leaves the rest to others", async () => {
  const teamsOf = (account: string) => ({
    teams: [{ name: 'team', policy: {}, share: 0.2 }],
    accounts: account === 'ann' ? ['ann'] : ['bob', 'ben'],
  });
  const write = (principal: string, namespace: string) =>
    inTime(desk.write({ namespace, changes: [put('k')] }, { principal }, teamsOf(principal)));
  const take = (principal: string, name: string) =>
    inTime(
      desk.takeLease({ namespace: principal, name, holder: 'h', ttl_ms: 60_000 }, { principal }, teamsOf(principal)),
    );
  for (const account of ['bob', 'ann']) {
    expect(
      [await write(account, account), await take(account, 'a'), await take(account, 'b')].filter(isRejection),
    ).toEqual([]);
    expect(await write(account, 'more')).toMatchObject({ message: expect.stringContaining('allows 1 namespace') });
    expect(await take(account, 'c')).toMatchObject({ message: expect.stringContaining('allows 2 leases') });
  }
  expect(await write('ben', 'ben')).toMatchObject({ message: expect.stringContaining('allows 1 namespace') });
  expect(await take('ben', 'a')).toMatchObject({ message: expect.stringContaining('allows 2 leases') });
});
