/**
 * Computes a task's resources after resizing its scalars. Growth takes the kinds that the task already has, then
 * unreserved resources, then those reserved for its role. Shrinking releases unreserved resources first. Pure.
 */
import { type Rejection, reject } from '../../base/rejection.js';
import { formatExactAmounts } from './amount-text.js';
import type { ResourceEntry } from './resource-kind.js';
import { fromMilli, toMilli } from './resource-value.js';
import type { Resources } from './resources.js';
import { isAllocatableToRole } from './roles.js';

/** Scalar amounts by resource name, in natural units (cores, MB). */
export type ScalarAmountsByName = ReadonlyMap<string, number>;

/**
 * Resizes the role-tagged `resources` to `wanted`, drawing on the agent's untagged `unused` resources. Returns
 * `conflict` if those are insufficient.
 */
export function resizeResources(
  resources: Resources,
  wanted: ScalarAmountsByName,
  unused: Resources,
): Resources | Rejection {
  let result = resources;
  for (const [name, amount] of wanted) {
    const missing = toMilli(amount) - resources.scalarMilli(name);
    if (missing < 0) result = result.subtract(takeOf(result.filter(isScalarOf(name)), -missing, reservationDepth));
    if (missing <= 0) continue;
    const role = resources.allocationRole ?? '*';
    const kinds = new Set(resources.entries.map(({ kind }) => kind.key));
    const usable = unused.filter((entry) => isScalarOf(name)(entry) && isUsable(entry, resources, role));
    const taken = takeOf(usable, missing, (entry) => (kinds.has(entry.kind.key) ? -1 : reservationDepth(entry)));
    if (taken.scalarMilli(name) < missing) return insufficientResources(name, missing, usable.scalarMilli(name));
    result = result.add(taken.allocatedTo(role));
  }
  return result;
}

/** Matches the resizable scalars with this name, which excludes separate disks and volumes. */
function isScalarOf(name: string): (entry: ResourceEntry) => boolean {
  return ({ kind }) => kind.name === name && kind.type === 'SCALAR' && kind.disk === undefined && !kind.shared;
}

/**
 * Returns whether the entry is allocatable to `role` and matches `entries` in revocability. Revocable and non-revocable
 * resources of the same name cannot be mixed. An app's reservation is usable only by a task that already runs on it.
 */
function isUsable({ kind }: ResourceEntry, { entries }: Resources, role: string): boolean {
  if (kind.isReservedForApp && !entries.some((own) => own.kind.key === kind.key)) return false;
  const isRevocable = entries.some((own) => own.kind.name === kind.name && own.kind.revocable);
  return kind.revocable === isRevocable && isAllocatableToRole(kind.reservationRole, role);
}

function reservationDepth({ kind }: ResourceEntry): number {
  return kind.reservations.length;
}

/** Takes up to `milli` in total, from the lowest-ranked entries first. */
function takeOf(from: Resources, milli: number, rankOf: (entry: ResourceEntry) => number): Resources {
  const parts = new Map<ResourceEntry, number>();
  let left = milli;
  for (const entry of [...from.entries].sort((one, other) => rankOf(one) - rankOf(other))) {
    const part = Math.min(entry.milli, left);
    parts.set(entry, part);
    left -= part;
  }
  return from.shrinkEach((entry) => ({ ...entry, milli: parts.get(entry) ?? 0 }));
}

function insufficientResources(name: string, missing: number, unused: number): Rejection {
  const [more, available] = formatExactAmounts(name, fromMilli(missing), fromMilli(unused));
  return reject('conflict', `not enough unused ${name}: ${more} more needed, ${available} available`);
}
