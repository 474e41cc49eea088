/**
 * Encodes and decodes log entries, their results, and the full state passed to a new leader. The formats are versioned,
 * and a newer entry is rejected, never skipped. See mesoctl/registry.proto.
 */
import { MesoError } from '../../../base/error.js';
import { isRejection, type Rejection } from '../../../base/rejection.js';
import type { RaftMembersView } from '../../../raft/node/protocol.js';
import { decodeProtobuf, encodeProtobuf } from '../../../wire/codec.js';
import * as registry from '../../../wire/gen/mesoctl-registry.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { machineKey } from '../../../wire/machine-key.js';
import type { RegistryResult, RegistryState } from '../core/protocol.js';
import { withMinimumCapabilities } from './minimum-capabilities.js';
import { OK } from './registry-result.js';
import { type EncodedAgents, packAgentColumns, StoredAgents } from './stored-agents.js';

/** The entry format version, written to `Entry.version`. */
export const ENTRY_VERSION = 1;
/** The feature level of this build; see `FEATURES`. Levels 7 and 8 add no operation, only stored fields and records. */
export const REGISTRY_FEATURE_LEVEL = 8;
/** The feature level that added secrets. */
export const SECRETS_FEATURE_LEVEL = 5;
export const PREEMPTION_FEATURE_LEVEL = 5;
export const NOTIFICATIONS_FEATURE_LEVEL = 6;
export const RUN_LIMITS_FEATURE_LEVEL = 6;
export const TEAMS_FEATURE_LEVEL = 6;
export const IMAGES_FEATURE_LEVEL = 6;
export const RUNS_ONLY_FEATURE_LEVEL = 8;
export const SILENCES_FEATURE_LEVEL = 8;
export const HEARTBEATS_FEATURE_LEVEL = 8;
export const FIRST_RELEASE_FEATURE_LEVEL = 2;
/** The feature level of the first release that can open each later database format. */
export const FEATURE_LEVEL_OF_FORMAT: Readonly<Record<number, number>> = {
  4: 4,
  5: SECRETS_FEATURE_LEVEL,
  6: TEAMS_FEATURE_LEVEL,
};
/**
 * Maximum number of operations per entry. Even with large operations, an entry stays far below the log's 4 MiB limit.
 */
export const MAX_ENTRY_OPERATIONS = 4_096;
/** Size of operations at which a new entry is started. */
const MAX_ENTRY_BYTES = 1024 * 1024;

/**
 * The feature level that every member must support before an operation is proposed. Unlisted operations have level 1.
 */
const FEATURES: Partial<Record<keyof registry.Operation, number>> = {
  drain_agent: 2,
  mark_agent_drained: 2,
  deactivate_agent: 2,
  reactivate_agent: 2,
  update_schedule: 2,
  start_maintenance: 2,
  stop_maintenance: 2,
  update_quota: 2,
  change_records: 3,
  write_store: 4,
  take_lease: 4,
  end_lease: 4,
  change_secrets: SECRETS_FEATURE_LEVEL,
  change_teams: TEAMS_FEATURE_LEVEL,
};

/** Names a master that is not known to support a feature, and the fix. Returns undefined if all of them support it. */
export function describeOlderMaster({ members }: RaftMembersView, level: number, feature: string): string | undefined {
  const older = members.find(({ features = 0 }) => features < level);
  if (older === undefined) return undefined;
  return older.features === undefined
    ? `master ${older.name} is not connected, and may run a version without ${feature}. Start or remove it first`
    : `master ${older.name} runs a version without ${feature}. Upgrade it first`;
}

export function requiredFeatureLevel(operations: readonly registry.Operation[]): number {
  let needed = 1;
  for (const operation of operations)
    for (const kind of Object.keys(operation) as (keyof registry.Operation)[])
      needed = Math.max(needed, FEATURES[kind] ?? 1);
  return needed;
}

/** The operations of one log entry. Each is encoded once, and the bytes are used for both sizing and sending. */
export interface OperationBatch {
  readonly operations: registry.Operation[];
  readonly encoded: Uint8Array[];
}

