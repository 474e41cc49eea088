/**
 * Determines the persistent volumes that a task adds to its custom executor's sandbox. Pure. See
 * docs/reference/protocol.md#persistent-volumes.
 */
import { posix } from 'node:path';
import { isRejection, type Rejection, reject } from '../../base/rejection.js';
import { upgradeResource } from '../../offers/resources/validation.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { SANDBOX_PATH_IN_CONTAINER } from '../containerizer.js';
import { containerizerFor } from '../containerizer-names.js';
import { isAtOrBelow } from '../util/path-below.js';
import { STAGING_DIR } from './requested-volumes.js';
import { parseVolumeUses, type VolumeUse, volumeKey } from './volume.js';

export function hasPersistentVolume({ resources = [] }: Pick<mesos.TaskInfo, 'resources'>): boolean {
  return resources.some(({ disk }) => disk?.persistence !== undefined);
}

/** Returns the volumes that must be attached for the task, or why they cannot be. A shared volume that the executor has already is left out. */
export function volumesToAttachForTask(
  executor: mesos.ExecutorInfo,
  task: mesos.TaskInfo,
): readonly VolumeUse[] | Rejection {
  if (!hasPersistentVolume(task)) return [];
  const uses = parseVolumeUses((task.resources ?? []).map(upgradeResource));
  if (isRejection(uses)) return uses;
  const own = parseVolumeUses((executor.resources ?? []).map(upgradeResource));
  if (isRejection(own)) return own;
  const added = uses.filter((use) => !own.some((other) => keyOf(other) === keyOf(use)));
  if (added.length > 0 && containerizerFor(executor.container) !== 'mesos')
    return reject(
      'unimplemented',
      'a task cannot add a persistent volume to an executor whose container is of type DOCKER: give the volume to the executor',
    );
  const taken = [
    ...[STAGING_DIR, ...own.map(({ containerPath }) => containerPath)].map(inSandbox),
    ...(executor.container?.volumes ?? []).flatMap(pathsOf),
  ];
  const conflict = added.find(({ containerPath }) =>
    taken.some((path) => pathsOverlap(path, inSandbox(containerPath))),
  );
  if (conflict === undefined) return added;
  return reject(
    'invalid',
    `disk.volume.container_path '${conflict.containerPath}' overlaps a volume of the executor: use another path, or give the volume to the executor`,
  );
}

/** Whether two paths are equal, or one contains the other. */
export function pathsOverlap(one: string, other: string): boolean {
  return isAtOrBelow(one, other) || isAtOrBelow(other, one);
}

function keyOf({ containerPath, readOnly, volume }: VolumeUse): string {
  return JSON.stringify([volumeKey(volume), containerPath, readOnly]);
}

/**
 * Returns the mount point of a container volume, and its source if that is in the sandbox. The source was bound at the executor's launch, so data
 * written through it would miss a volume that is mounted there later.
 */
function pathsOf({ container_path: target, host_path: hostPath, source }: mesos.Volume): readonly string[] {
  const inside = hostPath?.startsWith('/') === false ? hostPath : source?.sandbox_path?.path;
  return (inside === undefined ? [target] : [target, inside]).map(inSandbox);
}

function inSandbox(path: string): string {
  return posix.resolve(SANDBOX_PATH_IN_CONTAINER, path);
}
