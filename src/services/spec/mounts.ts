/** Lists the mounts whose data outlives a task, for plans, backups and the rollback guard. Pure. */
import type { AppSpec } from './app-spec.js';
import { isDataHostPath, persistentVolumesOf } from './app-traits.js';
import type { JobSpec } from './job-spec.js';

export interface Mount {
  readonly kind: 'shared volume' | 'own volume' | 'driver volume' | 'host path';
  /** The host path, or the volume's name, such as `shop:data` for a shared one and `data` for an app's own. */
  readonly name: string;
  /** The mounted part of an app's own volume, such as `/logs`. Undefined for the whole volume. */
  readonly subpath?: string | undefined;
  /** The path in the container, or the name of an own volume that is only in the sandbox. */
  readonly path: string;
  /** The name of the container, in a pod. */
  readonly container?: string | undefined;
  readonly isWritable: boolean;
  /**
   * The `protect` key of an own volume or a driver volume, which defaults to true with a class. That of a shared volume is
   * in its project's definition.
   */
  readonly protect?: boolean | undefined;
}

/** Returns the mounts in order. If two have the same path, the later hides the earlier. */
export function listMounts(spec: AppSpec | JobSpec): readonly Mount[] {
  const workload = 'run' in spec ? spec.run : spec;
  const pod = 'run' in spec ? undefined : spec.pod;
  const own = new Map(persistentVolumesOf(workload).map(({ containerPath, mode }) => [containerPath, mode === 'RW']));
  const bind = (path: string, source: string, isWritable: boolean, container?: string): Mount[] => {
    if (source.startsWith('/')) return [{ kind: 'host path', name: source, path, container, isWritable }];
    const [name = ''] = source.split('/');
    const subpath = source.slice(name.length) || undefined;
    return own.has(name)
      ? [{ kind: 'own volume', name, subpath, path, container, isWritable: own.get(name) === true }]
      : [];
  };
  const mounts = [
    ...(workload.sharedVolumes ?? []).map(
      ({ containerPath: path, mode, volume: name }): Mount => ({
        kind: 'shared volume',
        name,
        path,
        isWritable: mode === 'RW',
      }),
    ),
    ...(workload.container?.volumes ?? []).flatMap((one): Mount[] => {
      const path = one.containerPath;
      if ('external' in one)
        return [{ kind: 'driver volume', name: one.external.name, path, isWritable: one.mode === 'RW' }];
      return 'hostPath' in one ? bind(path, one.hostPath, one.mode === 'RW') : [];
    }),
    ...(pod?.containers ?? []).flatMap(({ name: container, volumeMounts }) =>
      volumeMounts.flatMap(({ mountPath, name, readOnly }) =>
        bind(mountPath, pod?.volumes.find((one) => one.name === name)?.host ?? name, readOnly !== true, container),
      ),
    ),
  ];
  const isBound = (name: string) =>
    mounts.some((one) => one.kind === 'own volume' && one.name === name && !one.subpath);
  const all = [...[...own.keys()].flatMap((name) => (isBound(name) ? [] : bind(name, name, true))), ...mounts];
  if ('run' in spec) return all;
  const defaults = Object.keys(spec.volumeClasses ?? {}).map((name) => [name, true] as const);
  const protection = new Map([...defaults, ...Object.entries(spec.volumeProtection ?? {})]);
  return all.map((one) => (protection.has(one.name) ? { ...one, protect: protection.get(one.name) } : one));
}

/** Returns the entries of `protection` that name an own volume or a driver volume of the app, if any do. */
export function selectProtection(spec: AppSpec, protection: AppSpec['volumeProtection']): AppSpec['volumeProtection'] {
  const entries = Object.entries(protection ?? {}).filter(([name]) =>
    listMounts(spec).some((one) => one.name === name && (one.kind === 'own volume' || one.kind === 'driver volume')),
  );
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

/** Whether the mount is a volume of the cluster, or other storage in which the task can keep data. */
export function holdsData({ isWritable, kind, name }: Mount): boolean {
  if (kind === 'shared volume' || kind === 'own volume') return true;
  return isWritable && (kind === 'driver volume' || isDataHostPath(name));
}
