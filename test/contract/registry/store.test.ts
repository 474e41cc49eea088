// Tests the framework store on real masters. Snapshots carry it to a new cluster or to a master that was down.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { readSnapshot } from '../../../src/daemon/master/registry/registry-snapshot.js';
import { storeLimits } from '../../../src/daemon/master/store/limits.js';
import type * as registry from '../../../src/wire/gen/mesoctl-registry.js';
import { SERVICES_NAMESPACE } from '../../../src/wire/validation/store-call.js';
import { SoloRegistry } from './solo-registry.js';

const MASTER = { id: 'm', ip: 16777343, port: 5050 };
const directories: string[] = [];
const closing: SoloRegistry[] = [];

afterEach(async () => {
  await Promise.all(closing.splice(0).map((each) => each.close()));
  for (const directory of directories.splice(0)) rmSync(directory, { recursive: true, force: true });
});

function temporary(): string {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-store-'));
  directories.push(directory);
  return directory;
}

function open(workDir: string): SoloRegistry {
  const registry = new SoloRegistry(workDir, MASTER);
  closing.push(registry);
  return registry;
}

const about = { namespace: 'n', writer: { principal: 'ann' }, limits: storeLimits(2 ** 20) };
const write = (key: string): registry.Operation => ({
  write_store: { ...about, changes: [{ key, value: Buffer.from(key) }] },
});

test.each([
  ['driver', false],
  ['run-limits', false],
  ['authority', true],
])('a snapshot with a record of kind %s is from a secured cluster: %s', async (kind, isSecured) => {
  const registry = open(temporary());
  await registry.lead();
  await registry.propose([{ change_records: { changes: [{ kind, id: 'a', value: Buffer.from('a') }] } }]);
  const file = join(temporary(), 'saved');
  await registry.saveSnapshot(file);
  expect(readSnapshot(file).isSecured).toBe(isSecured);
});

test('a restored snapshot has the same keys and continues the revision sequence', async () => {
  const first = open(temporary());
  await first.lead();
  await first.propose([write('a'), write('b'), { write_store: { ...about, changes: [{ key: 'b', delete: true }] } }]);
  const file = join(temporary(), 'saved');
  await first.saveSnapshot(file);
  const snapshot = readSnapshot(file);
  // The cluster is unsecured, although its snapshot has data that only this version reads.
  expect(snapshot.isSecured).toBe(false);
  const workDir = temporary();
  snapshot.restore({ workDir, name: 'm1', raftAddress: '127.0.0.1:1' });
  const second = open(workDir);
  await second.lead();
  expect(await second.queryStore({ read: { namespace: 'n' } })).toMatchObject({
    owner: 'ann',
    entries: { entries: [{ key: 'a', value: new Uint8Array(Buffer.from('a')), revision: 1 }], revision: 3 },
  });
  expect(await second.propose([write('c')])).toEqual([{ ok: true, revision: 4 }]);
});

test('a snapshot reports whether its cluster has run services', async () => {
  const registry = open(temporary());
  await registry.lead();
  const hasServicesAfter = async (namespace: string) => {
    await registry.propose([{ write_store: { ...about, namespace, changes: [{ key: 'k', value: Buffer.of(1) }] } }]);
    const file = join(temporary(), 'saved');
    await registry.saveSnapshot(file);
    return readSnapshot(file).hasServices;
  };
  expect([await hasServicesAfter('other'), await hasServicesAfter(SERVICES_NAMESPACE)]).toEqual([false, true]);
  // Existing snapshots use this namespace name.
  expect(SERVICES_NAMESPACE).toBe('services');
});
