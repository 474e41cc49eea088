/**
 * What is reserved for one instance, as Marathon labels it, and the operations that make and unmake it. An operation is named after its
 * instance, so whoever takes over can ask what became of it.
 */
import type * as mesos from '../../wire/gen/mesos.js';
import { uuidOf } from '../core/instance-id.js';

const FRAMEWORK_LABEL = 'marathon_framework_id';
const INSTANCE_LABEL = 'marathon_task_id';
const STEPS = ['reserve', 'create', 'unreserve'] as const;

export type OperationStep = (typeof STEPS)[number];

/** Who reserves. */
export interface Reserver {
  readonly frameworkId: string;
  /** Of the framework; undefined: it has none. */
  readonly principal?: string | undefined;
}

/** Of an offer: all that is reserved for one instance. */
export interface Reserved {
  readonly frameworkId: string | undefined;
  readonly resources: mesos.Resource[];
}

export function isOfOneInstance(resource: mesos.Resource): boolean {
  return labelOf(resource, INSTANCE_LABEL) !== undefined;
}

/** By instance id. */
export function reservedIn({ resources = [] }: mesos.Offer): ReadonlyMap<string, Reserved> {
  const found = new Map<string, Reserved>();
  for (const resource of resources) {
    const instanceId = labelOf(resource, INSTANCE_LABEL);
    if (instanceId === undefined) continue;
    const reserved = found.get(instanceId) ?? { frameworkId: labelOf(resource, FRAMEWORK_LABEL), resources: [] };
    reserved.resources.push(resource);
    found.set(instanceId, reserved);
  }
  return found;
}

/** In either format of resources. */
function labelOf({ reservation, reservations }: mesos.Resource, name: string): string | undefined {
  return (reservations?.at(-1) ?? reservation)?.labels?.labels?.find(({ key }) => key === name)?.value;
}

export function isVolume({ disk }: mesos.Resource): boolean {
  return disk?.persistence !== undefined;
}

export function operationIdOf(step: OperationStep, instanceId: string): string {
  return `${step}.${uuidOf(instanceId)}`;
}

/** undefined: none of ours. */
export function parseOperationId(id: string): { readonly step: OperationStep; readonly uuid: string } | undefined {
  const step = STEPS.find((name) => id.startsWith(`${name}.`));
  return step && { step, uuid: id.slice(step.length + 1) };
}

/** `unreserved`: what a task is to have, its volumes among it. Returns the same as it is after the operations. */
export function reserve(
  unreserved: readonly mesos.Resource[],
  { frameworkId, instanceId, principal, role }: Reserver & { readonly instanceId: string; readonly role: string },
): { readonly resources: mesos.Resource[]; readonly operations: readonly mesos.Offer_Operation[] } {
  const labels = [
    { key: FRAMEWORK_LABEL, value: frameworkId },
    { key: INSTANCE_LABEL, value: instanceId },
  ];
  const resources = unreserved.map((resource): mesos.Resource => {
    const reserved = { ...resource, role, reservation: { principal, labels: { labels } } };
    const { disk } = resource;
    if (disk?.persistence === undefined) return reserved;
    return { ...reserved, disk: { ...disk, persistence: { ...disk.persistence, principal } } };
  });
  const idOf = (step: OperationStep) => ({ value: operationIdOf(step, instanceId) });
  return {
    resources,
    operations: [
      { type: 'RESERVE', id: idOf('reserve'), reserve: { resources: resources.map(withoutVolume) } },
      { type: 'CREATE', id: idOf('create'), create: { volumes: resources.filter(isVolume) } },
    ],
  };
}

/** Deletes the data of volumes among them. `id`: of the last operation, for who wants to hear of its end. */
export function unreserve(resources: readonly mesos.Resource[], id?: string): readonly mesos.Offer_Operation[] {
  const volumes = resources.filter(isVolume);
  const last: mesos.Offer_Operation = {
    type: 'UNRESERVE',
    id: id === undefined ? undefined : { value: id },
    unreserve: { resources: resources.map(withoutVolume) },
  };
  return volumes.length === 0 ? [last] : [{ type: 'DESTROY', destroy: { volumes } }, last];
}

/** The disk that it is made of. */
function withoutVolume({ disk, ...resource }: mesos.Resource): mesos.Resource {
  return disk?.source === undefined ? resource : { ...resource, disk: { source: disk.source } };
}
