/** Finds the CSI volumes of a container. Pure. */
import type * as mesos from './gen/mesos.js';

/** Lists the volumes that an agent would mount. It ignores a `csi_volume` in a source of another type. */
export function csiVolumesOf(container: mesos.ContainerInfo | undefined): readonly mesos.Volume_Source_CSIVolume[] {
  return (container?.volumes ?? []).flatMap(({ source }) => (source?.type === 'CSI_VOLUME' && source.csi_volume) || []);
}

export function hasCsiVolume(container: mesos.ContainerInfo | undefined): boolean {
  return csiVolumesOf(container).length > 0;
}
