/** Derives from the checkpoint which volume directories must exist at startup. */
import { isRejection } from '../../../base/rejection.js';
import { upgradeResource } from '../../../offers/resources/validation.js';
import { parsePersistentVolume, type Volume, volumeKey } from '../../../runtime/volumes/volume.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { CheckpointState } from '../core/protocol.js';

/** Excludes volumes with a pending DESTROY, which may be partly done and will be repeated. */
export function expectedVolumes({
  operations,
  resources,
}: Pick<CheckpointState, 'operations' | 'resources'>): readonly Volume[] {
  const pending = operations.filter(({ status }) => status.state === 'OPERATION_PENDING');
  const doomed = volumesIn(pending.flatMap(({ info }) => info.destroy?.volumes ?? []));
  const keys = new Set(doomed.map(volumeKey));
  return volumesIn(resources).filter((volume) => !keys.has(volumeKey(volume)));
}

export function volumesIn(resources: readonly mesos.Resource[]): readonly Volume[] {
  return resources.flatMap((resource) => {
    const volume = parsePersistentVolume(upgradeResource(resource));
    return volume === undefined || isRejection(volume) ? [] : [volume];
  });
}
