// Tests specific to the SQLite registry: rows, formats, corruption and entries from newer versions.
// test/contract/registry covers the semantics of operations for all implementations.

import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import Sqlite, { type Database } from 'better-sqlite3';
import { afterEach, describe, expect, test } from 'vitest';
import { isRejection } from '../../../src/base/rejection.js';
import { TEAM_RECORD_TABLE } from '../../../src/daemon/master/accounts/account-records.js';
import type { RegistryState } from '../../../src/daemon/master/core/protocol.js';
import {
  decodeRegistryState,
  decodeResults,
  encodeEntry,
  MAX_ENTRY_OPERATIONS,
  REGISTRY_FEATURE_LEVEL,
  requiredFeatureLevel,
  splitOperations,
} from '../../../src/daemon/master/registry/registry-codec.js';
import { registryFile } from '../../../src/daemon/master/registry/registry-location.js';
import { MAX_FRAMEWORK_TOMBSTONES } from '../../../src/daemon/master/registry/registry-machine.js';
import { RegistryStateMachine } from '../../../src/daemon/master/registry/registry-state-machine.js';
import { ReplicatedRecords } from '../../../src/daemon/master/registry/replicated-records.js';
import { MIGRATIONS } from '../../../src/daemon/master/registry/sqlite/registry-schema.js';
import { timestampRowCrc } from '../../../src/daemon/master/registry/sqlite/row-checksums.js';
import { AGENTS_PER_CHUNK } from '../../../src/daemon/master/registry/stored-agents.js';
import { DataKeys } from '../../../src/daemon/master/secrets/data-keys.js';
import { SecretReader } from '../../../src/daemon/master/secrets/secret-reader.js';
import { storeLimits } from '../../../src/daemon/master/store/limits.js';
import { computeSchemaCrc } from '../../../src/raft/sqlite/log-database.js';
import { LogStore } from '../../../src/raft/sqlite/log-store.js';
import { decodeProtobuf, encodeProtobuf } from '../../../src/wire/codec.js';
import * as registry from '../../../src/wire/gen/mesoctl-registry.js';
import { projectRoot } from '../../harness/process.mjs';
import { encodeRegistryState, wholeEntry } from '../../harness/registry-state.js';

const admit = (id: string): registry.Operation => ({
  admit_agent: { agent_info: { hostname: 'h', id: { value: id } } },
});

const putRecord = (id: string, value = 'v'): registry.Operation => ({
  change_records: { changes: [{ kind: 'user', id, value: Buffer.from(value) }] },
});

const LIMITS = storeLimits(2 ** 20);
const LEASE = { namespace: 'marathon', name: 'leader' };
const writeStore = (key: string): registry.Operation => ({
  write_store: {
    namespace: LEASE.namespace,
    changes: [{ key, value: Buffer.from('v') }],
    writer: {},
    limits: LIMITS,
  },
});

const directories: string[] = [];
const databases: Database[] = [];
const stores: LogStore[] = [];

afterEach(() => {
  for (const store of stores.splice(0)) store.close();
  for (const database of databases.splice(0)) database.close();
  for (const directory of directories.splice(0)) rmSync(directory, { recursive: true, force: true });
});

function temporary(): string {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-registry-'));
  directories.push(directory);
  return directory;
}

function createMachine(): { readonly machine: RegistryStateMachine; readonly database: Database } {
  const database = new Sqlite(':memory:');
  databases.push(database);
  for (const step of MIGRATIONS) step(database, 'registry');
  return { machine: new RegistryStateMachine({ database, file: 'registry', raiseFormat: () => undefined }), database };
}

let index = 0;
function apply(machine: RegistryStateMachine, ...operations: readonly registry.Operation[]) {
  index += 1;
  return decodeResults(machine.apply({ index, data: wholeEntry(operations) }));
}

function openStore(workDir: string): { readonly store: LogStore; readonly machine: RegistryStateMachine } {
  let machine: RegistryStateMachine | undefined;
  const store = LogStore.open({
    file: registryFile(workDir),
    migrations: MIGRATIONS,
    createStateMachine: (options) => {
      machine = new RegistryStateMachine(options);
      return machine;
    },
    newId: () => 'new-id',
    nowMs: () => 0,
  });
  stores.push(store);
  if (machine === undefined) throw new Error('no state machine was made');
  return { store, machine };
}

const unavailability = { start: { nanoseconds: 5 } };

