/**
 * Per-instance reservations with Marathon's labels, and the operations that create and free them. Operation ids derive
 * from the instance id, so the next scheduler can reconcile them.
 */

import { assertPresent } from '../../base/assert.js';
import { withoutVolume } from '../../offers/resources/operations.js';
import { FRAMEWORK_LABEL, INSTANCE_LABEL, MEMBER_LABEL } from '../../wire/app-reservations.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { appIdFromInstanceId, uuidOf } from '../records/instance-id.js';
import type { InstancePlacement } from '../records/instances.js';
import type { NetworkVolume } from '../records/network-volumes.js';
import { labelOf } from '../records/reservations.js';
import type { TaskTemplate } from '../spec/app-spec.js';
import { persistentVolumesOf } from '../spec/app-traits.js';
import { parseMemberIndex } from '../spec/members.js';
import { volumeClassOf } from '../spec/network-volumes.js';
import { formatPersistenceId } from '../spec/rules/resident-rules.js';

const STEPS = ['reserve', 'create', 'unreserve'] as const;

export type ReservationOperationKind = (typeof STEPS)[number];

/** The framework identity recorded in reservations. */
export interface ReservingFramework {
  readonly frameworkId: string;
  /** The framework's principal, if it has one. */
  readonly principal?: string | undefined;
}

/** What the labels of an instance's reservation say. */
export interface ReservationOwner extends ReservingFramework {
  readonly instanceId: string;
  readonly memberIndex?: number | undefined;
}

/** The resources in an offer that are reserved for one instance. */
export interface InstanceReservedResources {
  readonly frameworkId: string | undefined;
  readonly resources: mesos.Resource[];
}

export function isReservedForInstance(resource: mesos.Resource): boolean {
  return labelOf(resource, INSTANCE_LABEL) !== undefined;
}

/** Groups an offer's reserved resources by instance id. */
export function reservedResourcesByInstance({
  resources = [],
}: Pick<mesos.Offer, 'resources'>): ReadonlyMap<string, InstanceReservedResources> {
  const found = new Map<string, InstanceReservedResources>();
  for (const resource of resources) {
    const instanceId = labelOf(resource, INSTANCE_LABEL);
    if (instanceId === undefined) continue;
    const reserved = found.get(instanceId) ?? { frameworkId: labelOf(resource, FRAMEWORK_LABEL), resources: [] };
    reserved.resources.push(resource);
    found.set(instanceId, reserved);
  }
  return found;
}

export function labelledMemberIndexOf({ resources: [first] }: InstanceReservedResources): number | undefined {
  return first && parseMemberIndex(labelOf(first, MEMBER_LABEL));
}

export function isVolume({ disk }: mesos.Resource): boolean {
  return disk?.persistence !== undefined;
}

export function formatOperationId(step: ReservationOperationKind, instanceId: string): string {
  return `${step}.${uuidOf(instanceId)}`;
}

/** Returns undefined if `formatOperationId` did not produce this id. */
export function parseOperationId(
  id: string,
): { readonly step: ReservationOperationKind; readonly uuid: string } | undefined {
  const step = STEPS.find((name) => id.startsWith(`${name}.`));
  return step && { step, uuid: id.slice(step.length + 1) };
}

/** Returns the persistence id of an instance's own volume. */
function formatVolumeId(instanceId: string, containerPath: string): string {
  return formatPersistenceId(appIdFromInstanceId(instanceId), containerPath, uuidOf(instanceId));
}

export type VolumeDeclaration = Pick<NetworkVolume, 'className' | 'id' | 'name' | 'size'>;

/** Returns the volumes with a class that the definition gives an instance. */
export function declareOwnVolumes(spec: TaskTemplate, instanceId: string): readonly VolumeDeclaration[] {
  return persistentVolumesOf(spec).flatMap(({ containerPath: name, persistent: { size } }) => {
    const className = volumeClassOf(spec, name);
    return className === undefined ? [] : { className, id: formatVolumeId(instanceId, name), name, size };
  });
}

/** Turns each of `disks` into the instance's volume with the same index. */
export function toVolumeResources(
  disks: readonly mesos.Resource[],
  volumes: readonly { readonly containerPath: string }[],
  instanceId: string,
): readonly mesos.Resource[] {
  return volumes.map(({ containerPath }, i) => {
    const resource = assertPresent(disks[i], 'each volume must have a disk');
    const id = formatVolumeId(instanceId, containerPath);
    const volume = { container_path: containerPath, mode: 'RW' } as const;
    return { ...resource, disk: { ...resource.disk, persistence: { id }, volume } };
  });
}

/** Returns the volumes among `resources`, as an instance's placement records them. */
export function placedVolumesOf(resources: readonly mesos.Resource[]): InstancePlacement['volumes'] {
  return resources
    .filter(isVolume)
    .map(({ disk }) => ({ containerPath: disk?.volume?.container_path ?? '', id: disk?.persistence?.id ?? '' }));
}

/**
 * Builds RESERVE for the resources, and CREATE for any volumes among them. Also returns the resources in their reserved
 * form.
 */
export function buildReserveOperations(
  unreserved: readonly mesos.Resource[],
  { frameworkId, instanceId, memberIndex, principal, role }: ReservationOwner & { readonly role: string },
): { readonly resources: mesos.Resource[]; readonly operations: readonly mesos.Offer_Operation[] } {
  const labels = [
    { key: FRAMEWORK_LABEL, value: frameworkId },
    { key: INSTANCE_LABEL, value: instanceId },
    ...(memberIndex === undefined ? [] : [{ key: MEMBER_LABEL, value: String(memberIndex) }]),
  ];
  const resources = unreserved.map((resource): mesos.Resource => {
    const reserved = { ...resource, role, reservation: { principal, labels: { labels } } };
    const { disk } = resource;
    if (disk?.persistence === undefined) return reserved;
    return { ...reserved, disk: { ...disk, persistence: { ...disk.persistence, principal } } };
  });
  const volumes = resources.filter(isVolume);
  const idOf = (step: ReservationOperationKind) => ({ value: formatOperationId(step, instanceId) });
  return {
    resources,
    operations: [
      // The last operation gets the 'create' id, whose status confirms the reservation. Without volumes, that is the
      // RESERVE.
      {
        type: 'RESERVE',
        id: idOf(volumes.length === 0 ? 'create' : 'reserve'),
        reserve: { resources: resources.map(withoutVolume) },
      },
      ...(volumes.length === 0 ? [] : [{ type: 'CREATE', id: idOf('create'), create: { volumes } } as const]),
    ],
  };
}

/**
 * Builds DESTROY for any volumes, which deletes their data, followed by UNRESERVE. Pass `id` to get status updates for
 * the UNRESERVE.
 */
export function buildUnreserveOperations(
  resources: readonly mesos.Resource[],
  id?: string,
): readonly mesos.Offer_Operation[] {
  const volumes = resources.filter(isVolume);
  const last: mesos.Offer_Operation = {
    type: 'UNRESERVE',
    id: id === undefined ? undefined : { value: id },
    unreserve: { resources: resources.map(withoutVolume) },
  };
  return volumes.length === 0 ? [last] : [{ type: 'DESTROY', destroy: { volumes } }, last];
}
