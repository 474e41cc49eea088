// For random sequences of all operations, the in-memory and SQLite registries return the same results and hold the same
// state, and the registry invariants hold.

import Sqlite from 'better-sqlite3';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isRejection } from '../../../src/base/rejection.js';
import type { RegistryState } from '../../../src/daemon/master/core/protocol.js';
import { decodeRegistryState, decodeResults } from '../../../src/daemon/master/registry/registry-codec.js';
import { applyOperation } from '../../../src/daemon/master/registry/registry-machine.js';
import { RegistryStateMachine } from '../../../src/daemon/master/registry/registry-state-machine.js';
import { ReplicatedRecords } from '../../../src/daemon/master/registry/replicated-records.js';
import { MIGRATIONS } from '../../../src/daemon/master/registry/sqlite/registry-schema.js';
import { decodeProtobuf, encodeProtobuf } from '../../../src/wire/codec.js';
import type * as registry from '../../../src/wire/gen/mesoctl-registry.js';
import { StoreAnswer, StoreQuestion } from '../../../src/wire/gen/mesoctl-registry.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { machineKey } from '../../../src/wire/machine-key.js';
import { MemoryRegistryStore, type MemoryStore } from '../../harness/memory-registry.js';
import { encodeRegistryState, wholeEntry } from '../../harness/registry-state.js';

// Small value domains make operations collide.
const id = fc.constantFrom('a', 'b', 'c').map((value) => ({ value }));
const ids = fc.array(id, { maxLength: 3 });
const time = fc
  .oneof(fc.bigInt(-5n, 5n), fc.constantFrom(1_790_000_000_123_456_789n, 2n ** 63n - 1n))
  .map((nanoseconds) => ({ nanoseconds }));
const agentInfo = fc.record({ id, hostname: fc.constantFrom('h', 'i') });
const frameworkInfo = fc.record({ id, user: fc.constant('u'), name: fc.string() });
const machineId: fc.Arbitrary<mesos.MachineID> = fc.constantFrom(
  { hostname: 'm', ip: '192.0.2.1' },
  { hostname: 'M', ip: '192.0.2.1' },
  { hostname: 'm' },
  { ip: '192.0.2.2' },
  {},
);
const machineIds = fc.array(machineId, { maxLength: 3 });
const duration = fc.constantFrom(undefined, { nanoseconds: 9 }, { nanoseconds: -9 });
const schedule = fc.record({
  windows: fc.array(fc.record({ machine_ids: machineIds, unavailability: fc.record({ start: time, duration }) }), {
    maxLength: 2,
  }),
});
const scalars = fc.dictionary(
  fc.constantFrom('cpus', 'mem', '7'),
  fc.constantFrom(0, 1.5, -1, Number.POSITIVE_INFINITY).map((value) => ({ value })),
  { maxKeys: 2, noNullPrototype: true },
);
const role = fc.constantFrom('r', 's/t', '');

const record = fc.record(
  {
    kind: fc.constantFrom('user', 'token'),
    // The last two IDs sort differently by UTF-8 bytes, which is the required order, than by UTF-16.
    id: fc.constantFrom('a', 'ab', '\uffee', '\u{1f600}'),
    value: fc.uint8Array({ maxLength: 2 }),
  },
  { requiredKeys: ['kind', 'id'], noNullPrototype: true },
);

// Small value domains, and limits that are low enough to be reached.
const writer = fc.constantFrom({ principal: 'ann' }, { principal: 'vic' }, {}, { principal: 'root', may_all: true });
const limits = fc
  .constantFrom(undefined, { bytes: 8, namespaces: 1, leases: 1 })
  .map((of_owner) => ({ namespace_bytes: 12, total_bytes: 16, namespace_keys: 3, namespaces: 2, leases: 2, of_owner }));
const namespace = fc.constantFrom('n', 'm', 'o');
const revision = fc.integer({ min: 0, max: 12 });
const change = fc
  .record({
    key: fc.constantFrom('a', 'ab', '\uffee', '\u{1f600}'),
    value: fc.option(fc.uint8Array({ maxLength: 6 }), { nil: undefined }),
    if_revision: fc.option(revision, { nil: undefined, freq: 1 }),
  })
  .map(({ key, value, if_revision }) => ({ key, value, if_revision, delete: value === undefined || undefined }));
const leaseKey = fc.record({ namespace, name: fc.constantFrom('l', 'k'), token: revision });

const ARBITRARIES: { readonly [Kind in keyof Required<registry.Operation>]: fc.Arbitrary<registry.Operation[Kind]> } = {
  set_master: fc.record({ master_info: fc.constant({ id: 'm', ip: 1, port: 5050 }) }),
  admit_agent: fc.record({ agent_info: agentInfo }),
  update_agent: fc.record({ agent_info: agentInfo }),
  mark_agent_unreachable: fc.record({ agent_id: id, unreachable_time: time }),
  mark_agent_reachable: fc.record({ agent_info: agentInfo }),
  mark_agent_gone: fc.record({ agent_id: id, gone_time: time }),
  remove_agent: fc.record({ agent_id: id }),
  prune: fc.record({ unreachable: ids, gone: ids }),
  admit_framework: fc.record({ framework_info: frameworkInfo }),
  update_framework: fc.record({ framework_info: frameworkInfo }),
  disconnect_framework: fc.record({ framework_id: id, disconnected_at: time }),
  remove_framework: fc.record({ framework_id: id, removed_at: time }),
  drain_agent: fc.record({
    agent_id: id,
    config: fc.record({ max_grace_period: duration, mark_gone: fc.boolean() }),
  }),
  mark_agent_drained: fc.record({ agent_id: id }),
  deactivate_agent: fc.record({ agent_id: id }),
  reactivate_agent: fc.record({ agent_id: id }),
  update_schedule: fc.record({ schedule }),
  start_maintenance: fc.record({ machine_ids: machineIds }),
  stop_maintenance: fc.record({ machine_ids: machineIds }),
  update_weights: fc.record({
    weight_infos: fc.array(fc.record({ role, weight: fc.constantFrom(0, 0.5, 2) }), { maxLength: 2 }),
  }),
  update_quota: fc.record({
    quota_configs: fc.array(fc.record({ role, guarantees: scalars, limits: scalars }), { maxLength: 2 }),
  }),
  change_records: fc.record({
    changes: fc.array(record, { maxLength: 4 }),
    expected: fc.array(record, { maxLength: 1 }),
  }),
  write_store: fc.record({
    namespace,
    changes: fc.uniqueArray(change, { minLength: 1, maxLength: 3, selector: ({ key }) => key }),
    lease: fc.option(leaseKey, { nil: undefined, freq: 1 }),
    writer,
    limits,
  }),
  take_lease: fc
    .record({ key: leaseKey, holder: fc.constantFrom('h', 'i'), writer, limits })
    .map(({ key: { token, ...key }, ...taken }) => ({ ...key, ...taken, ttl_ms: 2_000, instead_of: token })),
  end_lease: fc.record({ lease: leaseKey, writer }),
};

