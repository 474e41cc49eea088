/** Derives the agent's volumes from its resources, and which of their directories must exist at startup. */

import { isDeepStrictEqual } from 'node:util';
import { BYTES_PER_MB } from '../../../base/byte-units.js';
import { isRejection } from '../../../base/rejection.js';
import { upgradeResource } from '../../../offers/resources/validation.js';
import { parsePersistentVolume, type Volume, volumeKey } from '../../../runtime/volumes/volume.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { CheckpointState } from '../core/protocol.js';

/** Excludes network volumes, and those with a pending DESTROY, which may be partly done and will be repeated. */
export function expectedVolumes({
  mounts = [],
  operations,
  resources,
}: Pick<CheckpointState, 'mounts' | 'operations' | 'resources'>): readonly Volume[] {
  const pending = operations.filter(({ status }) => status.state === 'OPERATION_PENDING');
  const doomed = volumesIn(pending.flatMap(({ info }) => info.destroy?.volumes ?? []));
  const keys = new Set([...doomed, ...mounts].map(volumeKey));
  return volumesIn(resources).filter((volume) => !keys.has(volumeKey(volume)));
}

export function volumesIn(resources: readonly mesos.Resource[]): readonly Volume[] {
  return resources.flatMap((resource) => {
    const volume = parsePersistentVolume(upgradeResource(resource));
    return volume === undefined || isRejection(volume) ? [] : [volume];
  });
}

export interface SizedVolume extends Volume {
  readonly sizeBytes: number;
  readonly creator: string | undefined;
}

export function listSizedVolumes(resources: readonly mesos.Resource[]): readonly SizedVolume[] {
  const disks = resources.filter(({ name }) => name === 'disk');
  return disks.flatMap((resource) => {
    const volume = parsePersistentVolume(resource);
    if (volume === undefined || isRejection(volume)) return [];
    const sizeBytes = Math.round(sizeMbOf(resource, disks) * BYTES_PER_MB);
    return [{ ...volume, sizeBytes, creator: resource.disk?.persistence?.principal }];
  });
}

/**
 * Returns a volume's size in MB. A shared volume cannot grow, so if its reservation has labels, plain disk reserved
 * with the same role and labels is added to its size.
 */
function sizeMbOf(volume: mesos.Resource, disks: readonly mesos.Resource[]): number {
  const reservationOf = ({ reservations }: mesos.Resource) => reservations?.at(-1);
  const { labels, role } = (volume.shared && reservationOf(volume)) ?? {};
  const isAddition = (one: mesos.Resource) =>
    one.disk === undefined &&
    reservationOf(one)?.role === role &&
    isDeepStrictEqual(reservationOf(one)?.labels, labels);
  const parts = [volume, ...(labels === undefined ? [] : disks.filter(isAddition))];
  return parts.reduce((sum, { scalar }) => sum + (scalar?.value ?? 0), 0);
}
