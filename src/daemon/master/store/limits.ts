/** Limits of the store (docs/reference/extension-api.md#the-key-value-store). Per-call limits are in wire/validation/store-call.ts. */

import { BYTES_PER_MB } from '../../../base/byte-units.js';
import { teamShareOf } from '../../../security/rules/shares.js';
import type * as registry from '../../../wire/gen/mesoctl-registry.js';
import type * as store from '../../../wire/gen/mesoctl-store.js';
import type { Team } from '../../../wire/gen/mesoctl-teams.js';
import { SERVICES_NAMESPACE } from '../../../wire/validation/store-call.js';

/** Returns the store's limits. `totalBytes` is `--store-limit`, which covers all namespaces. */
export function storeLimits(totalBytes: number): registry.StoreLimits {
  return {
    namespace_bytes: Math.min(totalBytes, 128 * BYTES_PER_MB),
    namespace_keys: 100_000,
    namespaces: 64,
    total_bytes: totalBytes,
    leases: 1_000,
  };
}

/**
 * Returns raised store limits for the built-in scheduler, which rejects oversized changes itself. A rejected write
 * would halt scheduling, even if another framework had filled the store. Deleting an app also briefly needs up to three
 * more copies of its definition.
 */
export function limitsForBuiltInScheduler(limits: registry.StoreLimits): registry.StoreLimits {
  const bytes = 4 * Number(limits.total_bytes);
  return {
    ...limits,
    namespace_bytes: bytes,
    namespace_keys: 2 * limits.namespace_keys,
    total_bytes: bytes,
  };
}

/** The teams of an account, and all accounts that may write for them. */
export interface WriterTeams {
  readonly teams: readonly Team[];
  readonly accounts: readonly string[];
}

/**
 * Returns the store limits for an account that belongs to teams. Namespaces have no role, so a team's usage is that of
 * the namespaces that its accounts own. The cluster-wide limits are halved for these accounts, which reserves capacity
 * for storing apps and jobs.
 */
export function limitsForTeams(limits: registry.StoreLimits, writer: WriterTeams | undefined): registry.StoreLimits {
  if (writer === undefined) return limits;
  const share = (max: number) =>
    Math.max(
      1,
      writer.teams.reduce((sum, team) => sum + teamShareOf(max, team), 0),
    );
  return {
    ...limits,
    of_owner: {
      bytes: share(Number(limits.total_bytes)),
      namespaces: share(limits.namespaces),
      leases: share(limits.leases),
      peers: [...writer.accounts],
    },
    total_bytes: Math.floor(Number(limits.total_bytes) / 2),
    namespaces: Math.floor(limits.namespaces / 2),
    leases: Math.floor(limits.leases / 2),
  };
}

export function computeNamespaceCapacity(
  namespace: string,
  all: readonly registry.StoreNamespace[],
  limits: registry.StoreLimits,
): store.Capacity {
  const othersBytes = all.reduce((sum, { bytes, name }) => sum + (name === namespace ? 0 : Number(bytes)), 0);
  const maxBytes = namespace === SERVICES_NAMESPACE ? limits.total_bytes : limits.namespace_bytes;
  const bytes = Math.min(Number(maxBytes), Number(limits.total_bytes) - othersBytes);
  return { bytes: Math.max(0, bytes), keys: limits.namespace_keys, total_bytes: limits.total_bytes };
}

/** Write rate limit per namespace. The log retains 64 MiB, so a master that was offline for 15 s needs no snapshot. */
export const NAMESPACE_WRITE_RATE_LIMIT = { writesPerSecond: 1_000, bytesPerSecond: 4 * BYTES_PER_MB, burstSeconds: 4 };
/** Overhead charged per change for its row and index entry. */
export const CHANGE_OVERHEAD_BYTES = 256;
/** Maximum number of concurrent reads. Further reads get a retryable error. */
export const MAX_CONCURRENT_READS = 256;
export const MAX_WATCHES = 256;
