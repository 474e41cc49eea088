// In a mixed-version cluster, the leader does not propose an operation that some master cannot apply.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { systemClock } from '../../../src/base/system/clock.js';
import { openWorker } from '../../../src/base/system/worker.js';
import { MasterAccounts } from '../../../src/daemon/master/accounts/master-accounts.js';
import { readSnapshot } from '../../../src/daemon/master/registry/registry-snapshot.js';
import { storeLimits } from '../../../src/daemon/master/store/limits.js';
import { DEFAULT_LIMITS, DEFAULT_TIMING } from '../../../src/raft/core/options.js';
import { RaftMember } from '../../../src/raft/node/raft-member.js';
import type * as registry from '../../../src/wire/gen/mesoctl-registry.js';
import { SoloRegistry } from './solo-registry.js';

/** `openWorker` finds the compiled log worker next to this path. */
const registryModules = new URL('../../../dist/daemon/master/registry/open-raft.js', import.meta.url).href;

const directories: string[] = [];
const closing: { close(): Promise<void> }[] = [];

afterEach(async () => {
  await Promise.all(closing.splice(0).map((each) => each.close()));
  for (const directory of directories.splice(0)) rmSync(directory, { recursive: true, force: true });
});

function temporary(): string {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-registry-'));
  directories.push(directory);
  return directory;
}

/** Simulates an older master by announcing a lower feature level. */
function openOlderMember(name: string, joined: string, features: number): RaftMember {
  const member = new RaftMember({
    settings: {
      name,
      ip: '127.0.0.1',
      port: 0,
      advertisedHost: undefined,
      peers: undefined,
      join: joined,
      features,
      quietMs: 0,
      credential: undefined,
      timing: DEFAULT_TIMING,
      limits: DEFAULT_LIMITS,
      reads: 'quorum',
    },
    openLogWorker: (port) =>
      openWorker(registryModules, 'log-worker', {
        name: 'log',
        workerData: { port, workDir: temporary() },
        transferList: [port],
      }),
    observer: { onLeadership: () => undefined, onLog: () => undefined, onEnded: () => undefined },
  });
  closing.push(member);
  return member;
}

test('the leader rejects an operation that a member does not support and applies the rest', async () => {
  const leader = new SoloRegistry(temporary(), { id: 'm', ip: 16777343, port: 5050 });
  closing.push(leader);
  await leader.lead();
  const drain: registry.Operation = { drain_agent: { agent_id: { value: 'a' }, config: {} } };
  const admit = (id: string): registry.Operation => ({
    admit_agent: { agent_info: { hostname: 'h', id: { value: id } } },
  });
  expect(await leader.propose([admit('a'), drain])).toEqual([{ ok: true }, { ok: true }]);
  const older = openOlderMember('m2', await leader.address(), 1);
  const { raftAddress } = await older.opened();
  await leader.addMember('m2', raftAddress);
  // Only the unsupported operation fails; the others in the batch are applied.
  expect(await leader.propose([admit('b'), drain, admit('c')])).toEqual([
    { ok: true },
    { ok: false, message: expect.stringContaining('m2') as unknown },
    { ok: true },
  ]);
  expect(await leader.propose([admit('b')])).toEqual([{ ok: false, message: 'Agent b is already admitted' }]);
});

test('creating an account fails and names the master that still runs the first release', async () => {
  const leader = new SoloRegistry(temporary(), { id: 'm', ip: 16777343, port: 5050 });
  closing.push(leader);
  await leader.lead();
  const older = openOlderMember('m2', await leader.address(), 2);
  const { raftAddress } = await older.opened();
  await leader.addMember('m2', raftAddress);
  const accounts = new MasterAccounts({ records: leader.records, clock: systemClock, pin: () => '' });
  expect(await accounts.setUser({ name: 'ann', create: true, level: 'VIEW' }, 'root')).toEqual({
    code: 'conflict',
    message: 'master m2 runs a version that does not support this operation: upgrade it first',
  });
  expect(accounts.users()).toEqual([]);
});

test('store writes fail and snapshots keep their format while a master runs the first release', async () => {
  const leader = new SoloRegistry(temporary(), { id: 'm', ip: 16777343, port: 5050 });
  closing.push(leader);
  await leader.lead();
  const older = openOlderMember('m2', await leader.address(), 2);
  const { raftAddress } = await older.opened();
  await leader.addMember('m2', raftAddress);
  const about = { namespace: 'n', writer: {}, limits: storeLimits(2 ** 20) };
  const operations: readonly registry.Operation[] = [
    { write_store: { ...about, changes: [{ key: 'k', value: Buffer.from('v') }] } },
    { take_lease: { ...about, name: 'l', holder: 'h', ttl_ms: 2_000, instead_of: 0 } },
  ];
  const refusal = {
    ok: false,
    message: 'master m2 runs a version that does not support this operation: upgrade it first',
  };
  expect(await leader.propose(operations)).toEqual([refusal, refusal]);
  const file = join(temporary(), 'saved');
  await leader.saveSnapshot(file);
  expect(readSnapshot(file).info.format).toBe(3);
  await leader.removeMember('m2');
  expect(await leader.propose(operations)).toEqual([
    { ok: true, revision: 1 },
    { ok: true, revision: 2 },
  ]);
});

test('rejects an operation that is too large for a log entry and applies the rest of the batch', async () => {
  const leader = new SoloRegistry(temporary(), { id: 'm', ip: 16777343, port: 5050 });
  closing.push(leader);
  await leader.lead();
  const admit = (id: string, hostname = 'h'): registry.Operation => ({
    admit_agent: { agent_info: { hostname, id: { value: id } } },
  });
  const huge = admit('huge', 'h'.repeat(DEFAULT_LIMITS.maxEntryBytes));
  expect(await leader.propose([admit('a'), huge, admit('b')])).toEqual([
    { ok: true },
    { ok: false, message: 'the entry exceeds the size limit of the Raft log' },
    { ok: true },
  ]);
  expect(await leader.propose([admit('huge')])).toEqual([{ ok: true }]);
});

const STORE_WRITE: registry.Operation = {
  write_store: {
    namespace: 'n',
    writer: {},
    limits: storeLimits(2 ** 20),
    changes: [{ key: 'k', value: Buffer.from('v') }],
  },
};

test('a master that cannot read the store is not admitted once the store is in use', async () => {
  const leader = new SoloRegistry(temporary(), { id: 'm', ip: 16777343, port: 5050 });
  closing.push(leader);
  await leader.lead();
  await leader.propose([STORE_WRITE]);
  const { raftAddress } = await openOlderMember('m2', await leader.address(), 2).opened();
  await expect(leader.addMember('m2', raftAddress)).rejects.toThrow("cannot read this cluster's state");
});