/** Operations that create every kind of registry state. */
const FULL: readonly registry.Operation[] = [
  ...['a1', 'a2', 'a3'].map(admit),
  { mark_agent_unreachable: { agent_id: { value: 'a2' }, unreachable_time: { nanoseconds: 7 } } },
  { mark_agent_gone: { agent_id: { value: 'a3' }, gone_time: { nanoseconds: 8 } } },
  { admit_framework: { framework_info: { user: 'u', name: 'n', id: { value: 'f1' } } } },
  { disconnect_framework: { framework_id: { value: 'f1' }, disconnected_at: { nanoseconds: 9 } } },
  { remove_framework: { framework_id: { value: 'f2' }, removed_at: { nanoseconds: 10 } } },
  { drain_agent: { agent_id: { value: 'a1' }, config: { mark_gone: true } } },
  { update_schedule: { schedule: { windows: [{ machine_ids: [{ hostname: 'm' }], unavailability }] } } },
  { update_weights: { weight_infos: [{ role: 'r', weight: 0.1 }] } },
  { update_quota: { quota_configs: [{ role: 'r', limits: { cpus: { value: 1 } } }] } },
  putRecord('ann'),
  writeStore('web'),
  { take_lease: { ...LEASE, holder: 'h', ttl_ms: 5000, instead_of: 0, writer: {}, limits: LIMITS } },
];

describe('registry rows', () => {
  test('tombstones are limited in number, and the oldest are evicted first', () => {
    const { machine, database } = createMachine();
    const remove = (i: number): registry.Operation => ({
      remove_framework: { framework_id: { value: `f${i}` }, removed_at: { nanoseconds: 1 } },
    });
    apply(machine, ...Array.from({ length: 50 }, (_, i) => remove(i)));
    // Insert the remaining rows directly, which is faster than applying operations.
    const values = Array.from(
      { length: MAX_FRAMEWORK_TOMBSTONES - 50 },
      (_, i) => `('g${i}', 1, ${1000 + i}, ${timestampRowCrc(`g${i}`, 1n, BigInt(1000 + i))})`,
    );
    database.exec(`INSERT INTO tombstones VALUES ${values.join(',')}`);
    apply(machine, remove(0), remove(100));
    const { tombstones } = machine.readState();
    expect(tombstones.size).toBe(MAX_FRAMEWORK_TOMBSTONES);
    // f0 was removed again and is new; f1 was the oldest.
    expect([tombstones.has('f0'), tombstones.has('f1'), tombstones.has('f2')]).toEqual([true, false, true]);
  });

  test.each([
    ["UPDATE agents SET info = x'0a0168' WHERE id = 'a1'", /a1 in agents has a wrong checksum/],
    ["UPDATE weights SET weight = 7 WHERE role = 'r'", /the weight of r has a wrong checksum/],
    ["UPDATE agents SET id = 'a9' WHERE id = 'a1'", /a9 in agents has a wrong checksum/],
    ['UPDATE unreachable SET at = at + 64', /a2 in unreachable has a wrong checksum/],
    ['UPDATE gone SET sequence = 9', /a3 in gone has a wrong checksum/],
    ['UPDATE tombstones SET at = 3', /f2 in tombstones has a wrong checksum/],
    ['UPDATE frameworks SET disconnected_at = 3', /the disconnection time of f1 in frameworks has a wrong checksum/],
    ['UPDATE frameworks SET disconnected_at = NULL', /the disconnection time of f1 in frameworks has a wrong checksum/],
    ["UPDATE deactivated SET drain = x'08011200'", /a1 in deactivated has a wrong checksum/],
    ['UPDATE deactivated SET drain = NULL', /a1 in deactivated has a wrong checksum/],
    ["UPDATE machines SET info = x'0a00'", /in machines has a wrong checksum/],
    ["UPDATE schedule SET schedule = x''", /schedule has a wrong checksum/],
    ["UPDATE quotas SET role = 's'", /s in quotas has a wrong checksum/],
    ["UPDATE records SET value = x'00'", /the user ann in records has a wrong checksum/],
    ["UPDATE records SET kind = 'token'", /the token ann in records has a wrong checksum/],
    ["UPDATE store_entries SET value = x'00'", /the key marathon\/web of the store has a wrong checksum/],
    ["UPDATE store_entries SET key = 'w'", /the key marathon\/w of the store has a wrong checksum/],
    ['UPDATE store_entries SET revision = 7', /the key marathon\/web of the store has a wrong checksum/],
    ['UPDATE store_namespaces SET bytes = 0', /the namespace marathon of the store has a wrong checksum/],
    ["UPDATE store_namespaces SET owner = 'eve'", /the namespace marathon of the store has a wrong checksum/],
    ["UPDATE store_leases SET name = 'l'", /the lease marathon\/l has a wrong checksum/],
    ['UPDATE store_revision SET revision = 1', /the revision of the store has a wrong checksum/],
    ["UPDATE leader SET info = x'0a016d'", /the leader address has a wrong checksum/],
  ])('checksums detect the corruption: %s', (damage, message) => {
    const { machine, database } = createMachine();
    apply(machine, ...FULL, { set_master: { master_info: { id: 'm', ip: 1, port: 5050 } } });
    machine.check();
    database.exec(damage);
    expect(() => machine.check()).toThrow(message);
  });
});