/** Splits operations, in order, into batches that each fit into one entry. */
export function splitOperations(operations: readonly registry.Operation[]): readonly OperationBatch[] {
  const batches: OperationBatch[] = [];
  let batch: OperationBatch | undefined;
  let bytes = 0;
  for (const operation of operations) {
    const encoded = encodeProtobuf(registry.Operation, operation);
    if (
      batch === undefined ||
      batch.encoded.length >= MAX_ENTRY_OPERATIONS ||
      bytes + encoded.length > MAX_ENTRY_BYTES
    ) {
      batch = { operations: [], encoded: [] };
      batches.push(batch);
      bytes = 0;
    }
    batch.operations.push(operation);
    batch.encoded.push(encoded);
    bytes += encoded.length;
  }
  return batches;
}

/** Encodes a batch as a log entry, stamped with the leader's clock. */
export function encodeEntry({ encoded }: OperationBatch, stampedAtUnixMs: number): Uint8Array {
  return encodeProtobuf(registry.EncodedEntry, {
    version: ENTRY_VERSION,
    stamped_at_ms: Math.round(stampedAtUnixMs),
    operations: encoded,
  });
}

export function encodeResults(results: readonly RegistryResult[]): Uint8Array {
  return encodeProtobuf(registry.Results, {
    results: results.map((result) =>
      result.ok
        ? { ok: true, revision: result.revision }
        : { ok: false, message: result.message, forbidden: result.isForbidden },
    ),
  });
}

/** Decodes results from this process's state machine. A decoding failure is a bug. */
export function decodeResults(bytes: Uint8Array): readonly RegistryResult[] {
  const decoded = decodeProtobuf(registry.Results, bytes);
  if (isRejection(decoded)) throw new MesoError('INTERNAL', `cannot decode the registry response: ${decoded.message}`);
  return (decoded.results ?? []).map(({ forbidden, message = '', ok, revision }): RegistryResult => {
    if (ok) return revision === undefined ? OK : { ok, revision: Number(revision) };
    return forbidden === true ? { ok, message, isForbidden: true } : { ok, message };
  });
}

export function encodeStoredState(
  agents: EncodedAgents,
  rest: Omit<RegistryState, 'agents' | 'minimumCapabilities'>,
): Uint8Array {
  return encodeProtobuf(registry.State, {
    ...packAgentColumns(agents),
    frameworks: Array.from(rest.frameworks.values(), ({ info, disconnectedAt }) => ({
      info,
      disconnected_at: disconnectedAt,
    })),
    unreachable: marksOf(rest.unreachable),
    gone: marksOf(rest.gone),
    tombstones: marksOf(rest.tombstones),
    weights: Array.from(rest.weights, ([role, weight]) => ({ role, weight })),
    deactivated: Array.from(rest.deactivated, ([agent_id, { drain }]) => ({ agent_id, drain_info: drain })),
    machines: [...rest.machines.values()],
    schedule: rest.schedule,
    quotas: [...rest.quotas.values()],
  });
}

export function decodeRegistryState(bytes: Uint8Array): RegistryState | Rejection {
  const state = decodeProtobuf(registry.State, bytes);
  if (isRejection(state)) return state;
  const { frameworks = [], weights = [], deactivated = [], machines = [], quotas = [] } = state;
  return withMinimumCapabilities({
    agents: new StoredAgents(state),
    frameworks: new Map(
      frameworks.map(({ info, disconnected_at: disconnectedAt }) => [info.id?.value ?? '', { info, disconnectedAt }]),
    ),
    unreachable: timesOf(state.unreachable),
    gone: timesOf(state.gone),
    tombstones: timesOf(state.tombstones),
    weights: new Map(weights.map(({ role = '', weight }) => [role, weight])),
    deactivated: new Map(
      deactivated.map(({ agent_id: id, drain_info: drain }) => [id, drain === undefined ? {} : { drain }]),
    ),
    machines: new Map(machines.map((info) => [machineKey(info.id), info])),
    schedule: state.schedule,
    quotas: new Map(quotas.map((config) => [config.role, config])),
  });
}

function marksOf(times: ReadonlyMap<string, mesos.TimeInfo>): registry.State_Marked[] {
  return Array.from(times, ([id, at]) => ({ id, at }));
}

function timesOf(marks: readonly registry.State_Marked[] = []): Map<string, mesos.TimeInfo> {
  return new Map(marks.map(({ id, at }) => [id, at]));
}
