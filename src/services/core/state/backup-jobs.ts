/**
 * Derives backup jobs from the mounts of the deployed services that have `backup`: one job for each instance with
 * volumes, and one for each set of shared volumes. Pure.
 */

import { isRootUser } from '../../../security/rules/root-user.js';
import { defaultTeamNetwork } from '../../../security/rules/team-policy.js';
import { teamOf } from '../../../security/rules/teams.js';
import {
  BACKUP_PLAN_VARIABLE,
  BACKUP_READ_SECRET_VARIABLE,
  BACKUP_READ_VARIABLE,
  BACKUP_SECRET_VARIABLE,
  type BackupPlan,
  type BackupRead,
  type BackupVolume,
} from '../../../wire/backup-task.js';
import { parseMaxPause } from '../../../wire/volume-transfer.js';
import { describeVolumeWait } from '../../api/messages/reservation-messages.js';
import { AGENT_ID_FIELD } from '../../placement/field-value.js';
import { uuidOf } from '../../records/instance-id.js';
import { isRunFinished, oneOffProjectOf } from '../../records/jobs.js';
import { findNetworkHold } from '../../records/network-volumes.js';
import { dataVersionOf, type Reservation, type ReservationStatus, sharedVolumeIn } from '../../records/reservations.js';
import { jobIdOfName } from '../../spec/app-id.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { hasDockerSemantics } from '../../spec/app-traits.js';
import { backupMountsOf, warnOfUncoveredMounts } from '../../spec/backup-coverage.js';
import type { BackupSettings } from '../../spec/common-spec.js';
import { scheduleOf } from '../../spec/completion/complete-job.js';
import { isDeepEqual } from '../../spec/configuration.js';
import type { JobSpec, RunSpec } from '../../spec/job-spec.js';
import { expandNetwork } from '../../spec/network/scope.js';
import { projectNameOf, serviceNameOf } from '../../spec/project-spec.js';
import { sharedVolumesOf } from '../../spec/shared-volumes.js';
import type { ServicesView } from '../model/view.js';
import type { JobsView } from '../protocol/job-protocol.js';
import { protectionOf } from './protection.js';
import {
  compareByStartOrder,
  contentOf,
  hasCurrentData,
  isReservationLost,
  isReservationRetained,
  presenceOf,
  reservationUseOf,
} from './reservation-states.js';
import { declaredSpecOf, joinVolumes } from './volume-sets.js';

/** A project, or an app outside a project, that has `backup`. */
interface BackupSubject {
  readonly name: string;
  readonly settings: BackupSettings;
  /** The deployed definitions, including the earlier ones that instances still run. */
  readonly services: readonly (AppSpec | JobSpec)[];
}

/** The volumes that are cloned together. */
interface BackupUnit extends Pick<BackupPlan, 'predecessors' | 'rank'> {
  readonly name: string;
  readonly volumes: readonly { readonly copy: ReservationStatus; readonly id: string; readonly name: string }[];
  /** The services that mount the volumes. */
  readonly users: BackupSubject['services'];
}

/** How late a backup may start. After that it counts as missed. */
const MAX_DELAY_SECONDS = 3600;
/** How long a read of the repository waits for its agent's resources. A user is waiting for it. */
const MAX_READ_DELAY_SECONDS = 120;

export function isBackupJob(spec: JobSpec | undefined): boolean {
  return spec?.run.env[BACKUP_PLAN_VARIABLE] !== undefined && !isBackupReadJob(spec);
}

/** Whether the job only reads a repository. Its runs say nothing about the backups of any volume. */
export function isBackupReadJob(spec: JobSpec | undefined): boolean {
  return [BACKUP_PLAN_VARIABLE, BACKUP_READ_VARIABLE].every((name) => spec?.run.env[name] !== undefined);
}

export function* listBackupPlans({ jobs }: JobsView): Iterable<readonly [jobId: string, plan: BackupPlan]> {
  for (const [id, { spec }] of jobs) if (isBackupJob(spec)) yield [id, backupPlanOf(spec)];
}

