/**
 * The operations that convert an agent's resources: RESERVE, UNRESERVE, CREATE, DESTROY, GROW_VOLUME and SHRINK_VOLUME
 * (src/wire/proto/DESIGN.md#operations). Master and agent apply the same conversions, so their totals agree. Checks
 * that need a framework, principal or agent happen elsewhere.
 *
 * Invariants: amounts are preserved; RESERVE/UNRESERVE, CREATE/DESTROY and GROW/SHRINK are inverses; a rejected
 * operation changes nothing.
 */
import { isRejection, type Rejection, reject } from '../../base/rejection.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { validateId } from '../../wire/validation/ids.js';
import { toResourceKind } from './resource-kind.js';
import { fromMilli, toMilli } from './resource-value.js';
import { Resources } from './resources.js';
import { upgradeResource, validateResources } from './validation.js';

/**
 * The resources that an operation consumes and produces, in post-refinement format and with the original
 * `allocation_info`.
 */
export interface ResourceConversion {
  readonly consumed: Resources;
  readonly converted: Resources;
}

/**
 * Validates an operation and returns its conversion. Returns `unimplemented` for LAUNCH, LAUNCH_GROUP, CREATE_DISK and
 * DESTROY_DISK.
 */
export function operationToConversion(operation: mesos.Offer_Operation): ResourceConversion | Rejection {
  switch (operation.type) {
    case 'RESERVE':
      return reserve(operation.reserve);
    case 'UNRESERVE':
      return unreserve(operation.unreserve);
    case 'CREATE':
      return create(operation.create);
    case 'DESTROY':
      return destroy(operation.destroy);
    case 'GROW_VOLUME':
      return grow(operation.grow_volume);
    case 'SHRINK_VOLUME':
      return shrink(operation.shrink_volume);
    default:
      return reject('unimplemented', `${operation.type ?? 'an untyped operation'} does not convert resources`);
  }
}

/** Applies an operation to an agent's untagged `total`, ignoring the operation's allocation roles. */
export function applyOperation(total: Resources, operation: mesos.Offer_Operation): Resources | Rejection {
  const conversion = operationToConversion(operation);
  return isRejection(conversion) ? conversion : applyConversion(total, unallocateConversion(conversion));
}

/**
 * Applies a conversion. Returns `conflict` if `resources` do not contain the consumed ones, and `invalid` if a new
 * volume's id is in use. A resized volume keeps its path and mode, whatever the operation specifies.
 */
export function applyConversion(
  resources: Resources,
  { consumed, converted }: ResourceConversion,
): Resources | Rejection {
  if (!resources.contains(consumed)) return reject('conflict', `${resources} does not contain ${consumed}`);
  const rest = resources.subtract(consumed);
  const taken = volumeIds(rest);
  for (const id of volumeIds(converted))
    if (taken.has(id)) return reject('invalid', `the persistence id of ${describeVolume(id)} is in use on the agent`);
  return rest.add(converted.withDiskInfoFrom(resources));
}

/** Strips `allocation_info` from a conversion, so that it can be applied to an agent's total. */
export function unallocateConversion({ consumed, converted }: ResourceConversion): ResourceConversion {
  return { consumed: consumed.unallocated(), converted: converted.unallocated() };
}

/** Returns all resources in a conversion operation, unmodified. */
export function listOperationResources(operation: mesos.Offer_Operation): mesos.Resource[] {
  const found: mesos.Resource[] = [];
  mapOperationResources(operation, (resource) => {
    found.push(resource);
    return resource;
  });
  return found;
}

