/** Resolves the argument of the backup commands to volumes. */
import { MesoError } from '../../../base/error.js';
import { workloadName } from '../../../base/text/format.js';
import type { AppReport } from '../../../services/api/reports.js';
import type { ProjectDocument } from '../../../services/formats/native/document-schema.js';
import type { AppSpec } from '../../../services/spec/app-spec.js';
import { persistentVolumesOf } from '../../../services/spec/app-traits.js';
import { backupMountsOf, warnOfUncoveredMounts } from '../../../services/spec/backup-coverage.js';
import { parseMemberIndex } from '../../../services/spec/members.js';
import { listMounts } from '../../../services/spec/mounts.js';
import { toVolumeRows, type VolumeRow } from '../../fields/services/volume-rows.js';
import { deletedNameError, type NameUse } from '../deleted-names.js';
import { resolveAppAndInstance } from '../resolve-app.js';
import type { VolumeCatalog } from './volume-catalog.js';
import { hasPath, isCurrent, isOfInstance, splitVolumeReference } from './volume-reference.js';

/** An app with volumes of its own, or a shared volume. */
export interface VolumeOwner {
  /** An app such as `shop/db`, or a shared volume such as `shop:pgdata`. */
  readonly app: string;
  readonly volumeNames: readonly string[];
  readonly rows: readonly VolumeRow[];
  /** The volumes of all the app's instances, even those not selected. Empty for a shared volume. */
  readonly allRows: readonly VolumeRow[];
  /** True if the owner has a single volume. A single-volume backup is then restored even if the names differ. */
  readonly hasOneVolume: boolean;
  /**
   * The minimum number of instances after a restore of the newest backups. The restore creates any that are missing.
   */
  readonly instances: number;
  /** Set for an app with members. Their backups go to the same index. */
  readonly members?: MemberSelection | undefined;
  /** The `protect` key of each volume that has one, by the volume's name. */
  readonly protection?: Readonly<Record<string, boolean | undefined>> | undefined;
  /** The id of the agent that holds the app's shared volumes. */
  readonly agentId?: string | undefined;
}

/** The members that a command is for, whether or not they have volumes. `all` means every index that has a backup. */
export type MemberSelection = readonly number[] | 'all';

export interface BackupScope {
  /** The full name of the app, project or shared volume. */
  readonly name: string;
  readonly role: string | undefined;
  readonly secret: string | undefined;
  readonly owners: readonly VolumeOwner[];
  /** The framework id of the cluster's scheduler. */
  readonly cluster?: string | undefined;
  /** The volumes that the services of the whole project mount, selected or not. Undefined outside a project. */
  readonly mounted?: readonly { readonly app: string; readonly name: string }[] | undefined;
  /** Warnings about the writable mounts that no backup covers. */
  readonly uncovered?: readonly string[];
}

