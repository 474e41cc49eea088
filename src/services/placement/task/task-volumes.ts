/** Adds shared volumes to a task's resources, and lists the volumes that must not be populated from its image. Pure. */

import { assertPresent } from '../../../base/assert.js';
import { UNFILLED_VOLUME_LABEL } from '../../../wire/volume-transfer.js';
import { persistentVolumesOf } from '../../spec/app-traits.js';
import { projectNameOf } from '../../spec/project-spec.js';
import { sandboxMountOf, sharedVolumesOf } from '../../spec/shared-volumes.js';
import type { OpenOffer } from '../open-offer.js';
import type { PlacementInput } from '../placement.js';
import type { TaskBuildInput } from './task-info.js';

/**
 * Adds the app's or run's shared volumes to the task, and a label for each volume that must not be populated from the
 * image. The caller must have checked that the offer has the shared volumes.
 */
export function withProjectVolumes<Input extends TaskBuildInput>(
  task: Input,
  offer: OpenOffer,
  { isUnfilled }: PlacementInput,
): Input {
  const { spec } = task.demand;
  const mounts = sharedVolumesOf(spec).map((volume) => sandboxMountOf(spec, volume));
  const own = persistentVolumesOf(spec).map(({ containerPath }) => ({
    containerPath,
    volume: `${projectNameOf(spec.id)}:${containerPath}`,
  }));
  if (mounts.length + own.length === 0) return task;
  const shared = mounts.map(({ containerPath: container_path, mode, volume }) => {
    const resource = assertPresent(offer.sharedVolumes.get(volume), 'a matching offer has the shared volumes');
    return { ...resource, disk: { ...resource.disk, volume: { container_path, mode } } };
  });
  const labels = [...mounts, ...own]
    .filter(({ volume }) => isUnfilled?.(volume))
    .map(({ containerPath }) => ({ key: UNFILLED_VOLUME_LABEL, value: containerPath }));
  const waiting = { ...task.waiting, extraLabels: [...(task.waiting.extraLabels ?? []), ...labels] };
  return { ...task, waiting, resources: [...task.resources, ...shared] };
}
