/**
 * The identity of a resource, excluding its amount and allocation role: name, value type, reservations, disk,
 * revocable, shared and provider. Two resources merge only if their kinds have the same key
 * (src/wire/proto/DESIGN.md#resource-arithmetic). `disk.volume` and a persistent volume's principal are not in the key,
 * because they describe how a disk is used, not which disk it is. Kinds are immutable and shared with derived
 * resources.
 */
import { isAppReservation } from '../../wire/app-reservations.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { DEFAULT_ROLE } from '../../wire/validation/roles.js';
import type { RangeList, SetItems } from './resource-value.js';

export type ResourceType = 'SCALAR' | 'RANGES' | 'SET';

export interface ResourceKind {
  readonly name: string;
  readonly type: ResourceType;
  /** Identity key. Two kinds are the same if their keys are equal. */
  readonly key: string;
  /** The reservation stack, bottom first. Empty if unreserved. */
  readonly reservations: readonly mesos.Resource_ReservationInfo[];
  /** The role of the top reservation, or `*` if unreserved. */
  readonly reservationRole: string;
  /** Whether the built-in scheduler made the top reservation, for an instance or a project's volume. */
  readonly isReservedForApp: boolean;
  readonly disk: mesos.Resource_DiskInfo | undefined;
  readonly revocable: boolean;
  readonly shared: boolean;
  readonly isPersistentVolume: boolean;
  /**
   * Whether the resource can be neither merged nor split: MOUNT and BLOCK disks, RAW disks with an id, and persistent
   * volumes.
   */
  readonly whole: boolean;
  readonly providerId: string | undefined;
  /** Index in `STANDARD_RESOURCE_NAMES` for a standard resource without reservations or other metadata, otherwise -1. */
  readonly standard: number;
}

const STANDARD: readonly (readonly [name: string, type: 'SCALAR' | 'RANGES'])[] = [
  ['cpus', 'SCALAR'],
  ['mem', 'SCALAR'],
  ['disk', 'SCALAR'],
  ['gpus', 'SCALAR'],
  ['ports', 'RANGES'],
];

/** Names of the standard resources, scalars first. */
export const STANDARD_RESOURCE_NAMES: readonly string[] = STANDARD.map(([name]) => name);
export const STANDARD_SCALAR_COUNT = STANDARD.filter(([, type]) => type === 'SCALAR').length;

/** Interned kinds for plain standard resources, the common case. They compare by identity and stay in the CPU cache. */
const PLAIN_KINDS: ReadonlyMap<string, ResourceKind> = new Map(
  STANDARD.map(([name, type], standard) => [name, { ...describeKind({ name, type }), standard }]),
);

/** One resource. `kind.type` selects which of `milli`, `ranges` and `items` holds the value; the others are empty. */
export interface ResourceEntry {
  readonly kind: ResourceKind;
  /** The value of `allocation_info.role`, or undefined if unallocated. */
  readonly allocationRole: string | undefined;
  /** The scalar amount in thousandths. */
  readonly milli: number;
  readonly ranges: RangeList;
  readonly items: SetItems;
  /** Reference count of a shared volume. Always 1 for other resources. */
  readonly count: number;
}

/** Returns the kind of a resource, which must be in post-refinement format. */
export function toResourceKind(resource: mesos.Resource): ResourceKind {
  const plain = PLAIN_KINDS.get(resource.name);
  return plain !== undefined && isPlain(resource) && plain.type === resource.type ? plain : describeKind(resource);
}

/** Whether the resource has no metadata other than its allocation role. */
function isPlain({ reservations, disk, revocable, shared, provider_id }: mesos.Resource): boolean {
  const isReserved = reservations !== undefined && reservations.length > 0;
  return (
    !isReserved && disk === undefined && revocable === undefined && shared === undefined && provider_id === undefined
  );
}

function describeKind(resource: mesos.Resource): ResourceKind {
  const reservations = resource.reservations ?? [];
  const disk = resource.disk;
  const isPersistentVolume = disk?.persistence !== undefined;
  return {
    name: resource.name,
    type: resource.type === 'TEXT' ? 'SCALAR' : resource.type,
    key: keyOf(resource),
    reservations,
    reservationRole: reservations.at(-1)?.role ?? DEFAULT_ROLE,
    isReservedForApp: isAppReservation(reservations.at(-1)),
    disk,
    revocable: resource.revocable !== undefined,
    shared: resource.shared !== undefined,
    isPersistentVolume,
    whole: isPersistentVolume || isWholeSource(disk?.source),
    providerId: resource.provider_id?.value,
    standard: -1,
  };
}

function isWholeSource(source: mesos.Resource_DiskInfo_Source | undefined): boolean {
  return source?.type === 'MOUNT' || source?.type === 'BLOCK' || (source?.type === 'RAW' && source.id !== undefined);
}

function keyOf(resource: mesos.Resource): string {
  let key = `${resource.type} ${resource.name}`;
  for (const reservation of resource.reservations ?? []) key += `\n+${reservationKey(reservation)}`;
  if (resource.disk !== undefined) key += `\nd${diskKey(resource.disk)}`;
  if (resource.revocable !== undefined) key += '\nr';
  if (resource.shared !== undefined) key += '\ns';
  if (resource.provider_id !== undefined) key += `\np${resource.provider_id.value}`;
  return key;
}

function reservationKey(reservation: mesos.Resource_ReservationInfo): string {
  const { type, role, principal, labels } = reservation;
  return JSON.stringify([type ?? 'STATIC', role ?? null, principal ?? null, labelsKey(labels)]);
}

function diskKey(disk: mesos.Resource_DiskInfo): string {
  const source = disk.source;
  return JSON.stringify([
    disk.persistence?.id ?? null,
    source === undefined
      ? null
      : [
          source.type,
          source.path?.root ?? null,
          source.mount?.root ?? null,
          source.id ?? null,
          source.profile ?? null,
          source.vendor ?? null,
          labelsKey(source.metadata),
        ],
  ]);
}

/** Returns an order-independent key for labels, which compare as a multiset. */
function labelsKey(labels: mesos.Labels | undefined): readonly string[] | null {
  if (labels === undefined) return null;
  return (labels.labels ?? []).map((label) => JSON.stringify([label.key, label.value ?? null])).sort();
}
