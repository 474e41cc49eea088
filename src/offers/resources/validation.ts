/**
 * Validates wire resources and converts between their three formats (src/wire/proto/DESIGN.md#reservations):
 * PRE-refinement (`role` + `reservation`), POST-refinement (`reservations` stack only) and ENDPOINT (both, for readers
 * of either). As in Mesos, a zero scalar is valid (clients send `gpus: 0`) and is dropped in arithmetic.
 */
import { shallowMerge } from '../../base/merged.js';
import { type Rejection, reject } from '../../base/rejection.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { DEFAULT_ROLE, validateRole } from '../../wire/validation/roles.js';
import { MAX_SCALAR } from './resource-value.js';
import { isStrictSubroleOf } from './roles.js';

/** Validates resources in either reservation format. Returns the first error, or undefined if all are valid. */
export function validateResources(resources: readonly mesos.Resource[]): Rejection | undefined {
  for (const resource of resources) {
    const error =
      validateValue(resource) ?? validateDisk(resource) ?? validateReservation(resource) ?? validateShared(resource);
    if (error !== undefined) return reject('invalid', `Resource '${resource.name}' is invalid: ${error}`);
  }
  return undefined;
}

function validateValue(resource: mesos.Resource): string | undefined {
  if (resource.name === '') return 'its name is empty';
  const { scalar, ranges, set } = resource;
  switch (resource.type) {
    case 'SCALAR':
      if (scalar === undefined || ranges !== undefined || set !== undefined)
        return 'a SCALAR resource must set `scalar` and no other value';
      return validateScalar(scalar.value);
    case 'RANGES':
      if (ranges === undefined || scalar !== undefined || set !== undefined)
        return 'a RANGES resource must set `ranges` and no other value';
      return validateRanges(ranges);
    case 'SET':
      if (set === undefined || scalar !== undefined || ranges !== undefined)
        return 'a SET resource must set `set` and no other value';
      return new Set(set.item ?? []).size === (set.item ?? []).length ? undefined : 'the set contains a duplicate item';
    case 'TEXT':
      return 'TEXT is for attributes only';
  }
}

function validateScalar(value: number): string | undefined {
  if (!Number.isFinite(value)) return 'its value is not a finite number';
  if (value < 0) return 'its value is negative';
  if (value > MAX_SCALAR) return `its value is above ${MAX_SCALAR}`;
  return undefined;
}

function validateRanges(ranges: mesos.Value_Ranges): string | undefined {
  const pairs: [number, number][] = [];
  for (const { begin, end } of ranges.range ?? []) {
    // wire/int64 yields a bigint only for values outside the safe integer range.
    if (typeof begin === 'bigint' || typeof end === 'bigint') return 'a range bound is above 2^53 - 1';
    if (!Number.isSafeInteger(begin) || !Number.isSafeInteger(end) || begin < 0)
      return 'range bounds must be non-negative integers';
    if (begin > end) return `the range ${begin}-${end} begins after its end`;
    pairs.push([begin, end]);
  }
  pairs.sort((a, b) => a[0] - b[0]);
  for (const [i, pair] of pairs.entries()) {
    const previous = pairs[i - 1];
    if (previous !== undefined && previous[1] >= pair[0]) return 'its ranges overlap';
  }
  return undefined;
}

function validateDisk(resource: mesos.Resource): string | undefined {
  const disk = resource.disk;
  if (disk === undefined) return undefined;
  if (resource.name !== 'disk') return "DiskInfo is only allowed on the 'disk' resource";
  const source = disk.source;
  if (source === undefined) return undefined;
  switch (source.type) {
    case 'PATH':
      return source.mount === undefined ? undefined : 'a PATH disk must not set `mount`';
    case 'MOUNT':
      return source.path === undefined ? undefined : 'a MOUNT disk must not set `path`';
    case 'BLOCK':
    case 'RAW':
      return source.path === undefined && source.mount === undefined
        ? undefined
        : `a ${source.type} disk must not set \`path\` or \`mount\``;
    case 'UNKNOWN':
      return 'the type of its disk source is unknown';
  }
}