/** Resolves `PROJECT[:VOLUME]` or `APP[/INSTANCE][:PATH]` to volumes. An app includes the shared volumes it mounts. */
export async function resolveBackupScope(
  reference: string,
  catalog: Pick<VolumeCatalog, 'callServices'>,
  { includesExcluded = false, ...use }: NameUse & { readonly includesExcluded?: boolean },
): Promise<BackupScope> {
  const { path, target } = splitVolumeReference(reference);
  const apps = await catalog.callServices((services, signal) => services.apps(signal));
  const report = await catalog.callServices((services, signal) => services.volumes(signal));
  const all = toVolumeRows(report.volumes);
  const projects = await catalog.callServices((services, signal) => services.projects(signal));
  const isProject = (name: string) => projects.some((one) => one.name === name);
  const { app, instance } = isProject(target.replace(/^\//, ''))
    ? {}
    : await resolveBackedUpApp(target, apps, catalog, use);
  const base = (app?.id ?? target).replace(/^\//, '');
  const [group = ''] = base.split('/');
  const resource = isProject(group)
    ? await catalog.callServices(({ native }, signal) => native.project({ name: group }, signal))
    : undefined;
  const project = resource?.definition as ProjectDocument | undefined;
  const rowsOf = (name: string | undefined) => all.filter(({ appId }) => appId === `/${name}`);
  const serviceOf = (id: string) =>
    id.startsWith(`/${group}/`) ? project?.services[id.slice(group.length + 2)] : undefined;
  // Unlike the definition, this list has the services that have left the file and keep running.
  const members = resource?.services ?? [];
  const hasJobs = members.some(({ kind }) => kind === 'job');
  const jobs = hasJobs ? await catalog.callServices((services, signal) => services.jobs(signal)) : [];
  const deployed = [...apps, ...jobs].filter(({ spec }) => members.some(({ id }) => id === spec.id.replace(/^\//, '')));
  const selected = app ? [app] : deployed;
  const settings = app?.spec.backup ?? project?.backup;
  const mountsOf = (services: typeof deployed) =>
    services
      .flatMap(({ spec }) => backupMountsOf(spec, settings))
      .flatMap(({ app, ...mount }) => (app === undefined ? [] : { app, ...mount }));
  // An excluded volume can still be named, to restore an earlier backup.
  const mounts = mountsOf(selected).filter((one) =>
    path === undefined ? includesExcluded || !one.isExcluded : hasPath(one, path),
  );
  // A project also has the volume that is named, and those that only the instances of an unfinished update still mount.
  const others = all.filter(
    (row) => !app && row.appId === `/${group}:${row.name}` && (path ? row.name === path : row.backup),
  );
  const shared = [...new Set([...mounts.filter((one) => one.app.includes(':')), ...others].map(({ name }) => name))]
    .map((name) => ({
      app: `${group}:${name}`,
      volumeNames: [name],
      rows: rowsOf(`${group}:${name}`),
      allRows: [],
      hasOneVolume: true,
      instances: 1,
      protection: { [name]: rowsOf(`${group}:${name}`).find((row) => row.protect !== undefined)?.protect },
    }))
    .filter(({ rows }) => rows.length > 0);
  const membersOf = ({ id, instances }: AppSpec): MemberSelection => {
    if (instance !== undefined) return [parseMemberIndex(instance) ?? []].flat();
    const count = Number((serviceOf(id) as { members?: unknown } | undefined)?.members) || instances;
    return count === 0 ? 'all' : [...Array(count).keys()];
  };
  const ownerOf = (spec: AppSpec): VolumeOwner => ({
    app: spec.id.slice(1),
    volumeNames: mounts.flatMap((one) => (one.app === spec.id.slice(1) ? one.name : [])),
    rows: rowsOf(spec.id.slice(1)).filter((row) => isOfInstance(row, instance)),
    instances:
      instance === undefined ? Number((serviceOf(spec.id) as { instances?: unknown } | undefined)?.instances) || 1 : 0,
    members: spec.hasMembers && membersOf(spec),
    allRows: rowsOf(spec.id.slice(1)),
    hasOneVolume: persistentVolumesOf(spec).length === 1,
    protection: Object.fromEntries(listMounts(spec).map(({ name, protect }) => [name, protect])),
    agentId: rowsOf(spec.sharedVolumes?.[0]?.volume).find(isCurrent)?.agentId,
  });
  const own = selected.flatMap(({ spec }) => ('run' in spec ? [] : ownerOf(spec)));
  const uncovered = selected.flatMap(({ spec }) => warnOfUncoveredMounts(spec, settings));
  const owners = [
    ...shared,
    ...own.filter(
      ({ instances, members = [], rows, volumeNames }) =>
        volumeNames.length > 0 && rows.length + instances + members.length > 0,
    ),
  ];
  if (owners.length === 0)
    throw new MesoError('NOT_FOUND', [`no persistent volume matches "${reference}"`, ...uncovered].join('; '), {
      suggestions: ['mesoctl volume list'],
    });
  const name = (path !== undefined && shared[0]?.app) || base;
  const role = app?.spec.role ?? project?.role;
  // A shared volume that was deleted, and that no release declares, cannot be filled.
  const mounted = project && mountsOf(deployed).filter((one) => !one.app.includes(':') || rowsOf(one.app).length > 0);
  return { name, owners, role, secret: settings?.secret, cluster: report.frameworkId, mounted, uncovered };
}

/** Resolves a target that is no project. A project takes precedence over a partial name, so a deleted one does too. */
function resolveBackedUpApp(
  target: string,
  apps: readonly AppReport[],
  catalog: Pick<VolumeCatalog, 'callServices'>,
  use: NameUse,
) {
  return catalog.callServices(async (services, signal) => {
    const found = await resolveAppAndInstance(services, apps, target, { ...use, signal });
    const near = workloadName(found.app.id);
    const deletions = use.isDestructive && near !== target ? await services.deletions(target, signal) : [];
    const project = deletions.find(({ kind, name }) => kind === 'project' && name === target);
    if (project === undefined) return found;
    throw deletedNameError({
      noun: 'volume',
      reference: target,
      deleted: `the project ${target}`,
      at: project.at,
      near,
    });
  });
}

export function noBackupKeyError({ name }: BackupScope, alternative = ''): MesoError {
  return new MesoError('REFUSED', `${name} has no backups: add the key "backup" to its definition${alternative}`);
}