/** Applies `change` to each resource of a conversion operation. Other operations are returned unchanged. */
export function mapOperationResources(
  operation: mesos.Offer_Operation,
  change: (resource: mesos.Resource) => mesos.Resource,
): mesos.Offer_Operation {
  const { type, reserve, unreserve, create, destroy, grow_volume: grow, shrink_volume: shrink } = operation;
  const each = (resources: readonly mesos.Resource[] | undefined) => resources?.map(change);
  if (type === 'RESERVE' && reserve !== undefined)
    return { ...operation, reserve: { resources: each(reserve.resources), source: each(reserve.source) } };
  if (type === 'UNRESERVE' && unreserve !== undefined)
    return { ...operation, unreserve: { resources: each(unreserve.resources) } };
  if (type === 'CREATE' && create !== undefined) return { ...operation, create: { volumes: each(create.volumes) } };
  if (type === 'DESTROY' && destroy !== undefined) return { ...operation, destroy: { volumes: each(destroy.volumes) } };
  if (type === 'GROW_VOLUME' && grow !== undefined)
    return { ...operation, grow_volume: { volume: change(grow.volume), addition: change(grow.addition) } };
  if (type === 'SHRINK_VOLUME' && shrink !== undefined)
    return { ...operation, shrink_volume: { ...shrink, volume: change(shrink.volume) } };
  return operation;
}

// Reservations.

function reserve(message: mesos.Offer_Operation_Reserve | undefined): ResourceConversion | Rejection {
  const reserved = normalizeResources(message?.resources, 'reserve.resources');
  if (isRejection(reserved)) return reserved;
  const error = validateEach(reserved, validateReserve);
  if (error !== undefined) return error;
  const converted = Resources.of(reserved);
  const source = message?.source ?? [];
  if (source.length === 0) return { consumed: Resources.of(reserved.map(withoutTop)), converted };
  return reserveAgain(source, reserved, converted);
}

function validateReserve(resource: mesos.Resource): string | undefined {
  if (!isDynamic(resource)) return 'its last reservation is not DYNAMIC';
  if (resource.revocable !== undefined) return 'revocable resources cannot be reserved';
  return resource.disk?.persistence === undefined
    ? undefined
    : 'cannot reserve a persistent volume: reserve the disk before creating the volume';
}

/**
 * Replaces the reservations of `source`. Both sides must be equal apart from their reservations, and each must have a
 * single reservation stack.
 */
function reserveAgain(
  source: mesos.Resource[],
  reserved: readonly mesos.Resource[],
  converted: Resources,
): ResourceConversion | Rejection {
  const from = normalizeResources(source, 'reserve.source');
  if (isRejection(from)) return from;
  const error = validateEach(from, validateReserveSource);
  if (error !== undefined) return error;
  for (const [name, list] of [
    ['reserve.source', from],
    ['reserve.resources', reserved],
  ] as const)
    if (new Set(list.map(reservationsKey)).size > 1)
      return reject('invalid', `the resources in \`${name}\` must all have the same reservations`);
  if (!Resources.of(from.map(bare)).equals(Resources.of(reserved.map(bare))))
    return reject('invalid', '`reserve.source` and `reserve.resources` are not the same resources');
  return { consumed: Resources.of(from), converted };
}

function validateReserveSource(resource: mesos.Resource): string | undefined {
  if (resource.revocable !== undefined) return 'revocable resources cannot be reserved';
  if (resource.disk?.persistence !== undefined) return 'the reservation of a persistent volume cannot be replaced';
  const isPlain = (resource.reservations ?? []).length === 0;
  return isPlain || isDynamic(resource) ? undefined : 'a static reservation cannot be replaced';
}

function unreserve(message: mesos.Offer_Operation_Unreserve | undefined): ResourceConversion | Rejection {
  const reserved = normalizeResources(message?.resources, 'unreserve.resources');
  if (isRejection(reserved)) return reserved;
  const error = validateEach(reserved, (resource) => {
    if (!isDynamic(resource)) return 'it is not dynamically reserved';
    return resource.disk?.persistence === undefined
      ? undefined
      : 'cannot unreserve a persistent volume: destroy the volume first';
  });
  if (error !== undefined) return error;
  return { consumed: Resources.of(reserved), converted: Resources.of(reserved.map(withoutTop)) };
}

