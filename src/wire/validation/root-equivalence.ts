/** Detects container settings that are equivalent to root access, regardless of the task's user. Pure. */
import { hasCsiVolume } from '../csi-volumes.js';
import type * as mesos from '../gen/mesos.js';

/**
 * Returns the reason as a clause that follows "and" in an error message, or undefined if the container is unprivileged.
 */
export function rootEquivalenceReason(container: mesos.ContainerInfo | undefined): string | undefined {
  if (container?.type === 'DOCKER') return 'Docker Engine containers can run as root';
  if (hasCsiVolume(container)) return 'a CSI volume can mount any storage that its plugin reaches';
  const { capability_info, effective_capabilities, bounding_capabilities } = container?.linux_info ?? {};
  const requested = [capability_info, effective_capabilities, bounding_capabilities];
  return requested.some((info) => (info?.capabilities ?? []).length > 0)
    ? 'the task requests Linux capabilities'
    : undefined;
}
