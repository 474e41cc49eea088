/** What a definition says about its volumes with a `class`, which are on network storage. Pure. */
import { NETWORK_VOLUME_DISK_MB } from '../../wire/network-volumes.js';
import type { TaskTemplate } from './app-spec.js';
import { dataHostPathsOf, isDataHostPath, persistentVolumesOf } from './app-traits.js';
import { sharedVolumesOf } from './shared-volumes.js';

type Workload = Pick<TaskTemplate, 'container' | 'pod' | 'sharedVolumes' | 'volumeClasses'>;
/** Returns the class of a shared volume such as "shop:pgdata". */
type SharedClassLookup = (volume: string) => string | undefined;

/** Returns the class of the workload's own volume with this name. */
export function volumeClassOf({ volumeClasses }: Pick<Workload, 'volumeClasses'>, name: string): string | undefined {
  return volumeClasses !== undefined && Object.hasOwn(volumeClasses, name) ? volumeClasses[name] : undefined;
}

/** Returns the workload's own volumes, each with the size that it takes on its agent. */
export function agentVolumesOf(workload: Workload): ReturnType<typeof persistentVolumesOf> {
  return persistentVolumesOf(workload).map((one) =>
    volumeClassOf(workload, one.containerPath)
      ? { ...one, persistent: { ...one.persistent, size: NETWORK_VOLUME_DISK_MB } }
      : one,
  );
}

/** Returns the workload's own volumes without a class. */
export function localVolumesOf(workload: Workload): ReturnType<typeof persistentVolumesOf> {
  return persistentVolumesOf(workload).filter(({ containerPath }) => !volumeClassOf(workload, containerPath));
}

/** Returns the disk space in MB that the workload's own volumes take on its agent. */
export function volumeDiskOf(workload: Workload): number {
  return agentVolumesOf(workload).reduce((sum, { persistent }) => sum + persistent.size, 0);
}

/** Names the volumes and host paths in which the workload keeps data on its agent. */
export function listLocalData(workload: Workload, classOfShared: SharedClassLookup): readonly string[] {
  const { container, pod } = workload;
  const isWritten = (volume: string) =>
    pod?.containers.some(({ volumeMounts }) => volumeMounts.some(({ name, readOnly }) => name === volume && !readOnly));
  return [
    ...localVolumesOf(workload).map(({ containerPath }) => containerPath),
    ...sharedVolumesOf(workload).filter((volume) => classOfShared(volume) === undefined),
    ...(container?.volumes ?? []).flatMap((one) =>
      'external' in one && one.external.options['dvdi/driver'] === 'local' ? one.external.name : [],
    ),
    ...dataHostPathsOf(workload),
    ...(pod?.volumes ?? []).flatMap(({ host = '', name }) => (isDataHostPath(host) && isWritten(name) ? host : [])),
  ];
}
