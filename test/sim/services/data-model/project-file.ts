/** The operator's project file. */
import { ROLE } from '../reserving-cluster.js';

export interface ProjectFile {
  /** The tag of the image of `db`. */
  readonly image: number;
  /** The volume that `db` mounts at /data. */
  readonly volume: 'data' | 'other';
  /** Whether `db` has a second volume. */
  readonly hasWal: boolean;
  readonly isPerInstance: boolean;
  /** Whether there is a second service with a shared volume. */
  readonly hasWiki: boolean;
  /** Whether there is a service with a writable host path. */
  readonly hasFiles: boolean;
  readonly hasBackup: boolean;
  /** Whether all volumes have `protect: true`. It does not change within a scenario. */
  readonly isProtected?: boolean;
  /** Whether a failed release, and a failed update of a service, are paused instead of rolled back. */
  readonly pauses?: boolean;
  /** The service that crashes after its first write. The file has `worker` only for that purpose. */
  readonly failing?: 'db' | 'worker' | undefined;
}

/** What a task knows about itself. It is passed in its environment. */
export interface Program {
  readonly service: string;
  readonly image: number;
  /** The name of the volume, or the host path, at each path in the container. */
  readonly mounts: Readonly<Record<string, string>>;
  readonly crashes: boolean;
}

export const HOST_PATH = '/srv/files';
export const BACKUP_SECRET = 'shop/backup';
export const BACKUP_INTERVAL_MS = 6 * 3_600_000;

export function isDataVolume(name: string): boolean {
  return name === 'data' || name === 'other';
}

export function programsOf({ failing, hasFiles, hasWal, hasWiki, image, volume }: ProjectFile): readonly Program[] {
  const db = { service: 'db', image, mounts: { '/data': volume, ...(hasWal && { '/wal': 'wal' }) } };
  const programs: Omit<Program, 'crashes'>[] = [
    db,
    ...(hasWiki ? [{ service: 'wiki', image: 1, mounts: { '/pages': 'pages' } }] : []),
    ...(hasFiles ? [{ service: 'files', image, mounts: { '/files': HOST_PATH } }] : []),
    ...(failing === 'worker' ? [{ service: 'worker', image: 1, mounts: {} }] : []),
  ];
  return programs.map((program) => ({ ...program, crashes: program.service === failing }));
}

function toService(program: Program, toMount: (name: string) => unknown) {
  const { image, mounts, service } = program;
  const volumes = Object.entries(mounts).map(([path, name]) => [
    path,
    name === HOST_PATH ? { host: name } : toMount(name),
  ]);
  return {
    image: `${service}:${image}`,
    cpus: 0.1,
    labels: { 'mesoctl.compose.project': 'shop' },
    env: { PROGRAM: JSON.stringify(program) },
    volumes: Object.fromEntries(volumes),
  };
}

function volumeKeysOf({ isProtected }: ProjectFile) {
  return { size: '10M', ...(isProtected && { protect: true }) };
}

export function toProjectDocument(file: ProjectFile) {
  const programs = programsOf(file);
  const volumes = programs.flatMap(({ mounts, service }) =>
    Object.values(mounts)
      .filter((name) => name !== HOST_PATH)
      .map((name) => [
        name,
        { ...volumeKeysOf(file), ...(file.isPerInstance && service === 'db' && { per_instance: true }) },
      ]),
  );
  const pause = file.pauses && { on_failure: 'pause' };
  return {
    kind: 'project',
    name: 'shop',
    role: ROLE,
    services: Object.fromEntries(
      programs.map((one) => [one.service, { ...toService(one, (name) => name), ...(pause && { rollout: pause }) }]),
    ),
    ...(pause && { release: pause }),
    volumes: Object.fromEntries(volumes),
    ...(file.hasBackup && { backup: { secret: BACKUP_SECRET, cron: '0 */6 * * *', keep: { last: 2 } } }),
  };
}

/** Returns the separate apps as which 0.2.0 deployed a Compose file. The first release adopts them. */
export function toEarlierDocuments(file: ProjectFile) {
  return programsOf(file).map((program) => ({
    kind: 'app',
    name: `shop/${program.service}`,
    role: ROLE,
    ...toService(program, (name) => ({ name, ...volumeKeysOf(file) })),
  }));
}
