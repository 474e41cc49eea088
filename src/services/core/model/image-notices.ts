/**
 * Records the image details that a task's agent reports. They are persisted because reconciliation does not always
 * repeat status labels. Pure.
 */
import type { TaskStatus } from '../../../wire/gen/mesos.js';
import { parseNoticeLabels } from '../../../wire/task-notices.js';
import type { InstancePlacement } from '../../records/instances.js';

/** Limits on the image volumes stored per instance, since an image can declare any number of them. */
const MAX_VOLUMES = 5;
const MAX_PATH_LENGTH = 200;

/**
 * Adds the image details from a status update to `place`. Returns `place` itself if it already has details or the
 * update has none.
 */
export function withImageInfoFromStatus(
  place: InstancePlacement | undefined,
  { labels }: TaskStatus,
): InstancePlacement | undefined {
  if (labels === undefined || place === undefined || place.unbackedVolumes !== undefined) return place;
  const { unbackedVolumes, usesImageHealthCheck } = parseNoticeLabels(labels);
  if (!usesImageHealthCheck && unbackedVolumes.length === 0) return place;
  return {
    ...place,
    hasImageCheck: usesImageHealthCheck || undefined,
    unbackedVolumes: unbackedVolumes.slice(0, MAX_VOLUMES).map((path) => path.slice(0, MAX_PATH_LENGTH)),
  };
}