const operation: fc.Arbitrary<registry.Operation> = fc.oneof(
  ...Object.entries(ARBITRARIES).map(([kind, body]) =>
    body.map((message): registry.Operation => ({ [kind]: message })),
  ),
);

function createMachine(): { readonly machine: RegistryStateMachine; close(): void } {
  const database = new Sqlite(':memory:');
  for (const step of MIGRATIONS) step(database, 'registry');
  const options = { database, file: 'registry', raiseFormat: () => undefined };
  return { machine: new RegistryStateMachine(options), close: () => database.close() };
}

function checkState(state: RegistryState): void {
  for (const agentId of state.agents.keys()) {
    expect(state.unreachable.has(agentId)).toBe(false);
    expect(state.gone.has(agentId)).toBe(false);
  }
  for (const agentId of state.unreachable.keys()) expect(state.gone.has(agentId)).toBe(false);
  for (const agentId of state.deactivated.keys())
    expect(state.agents.has(agentId) || state.unreachable.has(agentId)).toBe(true);
  for (const frameworkId of state.frameworks.keys()) expect(state.tombstones.has(frameworkId)).toBe(false);
  const scheduled = (state.schedule?.windows ?? []).flatMap(({ machine_ids: of = [] }) => of.map(machineKey));
  expect([...state.machines.keys()].sort()).toEqual(scheduled.sort());
}

/** Compares the stores page by page, independent of write order. The in-memory store recomputes namespace totals. */
function checkStore(expected: MemoryStore, machine: RegistryStateMachine): void {
  const ask = (question: registry.StoreQuestion): registry.StoreAnswer => {
    const answer = decodeProtobuf(StoreAnswer, machine.query(encodeProtobuf(StoreQuestion, question)));
    if (isRejection(answer)) throw new Error(answer.message);
    return answer;
  };
  machine.check();
  for (const name of ['n', 'm', 'o']) {
    const found: unknown[] = [];
    let after: string | undefined;
    for (let more = true; more;) {
      const { entries, owner } = ask({ read: { namespace: name, after, limit: 1 } });
      expect(owner).toBe(expected.owners.get(name));
      found.push(...(entries?.entries ?? []));
      expect(Number(entries?.revision)).toBe(expected.revision());
      after = entries?.entries?.at(-1)?.key;
      more = entries?.more ?? false;
    }
    const wanted = [...expected.entries].filter(([id]) => id.startsWith(`${name}/`)).map(([, entry]) => entry);
    expect(found).toEqual(wanted.sort((a, b) => Buffer.compare(Buffer.from(a.key), Buffer.from(b.key))));
  }
  const leases = ask({ all_leases: true }).leases ?? [];
  expect(leases.map(({ lease }) => `${lease.namespace}/${lease.name}/${lease.token}`)).toEqual(
    Array.from(expected.leases, ([id, { token }]) => `${id}/${token}`).sort(),
  );
}

test('the in-memory and SQLite registries agree on every result and on the state', async () => {
  await fc.assert(
    fc.property(fc.array(operation, { minLength: 1, maxLength: 60 }), (operations) => {
      const store = new MemoryRegistryStore();
      const { machine, close } = createMachine();
      const followed = new ReplicatedRecords(() => Promise.reject(new Error('it only listens')));
      try {
        for (const [i, each] of operations.entries()) {
          const expected = applyOperation(store, each);
          expect(decodeResults(machine.apply({ index: i + 1, data: wholeEntry([each]) }))).toEqual([expected]);
          const shared = machine.takeShared();
          if (shared !== undefined) followed.onShared(shared);
        }
        expect(Buffer.from(machine.encodeShared()).equals(store.records.encodeAll())).toBe(true);
        const late = new ReplicatedRecords(() => Promise.reject(new Error('it only listens')));
        late.onShared(machine.encodeShared());
        for (const kind of ['user', 'token'] as const)
          expect(new Map([...followed.all(kind)].sort())).toEqual(new Map([...late.all(kind)].sort()));
        checkStore(store.store, machine);
        const bytes = machine.encodeState();
        expect(Buffer.from(bytes).equals(encodeRegistryState(store.state()))).toBe(true);
        checkState(store.state());
        const decoded = decodeRegistryState(bytes);
        if (isRejection(decoded)) throw new Error(decoded.message);
        expect({ ...decoded, agents: new Map(decoded.agents) }).toEqual(machine.readState());
      } finally {
        close();
      }
    }),
    { numRuns: 300 },
  );
});
