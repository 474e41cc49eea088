/**
 * Guards the requests that take a service away from the volume that it last wrote (`listDepartures`). Without consent,
 * such a request is refused if the volume is protected, and is recorded if the volume has no `protect` key.
 */

import { nameOf } from '../../plan/planner.js';
import { findLastHealthyVersion } from '../../records/app-versions.js';
import type { ChangeAuthorAndMessage } from '../../records/apps.js';
import { volumePathsOf } from '../../records/copies.js';
import type { AbandonedVolume, Project, Release, VolumeName } from '../../records/projects.js';
import { isDeepEqual } from '../../spec/configuration.js';
import { listMounts } from '../../spec/mounts.js';
import { projectNameOf, type ServiceSpec, serviceNameOf } from '../../spec/project-spec.js';
import { handleChangeRequest } from '../changes/requests.js';
import { buildAppRevertChanges } from '../changes/revert.js';
import { findService, neededBy } from '../model/releases.js';
import type { AppChange, AppChangeResult, DefinitionChange } from '../protocol/protocol.js';
import { isRolloutHalted } from '../rollouts/rollouts.js';
import {
  findCurrentCopy,
  findMountOf,
  formatVolumeName,
  hasStartedWithout,
  hasVolumeData,
  listAbandonedVolumes,
  listInterimCopies,
  reservationIdOf,
  volumeNameOf,
} from '../state/abandoned-volumes.js';
import { sharedProtectionOf } from '../state/protection.js';
import type { ServicesContext } from '../step/context.js';
import { type Departure, describeProtectedDeparture, listDepartures } from './data-risk.js';
import { storeRelease } from './store-release.js';

/** Returns why the release may not deploy `services`, if it may not. A rollback keeps such services instead. */
export function findReleaseRefusal(
  context: ServicesContext,
  release: Release,
  services: readonly ServiceSpec[] = Object.values(release.plan.spec.services),
): string | undefined {
  if (release.plan.action !== 'deploy' || release.plan.acceptsDataRisk) return undefined;
  // A key that this release adds to a volume counts too, because it is in effect by the time a service leaves.
  const isProtected = ({ left, protect }: Departure) => protect || sharedProtectionOf([release], left.name);
  const found = listReleaseDepartures(context, release, services).find(isProtected);
  if (found === undefined) return undefined;
  const risk = describeProtectedDeparture([{ ...found, protect: true }]);
  const remedy = hasCopyingJob(release, found)
    ? 'If the job that mounts both volumes copies the data'
    : 'Keep the names of the service and the volume, and the mount. To leave that data behind';
  return `cannot deploy ${serviceNameOf(found.from)}: ${risk}. ${remedy}, add --accept-data-risk`;
}

function listReleaseDepartures(context: ServicesContext, { plan, steps }: Release, services: readonly ServiceSpec[]) {
  const leaving = Object.keys(steps).filter((id) => findService(plan.spec, id) === undefined);
  return services.flatMap(({ spec }) => listDepartures(context, spec, leaving));
}

/** Whether the release runs a job that mounts both volumes before it starts the service. */
function hasCopyingJob({ plan, steps }: Release, { next, old, to }: Departure): boolean {
  return neededBy(plan.spec, to).some((id) => {
    const job = steps[id]?.migration === 'due' ? findService(plan.spec, id) : undefined;
    const names = job ? listMounts(job.spec).map(({ name }) => name) : [];
    return names.includes(old.source) && next !== undefined && names.includes(next.source);
  });
}

/** Returns the new release with the project's abandoned volumes. Consent ends those whose replacement it keeps using. */
export function withAbandonedVolumes(
  context: ServicesContext,
  project: Project | undefined,
  release: Release,
): Release {
  if (project === undefined) return release;
  const { acceptsDataRisk, action, spec } = release.plan;
  const departures =
    action === 'deploy' && !acceptsDataRisk
      ? listReleaseDepartures(context, release, Object.values(spec.services))
      : [];
  const unplanned = departures.filter((one) => !hasCopyingJob(release, one));
  const all = addAbandonedVolumes(context, project, toRecords(context, project, unplanned)).filter(
    ({ used }) => !(acceptsDataRisk && findMountOf(findService(spec, used.appId)?.spec, used)),
  );
  return all.length === 0 ? release : { ...release, abandonedVolumes: all };
}

function isSame(a: VolumeName, b: VolumeName): boolean {
  return formatVolumeName(a) === formatVolumeName(b);
}

/** Returns a record for each departure to an empty or an earlier volume. Call it before the change is applied. */
function toRecords({ now, state }: ServicesContext, project: Project, departures: readonly Departure[]) {
  const earlier = listAbandonedVolumes(state, project);
  return departures.flatMap((departure): AbandonedVolume[] => {
    const { next, protect, to } = departure;
    const used = next?.isWritable && to.startsWith('/') ? volumeNameOf(to, next.mount) : undefined;
    // After a second switch, the data that matters is still the one that the first left.
    const left = earlier.find((one) => isSame(one.used, departure.left))?.left ?? departure.left;
    if (used === undefined || protect !== undefined || isSame(left, used)) return [];
    const wasEmpty = !hasVolumeData(state, used);
    // A volume with data that no service has written was filled on purpose, by an import or a job.
    return wasEmpty || wasUsedEarlier(state, project, { left, used }) ? [{ left, used, wasEmpty, at: now.unixMs }] : [];
  });
}

