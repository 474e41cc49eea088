/** The operator's project file. The health of `etcd` depends on a quorum, and `db` has a leader. */
import { BACKUP_SECRET, type Program } from '../data-model/project-file.js';
import { ROLE } from '../reserving-cluster.js';

export const SERVICES = ['db', 'etcd'] as const;
export type Service = (typeof SERVICES)[number];

export interface ProjectFile {
  /** The number of members. */
  readonly db: number;
  readonly etcd: number;
  /** The version of the service's settings. */
  readonly dbVersion: number;
  readonly etcdVersion: number;
  /** The service that exits at its start. */
  readonly crashing?: Service | undefined;
  /** The service that runs, but never passes a check. */
  readonly hanging?: Service | undefined;
}

/** What a task reads from its environment. */
export interface MemberProgram extends Program {
  readonly service: Service;
  readonly index: string;
  readonly version: number;
  readonly hangs: boolean;
}

export const FIRST_FILE: ProjectFile = { db: 3, etcd: 3, dbVersion: 1, etcdVersion: 1 };
export const SCOPE = { role: ROLE, name: 'shop' };

function toService(file: ProjectFile, service: Service) {
  const program: MemberProgram = {
    service,
    index: '{index}',
    image: 1,
    version: file[`${service}Version`],
    mounts: { '/data': service },
    crashes: file.crashing === service,
    hangs: file.hanging === service,
  };
  return {
    image: `${service}:1`,
    cpus: 0.1,
    members: file[service],
    env: { PROGRAM: JSON.stringify(program) },
    ports: { api: 8008 },
    volumes: { '/data': service },
    health: { http: '/health' },
    ...(service === 'db' && { leader: { http: '/primary' } }),
  };
}

export function toProjectDocument(file: ProjectFile, hasBackup: boolean) {
  return {
    kind: 'project',
    name: 'shop',
    role: ROLE,
    services: Object.fromEntries(SERVICES.map((name) => [name, toService(file, name)])),
    volumes: Object.fromEntries(SERVICES.map((name) => [name, { size: '10M', per_instance: true }])),
    ...(hasBackup && { backup: { secret: BACKUP_SECRET, cron: '0 0 1 7 *' } }),
  };
}
