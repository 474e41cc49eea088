/** The first task of an instance with persistent volumes: all that it takes of the offer is reserved for it, and its volumes are made. */
import { present } from '../../base/assert.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { uuidOf } from '../core/instance-id.js';
import type { AppSpec } from '../spec/app-spec.js';
import { persistentVolumesOf } from '../spec/app-traits.js';
import { volumeIdOf } from '../spec/resident-rules.js';
import type { OpenOffer } from './open-offer.js';
import type { PlacedTask } from './placement.js';
import { type Reserver, reserve } from './reserved-resources.js';

/** `placed`: as if it had none. They are known to fit. */
export function withNewVolumes(placed: PlacedTask, spec: AppSpec, offer: OpenOffer, reserver: Reserver): PlacedTask {
  const { instanceId, place, task } = placed;
  const wanted = persistentVolumesOf(spec);
  const disks = offer.disks.take(wanted.map(({ persistent }) => persistent));
  const volumes = wanted.map(({ containerPath }) => ({
    containerPath,
    id: volumeIdOf(spec.id, containerPath, uuidOf(instanceId)),
  }));
  const made = volumes.map(({ containerPath, id }, i): mesos.Resource => {
    const resource = present(disks[i], 'each volume has a disk');
    const volume = { container_path: containerPath, mode: 'RW' } as const;
    return { ...resource, disk: { ...resource.disk, persistence: { id }, volume } };
  });
  const all = [...(task.resources ?? []), ...made];
  const { operations, resources } = reserve(all, { ...reserver, instanceId, role: spec.role });
  return { ...placed, operations, place: { ...place, volumes }, task: { ...task, resources } };
}
