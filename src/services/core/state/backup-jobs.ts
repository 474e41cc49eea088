/**
 * Derives backup jobs from the `backup` setting of apps and projects: one job for each instance with volumes, and one
 * for each set of shared volumes. Pure.
 */

import { isRootUser } from '../../../security/rules/root-user.js';
import { defaultTeamNetwork } from '../../../security/rules/team-policy.js';
import { teamOf } from '../../../security/rules/teams.js';
import {
  BACKUP_PLAN_VARIABLE,
  BACKUP_SECRET_VARIABLE,
  type BackupPlan,
  type BackupVolume,
} from '../../../wire/backup-task.js';
import { parseMaxPause } from '../../../wire/volume-transfer.js';
import { uuidOf } from '../../api/records/instance-id.js';
import {
  dataVersionOf,
  type Reservation,
  type ReservationStatus,
  sharedVolumeIn,
} from '../../api/records/reservations.js';
import { AGENT_ID_FIELD } from '../../placement/field-value.js';
import { jobIdOfName } from '../../spec/app-id.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { hasDockerSemantics, persistentVolumesOf } from '../../spec/app-traits.js';
import type { BackupSettings } from '../../spec/common-spec.js';
import type { JobSpec, RunSpec } from '../../spec/job-spec.js';
import { scheduleOf } from '../../spec/jobs/read-job.js';
import { expandNetwork } from '../../spec/network/scope.js';
import { projectNameOf } from '../../spec/project-spec.js';
import { splitSharedVolume } from '../../spec/shared-volumes.js';
import type { ServicesView } from '../model/view.js';
import type { JobsView } from '../protocol/job-protocol.js';
import { hasCurrentData } from './reservation-index.js';
import { declaredSpecOf, volumeSetsOf } from './volume-sets.js';

/** The volumes that are cloned together. */
interface BackupUnit {
  readonly name: string;
  readonly settings: BackupSettings;
  readonly reservation: ReservationStatus;
  readonly volumes: readonly BackupVolume[];
  readonly predecessors?: BackupPlan['predecessors'];
  readonly workloads: readonly (AppSpec | RunSpec)[];
  /** True if the workload is stopped. It then gets no scheduled backups, which would only displace older ones. */
  readonly isStopped: boolean;
}

/** How late a backup may start. After that it counts as missed. */
const MAX_DELAY_SECONDS = 3600;

export function isBackupJob(spec: JobSpec | undefined): boolean {
  return spec?.run.env[BACKUP_PLAN_VARIABLE] !== undefined;
}

export function* listBackupPlans({ jobs }: JobsView): Iterable<readonly [jobId: string, plan: BackupPlan]> {
  for (const [id, { spec }] of jobs) if (isBackupJob(spec)) yield [id, backupPlanOf(spec)];
}

export function backupPlanOf({ run }: JobSpec): BackupPlan {
  return JSON.parse(run.env[BACKUP_PLAN_VARIABLE] as string);
}

/** Returns the values of `BackupVolume.app` that the app's volumes can have. */
export function backupNamesOf({ id, sharedVolumes = [] }: AppSpec): readonly string[] {
  return [id.slice(1), ...sharedVolumes.map(({ volume }) => volume)];
}

/**
 * Returns the app's backup settings. Falls back to those of its project's latest release, even if that release was
 * rolled back.
 */
export function backupSettingsOf(
  { projects }: Pick<ServicesView, 'projects'>,
  { backup, id }: AppSpec,
): BackupSettings | undefined {
  const project = projects.size === 0 ? undefined : projects.get(projectNameOf(id) ?? '');
  return backup ?? (project?.[0].steps[id] && project[0].plan.spec.backup);
}

export function buildBackupJobs(view: ServicesView): readonly JobSpec[] {
  return [...sharedUnitsOf(view), ...instanceUnitsOf(view)].map((unit) => buildJob(view, unit));
}

function* instanceUnitsOf(view: ServicesView): Iterable<BackupUnit> {
  for (const { isDeleting, spec } of view.apps.values()) {
    const settings = backupSettingsOf(view, spec);
    if (settings === undefined || isDeleting) continue;
    const isStopped = spec.instances === 0;
    const all = view.reservationsOf(spec.id);
    const lost = all.flatMap((one) => (one.state === 'lost' && hasCurrentData(one) ? lineageOf(one).id : [])).sort();
    const oldestSince = Math.min(...all.filter(hasData).map((one) => lineageOf(one).since));
    for (const reservation of all.filter((one) => hasData(one) && (isStopped || !one.isSpare))) {
      // An instance that has joined older ones was added by scaling, unless it replaces a lost one.
      const predecessors = lineageOf(reservation).since > oldestSince ? lost : undefined;
      const volumes = (reservation.place.volumes ?? [])
        .filter((one) => persistentVolumesOf(spec).some(({ containerPath }) => containerPath === one.containerPath))
        .map(({ containerPath, id }) => toBackupVolume(reservation, id, containerPath, spec));
      if (volumes.length > 0)
        yield { name: spec.id.slice(1), settings, reservation, volumes, predecessors, workloads: [spec], isStopped };
    }
  }
}