function validateReservation(resource: mesos.Resource): string | undefined {
  const stack = resource.reservations ?? [];
  if (stack.length > 0) {
    if (resource.role !== undefined || resource.reservation !== undefined) {
      const field = resource.role === undefined ? '`reservation`' : '`role`';
      return `${field} and \`reservations\` are mutually exclusive: omit ${field}, which offers have unless the framework has the capability RESERVATION_REFINEMENT`;
    }
    return validateReservationStack(stack);
  }
  const role = resource.role ?? DEFAULT_ROLE;
  const error = validateRole(role)?.message;
  if (error !== undefined) return error;
  if (resource.reservation === undefined) return undefined;
  if (resource.reservation.type !== undefined) return '`reservation.type` belongs to the `reservations` format';
  if (resource.reservation.role !== undefined) return '`reservation.role` belongs to the `reservations` format';
  return role === DEFAULT_ROLE ? "role '*' cannot be dynamically reserved" : undefined;
}

function validateReservationStack(stack: readonly mesos.Resource_ReservationInfo[]): string | undefined {
  let below: string | undefined;
  for (const { type, role } of stack) {
    if (type === undefined || type === 'UNKNOWN') return 'a reservation has no known type';
    if (role === undefined) return 'a reservation has no role';
    const error = validateRole(role)?.message;
    if (error !== undefined) return error;
    if (role === DEFAULT_ROLE) return "resources cannot be reserved to role '*'";
    if (below !== undefined && type === 'STATIC') return 'only the first reservation may be STATIC';
    if (below !== undefined && !isStrictSubroleOf(role, below))
      return `the refined reservation to '${role}' is not for a subrole of '${below}'`;
    below = role;
  }
  return undefined;
}

function validateShared(resource: mesos.Resource): string | undefined {
  if (resource.shared === undefined || resource.disk?.persistence !== undefined) return undefined;
  return 'only persistent volumes can be shared';
}

/**
 * Converts resources to post-refinement format, preserving validity. Resources already in that format are unchanged.
 */
export function toPostRefinement(resources: readonly mesos.Resource[]): mesos.Resource[] {
  return resources.map(upgradeResource);
}

/** Converts one resource to post-refinement format. */
export function upgradeResource(resource: mesos.Resource): mesos.Resource {
  if (resource.role === undefined && resource.reservation === undefined) return resource;
  const { role = DEFAULT_ROLE, reservation, ...rest } = resource;
  if ((resource.reservations ?? []).length > 0 || role === DEFAULT_ROLE) return rest;
  const only: mesos.Resource_ReservationInfo =
    reservation === undefined
      ? { type: 'STATIC', role }
      : { type: 'DYNAMIC', role, ...principalAndLabels(reservation) };
  return shallowMerge(rest, { reservations: [only] });
}

/**
 * Converts resources to pre-refinement format. Refined reservations cannot be expressed in it and are left as they are,
 * so callers must not send them to pre-refinement clients.
 */
export function toPreRefinement(resources: readonly mesos.Resource[]): mesos.Resource[] {
  return resources.map(downgradeResource);
}

/** Converts one resource to pre-refinement format. See `toPreRefinement`. */
export function downgradeResource(resource: mesos.Resource): mesos.Resource {
  const { reservations, ...rest } = upgradeResource(resource);
  const [only, refinement] = reservations ?? [];
  if (only === undefined) return shallowMerge(rest, { role: DEFAULT_ROLE });
  if (refinement !== undefined) return shallowMerge(rest, { reservations });
  return shallowMerge(rest, preFieldsOf(only));
}

/**
 * Converts resources to endpoint format: the reservation stack, plus the pre-refinement fields where they can express
 * it.
 */
export function toEndpointFormat(resources: readonly mesos.Resource[]): mesos.Resource[] {
  return resources.map((resource) => {
    const upgraded = upgradeResource(resource);
    const [only, refinement] = upgraded.reservations ?? [];
    if (only === undefined) return shallowMerge(upgraded, { role: DEFAULT_ROLE });
    return refinement === undefined ? shallowMerge(upgraded, preFieldsOf(only)) : upgraded;
  });
}

function preFieldsOf(reservation: mesos.Resource_ReservationInfo): Pick<mesos.Resource, 'role' | 'reservation'> {
  const role = reservation.role ?? DEFAULT_ROLE;
  return reservation.type === 'DYNAMIC' ? { role, reservation: principalAndLabels(reservation) } : { role };
}

function principalAndLabels(from: mesos.Resource_ReservationInfo): mesos.Resource_ReservationInfo {
  const out: mesos.Resource_ReservationInfo = {};
  if (from.principal !== undefined) out.principal = from.principal;
  if (from.labels !== undefined) out.labels = from.labels;
  return out;
}