function isDynamic(resource: mesos.Resource): boolean {
  return resource.reservations?.at(-1)?.type === 'DYNAMIC';
}

function withoutTop(resource: mesos.Resource): mesos.Resource {
  const { reservations, ...rest } = resource;
  const below = (reservations ?? []).slice(0, -1);
  return below.length === 0 ? rest : { ...rest, reservations: below };
}

function bare({ reservations, ...rest }: mesos.Resource): mesos.Resource {
  return rest;
}

function reservationsKey({ reservations }: mesos.Resource): string {
  return toResourceKind({ name: '', type: 'SCALAR', reservations }).key;
}

// Volumes.

function create(message: mesos.Offer_Operation_Create | undefined): ResourceConversion | Rejection {
  const volumes = normalizeResources(message?.volumes, 'create.volumes');
  if (isRejection(volumes)) return volumes;
  const error = validateEach(volumes, validateCreate);
  if (error !== undefined) return error;
  const converted = Resources.of(volumes);
  if (volumeIds(converted).size < volumes.length) return reject('invalid', 'two new volumes have the same id and role');
  return { consumed: Resources.of(volumes.map(withoutVolume)), converted };
}

function validateCreate(resource: mesos.Resource): string | undefined {
  const { disk, reservations, revocable } = resource;
  if (disk?.persistence === undefined) return 'a volume needs `disk.persistence`';
  if (disk.volume === undefined) return 'a volume needs `disk.volume`';
  if (disk.volume.mode === 'RO') return 'a persistent volume must be created with mode RW';
  if (disk.volume.host_path !== undefined) return 'a persistent volume cannot have a host_path';
  if ((reservations ?? []).length === 0) return 'a persistent volume must use reserved disk';
  if (revocable !== undefined) return 'a persistent volume cannot use revocable disk';
  const invalidId = validateId(disk.persistence.id, 'persistence id')?.message;
  if (invalidId !== undefined) return invalidId;
  const type = disk.source?.type;
  return type === 'RAW' || type === 'BLOCK' ? `a persistent volume cannot use a ${type} disk` : undefined;
}

function destroy(message: mesos.Offer_Operation_Destroy | undefined): ResourceConversion | Rejection {
  const volumes = normalizeResources(message?.volumes, 'destroy.volumes');
  if (isRejection(volumes)) return volumes;
  const error = validateEach(volumes, ({ disk }) =>
    disk?.persistence === undefined ? 'it is not a persistent volume' : undefined,
  );
  if (error !== undefined) return error;
  const consumed = Resources.of(volumes);
  if (volumeIds(consumed).size < volumes.length) return reject('invalid', '`destroy.volumes` lists a volume twice');
  return { consumed, converted: Resources.of(volumes.map(withoutVolume)) };
}

function grow(message: mesos.Offer_Operation_GrowVolume | undefined): ResourceConversion | Rejection {
  if (message === undefined) return reject('invalid', '`grow_volume` is missing');
  const volume = normalizeResource(message.volume);
  if (isRejection(volume)) return volume;
  const addition = normalizeResource(message.addition);
  if (isRejection(addition)) return addition;
  const error = validateResize(volume);
  if (error !== undefined) return error;
  if (addition.disk?.persistence !== undefined) return reject('invalid', 'the addition is itself a persistent volume');
  const { allocation_info, ...unmatched } = addition;
  if (toResourceKind(withoutVolume(volume)).key !== toResourceKind(unmatched).key)
    return reject('invalid', 'the addition must have the same disk and reservations as the volume');
  if (allocation_info?.role !== volume.allocation_info?.role)
    return reject('invalid', 'the addition and the volume are not allocated to the same role');
  const grown = resized(volume, milliOf(volume) + milliOf(addition));
  return { consumed: Resources.of([volume, addition]), converted: Resources.of([grown]) };
}