test('a leader notice is emitted exactly for entries with set_master', () => {
  const { machine } = createMachine();
  const leads: registry.Operation = { set_master: { master_info: { id: 'm', ip: 1, port: 5050 } } };
  const news = [[leads], [admit('a1')], [admit('a2'), leads], []].map((operations) => {
    apply(machine, ...operations);
    return machine.takeNotice();
  });
  const notice = machine.encodeNotice();
  expect(notice).toBeDefined();
  expect(news).toEqual([notice, undefined, notice, undefined]);
});

describe('registry log entries', () => {
  const entryOf = (message: registry.Entry) => ({ index: 1, data: encodeProtobuf(registry.Entry, message) });

  test.each([
    ['a newer format', entryOf({ version: 99, stamped_at_ms: 1, operations: [] })],
    // Field 500, which this version does not know.
    ['an operation of a newer version', { index: 1, data: Buffer.from('080110021a05a21f020801', 'hex') }],
  ])('%s fails with WORK_DIR_NEWER instead of being skipped', (_what, entry) => {
    const { machine } = createMachine();
    expect(() => machine.apply(entry)).toThrow(expect.objectContaining({ code: 'WORK_DIR_NEWER' }) as unknown);
  });

  test('an undecodable entry fails with its log index', () => {
    const { machine } = createMachine();
    const apply = () => machine.apply({ index: 9, data: Buffer.from('ff', 'hex') });
    expect(apply).toThrow(/log entry 9/);
  });

  test('50,000 admissions are split into a few entries within the size limit', () => {
    const operations = Array.from({ length: 50_000 }, (_, i) => admit(`agent-${i}`));
    const lots = splitOperations(operations);
    expect(lots.length).toBeLessThanOrEqual(Math.ceil(50_000 / MAX_ENTRY_OPERATIONS) + 1);
    expect(lots.flatMap((lot) => lot.operations)).toEqual(operations);
    for (const lot of lots) expect(encodeEntry(lot, 1).length).toBeLessThan(4 * 1024 * 1024);
  });

  test('two large operations are put into separate entries', () => {
    const large = (id: string): registry.Operation => ({
      admit_agent: { agent_info: { hostname: 'h'.repeat(700_000), id: { value: id } } },
    });
    expect(splitOperations([large('a'), large('b'), admit('c')]).map((lot) => lot.operations.length)).toEqual([1, 2]);
  });

  test('an entry assembled from encoded operations equals one that is encoded whole', () => {
    const operations = [admit('a'), { prune: {} }, admit('b')];
    expect(splitOperations(operations).map((lot) => encodeEntry(lot, 1))).toEqual([wholeEntry(operations)]);
  });

  test('admit_agent and prune need no features beyond those that this build announces', () => {
    expect(requiredFeatureLevel([admit('a'), { prune: {} }])).toBeLessThanOrEqual(REGISTRY_FEATURE_LEVEL);
  });
});

test('the registry state survives an encode and decode round trip', () => {
  const { machine } = createMachine();
  apply(machine, ...FULL);
  const state = machine.readState();
  expect(state.weights).toEqual(new Map([['r', 0.1]]));
  expect(state.minimumCapabilities).toEqual(new Set(['AGENT_DRAINING', 'QUOTA_V2']));
  const decoded = decodeRegistryState(encodeRegistryState(state));
  if (isRejection(decoded)) throw new Error(decoded.message);
  expect({ ...decoded, agents: new Map(decoded.agents) }).toEqual(state);
});

