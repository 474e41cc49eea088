/** Compares the contents of a reservation with the requirements of app definitions. Pure. */

import { RemainingOffer, scalarToMilli } from '../../client/remaining-offer.js';
import { toMilli } from '../../offers/resources/resource-value.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { NETWORK_VOLUME_DISK_MB } from '../../wire/network-volumes.js';
import type { InstancePlacement } from '../records/instances.js';
import type { ReservedVolume } from '../records/reservations.js';
import type { TaskTemplate } from '../spec/app-spec.js';
import { persistentVolumesOf } from '../spec/app-traits.js';
import { localVolumesOf } from '../spec/network-volumes.js';
import { type HostPortRequirement, hostPortRequirements } from './host-ports.js';
import { isVolume } from './reserved-resources.js';
import { resourceProfileOf } from './resource-profile.js';

const ROOT_DISK = 'disk';

/** Positive amounts in thousandths, keyed by `scalarKeyOf`. */
export type ScalarAmounts = ReadonlyMap<string, number>;

export interface ReservationContents {
  /** The scalar resources that are not part of a volume. */
  readonly scalars: ScalarAmounts;
  readonly ports: readonly number[];
  /** The persistent volumes, by container path. */
  readonly volumes: ReadonlyMap<string, mesos.Resource>;
}

export interface ReservationSizing {
  readonly contents: ReservationContents;
  /** The host ports of the last task. */
  readonly lastPorts: InstancePlacement['ports'];
  /** The definitions that may still run on the reservation. */
  readonly specs: readonly TaskTemplate[];
  /** The number of network volumes that `contents` lacks. Each needs plain disk space for its CREATE. */
  readonly unlistedVolumes?: number | undefined;
}

/** The resources that must be added to a reservation. */
export interface Shortfall {
  readonly scalars: ScalarAmounts;
  /** Port numbers, and undefined for each port that may have any number. */
  readonly ports: readonly (number | undefined)[];
  readonly newVolumes: ReturnType<typeof persistentVolumesOf>;
}

export type Surplus = Pick<ReservationContents, 'ports' | 'scalars'>;

export interface VolumeGrowth {
  readonly containerPath: string;
  readonly volume: mesos.Resource;
  /** The size to add, in thousandths of a MB. */
  readonly milli: number;
}

/** Returns the resource's name, or a key of its own for each PATH and MOUNT disk, because disks are not interchangeable. */
export function scalarKeyOf({ disk, name }: mesos.Resource): string {
  const source = disk?.source;
  return source === undefined ? name : `${source.type}:${(source.path ?? source.mount)?.root}`;
}

export function reservationContentsOf(resources: readonly mesos.Resource[]): ReservationContents {
  const scalars = new Map<string, number>();
  const volumes = new Map<string, mesos.Resource>();
  for (const resource of resources)
    if (isVolume(resource)) volumes.set(resource.disk?.volume?.container_path ?? '', resource);
    else add(scalars, scalarKeyOf(resource), scalarToMilli(resource));
  return { scalars, volumes, ports: [...new RemainingOffer(resources).ports()].sort((a, b) => a - b) };
}

/** Returns what a reservation holds at least, given that a task of `spec` was launched on it with these ports. */
export function contentsUsedBy(spec: TaskTemplate, ports: InstancePlacement['ports']): ReservationContents {
  const volumes = new Map<string, mesos.Resource>();
  for (const { containerPath, persistent } of persistentVolumesOf(spec))
    volumes.set(containerPath, { name: 'disk', type: 'SCALAR', scalar: { value: persistent.size } });
  return { scalars: taskScalarsOf(spec), ports: ports.filter((port) => port !== null), volumes };
}

export function listReservedVolumes({ volumes }: ReservationContents): readonly ReservedVolume[] {
  return Array.from(volumes, ([containerPath, { disk, scalar }]) => ({
    id: disk?.persistence?.id ?? '',
    containerPath,
    size: scalar?.value ?? 0,
  }));
}

/**
 * Assigns reserved ports to the ports of `spec`. A dynamic port keeps its last number if possible, and stays undefined
 * if no reserved port is left. A fixed port is returned whether or not it is reserved.
 */
