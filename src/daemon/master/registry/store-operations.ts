/**
 * Atomic operations on the frameworks' key-value store and leases, independent of the storage backend. The first
 * principal to write to a namespace owns it until it is empty.
 *
 * Invariants: revisions and lease tokens come from one monotonic counter. A namespace's `keys`, `bytes` and `leases`
 * match its contents. Each operation carries the leader's limits, so that all members reach the same result.
 */

import { BYTES_PER_MB } from '../../../base/byte-units.js';
import type * as registry from '../../../wire/gen/mesoctl-registry.js';
import type * as store from '../../../wire/gen/mesoctl-store.js';
import type { RegistryResult } from '../core/protocol.js';
import { type FailedRegistryResult, failedRegistryResult, OK } from './registry-result.js';

export interface NamespaceUsage {
  /** The owning principal. Empty if the writer was anonymous. */
  readonly owner: string;
  readonly keys: number;
  /** Total size of the keys and values. */
  readonly bytes: number;
  readonly leases: number;
}

export interface StoreTables {
  /** Returns the latest revision, or 0 before the first write. */
  revision(): number;
  putRevision(revision: number): void;
  namespace(name: string): NamespaceUsage | undefined;
  /** Writes a namespace's metadata, or deletes it if undefined. */
  putNamespace(name: string, namespace: NamespaceUsage | undefined): void;
  /** Returns the totals across all namespaces, or across those of `owners`. */
  totals(owners?: readonly string[]): { readonly namespaces: number; readonly bytes: number; readonly leases: number };
  /** Returns an entry's revision and size without reading its value. */
  find(namespace: string, key: string): { readonly revision: number; readonly bytes: number } | undefined;
  /** Writes an entry, or deletes it if `value` is undefined. */
  put(namespace: string, key: string, value: Uint8Array | undefined, revision: number): void;
  lease(namespace: string, name: string): store.Lease | undefined;
  /** Writes a lease, or deletes it if undefined. */
  putLease(namespace: string, name: string, lease: store.Lease | undefined): void;
}

const NEW: Omit<NamespaceUsage, 'owner'> = { keys: 0, bytes: 0, leases: 0 };

export function writeStore(tables: StoreTables, operation: registry.WriteStore): RegistryResult {
  const { namespace: name, changes = [], lease, limits, writer } = operation;
  const before = owned(tables, name, writer);
  if (before === undefined) return rejectNotOwner(name);
  if (lease !== undefined && !isHeld(tables, lease))
    return failedRegistryResult(`The lease ${lease.namespace}/${lease.name} expired or was lost to another holder`);
  let { bytes, keys } = before;
  for (const { key, value, if_revision: expected } of changes) {
    const found = tables.find(name, key);
    if (expected !== undefined && Number(expected) !== (found?.revision ?? 0))
      return rejectRevisionMismatch(key, found?.revision);
    bytes += (value === undefined ? 0 : storeEntryBytes(key, value)) - (found?.bytes ?? 0);
    keys += (value === undefined ? 0 : 1) - (found === undefined ? 0 : 1);
  }
  const after = { ...before, bytes, keys };
  const full = checkLimits(tables, name, { before, after, limits });
  if (full !== undefined) return failedRegistryResult(full);
  const revision = nextRevision(tables);
  for (const { key, value } of changes) tables.put(name, key, value, revision);
  putNamespace(tables, name, after);
  return { ok: true, revision };
}

/** Acquires a lease. The resulting revision is its fencing token. */
export function takeLease(tables: StoreTables, operation: registry.TakeLease): RegistryResult {
  const { holder, instead_of: insteadOf, limits, name, namespace, ttl_ms, value, writer } = operation;
  const before = owned(tables, namespace, writer);
  if (before === undefined) return rejectNotOwner(namespace);
  const last = tables.lease(namespace, name);
  if ((last?.token ?? 0) !== insteadOf)
    return failedRegistryResult(`The lease ${namespace}/${name} was lost to another holder`);
  const after = { ...before, leases: before.leases + (last === undefined ? 1 : 0) };
  const full = checkLimits(tables, namespace, { before, after, limits });
  if (full !== undefined) return failedRegistryResult(full);
  const revision = nextRevision(tables);
  tables.putLease(namespace, name, { holder, value, ttl_ms, token: revision });
  putNamespace(tables, namespace, after);
  return { ok: true, revision };
}

export function endLease(tables: StoreTables, { lease, writer }: registry.EndLease): RegistryResult {
  const { name, namespace } = lease;
  const before = owned(tables, namespace, writer);
  if (before === undefined) return rejectNotOwner(namespace);
  if (!isHeld(tables, lease)) return OK;
  tables.putLease(namespace, name, undefined);
  putNamespace(tables, namespace, { ...before, leases: before.leases - 1 });
  return OK;
}