test("the encoded state has the table's agents in order, including changes since the last read", () => {
  const { machine } = createMachine();
  const admitted = (at: number): registry.Operation => ({
    admit_agent: { agent_info: { id: { value: `a${at}` }, hostname: `knoten-ä${at}`, port: at } },
  });
  apply(machine, admitted(0), admitted(1), admitted(2));
  machine.check();
  apply(machine, ...Array.from({ length: 2 * AGENTS_PER_CHUNK }, (_, at) => admitted(at + 3)));
  apply(machine, { remove_agent: { agent_id: { value: 'a1' } } }, { remove_agent: { agent_id: { value: 'a7' } } });
  apply(machine, admitted(1), { update_agent: { agent_info: { id: { value: 'a0' }, hostname: 'other' } } });
  const decoded = decodeRegistryState(machine.encodeState());
  if (isRejection(decoded)) throw new Error(decoded.message);
  expect([...decoded.agents]).toEqual([...machine.readState().agents]);
  expect(decoded.agents.get('a0')).toBe(decoded.agents.get('a0'));
});

describe('registry directory formats', () => {
  /** Asserts the contents of test/fixtures/registry. */
  function expectContents(state: RegistryState): void {
    expect([...state.agents.keys()]).toEqual([0, 1, 2, 3].map((n) => `a1f0c1de-S${n}`));
    expect(state.agents.get('a1f0c1de-S2')?.hostname).toBe('node2');
    expect([...state.unreachable]).toEqual([['a1f0c1de-S4', { nanoseconds: 1_700_000_001_000_000_000n }]]);
    expect([...state.gone]).toEqual([['a1f0c1de-S5', { nanoseconds: 1_700_000_002_000_000_000n }]]);
    expect([...state.frameworks.keys()]).toEqual(['a1f0c1de-0000', 'a1f0c1de-0001']);
    expect(state.frameworks.get('a1f0c1de-0001')?.disconnectedAt).toEqual({ nanoseconds: 1_700_000_004_000_000_000n });
    expect([...state.tombstones.keys()]).toEqual(['a1f0c1de-0002']);
  }

  function expectOperators(state: RegistryState): void {
    const config = { max_grace_period: { nanoseconds: 5_000_000_000 }, mark_gone: true };
    expect([...state.deactivated]).toEqual([
      ['a1f0c1de-S1', { drain: { state: 'DRAINED', config } }],
      ['a1f0c1de-S4', {}],
    ]);
    const modes = Array.from(state.machines.values(), ({ id, mode }) => [id.hostname, mode]);
    expect(modes).toEqual([
      ['node2', 'DRAINING'],
      ['node3', 'DOWN'],
    ]);
    expect(state.schedule?.windows?.[0]?.unavailability.duration).toEqual({ nanoseconds: 3_600_000_000_000 });
    expect([...state.weights]).toEqual([
      ['web', 2],
      ['dev', 2.5],
    ]);
    expect(state.quotas.get('dev')?.limits?.cpus).toEqual({ value: 4 });
  }

  function copyOf(format: number): string {
    const workDir = temporary();
    cpSync(join(projectRoot, `test/fixtures/registry/format-${format}`), workDir, { recursive: true });
    return workDir;
  }

  const schemaOf = (directory: string) => {
    const database = new Sqlite(registryFile(directory), { readonly: true });
    const found = [database.pragma('user_version', { simple: true }), computeSchemaCrc(database, 'main')];
    database.close();
    return found;
  };

  test('format 3 opens with its full state', () => {
    const { store, machine } = openStore(copyOf(3));
    const { identity, stored } = store.load();
    expect(identity.bootstrapState).toEqual({ kind: 'member', clusterId: '5b0c7f3e-7f62-4b0f-9a51-0f6a3f0f7a11' });
    expect(stored.hardState.term).toBeGreaterThan(0);
    expect(stored.base.configuration.voters).toEqual([identity.memberId]);
    expectContents(machine.readState());
    expectOperators(machine.readState());
  });

  test('format 4 has records', () => {
    const { store, machine } = openStore(copyOf(4));
    expectContents(machine.readState());
    expectOperators(machine.readState());
    const records = new ReplicatedRecords(() => Promise.reject(new Error('nobody writes')));
    records.onShared(store.shared ?? new Uint8Array(0));
    expect(Array.from(records.all('user'), ([id, value]) => [id, Buffer.from(value).toString()])).toEqual([
      ['ann', 'may operate'],
      ['vic', 'may view'],
    ]);
    expect([...records.all('token').keys()]).toEqual(['a1b2c3d4e5']);
  });

  test('format 4 has the store and its leases', () => {
    const { machine } = openStore(copyOf(4));
    const [read, lease] = [{ namespace: 'chronos' }, { namespace: 'chronos', name: 'leader' }];
    const answer = machine.query(encodeProtobuf(registry.StoreQuestion, { read, lease }));
    expect(decodeProtobuf(registry.StoreAnswer, answer)).toMatchObject({
      owner: 'ann',
      entries: {
        entries: [
          { key: 'job/größe', value: new Uint8Array(0), revision: 1 },
          { key: 'job/report', value: new Uint8Array(Buffer.from('{"every":"1h"}')), revision: 1 },
        ],
        revision: 2,
      },
      lease: { holder: 'c1', value: 'node1:4400', ttl_ms: 5000, token: 2 },
    });
  });

  test.each([
    ['records', putRecord('ann')],
    ['documents of frameworks', writeStore('web')],
  ])('a new registry keeps the released schema until it has %s', (_what, first) => {
    const workDir = temporary();
    const { store, machine } = openStore(workDir);
    const removed = { change_records: { changes: [{ kind: 'user', id: 'ann' }] } };
    apply(machine, admit('a1'), removed);
    store.commit();
    expect(schemaOf(workDir)).toEqual(schemaOf(copyOf(3)));
    expect(Buffer.from(store.shared ?? [])).toEqual(Buffer.from(encodeProtobuf(registry.Records, { is_all: true })));
    apply(machine, first);
    store.commit();
    expect(schemaOf(workDir)).toEqual(schemaOf(copyOf(4)));
  });

  test.each([3, 4])('the first secret raises format %i to format 5', (format) => {
    const workDir = copyOf(format);
    const { store, machine } = openStore(workDir);
    apply(machine, { change_secrets: { changes: [{ kind: 'secret', id: 'db', value: Buffer.from('x') }] } });
    store.commit();
    expect(schemaOf(workDir)).toEqual(schemaOf(copyOf(5)));
  });

  test('format 5 has a secret that its data key decrypts', () => {
    const records = new ReplicatedRecords(() => Promise.reject(new Error('unexpected write')));
    records.onShared(openStore(copyOf(5)).store.shared ?? new Uint8Array(0));
    const reader = new SecretReader(records, new DataKeys(records, undefined));
    expect(reader.resolve({ name: 'shop/db' }, '*')).toEqual({
      name: 'shop/db',
      version: 1,
      value: Buffer.from('test'),
    });
  });

  const SHOP = { name: 'shop', policy: { host_user: '2001020000', networks: ['bridge'] } };
  const setShop = (expected: registry.StoredRecord[] = []): registry.Operation => ({
    change_teams: {
      records: { changes: [TEAM_RECORD_TABLE.record('shop', SHOP)], expected },
      quota: { quota_configs: [{ role: 'shop', limits: { cpus: { value: 2 } } }] },
    },
  });

  test.each([5, 4])(
    'the first team raises format %i to format 6, and is stored with its quota or not at all',
    (format) => {
      const workDir = copyOf(format);
      const { store, machine } = openStore(workDir);
      apply(machine, setShop([{ kind: 'user', id: 'ann', value: Buffer.from('outdated') }]));
      store.commit();
      expect(schemaOf(workDir)).toEqual(schemaOf(copyOf(format)));
      expect(machine.readState().quotas.has('shop')).toBe(false);
      apply(machine, setShop());
      store.commit();
      expect(schemaOf(workDir)).toEqual(schemaOf(copyOf(6)));
      expect(machine.readState().quotas.has('shop')).toBe(true);
    },
  );

  test('format 6 has a team', () => {
    const records = new ReplicatedRecords(() => Promise.reject(new Error('unexpected write')));
    records.onShared(openStore(copyOf(6)).store.shared ?? new Uint8Array(0));
    expect(TEAM_RECORD_TABLE.all(records)).toEqual([SHOP]);
  });

  test.each([1, 2])('the pre-release format %i is rejected', (format) => {
    const workDir = copyOf(3);
    const database = new Sqlite(registryFile(workDir));
    database.exec('DROP TABLE quotas');
    database.pragma(`user_version = ${format}`);
    database.close();
    expect(() => openStore(workDir)).toThrow(expect.objectContaining({ code: 'WORK_DIR_OLDER' }) as unknown);
  });

  test('a newer format is rejected and left unmodified', () => {
    const workDir = copyOf(MIGRATIONS.length);
    const database = new Sqlite(registryFile(workDir));
    database.pragma('user_version = 99');
    database.close();
    expect(() => openStore(workDir)).toThrow(expect.objectContaining({ code: 'WORK_DIR_NEWER' }) as unknown);
    const again = new Sqlite(registryFile(workDir), { readonly: true });
    expect(again.pragma('user_version', { simple: true })).toBe(99);
    again.close();
  });
});

test('decoding an invalid registry state returns a rejection', () => {
  expect(isRejection(decodeRegistryState(Buffer.from('ff', 'hex')))).toBe(true);
});
