/** The workloads of the storage model. Each task reads its name from SERVICE. */
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { DEFAULT_RELEASE_SETTINGS, type ProjectSpec } from '../../../../src/services/spec/project-spec.js';
import { runSpec } from '../job-simulation.js';
import { app, job, shop } from '../projects/project-simulation.js';
import { ROLE } from '../reserving-cluster.js';
import { residentSpec } from '../resident-simulation.js';
import { LOCAL_VOLUME } from './storage-cluster.js';

export const CLASS = 'cloud';

/** `db` is an app with its own volumes, `etcd` has members, and `shop` is a project whose services share a set. */
export const WORKLOADS = ['db', 'etcd', 'shop'] as const;
export type Workload = (typeof WORKLOADS)[number];

export interface Settings {
  readonly version?: number;
  /** The CPUs of each app's instance. */
  readonly cpus?: number;
  /** The size of each volume in MB. The default exceeds the disk of an agent. */
  readonly size?: number;
  /** The name of a second volume. */
  readonly second?: 'logs' | typeof LOCAL_VOLUME;
  /** A host that the constraints exclude. */
  readonly avoids?: string | undefined;
  /** Does not apply to `shop`. */
  readonly instances?: number;
}

export const SIZE = 2000;

function volumesOf({ second, size = SIZE }: Settings): Record<string, number> {
  return { data: size, ...(second && { [second]: second === LOCAL_VOLUME ? 10 : size }) };
}

function commonOf(service: string, { avoids, cpus = 0.5, version = 1 }: Settings): Partial<AppSpec> {
  const constraints: AppSpec['constraints'] = avoids === undefined ? [] : [['hostname', 'UNLIKE', avoids]];
  return { cpus, constraints, env: { SERVICE: service, VERSION: `${version}` } };
}

export function toApp(name: 'db' | 'etcd', settings: Settings): AppSpec {
  const volumes = volumesOf(settings);
  const names = Object.keys(volumes).filter((one) => one !== LOCAL_VOLUME);
  const own: Partial<AppSpec> = {
    ...commonOf(name === 'db' ? name : 'etcd-{index}', settings),
    instances: settings.instances ?? (name === 'db' ? 1 : 2),
    volumeClasses: Object.fromEntries(names.map((one) => [one, CLASS])),
    upgradeStrategy: { minimumHealthCapacity: 0, maximumOverCapacity: 0 },
    ...(name === 'etcd' && { hasMembers: true }),
  };
  return residentSpec(`/${name}`, own, { volumes });
}

export function toProject(settings: Settings): ProjectSpec {
  const sizes = Object.entries(volumesOf(settings));
  const sharedVolumes = sizes.map(([name]) => ({ volume: `shop:${name}`, containerPath: name, mode: 'RW' as const }));
  const { unreachableStrategy, upgradeStrategy } = toApp('db', {});
  const apps = ['web', 'worker'].map((name) =>
    app(name, 'serve', {}, { ...commonOf(name, settings), sharedVolumes, unreachableStrategy, upgradeStrategy }),
  );
  const run = runSpec({ role: ROLE, cpus: 0.1, env: { SERVICE: 'job' }, sharedVolumes });
  const volumes = sizes.map(([name, size]) => [
    name,
    { size, isFilled: true, allowsRollback: true, ...(name !== LOCAL_VOLUME && { storageClass: CLASS }) },
  ]);
  return shop([...apps, job('report', '', {}, { run })], {
    volumes: Object.fromEntries(volumes),
    release: { ...DEFAULT_RELEASE_SETTINGS, stableForSeconds: 1 },
  });
}
