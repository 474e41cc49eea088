/**
 * An in-memory, unreplicated registry for tests and simulations. It follows the rules of the durable registry, but its
 * data lasts only as long as the `MemoryRegistryStore`.
 */

import type { AgentDeactivation, RegistryResult, RegistryState } from '../../src/daemon/master/core/protocol.js';
import { withMinimumCapabilities } from '../../src/daemon/master/registry/minimum-capabilities.js';
import type { RecordTable } from '../../src/daemon/master/registry/record-operations.js';
import type { Registry } from '../../src/daemon/master/registry/registry.js';
import { applyOperation } from '../../src/daemon/master/registry/registry-machine.js';
import type {
  RegistryTableName,
  RegistryTables,
  TimestampTableName,
} from '../../src/daemon/master/registry/registry-tables.js';
import type { NamespaceUsage, StoreTables } from '../../src/daemon/master/registry/store-operations.js';
import { storeEntryBytes } from '../../src/daemon/master/registry/store-operations.js';
import { encodeProtobuf } from '../../src/wire/codec.js';
import type * as maintenance from '../../src/wire/gen/maintenance.js';
import * as registry from '../../src/wire/gen/mesoctl-registry.js';
import type * as store from '../../src/wire/gen/mesoctl-store.js';
import type * as mesos from '../../src/wire/gen/mesos.js';
import type * as quota from '../../src/wire/gen/quota.js';

interface StoredFramework {
  readonly info: mesos.FrameworkInfo;
  readonly disconnectedAt?: mesos.TimeInfo | undefined;
}

class MemoryRecords implements RecordTable {
  readonly #records = new Map<string, registry.StoredRecord>();

  get(kind: string, id: string): Uint8Array | undefined {
    return this.#records.get(`${kind}/${id}`)?.value;
  }

  put(kind: string, id: string, value: Uint8Array | undefined): void {
    if (value === undefined) this.#records.delete(`${kind}/${id}`);
    else this.#records.set(`${kind}/${id}`, { kind, id, value });
  }

  /** Encodes all records in byte order, as SQLite returns them. */
  encodeAll(): Uint8Array {
    const records = [...this.#records.values()].sort(
      (a, b) =>
        Buffer.compare(Buffer.from(a.kind), Buffer.from(b.kind)) ||
        Buffer.compare(Buffer.from(a.id), Buffer.from(b.id)),
    );
    return encodeProtobuf(registry.Records, { is_all: true, records });
  }
}

/**
 * In-memory tables of the framework store. Totals are recomputed on each call, as a reference for implementations that
 * cache them.
 */
export class MemoryStore implements StoreTables {
  readonly owners = new Map<string, string>();
  /** Entries by `namespace/key`. */
  readonly entries = new Map<string, { readonly key: string; readonly value: Uint8Array; readonly revision: number }>();
  readonly leases = new Map<string, store.Lease>();
  #revision = 0;

  revision(): number {
    return this.#revision;
  }

  putRevision(revision: number): void {
    this.#revision = revision;
  }

  namespace(name: string): NamespaceUsage | undefined {
    const owner = this.owners.get(name);
    if (owner === undefined) return undefined;
    const entries = [...this.entries].filter(([id]) => id.startsWith(`${name}/`)).map(([, entry]) => entry);
    const bytes = entries.reduce((sum, { key, value }) => sum + storeEntryBytes(key, value), 0);
    const leases = [...this.leases.keys()].filter((id) => id.startsWith(`${name}/`)).length;
    return { owner, keys: entries.length, bytes, leases };
  }

  putNamespace(name: string, namespace: NamespaceUsage | undefined): void {
    if (namespace === undefined) this.owners.delete(name);
    else this.owners.set(name, namespace.owner);
  }

  totals(owners?: readonly string[]): ReturnType<StoreTables['totals']> {
    const all = [...this.owners.keys()].flatMap((name) => this.namespace(name) ?? []);
    const owned = all.filter((one) => owners?.includes(one.owner) ?? true);
    const total = (key: 'bytes' | 'leases') => owned.reduce((sum, one) => sum + one[key], 0);
    return { namespaces: owned.length, bytes: total('bytes'), leases: total('leases') };
  }

  find(namespace: string, key: string): ReturnType<StoreTables['find']> {
    const entry = this.entries.get(`${namespace}/${key}`);
    return entry && { revision: entry.revision, bytes: storeEntryBytes(key, entry.value) };
  }

  put(namespace: string, key: string, value: Uint8Array | undefined, revision: number): void {
    if (value === undefined) this.entries.delete(`${namespace}/${key}`);
    else this.entries.set(`${namespace}/${key}`, { key, value, revision });
  }