function* sharedUnitsOf(view: ServicesView): Iterable<BackupUnit> {
  for (const [name, project] of view.projects) {
    const settings = project[0].plan.spec.backup;
    if (settings === undefined) continue;
    for (const set of volumeSetsOf(declaredSpecOf(project))) {
      const workloads = [...set.apps, ...set.jobs];
      const copies = [...set.volumes.keys()].sort().flatMap((one) => view.sharedVolumeOf(one).current ?? []);
      const [[owner], [reservation]] = [workloads, copies.filter(hasData)];
      if (owner === undefined || reservation === undefined) continue;
      const volumes = copies.map((copy) =>
        toBackupVolume(copy, copy.place.volumes?.[0]?.id ?? '', splitSharedVolume(copy.appId).name, owner),
      );
      yield {
        name,
        settings,
        reservation,
        volumes,
        workloads,
        isStopped: project[0].plan.isStopped === true,
      };
    }
  }
}

function hasData(reservation: ReservationStatus): boolean {
  return reservation.state === 'created' && hasCurrentData(reservation);
}

/** Returns the lineage of a copy. An instance that has never moved starts its own. A shared volume has only one. */
export function lineageOf({ appId, createdAt, instanceId, lineage }: Reservation): NonNullable<Reservation['lineage']> {
  return { id: sharedVolumeIn({ appId }) ?? lineage?.id ?? uuidOf(instanceId), since: lineage?.since ?? createdAt };
}

function toBackupVolume(
  reservation: ReservationStatus,
  id: string,
  name: string,
  owner: AppSpec | RunSpec,
): BackupVolume {
  const { appId, instanceId } = reservation;
  const { id: lineage, since } = lineageOf(reservation);
  // As in an export, the user and group ids of a pod's files are not translated.
  const user =
    'pod' in owner && owner.pod
      ? undefined
      : { name: hostUsersOf(owner)[0] ?? '', isContainerRoot: hasDockerSemantics(owner) };
  return {
    id,
    app: appId.slice(1),
    instance: uuidOf(instanceId).slice(0, 8),
    name,
    lineage,
    data: dataVersionOf(reservation),
    since,
    user,
  };
}

function hostUsersOf(workload: AppSpec | RunSpec): readonly (string | undefined)[] {
  const common = hasDockerSemantics(workload) ? workload.hostUser : workload.user;
  return ('pod' in workload && workload.pod?.containers.map(({ user }) => user || common)) || [common];
}

function buildJob({ teams }: ServicesView, unit: BackupUnit): JobSpec {
  const { isStopped, name, predecessors, reservation, volumes } = unit;
  const { cron, keep, max_pause, secret, timezone } = unit.settings;
  const { place, role } = reservation;
  const plan: BackupPlan = { volumes, predecessors, maxPauseMs: parseMaxPause(max_pause) as number, keep };
  const users = unit.workloads.flatMap(hostUsersOf);
  const schedule = { timezone, overlap: 'forbid', catch_up: MAX_DELAY_SECONDS, enabled: !isStopped } as const;
  return {
    id: `${jobIdOfName(name)}.backup-${volumes[0]?.instance}`,
    description: `Backs up ${volumes.map((one) => one.name).join(', ')} of ${name}`,
    labels: {},
    schedules: cron === undefined ? [] : [scheduleOf({ ...schedule, cron }, 0)],
    run: {
      // This command runs only on old agents. An agent that supports backups replaces it.
      cmd: 'echo "The backup failed: upgrade this agent to mesoctl 0.3.0 or later" >&2; exit 1',
      ...{ cpus: 0.1, mem: 128, disk: 0, gpus: 0, resourceLimits: { cpus: 'unlimited', mem: 'unlimited' } },
      env: { [BACKUP_PLAN_VARIABLE]: JSON.stringify(plan), [BACKUP_SECRET_VARIABLE]: { secret: 'settings' } },
      secrets: { settings: { source: secret } },
      fetch: [],
      networks: [expandNetwork(defaultTeamNetwork(teamOf(teams, role)?.policy, 'host'))],
      constraints: [[AGENT_ID_FIELD, 'IS', place.agentId]],
      role,
      user: users.find(isRootUser) ?? users[0],
      retries: 1,
      maxLaunchDelaySeconds: MAX_DELAY_SECONDS,
      taskKillGracePeriodSeconds: 15,
    },
  };
}
