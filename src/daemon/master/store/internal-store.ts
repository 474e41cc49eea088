/**
 * The leader's own namespaces in the key-value store. Their names start with an underscore, which the API of every
 * release rejects, so no client can read them. They do not count against `--store-limit`: the history and the usage ledger limit their own sizes.
 */
import { MesoError } from '../../../base/error.js';
import type * as registry from '../../../wire/gen/mesoctl-registry.js';
import type * as store from '../../../wire/gen/mesoctl-store.js';
import type { Registry } from '../registry/registry.js';
import { isInternalNamespace } from '../registry/store-operations.js';

type InternalNamespace = `_${string}`;

const WRITER: registry.StoreWriter = { principal: '_master', may_all: true };
const MAX = 2 ** 31 - 1;
const UNLIMITED = { namespace_bytes: MAX, namespace_keys: MAX, namespaces: MAX, leases: MAX, total_bytes: 2 ** 50 };
const FORMAT_WITH_STORE = 4;
const MAX_OPERATION_BYTES = 512 * 1024;

export class InternalStore {
  readonly #registry: Pick<Registry, 'proposeToStore' | 'queryStore'>;
  #used = { bytes: 0, namespaces: 0 };
  #hasStoreFormat = false;

  constructor(registry: Pick<Registry, 'proposeToStore' | 'queryStore'>) {
    this.#registry = registry;
  }

  /** Reads the entries with `prefix` whose keys sort after `after`, in key order. Only the leader's result is current. */
  async read(namespace: InternalNamespace, prefix = '', after?: string): Promise<store.Entry[]> {
    await this.#measure();
    const all: store.Entry[] = [];
    for (;;) {
      const read = { namespace, prefix, after: all.at(-1)?.key ?? after };
      const { entries: page } = await this.#registry.queryStore({ read });
      all.push(...(page?.entries ?? []));
      if (page?.more !== true) return all;
    }
  }

  /**
   * Applies changes in order, and atomically up to 512 KiB. Keys must be distinct, and a value must stay below 1 MiB.
   * A change without a value deletes its key. Rejects like `Registry.propose`.
   *
   * Resolves to false without writing while the registry has the format of 0.1.0, because the first write would
   * prevent a downgrade. The caller then keeps its data in memory and retries later.
   */
  async write(namespace: InternalNamespace, changes: readonly Pick<store.Change, 'key' | 'value'>[]): Promise<boolean> {
    if (!this.#hasStoreFormat) await this.#measure();
    if (!this.#hasStoreFormat) return false;
    if (changes.length === 0) return true;
    const batches: store.Change[][] = [];
    let bytes = Number.POSITIVE_INFINITY;
    for (const change of changes) {
      const size = change.key.length + (change.value?.length ?? 0);
      if (bytes + size > MAX_OPERATION_BYTES) {
        batches.push([]);
        bytes = 0;
      }
      batches.at(-1)?.push(change);
      bytes += size;
    }
    const results = await this.#registry.proposeToStore(
      batches.map((batch) => ({ write_store: { namespace, changes: batch, writer: WRITER, limits: UNLIMITED } })),
    );
    for (const result of results)
      if (!result.ok) throw new MesoError('REFUSED', `cannot write to namespace ${namespace}: ${result.message}`);
    await this.#measure();
    return true;
  }

  /**
   * Returns a client's limits, raised by the usage of the internal namespaces so that this usage does not count against
   * the client. The limits are raised instead of changing how usage is counted, so that masters of all releases reach
   * the same result when they apply the client's write.
   */
  exemptFrom(limits: registry.StoreLimits): registry.StoreLimits {
    const { bytes, namespaces } = this.#used;
    if (namespaces === 0) return limits;
    return {
      ...limits,
      total_bytes: Number(limits.total_bytes) + bytes,
      namespaces: limits.namespaces + namespaces,
      internal: { bytes, namespaces, leases: 0 },
    };
  }

  async #measure(): Promise<void> {
    const { format = 0, namespaces = [] } = await this.#registry.queryStore({ format: true, all_namespaces: true });
    const own = namespaces.filter(isInternalNamespace);
    this.#hasStoreFormat = format >= FORMAT_WITH_STORE;
    this.#used = { bytes: own.reduce((sum, { bytes }) => sum + Number(bytes), 0), namespaces: own.length };
  }
}