/** Returns whether the caller may read and write a namespace. `owner` is undefined if the namespace does not exist. */
export function mayUseNamespace(
  owner: string | undefined,
  { may_all: mayAll, principal = '' }: registry.StoreWriter,
): boolean {
  return mayAll === true || owner === undefined || owner === '' || owner === principal;
}

/** Returns whether a namespace is reserved for the leader's internal data; see store/internal-store.ts. */
export function isInternalNamespace({ name }: registry.StoreNamespace): boolean {
  return name.startsWith('_');
}

/** Returns an entry's size as counted against the limits. */
export function storeEntryBytes(key: string, value: Uint8Array): number {
  return Buffer.byteLength(key) + value.length;
}

/**
 * Returns the existing or initial namespace, or undefined if another principal owns it. An ownerless one from an open
 * cluster is claimed.
 */
function owned(tables: StoreTables, name: string, writer: registry.StoreWriter): NamespaceUsage | undefined {
  const { may_all: mayAll = false, principal = '' } = writer;
  const found = tables.namespace(name);
  if (!mayUseNamespace(found?.owner, writer)) return undefined;
  if (found === undefined) return { owner: principal, ...NEW };
  return found.owner === '' && !mayAll ? { ...found, owner: principal } : found;
}

export function rejectNotOwner(namespace: string): FailedRegistryResult {
  return { ok: false, isForbidden: true, message: `The namespace ${namespace} belongs to another principal` };
}

function rejectRevisionMismatch(key: string, revision: number | undefined): RegistryResult {
  return failedRegistryResult(
    revision === undefined
      ? `Revision mismatch: key ${key} no longer exists`
      : `Revision mismatch: key ${key} is at revision ${revision}`,
  );
}

function isHeld(tables: StoreTables, { name, namespace, token }: registry.LeaseKey): boolean {
  return tables.lease(namespace, name)?.token === token;
}

/** Returns an error message if the change exceeds a limit. Only growth is checked, so freeing space always works. */
function checkLimits(
  tables: StoreTables,
  name: string,
  {
    after,
    before,
    limits,
  }: { readonly before: NamespaceUsage; readonly after: NamespaceUsage; readonly limits: registry.StoreLimits },
): string | undefined {
  const [namespaceBytes, totalBytes] = [Number(limits.namespace_bytes), Number(limits.total_bytes)];
  if (after.keys > before.keys && after.keys > limits.namespace_keys)
    return `The namespace ${name} is full: the limit is ${limits.namespace_keys} keys`;
  if (after.bytes > before.bytes && after.bytes > namespaceBytes)
    return `The namespace ${name} is full: the limit is ${namespaceBytes / BYTES_PER_MB} MiB`;
  const isNew = before.keys + before.leases === 0;
  if (after.bytes <= before.bytes && after.leases <= before.leases && !isNew) return undefined;
  const totals = tables.totals();
  const { internal = { bytes: 0, namespaces: 0 } } = limits;
  if (totals.bytes + after.bytes - before.bytes > totalBytes && after.bytes > before.bytes)
    return `The key-value store is full: the limit is ${(totalBytes - Number(internal.bytes)) / BYTES_PER_MB} MiB (--store-limit of the masters)`;
  if (after.leases > before.leases && totals.leases >= limits.leases)
    return `The key-value store has reached its limit of ${limits.leases} leases`;
  if (isNew && after.keys + after.leases > 0 && totals.namespaces >= limits.namespaces)
    return `The key-value store has reached its limit of ${limits.namespaces - internal.namespaces} namespaces`;
  return limits.of_owner && checkOwnerLimits(tables, before, after, limits.of_owner);
}

function checkOwnerLimits(
  tables: StoreTables,
  before: NamespaceUsage,
  after: NamespaceUsage,
  limits: registry.StoreTotals,
): string | undefined {
  const totals = tables.totals([after.owner, ...(limits.peers ?? [])]);
  const growth = {
    bytes: after.bytes - before.bytes,
    leases: after.leases - before.leases,
    namespaces: Math.sign(after.keys + after.leases) - Math.sign(before.keys + before.leases),
  };
  const unit = (['bytes', 'leases', 'namespaces'] as const).find(
    (one) => growth[one] > 0 && totals[one] + growth[one] > Number(limits[one]),
  );
  return unit && `The key-value store is full for ${after.owner}: its team's "share" allows ${limits[unit]} ${unit}`;
}

function nextRevision(tables: StoreTables): number {
  const revision = tables.revision() + 1;
  tables.putRevision(revision);
  return revision;
}

/** Updates a namespace. An empty one is deleted and loses its owner. */
function putNamespace(tables: StoreTables, name: string, namespace: NamespaceUsage): void {
  tables.putNamespace(name, namespace.keys + namespace.leases === 0 ? undefined : namespace);
}
