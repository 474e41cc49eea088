/**
 * Shrinks scalar resources to a target (src/wire/proto/DESIGN.md#allocation-runs). Entries with the same name consume
 * its target in random order. Indivisible disks are taken whole or skipped.
 */
import { type Random, shuffle } from '../../base/random.js';
import type { ResourceEntry } from '../resources/resource-kind.js';
import type { Resources } from '../resources/resources.js';
import { isQuotaResource } from './eligibility.js';
import type { ScalarNameIndex } from './quantities.js';

/**
 * @param target Maximum thousandths by name index. A missing index means 0, and Infinity means no limit. Not modified.
 */
export function shrinkScalars(
  scalars: Resources,
  target: Float64Array,
  names: ScalarNameIndex,
  random: Random,
): Resources {
  const left = target.slice();
  const takenOf = new Map<ResourceEntry, number>();
  for (const entry of inFairOrder(scalars.entries, random)) {
    const index = names.indexOf(entry.kind.name);
    const remaining = left[index] ?? 0;
    const taken = entry.kind.whole && entry.milli > remaining ? 0 : Math.min(entry.milli, Math.max(0, remaining));
    takenOf.set(entry, taken);
    if (index < left.length) left[index] = remaining - taken;
  }
  return scalars.shrinkEach((entry) => {
    const taken = takenOf.get(entry) ?? 0;
    return taken === entry.milli ? entry : { ...entry, milli: taken };
  });
}

/** A constant `Random`, for callers that do not care which of several disks is taken first. */
export const CONSTANT_RANDOM: Random = { next: () => 0 };

/** Shrinks the unreserved, non-revocable scalars to `target` and keeps all other resources. */
export function shrinkQuotaResources(
  resources: Resources,
  target: Float64Array,
  names: ScalarNameIndex,
  random: Random = CONSTANT_RANDOM,
): Resources {
  if (resources.standardMilli?.every((milli, index) => milli <= (target[index] ?? 0)) === true) return resources;
  const quotaResources = resources.filter(isQuotaResource);
  const shrunk = shrinkScalars(quotaResources, target, names, random);
  return shrunk === quotaResources ? resources : resources.filter((entry) => !isQuotaResource(entry)).add(shrunk);
}

function inFairOrder(entries: readonly ResourceEntry[], random: Random): readonly ResourceEntry[] {
  const isAmbiguous = new Set(entries.map((entry) => entry.kind.name)).size < entries.length;
  return isAmbiguous ? shuffle([...entries], random) : entries;
}
