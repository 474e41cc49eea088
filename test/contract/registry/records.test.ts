// Tests records on real masters. Every master has them in memory, whether leader or follower, restarted or restored.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { isRejection } from '../../../src/base/rejection.js';
import { systemClock } from '../../../src/base/system/clock.js';
import { MasterAccounts } from '../../../src/daemon/master/accounts/master-accounts.js';
import type { RecordKey, RecordStore, RecordValue } from '../../../src/daemon/master/registry/record-store.js';
import { readSnapshot } from '../../../src/daemon/master/registry/registry-snapshot.js';
import { until } from '../../harness/process.mjs';
import { SoloRegistry } from './solo-registry.js';

const MASTER = { id: 'm', ip: 16777343, port: 5050 };
const directories: string[] = [];
const closing: SoloRegistry[] = [];

afterEach(async () => {
  await Promise.all(closing.splice(0).map((each) => each.close()));
  for (const directory of directories.splice(0)) rmSync(directory, { recursive: true, force: true });
});

function temporary(): string {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-records-'));
  directories.push(directory);
  return directory;
}

function open(...options: ConstructorParameters<typeof SoloRegistry>): SoloRegistry {
  const registry = new SoloRegistry(...options);
  closing.push(registry);
  return registry;
}

const user = (id: string, value?: string): RecordValue => ({
  kind: 'user',
  id,
  value: value === undefined ? undefined : Buffer.from(value),
});

function usersOf(book: RecordStore): Record<string, string> {
  return Object.fromEntries(Array.from(book.all('user'), ([id, value]) => [id, Buffer.from(value).toString()]));
}

test('a record change is atomic, visible once acknowledged, and survives a restart', async () => {
  const workDir = temporary();
  const first = open(workDir, MASTER);
  await first.lead();
  const { records } = first;
  const heard: (readonly RecordKey[])[] = [];
  records.onChange((changed) => heard.push(changed));
  expect(await records.change([user('ann', '1'), user('vic', '1')], [user('ann')])).toEqual({ ok: true });
  expect(usersOf(records)).toEqual({ ann: '1', vic: '1' });
  expect(await records.change([user('vic'), user('new', '1')], [user('ann', '2')])).toEqual({
    ok: false,
    message: 'The user ann was modified concurrently',
  });
  expect(await records.change([user('vic'), user('ann', '1')], [user('ann', '1')])).toEqual({ ok: true });
  expect(usersOf(records)).toEqual({ ann: '1' });
  // Rewriting the same value is not reported as a change.
  expect(heard).toEqual([
    [
      { kind: 'user', id: 'ann' },
      { kind: 'user', id: 'vic' },
    ],
    [{ kind: 'user', id: 'vic', previous: new TextEncoder().encode('1') }],
  ]);
  await first.close();
  const again = open(workDir, MASTER);
  await again.opened;
  expect(usersOf(again.records)).toEqual({ ann: '1' });
});

test('only the first of several conflicting concurrent changes succeeds', async () => {
  const registry = open(temporary(), MASTER);
  await registry.lead();
  const results = await Promise.all(
    ['a', 'b', 'c'].map((value) => registry.records.change([user('ann', value)], [user('ann')])),
  );
  expect(results.map(({ ok }) => ok)).toEqual([true, false, false]);
  expect(usersOf(registry.records)).toEqual({ ann: 'a' });
});

test('a follower replicates records but cannot change them', async () => {
  const leader = open(temporary(), MASTER);
  await leader.lead();
  await leader.records.change([user('ann', '1')]);
  const follower = open(temporary(), MASTER, { name: 'm2', join: await leader.address() });
  const { raftAddress } = await follower.opened;
  await leader.addMember('m2', raftAddress);
  await until('the member has caught up', () => usersOf(follower.records).ann === '1');
  await leader.records.change([user('vic', '1'), user('ann')]);
  await until('the member has received the change', () => usersOf(follower.records).vic === '1');
  expect(usersOf(follower.records)).toEqual({ vic: '1' });
  await expect(follower.records.change([user('ann', '1')])).rejects.toMatchObject({ code: 'NOT_LEADER' });
});

test('a snapshot reports whether it lists images, which a restore loses', async () => {
  const registry = open(temporary(), MASTER);
  await registry.lead();
  for (const kind of ['user', 'image'] as const) {
    await registry.records.change([{ kind, id: 'a', value: Buffer.from('1') }]);
    const file = join(temporary(), 'saved');
    await registry.saveSnapshot(file);
    expect(readSnapshot(file).hasImages).toBe(kind === 'image');
  }
});

test('users and tokens work after a snapshot is restored on another machine', async () => {
  const registry = open(temporary(), MASTER);
  await registry.lead();
  const accountsOf = ({ records }: SoloRegistry) => new MasterAccounts({ records, clock: systemClock, pin: () => '' });
  const accounts = accountsOf(registry);
  await accounts.setUser({ name: 'ann', create: true, level: 'OPERATE' }, 'root');
  const created = await accounts.createToken({ user: 'ann' }, 'root');
  if (isRejection(created)) throw new Error(created.message);
  const file = join(temporary(), 'saved');
  await registry.saveSnapshot(file);
  const workDir = temporary();
  readSnapshot(file).restore({ workDir, name: 'm1', raftAddress: '127.0.0.1:1' });
  const restored = open(workDir, MASTER);
  await restored.opened;
  expect(accountsOf(restored).checkToken(created.secret, Date.now())).toMatchObject({
    principal: 'ann',
    level: 'operate',
  });
});