function shrink(message: mesos.Offer_Operation_ShrinkVolume | undefined): ResourceConversion | Rejection {
  if (message === undefined) return reject('invalid', '`shrink_volume` is missing');
  const volume = normalizeResource(message.volume);
  if (isRejection(volume)) return volume;
  const error = validateResize(volume);
  if (error !== undefined) return error;
  const { value } = message.subtract;
  const gone = Number.isFinite(value) ? toMilli(value) : 0;
  if (gone <= 0) return reject('invalid', '`shrink_volume.subtract` must be greater than 0');
  const left = milliOf(volume) - gone;
  if (left <= 0) return reject('invalid', `a volume of ${fromMilli(milliOf(volume))} MB cannot shrink by ${value} MB`);
  const freed = resized(withoutVolume(volume), gone);
  return { consumed: Resources.of([volume]), converted: Resources.of([resized(volume, left), freed]) };
}

function validateResize(volume: mesos.Resource): Rejection | undefined {
  const type = volume.disk?.source?.type;
  if (volume.disk?.persistence === undefined) return reject('invalid', 'only persistent volumes can be resized');
  if (volume.shared !== undefined) return reject('invalid', 'a shared volume cannot be resized');
  if (volume.provider_id !== undefined)
    return reject('invalid', 'a volume of a resource provider cannot be resized: providers are not supported');
  return type === undefined || type === 'PATH'
    ? undefined
    : reject('invalid', `a volume on a ${type} disk cannot be resized: it is the whole disk`);
}

/** Returns the disk resource that underlies a volume. */
export function withoutVolume(resource: mesos.Resource): mesos.Resource {
  const { disk, shared, ...rest } = resource;
  return disk?.source === undefined ? rest : { ...rest, disk: { source: disk.source } };
}

function milliOf(resource: mesos.Resource): number {
  return toMilli(resource.scalar?.value ?? 0);
}

export function resized(resource: mesos.Resource, milli: number): mesos.Resource {
  return { ...resource, scalar: { value: fromMilli(milli) } };
}

/** Returns the role and persistence id of each volume, which together name its directory. */
function volumeIds(resources: Resources): ReadonlySet<string> {
  const ids = new Set<string>();
  for (const { kind } of resources.entries)
    if (kind.disk?.persistence !== undefined) ids.add(`${kind.reservationRole} ${kind.disk.persistence.id}`);
  return ids;
}

function describeVolume(roleAndId: string): string {
  const space = roleAndId.indexOf(' ');
  return `volume '${roleAndId.slice(space + 1)}' of role '${roleAndId.slice(0, space)}'`;
}

// Validation common to all operations.

/** Validates a non-empty resource list and converts it to post-refinement format. */
function normalizeResources(
  resources: readonly mesos.Resource[] | undefined,
  field: string,
): mesos.Resource[] | Rejection {
  if (resources === undefined || resources.length === 0) return reject('invalid', `\`${field}\` is empty`);
  const invalid = validateResources(resources);
  if (invalid !== undefined) return invalid;
  const upgraded = resources.map(upgradeResource);
  return validateEach(upgraded, validateAmount) ?? upgraded;
}

function normalizeResource(resource: mesos.Resource): mesos.Resource | Rejection {
  const upgraded = upgradeResource(resource);
  return validateResources([resource]) ?? validateEach([upgraded], validateAmount) ?? upgraded;
}

function validateAmount(resource: mesos.Resource): string | undefined {
  if (resource.provider_id !== undefined) return 'resource providers are not supported';
  return Resources.of([resource]).isEmpty ? 'its amount is zero' : undefined;
}

function validateEach(
  resources: readonly mesos.Resource[],
  validate: (resource: mesos.Resource) => string | undefined,
): Rejection | undefined {
  for (const resource of resources) {
    const error = validate(resource);
    if (error !== undefined) return reject('invalid', `Resource '${resource.name}': ${error}`);
  }
  return undefined;
}