/** Returns the project's records that still matter, and the added ones. */
function addAbandonedVolumes({ state }: ServicesContext, project: Project, added: readonly AbandonedVolume[]) {
  const earlier = listAbandonedVolumes(state, project);
  const interim = (project[0].abandonedVolumes ?? []).flatMap((one): AbandonedVolume[] =>
    listInterimCopies(state, project, one).length > 0 ? [{ ...one, hasEnded: true }] : [],
  );
  return [...[...earlier, ...interim].filter((one) => !added.some(({ used }) => isSame(used, one.used))), ...added];
}

/**
 * Whether a service has used a volume that has data. An instance's volume can only be filled while it is mounted. A
 * shared volume may have outlasted a deleted project, or come from a backup, which the releases do not show. It therefore
 * also counts if it is older than they are, or than the volume that is left.
 */
function wasUsedEarlier(
  state: ServicesContext['state'],
  project: Project,
  volumes: Pick<AbandonedVolume, 'left' | 'used'>,
): boolean {
  if (volumes.used.kind === 'own volume') return true;
  const createdAtOf = (volume: VolumeName) => {
    const copy = volume.kind === 'shared volume' ? findCurrentCopy(state, volume) : undefined;
    return copy?.joinedAt ?? copy?.createdAt;
  };
  const since = Math.max(project.at(-1)?.plan.createdAt ?? 0, createdAtOf(volumes.left) ?? 0);
  return wasWritten(project, volumes.used) || (createdAtOf(volumes.used) ?? since) < since;
}

function wasWritten(project: Project, { name }: VolumeName): boolean {
  const isWriter = (id: string) => id.startsWith('/');
  return project.some(
    ({ writers = [], writtenMounts = {} }) =>
      writers.some(({ id, volume }) => isWriter(id) && volume === name) ||
      Object.entries(writtenMounts).some(([id, mounts]) => isWriter(id) && Object.values(mounts).includes(name)),
  );
}

/** Handles a client's request that is not about a whole project. */
export function handleGuardedRequest(
  context: ServicesContext,
  change: DefinitionChange,
  by: ChangeAuthorAndMessage,
): AppChangeResult {
  const records = new Map<string, readonly AbandonedVolume[]>();
  for (const { acceptsDataRisk, id, isRollback, restores, spec } of listAppChanges(context, change)) {
    const own = spec === null || acceptsDataRisk ? [] : listDepartures(context, spec);
    const risk = describeProtectedDeparture(own);
    const isRestored = isRollback === true || restores !== undefined;
    const remedy = `To leave that data behind, run "mesoctl app ${isRestored ? 'rollback' : 'deploy'}" with --accept-data-risk`;
    const message = `cannot ${isRestored ? 'roll back' : 'deploy'} ${nameOf(id)}: ${risk}. ${remedy}`;
    if (risk !== undefined) return { type: 'refused', status: 409, message };
    const project = context.state.projects.get(projectNameOf(id) ?? '');
    if (project !== undefined && own.length > 0) records.set(id, toRecords(context, project, own));
  }
  const result = handleChangeRequest(context, change, by);
  if (result.type !== 'deployed' && result.type !== 'done') return result;
  for (const [id, added] of records)
    updateAbandonedVolumes(context, id, (project) => addAbandonedVolumes(context, project, added));
  if (change.type === 'finish-import' || change.type === 'dismiss-volume')
    updateAbandonedVolumes(context, change.appId, (project) =>
      (project[0].abandonedVolumes ?? []).filter((one) => !endsRecord(context, change, project, one)),
    );
  return result;
}

/** Whether the change dismisses the volume that was left, or fills the other one before a task has started on it. */
function endsRecord(
  { state }: ServicesContext,
  change: Extract<DefinitionChange, { readonly type: 'dismiss-volume' | 'finish-import' }>,
  project: Project,
  record: AbandonedVolume,
): boolean {
  const { left, used } = record;
  if (listInterimCopies(state, project, record).length > 0) return false;
  if (change.type === 'finish-import')
    return reservationIdOf(used) === change.appId && !hasStartedWithout(project, record);
  if (left.kind === 'driver volume' || reservationIdOf(left) !== change.appId) return false;
  const copy = state.allReservations().find(({ instanceId }) => instanceId === change.instanceId);
  return (
    left.kind === 'shared volume' || (copy !== undefined && volumePathsOf(copy).get(change.volumeId) === left.name)
  );
}

/** `id` is that of a service or a shared volume. */
function updateAbandonedVolumes(
  context: ServicesContext,
  id: string,
  update: (project: Project) => readonly AbandonedVolume[],
): void {
  const project = context.state.projects.get(projectNameOf(id.replace(':', '/')) ?? '');
  if (project === undefined) return;
  const all = update(project);
  const abandonedVolumes = all.length === 0 ? undefined : all;
  if (!isDeepEqual(abandonedVolumes, project[0].abandonedVolumes))
    storeRelease(context, { ...project[0], abandonedVolumes });
}

/** Lists the definitions that the request would deploy. It omits stale ones, for which the caller sends another request. */
function listAppChanges({ state }: ServicesContext, change: DefinitionChange): readonly Omit<AppChange, 'basedOn'>[] {
  if (change.type === 'apps')
    return change.apps.filter(({ basedOn, id }) => (state.apps.get(id)?.version ?? null) === basedOn);
  if (change.type === 'cancel') {
    const deployment = change.force ? undefined : state.deployments.get(change.deploymentId);
    return deployment ? buildAppRevertChanges(state, deployment) : [];
  }
  const entry = change.type === 'rollout' && change.action === 'abort' ? state.appEntry(change.appId) : undefined;
  if (entry?.rollout === undefined) return [];
  const { app, older, rollout } = entry;
  const target = isRolloutHalted(rollout) ? findLastHealthyVersion([app, ...older]) : entry.appOf(rollout.from ?? '');
  return target ? [{ id: app.spec.id, spec: target.spec, isRollback: true }] : [];
}
