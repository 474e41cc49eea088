/** Selects a task's resources from an offer. */
import type { ResourceEntry, ResourceKind } from '../../../offers/resources/resource-kind.js';
import { subtractRanges, subtractSetItems } from '../../../offers/resources/resource-value.js';
import { entryQuantityMilli, type Resources } from '../../../offers/resources/resources.js';
import type * as mesos from '../../../wire/gen/mesos.js';

export interface TakenResources {
  readonly resources: readonly mesos.Resource[];
  /** The offer's remaining resources. */
  readonly left: Resources;
}

/**
 * Takes reserved resources first, then unreserved ones. A persistent volume is matched by ID and mounted as `wanted`
 * specifies. Returns undefined if the offer is insufficient.
 */
export function takeResources(offered: Resources, wanted: Resources): TakenResources | undefined {
  const resources: mesos.Resource[] = [];
  let left = offered;
  for (const entry of wanted.entries) {
    const taken = takeEntry(left, entry);
    if (taken === undefined) return undefined;
    resources.push(...taken.toWire().map((resource) => mountedAs(resource, entry.kind.disk)));
    left = left.subtract(taken);
  }
  return { resources, left };
}

function takeEntry(offered: Resources, wanted: ResourceEntry): Resources | undefined {
  const fitting = offered.filter(({ kind }) => isFitting(kind, wanted.kind));
  if (wanted.kind.whole) {
    const whole = fitting.entries.find(({ milli }) => milli >= wanted.milli);
    return whole === undefined ? undefined : fitting.filter((entry) => entry === whole);
  }
  let missing = wanted;
  const take = (entry: ResourceEntry) => {
    const part = commonOf(entry, missing);
    missing = without(missing, part);
    return part;
  };
  const taken = fitting.reserved().shrinkEach(take).add(fitting.unreserved().shrinkEach(take));
  return entryQuantityMilli(missing) > 0 ? undefined : taken;
}

/**
 * Whether an offered resource matches a request. Reserved resources can satisfy an unreserved request, but a volume
 * must be named.
 */
function isFitting(offered: ResourceKind, wanted: ResourceKind): boolean {
  if (offered.name !== wanted.name || offered.type !== wanted.type) return false;
  if (wanted.reservations.length > 0 && offered.reservationRole !== wanted.reservationRole) return false;
  if (wanted.isPersistentVolume) return offered.disk?.persistence?.id === wanted.disk?.persistence?.id;
  if (wanted.disk !== undefined) return offered.key === wanted.key;
  return offered.disk === undefined && !offered.shared && offered.revocable === wanted.revocable;
}

function commonOf(entry: ResourceEntry, wanted: ResourceEntry): ResourceEntry {
  return {
    ...entry,
    milli: Math.min(entry.milli, wanted.milli),
    ranges: subtractRanges(entry.ranges, subtractRanges(entry.ranges, wanted.ranges)),
    items: subtractSetItems(entry.items, subtractSetItems(entry.items, wanted.items)),
  };
}

function without(wanted: ResourceEntry, part: ResourceEntry): ResourceEntry {
  return {
    ...wanted,
    milli: wanted.milli - part.milli,
    ranges: subtractRanges(wanted.ranges, part.ranges),
    items: subtractSetItems(wanted.items, part.items),
  };
}

function mountedAs(resource: mesos.Resource, wanted: mesos.Resource_DiskInfo | undefined): mesos.Resource {
  if (wanted?.volume === undefined || resource.disk === undefined) return resource;
  return { ...resource, disk: { ...resource.disk, volume: wanted.volume } };
}