  lease(namespace: string, name: string): store.Lease | undefined {
    return this.leases.get(`${namespace}/${name}`);
  }

  putLease(namespace: string, name: string, lease: store.Lease | undefined): void {
    if (lease === undefined) this.leases.delete(`${namespace}/${name}`);
    else this.leases.set(`${namespace}/${name}`, lease);
  }
}

/** The registry tables that would otherwise be on disk. */
export class MemoryRegistryStore implements RegistryTables {
  readonly records = new MemoryRecords();
  readonly store = new MemoryStore();
  master: mesos.MasterInfo | undefined;
  readonly #agents = new Map<string, mesos.AgentInfo>();
  readonly #frameworks = new Map<string, StoredFramework>();
  readonly #weights = new Map<string, number>();
  readonly #deactivated = new Map<string, AgentDeactivation>();
  readonly #machines = new Map<string, mesos.MachineInfo>();
  readonly #quotas = new Map<string, quota.QuotaConfig>();
  #schedule: maintenance.Schedule | undefined;
  readonly #times: Readonly<Record<TimestampTableName, Map<string, mesos.TimeInfo>>> = {
    unreachable: new Map(),
    gone: new Map(),
    tombstones: new Map(),
  };

  has(table: RegistryTableName, id: string): boolean {
    return this.#table(table).has(id);
  }

  delete(table: RegistryTableName, id: string): void {
    this.#table(table).delete(id);
  }

  putAgent(id: string, info: mesos.AgentInfo): void {
    this.#agents.set(id, info);
  }

  putTime(table: TimestampTableName, id: string, time: mesos.TimeInfo): void {
    // Deleted first, so that the order of the map is the order of the last writes.
    this.#times[table].delete(id);
    this.#times[table].set(id, time);
  }

  putFramework(id: string, info: mesos.FrameworkInfo): void {
    this.#frameworks.set(id, { info });
  }

  putDisconnectedAt(frameworkId: string, time: mesos.TimeInfo): void {
    const stored = this.#frameworks.get(frameworkId);
    if (stored !== undefined) this.#frameworks.set(frameworkId, { info: stored.info, disconnectedAt: time });
  }

  putMaster(info: mesos.MasterInfo): void {
    this.master = info;
  }

  putWeight(role: string, weight: number): void {
    this.#weights.set(role, weight);
  }

  deactivation(agentId: string): AgentDeactivation | undefined {
    return this.#deactivated.get(agentId);
  }

  putDeactivation(agentId: string, deactivation: AgentDeactivation): void {
    this.#deactivated.set(agentId, deactivation);
  }

  putQuota(role: string, config: quota.QuotaConfig): void {
    this.#quotas.set(role, config);
  }

  machines(): ReadonlyMap<string, mesos.MachineInfo> {
    return new Map(this.#machines);
  }

  putMachine(key: string, info: mesos.MachineInfo): void {
    this.#machines.set(key, info);
  }

  schedule(): maintenance.Schedule | undefined {
    return this.#schedule;
  }

  putSchedule(schedule: maintenance.Schedule | undefined): void {
    this.#schedule = schedule;
  }

  keepNewestTombstones(count: number): void {
    const { tombstones } = this.#times;
    for (const id of tombstones.keys()) {
      if (tombstones.size <= count) return;
      tombstones.delete(id);
    }
  }

  /** Returns a copy of the state, which later operations do not affect. */
  state(): RegistryState {
    return withMinimumCapabilities({
      agents: new Map(this.#agents),
      frameworks: new Map(this.#frameworks),
      unreachable: new Map(this.#times.unreachable),
      gone: new Map(this.#times.gone),
      tombstones: new Map(this.#times.tombstones),
      weights: new Map(this.#weights),
      deactivated: new Map(this.#deactivated),
      machines: this.machines(),
      schedule: this.#schedule,
      quotas: new Map(this.#quotas),
    });
  }

  #table(table: RegistryTableName): Map<string, unknown> {
    if (table === 'agents') return this.#agents;
    if (table === 'frameworks') return this.#frameworks;
    if (table === 'deactivated') return this.#deactivated;
    if (table === 'machines') return this.#machines;
    if (table === 'quotas') return this.#quotas;
    return this.#times[table];
  }
}

export class MemoryRegistry implements Pick<Registry, 'propose'> {
  constructor(private readonly store: MemoryRegistryStore) {}

  propose(operations: readonly registry.Operation[]): Promise<readonly RegistryResult[]> {
    return Promise.resolve(operations.map((operation) => applyOperation(this.store, operation)));
  }
}