export function backupPlanOf({ run }: Pick<JobSpec, 'run'>): BackupPlan {
  return JSON.parse(run.env[BACKUP_PLAN_VARIABLE] as string);
}

/** Returns why a backup has to wait: one of its network volumes is not mounted, or is about to leave its agent. */
export function findBackupObstacle(view: ServicesView, run: RunSpec): string | undefined {
  const copies = backupPlanOf({ run }).volumes.flatMap(({ app, id }) =>
    view.reservationsOf(`/${app}`).filter(({ place }) => place.volumes?.some((one) => one.id === id)),
  );
  const held = copies.find(findNetworkHold);
  return held && describeVolumeWait(held);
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

const backupKeysOf = ({ backup }: AppSpec) => (backup ? ['backup'] : []);

export function* listBackupSubjects(view: ServicesView, { jobs }: JobsView): Iterable<BackupSubject> {
  const specsOf = (id: string): BackupSubject['services'] => {
    const [app, ...older] = view.versionsOf(id);
    if (app === undefined || app.isDeleting) return [jobs.get(id)?.spec ?? []].flat();
    const running = new Set(Array.from(view.instancesOf(id).values(), ({ configId }) => configId));
    running.delete(app.lastConfigChangeAt);
    return [app, ...older.filter((one) => running.delete(one.lastConfigChangeAt))].map(({ spec }) => spec);
  };
  for (const [name, project] of view.projects) {
    const [{ plan, steps }] = project;
    if (plan.spec.backup === undefined) continue;
    // Keep the file's order, because imports also map file owners for the first service that mounts a volume.
    const ids = [...Object.values(declaredSpecOf(project).services).map(({ spec }) => spec.id), ...Object.keys(steps)];
    yield { name, settings: plan.spec.backup, services: [...new Set(ids)].flatMap(specsOf) };
  }
  for (const { spec } of view.apps.listBy(backupKeysOf, ['backup']))
    if (spec.backup) yield { name: spec.id.slice(1), settings: spec.backup, services: specsOf(spec.id) };
}

/** Returns the subject's backup jobs, and by service id what lacks a backup. */
export function planBackups(view: ServicesView, jobs: JobsView, subject: BackupSubject) {
  const { name, services, settings } = subject;
  const units = [...sharedUnitsOf(view, subject), ...instanceUnitsOf(view, subject)];
  const gaps = new Map(services.map((spec) => [spec.id, new Set(warnOfUncoveredMounts(spec, settings))]));
  const oneOffs = [...jobs.jobs.values()].flatMap((job) => (oneOffProjectOf(job) === name ? job.spec : []));
  const specs = units.flatMap((unit) => {
    // A backup of an unfinished restore would combine volumes from different times.
    if (unit.volumes.some(({ copy }) => contentOf(copy) === 'unrestored')) return [];
    const isInUnit = (volume: string) => unit.volumes.some(({ copy }) => sharedVolumeIn(copy) === volume);
    const writers = [...unit.users, ...oneOffs.filter(({ run }) => sharedVolumesOf(run).some(isInUnit))];
    const isIdle = !writers.some((spec) => mayHaveTask(view, jobs, spec));
    const unsaved = unit.volumes.flatMap((one) =>
      lastBackupAt(one.copy, one.id) === undefined && (!isIdle || hasUnsavedWrites(one)) ? one.name : [],
    );
    for (const { id } of unsaved.length > 0 ? unit.users : [])
      gaps.get(id)?.add(`there is no backup of ${unsaved.join(', ')} yet: run "mesoctl volume backup ${name}"`);
    return buildJob(view, subject, unit, isIdle) ?? [];
  });
  return { specs, gaps };
}

/** Whether the service has a task, or can get one without a request. */
function mayHaveTask(view: ServicesView, jobs: JobsView, spec: AppSpec | JobSpec): boolean {
  if (!('run' in spec)) return spec.instances > 0 || view.instancesOf(spec.id).size > 0;
  const isTriggered = spec.dependencies !== undefined && !spec.suspended;
  return isTriggered || spec.schedules.some(({ enabled }) => enabled) || !jobs.runsOf(spec.id).every(isRunFinished);
}

/** Returns the start of the last backup that saved this volume's data, in Unix ms. */
export function lastBackupAt(copy: Reservation, volumeId: string): number | undefined {
  const { at, data, volumes } = copy.lastBackup ?? {};
  return data?.id === dataVersionOf(copy).id && volumes?.includes(volumeId) ? at : undefined;
}

function hasUnsavedWrites({ copy, id }: BackupUnit['volumes'][number]): boolean {
  const [data, last] = [dataVersionOf(copy), copy.lastBackup];
  return last ? !last.volumes.includes(id) || !isDeepEqual(last.data, { ...data, isFinal: true }) : data.generation > 0;
}

function includedMountsOf({ services, settings }: BackupSubject) {
  return services.flatMap((spec) => backupMountsOf(spec, settings)).filter(({ isExcluded }) => !isExcluded);
}

function* instanceUnitsOf(view: ServicesView, subject: BackupSubject): Iterable<BackupUnit> {
  const mounts = includedMountsOf(subject);
  for (const name of new Set(mounts.flatMap(({ app }) => (app === undefined || app.includes(':') ? [] : app)))) {
    const users = subject.services.filter(({ id }) => id === `/${name}`);
    const all = view.reservationsOf(`/${name}`);
    const lost = all.flatMap((one) => (isReservationLost(one) && hasCurrentData(one) ? lineageOf(one).id : [])).sort();
    const oldestSince = Math.min(...all.filter(hasData).map((one) => lineageOf(one).since));
    for (const [rank, copy] of rankCopies(view, `/${name}`)) {
      if (!hasData(copy) || (reservationUseOf(copy) === 'spare' && view.apps.get(copy.appId)?.spec.instances !== 0))
        continue;
      // An instance that has joined older ones was added by scaling, unless it replaces a lost one.
      const predecessors = lineageOf(copy).since > oldestSince ? lost : undefined;
      const volumes = (copy.place.volumes ?? [])
        .filter(({ containerPath }) => mounts.some((one) => one.app === name && one.name === containerPath))
        .map(({ containerPath, id }) => ({ copy, id, name: containerPath }));
      yield { name, volumes, predecessors, rank, users };
    }
  }
}

function* sharedUnitsOf(view: ServicesView, subject: BackupSubject): Iterable<BackupUnit> {
  const names = new Map(
    includedMountsOf(subject).flatMap(({ app, name }) => (app?.includes(':') ? [[app, name]] : [])),
  );
  for (const set of joinVolumes(new Map(Array.from(names.keys(), (volume) => [volume, 0])), subject.services)) {
    const volumes = [...set.volumes.keys()].sort().flatMap((volume) => {
      const copy = view.sharedVolumeOf(volume).current;
      return copy ? { copy, id: copy.place.volumes?.[0]?.id ?? '', name: names.get(volume) ?? '' } : [];
    });
    const users = [...set.apps, ...subject.services.filter((one) => 'run' in one && set.jobs.includes(one.run))];
    if (volumes.some(({ copy }) => hasData(copy))) yield { name: subject.name, volumes, users };
  }
}

/** Returns the app's current copies with their positions in the start order. The position of a member is its index. */
function rankCopies(view: ServicesView, appId: string): readonly (readonly [rank: number, copy: ReservationStatus])[] {
  const hasMembers = view.apps.get(appId)?.spec.hasMembers;
  return view
    .reservationsOf(appId)
    .filter((one) => isReservationRetained(one) && hasCurrentData(one))
    .sort(compareByStartOrder)
    .map((copy, position) => [(hasMembers && copy.memberIndex) ?? position, copy]);
}

/** Returns, by instance id, the copies that the app does not use at its last number of instances above 0. */
export function findSurplusCopies(view: ServicesView, appId: string): ReadonlyMap<string, 'older' | 'newer'> {
  const plan = view.projects.get(projectNameOf(appId) ?? '')?.[0].plan;
  const stopped = plan?.isStopped && plan.spec.services[serviceNameOf(appId)];
  const [current, ...earlier] = view.versionsOf(appId).map(({ spec }) => spec.instances);
  const count = [current, stopped?.kind === 'app' ? stopped.spec.instances : 0, ...earlier].find(Boolean);
  const ranked = rankCopies(view, appId);
  const surplus = ranked.flatMap(([rank, copy]) => (count !== undefined && rank >= count ? copy : []));
  // A member's spare has its own data, which no copy in use has replaced.
  if (view.apps.get(appId)?.spec.hasMembers) return new Map(surplus.map(({ instanceId }) => [instanceId, 'newer']));
  const joinedAtOf = ({ createdAt, joinedAt = createdAt }: Reservation) => joinedAt;
  const newestUsed = Math.max(...ranked.slice(0, count).map(([, copy]) => joinedAtOf(copy)));
  return new Map(surplus.map((one) => [one.instanceId, joinedAtOf(one) < newestUsed ? 'older' : 'newer']));
}

function hasData(reservation: ReservationStatus): boolean {
  return presenceOf(reservation) === 'created' && hasCurrentData(reservation);
}

/** Returns the lineage of a copy. An instance that has never moved starts its own. A shared volume has only one. */
export function lineageOf({ appId, createdAt, instanceId, lineage }: Reservation): NonNullable<Reservation['lineage']> {
  return { id: sharedVolumeIn({ appId }) ?? lineage?.id ?? uuidOf(instanceId), since: lineage?.since ?? createdAt };
}

/** Returns the latest loss of the copy's volume, in the form that backups and restores compare with a repository. */
export function knownLossOf({ identities }: Reservation, volumeId: string): BackupVolume['loss'] {
  const { emptiedAt, loss } = identities?.find(({ id }) => id === volumeId) ?? {};
  return loss && { kind: loss.kind, lastGeneration: loss.lastGeneration, isAccepted: loss.isAccepted, emptiedAt };
}

function toBackupVolume(
  view: ServicesView,
  { copy, id, name }: BackupUnit['volumes'][number],
  owner: AppSpec | RunSpec,
  isIdle: boolean,
): BackupVolume {
  const { id: lineage, since } = lineageOf(copy);
  const data = { ...dataVersionOf(copy), isFinal: isIdle || undefined };
  // As in an export, the user and group ids of a pod's files are not translated.
  const user =
    'pod' in owner && owner.pod
      ? undefined
      : { name: hostUsersOf(owner)[0] ?? '', isContainerRoot: hasDockerSemantics(owner) };
  return {
    id,
    app: copy.appId.slice(1),
    instance: uuidOf(copy.instanceId).slice(0, 8),
    name,
    lineage,
    data,
    since,
    isCache: protectionOf(view, copy, name) === false || undefined,
    loss: knownLossOf(copy, id),
    user,
  };
}

function hostUsersOf(workload: AppSpec | RunSpec): readonly (string | undefined)[] {
  const common = hasDockerSemantics(workload) ? workload.hostUser : workload.user;
  return ('pod' in workload && workload.pod?.containers.map(({ user }) => user || common)) || [common];
}

function buildJob(view: ServicesView, subject: BackupSubject, unit: BackupUnit, isIdle: boolean): JobSpec | undefined {
  const { framework, teams } = view;
  const { name, predecessors, rank } = unit;
  const { cron, keep, max_pause, timezone } = subject.settings;
  const workloads = unit.users.map((spec) => ('run' in spec ? spec.run : spec));
  const copies = unit.volumes.map(({ copy }) => copy);
  const [[owner], reservation] = [workloads, copies.find(hasData)];
  if (owner === undefined || reservation === undefined) return undefined;
  const { place, role } = reservation;
  const volumes = unit.volumes.map((volume) => toBackupVolume(view, volume, owner, isIdle));
  const uncovered = includedMountsOf(subject).flatMap(({ app, label }) => (app === undefined ? label : []));
  const maxPauseMs = parseMaxPause(max_pause) as number;
  const plan: BackupPlan = { volumes, predecessors, cluster: framework.id, rank, uncovered, maxPauseMs, keep };
  // Idle volumes get one more backup, for their last writes. Further ones would only displace older backups.
  const enabled = !isIdle || unit.volumes.some(hasUnsavedWrites);
  const schedule = { timezone, overlap: 'forbid', catch_up: MAX_DELAY_SECONDS, enabled } as const;
  return {
    id: `${jobIdOfName(name)}.backup-${volumes[0]?.instance}`,
    description: `Backs up ${volumes.map((one) => one.name).join(', ')} of ${name}`,
    labels: {},
    schedules: cron === undefined ? [] : [scheduleOf({ ...schedule, cron }, 0)],
    run: {
      ...buildProgramRun(teams, { agentId: place.agentId, role, settings: subject.settings, workloads }),
      // This command runs only on old agents. An agent that supports backups replaces it.
      cmd: 'echo "The backup failed: upgrade this agent to mesoctl 0.3.0 or later" >&2; exit 1',
      env: { [BACKUP_PLAN_VARIABLE]: JSON.stringify(plan), [BACKUP_SECRET_VARIABLE]: { secret: 'settings' } },
      retries: 1,
      maxLaunchDelaySeconds: MAX_DELAY_SECONDS,
    },
  };
}

/**
 * Returns a job that reads the repository of `app`, an app such as `shop/db` or a shared volume such as `shop:pgdata`.
 * It needs no volume, so it also works after a loss. Returns undefined if `app` has no `backup`.
 */
export function buildBackupReadJob(
  view: ServicesView,
  jobs: JobsView,
  { agentId, app, suffix, ...read }: BackupRead & Readonly<Record<'agentId' | 'app' | 'suffix', string>>,
): JobSpec | undefined {
  const subjects = [...listBackupSubjects(view, jobs)];
  const subject = [app, app.replace(/[/:].*/, '')].flatMap((name) => subjects.filter((one) => one.name === name))[0];
  if (subject === undefined) return undefined;
  const { name, services, settings } = subject;
  const users = services.filter((spec) => backupMountsOf(spec, settings).some((mount) => mount.app === app));
  const workloads = (users.length > 0 ? users : services).map((spec) => ('run' in spec ? spec.run : spec));
  if (workloads[0] === undefined) return undefined;
  return {
    id: `${jobIdOfName(name)}.read-backups-${suffix}`,
    description: read.snapshotId === undefined ? `Lists the backups of ${app}` : `Reads a backup of ${app}`,
    labels: {},
    schedules: [],
    run: {
      ...buildProgramRun(view.teams, { agentId, role: workloads[0].role, settings, workloads }),
      cmd: 'echo "Cannot read the backups: upgrade this agent" >&2; exit 1',
      env: {
        // With a plan, masters and agents of every release treat the task as the agent's own program.
        [BACKUP_PLAN_VARIABLE]: JSON.stringify({ volumes: [], maxPauseMs: 0 } satisfies BackupPlan),
        [BACKUP_READ_VARIABLE]: JSON.stringify(read),
        [BACKUP_READ_SECRET_VARIABLE]: { secret: 'settings' },
      },
      retries: 0,
      maxLaunchDelaySeconds: MAX_READ_DELAY_SECONDS,
    },
  };
}

interface ProgramPlacement {
  readonly agentId: string;
  readonly role: string;
  readonly settings: BackupSettings;
  /** The workloads that mount the volumes. */
  readonly workloads: readonly (AppSpec | RunSpec)[];
}

/** Returns the settings that all runs of the agent's backup program share. */
function buildProgramRun(teams: ServicesView['teams'], { agentId, role, settings, workloads }: ProgramPlacement) {
  const users = workloads.flatMap(hostUsersOf);
  return {
    ...{ cpus: 0.1, mem: 128, disk: 0, gpus: 0, resourceLimits: { cpus: 'unlimited', mem: 'unlimited' } },
    secrets: { settings: { source: settings.secret } },
    fetch: [],
    networks: [expandNetwork(defaultTeamNetwork(teamOf(teams, role)?.policy, 'host'))],
    constraints: [[AGENT_ID_FIELD, 'IS', agentId]],
    role,
    user: users.find(isRootUser) ?? users[0],
    taskKillGracePeriodSeconds: 15,
  } satisfies Partial<RunSpec>;
}