export function assignReservedPorts(
  spec: TaskTemplate,
  { contents, lastPorts }: Omit<ReservationSizing, 'specs'>,
): readonly HostPortRequirement[] {
  const needs = hostPortRequirements(spec);
  const free = new Set(contents.ports.filter((port) => !needs.includes(port)));
  const claim = (port: HostPortRequirement) => (typeof port === 'number' && free.delete(port) ? port : undefined);
  return needs
    .map((need, i) => (need === undefined ? claim(lastPorts[i]) : need))
    .map((port) => (port === undefined ? claim([...free][0]) : port));
}

/** Returns the existing volumes that are smaller than `spec` requires. */
export function volumeGrowthOf(spec: TaskTemplate, { volumes }: ReservationContents): readonly VolumeGrowth[] {
  return localVolumesOf(spec).flatMap(({ containerPath, persistent }) => {
    const volume = volumes.get(containerPath);
    if (volume === undefined) return [];
    const milli = toMilli(persistent.size) - scalarToMilli(volume);
    return milli > 0 ? [{ containerPath, volume, milli }] : [];
  });
}

/** Returns what must be reserved for `spec`, including the disk space by which volumes grow. Undefined if nothing is missing. */
export function shortfallOf(spec: TaskTemplate, sizing: ReservationSizing): Shortfall | undefined {
  const { contents } = sizing;
  const scalars = subtract(requiredScalarsOf(spec, sizing), contents.scalars);
  const ports = assignReservedPorts(spec, sizing)
    .filter((port) => port !== null)
    .filter((port) => port === undefined || !contents.ports.includes(port));
  const newVolumes = localVolumesOf(spec).filter(({ containerPath }) => !contents.volumes.has(containerPath));
  return scalars.size + ports.length + newVolumes.length === 0 ? undefined : { scalars, ports, newVolumes };
}

/** Whether a task of `spec` can start on the reservation as it is. */
export function fitsReservation(spec: TaskTemplate, sizing: ReservationSizing): boolean {
  return shortfallOf(spec, sizing) === undefined && volumeGrowthOf(spec, sizing.contents).length === 0;
}

/** Returns the resources that none of `sizing.specs` needs, or undefined if there are none. Volumes are never surplus. */
export function surplusOf(sizing: ReservationSizing): Surplus | undefined {
  const { contents, specs } = sizing;
  const required = new Map<string, number>();
  for (const spec of specs)
    for (const [key, milli] of requiredScalarsOf(spec, sizing))
      required.set(key, Math.max(milli, required.get(key) ?? 0));
  const scalars = subtract(contents.scalars, required);
  const used = new Set(specs.flatMap((spec) => assignReservedPorts(spec, sizing)));
  const ports = contents.ports.filter((port) => !used.has(port));
  return scalars.size + ports.length === 0 ? undefined : { scalars, ports };
}

function requiredScalarsOf(spec: TaskTemplate, sizing: ReservationSizing): ScalarAmounts {
  const { contents, specs, unlistedVolumes = 0 } = sizing;
  const scalars = taskScalarsOf(spec);
  const growth = volumeGrowthOf(spec, contents);
  // Growth is permanent, so it must not consume the sandbox disk that a rollback needs.
  if (growth.length > 0)
    scalars.set(ROOT_DISK, Math.max(...[spec, ...specs].map((one) => resourceProfileOf(one).amounts.disk)));
  for (const { milli, volume } of growth) add(scalars, scalarKeyOf(volume), milli);
  add(scalars, ROOT_DISK, toMilli(unlistedVolumes * NETWORK_VOLUME_DISK_MB));
  return scalars;
}

function taskScalarsOf(spec: TaskTemplate): Map<string, number> {
  return new Map(Object.entries({ ...resourceProfileOf(spec).amounts }).filter(([, milli]) => milli > 0));
}

function add(amounts: Map<string, number>, key: string, milli: number): void {
  if (milli > 0) amounts.set(key, (amounts.get(key) ?? 0) + milli);
}

function subtract(amounts: ScalarAmounts, others: ScalarAmounts): ScalarAmounts {
  const difference = new Map<string, number>();
  for (const [key, milli] of amounts) add(difference, key, milli - (others.get(key) ?? 0));
  return difference;
}
