/** Handles the requests that change a project. A release is validated as a whole before it is stored. */

import { sh } from '../../../base/text/shell-word.js';
import { nameOf } from '../../plan/planner.js';
import { isObstacle } from '../../plan/superseding.js';
import type { ChangeAuthorAndMessage } from '../../records/apps.js';
import { oneOffProjectOf } from '../../records/jobs.js';
import { isReleaseActive, type Project, type Release } from '../../records/projects.js';
import { hostUsersOf } from '../../spec/app-traits.js';
import { withProjectProtectionOf } from '../../spec/completion/rollback-spec.js';
import { isDeepEqual, withBackupOf } from '../../spec/configuration.js';
import { type ProjectSpec, projectNameOf, type ServiceSpec, serviceNameOf } from '../../spec/project-spec.js';
import { isReplacedBy } from '../../spec/succession.js';
import { handleChangeRequest } from '../changes/requests.js';
import { choosesImages, findService, rollbackTargetOf, targetOf } from '../model/releases.js';
import type { AppChangeResult, ServicesChange } from '../protocol/protocol.js';
import { workloadOf } from '../read/project-definitions.js';
import { releaseFactsOf } from '../read/project-reports.js';
import { withSecretsOf } from '../read/release-secrets.js';
import { hasChosenImagesSinceRestore, isAppHeld } from '../restore/restored-projects.js';
import {
  currentReleaseOf,
  currentServicesOf,
  currentSpecOf,
  deployedServiceOf,
  findProject,
  roleOfService,
} from '../state/projects.js';
import { findStorageRefusal } from '../state/storage-usage.js';
import type { ServicesContext } from '../step/context.js';
import { declareProjectVolumes, deleteProjectVolumes, validateProjectVolumes } from '../volumes/shared-volumes.js';
import { findKeptServices } from './data-risk.js';
import { findReleaseRefusal, withAbandonedVolumes } from './guard-volumes.js';
import { recordMigrations } from './migrations.js';
import { planRelease, type ReleaseRequest } from './plan-release.js';
import { reviewRestore } from './review-restore.js';
import { failRelease, rollsBackOnFailure } from './roll-back.js';
import { appStatusOf, changeOf, controlRollout, deployService } from './services.js';
import { removeRelease, storeRelease } from './store-release.js';

type Change = Extract<ServicesChange, { readonly type: 'project' }>;
type Wanted = Omit<ReleaseRequest, 'action' | 'by'>;

export function handleProjectRequest(
  context: ServicesContext,
  change: Change,
  by: ChangeAuthorAndMessage,
): AppChangeResult {
  reviewRestore(context, change.name);
  recordMigrations(context, change.name);
  const project = findProject(context.state, context.jobs, change.name);
  if ((project?.[0].number ?? null) !== change.basedOn) return { type: 'stale' };
  const begin = (action: ReleaseRequest['action'], wanted: Wanted | string) =>
    typeof wanted === 'string' ? refuse(wanted) : beginRelease(context, project, change, { ...wanted, action, by });
  if (change.action === 'deploy') return begin('deploy', prepareDeployment(context, project, change));
  if (project === undefined) return { type: 'unknown', what: `project "${change.name}"` };
  switch (change.action) {
    case 'rollback':
      return begin('rollback', prepareRollback(context, project, change));
    case 'restart':
    case 'stop':
    case 'start': {
      const missing = change.action === 'stop' ? undefined : findUncreatedService(context, project);
      const gap = `its first deployment has not created ${nameOf(missing?.id ?? '')}. Deploy its file again: mesoctl project deploy`;
      // Scripts can rely on this command once any release has succeeded, even a stop, so that case only gets a warning.
      if (missing?.followsSuccess === false) return refuse(`cannot ${change.action} ${change.name}: ${gap}`);
      const spec = currentSpecOf(context.state, context.jobs, project);
      const applied = change.action === 'start' ? spec : withServices(spec, (one) => ({ ...one, deferred: undefined }));
      const isStopped = change.action === 'stop' || undefined;
      const result = begin(change.action, { spec: applied, removed: [], isStopped });
      return missing && result.type === 'release'
        ? { ...result, warnings: [`${change.name} is incomplete: ${gap}`] }
        : result;
    }
    case 'promote':
      return promote(context, project[0]);
    case 'abort':
      return abort(context, project[0], by);
    case 'delete':
      return deleteProject(context, project, change.deletesVolumes, by);
  }
}

function refuse(message: string): AppChangeResult {
  return { type: 'refused', status: 409, message };
}

/** Returns a service that is missing because the project's first deployment has not succeeded, if any. */
function findUncreatedService({ jobs, state }: ServicesContext, project: Project) {
  const deployments = project.filter(({ plan }) => plan.action === 'deploy');
  const [last] = deployments;
  if (last === undefined || deployments.some((one) => one.state === 'succeeded')) return undefined;
  const ids = Object.values(last.plan.spec.services).map(({ spec }) => spec.id);
  const id = ids.find((one) => deployedServiceOf(state, jobs, one) === undefined);
  return id === undefined ? undefined : { id, followsSuccess: last.plan.before !== undefined };
}

function withServices(spec: ProjectSpec, convert: (service: ServiceSpec) => ServiceSpec): ProjectSpec {
  return {
    ...spec,
    services: Object.fromEntries(Object.entries(spec.services).map(([name, one]) => [name, convert(one)])),
  };
}

function prepareDeployment(
  context: ServicesContext,
  project: Project | undefined,
  { acceptsDataRisk, force, isStopped, prune, spec }: Extract<Change, { readonly action: 'deploy' }>,
): Wanted | string {
  const { jobs, state } = context;
  const role = project?.[0].plan.spec.role ?? spec.role;
  if (role !== spec.role)
    return `cannot change the role of project ${spec.name} from ${role} to ${spec.role}: delete the project first`;
  const members = project === undefined ? [] : currentServicesOf(state, jobs, project).map(({ service }) => service);
  const added = Object.values(spec.services).filter(({ spec: { id } }) => !members.some((one) => one.spec.id === id));
  for (const {
    spec: { id },
  } of added) {
    const existing = deployedServiceOf(state, jobs, id);
    const isOwn = existing !== undefined && roleOfService(existing) === role;
    if (existing !== undefined && !(force && isOwn))
      return `${nameOf(id)} exists and is not part of this project: ${isOwn ? 'take it over with --force, ' : ''}delete it, or choose another project name`;
  }
  const others = members.filter((one) => findService(spec, one.spec.id) === undefined);
  // Also remove a service whose name is still in the spec: it changed from app to job or back, so its id differs.
  const isRemoved = ({ spec: { id } }: ServiceSpec) =>
    prune.includes(serviceNameOf(id)) || Object.hasOwn(spec.services, serviceNameOf(id));
  for (const other of others) {
    const successor =
      other.kind === 'app' && !isRemoved(other) && added.find((one) => isReplacedBy(other.spec, one, true));
    if (successor)
      return `${serviceNameOf(successor.spec.id)} would use the name or a volume of ${serviceNameOf(other.spec.id)}, which is no longer in the file and would keep running. Deploy with --prune, which stops it first and keeps the data`;
  }
  return {
    spec,
    removed: others.filter(isRemoved).map((one) => one.spec.id),
    isStopped: isStopped || undefined,
    ...(acceptsDataRisk && { acceptsDataRisk }),
  };
}

function prepareRollback(
  context: ServicesContext,
  project: Project,
  change: Extract<Change, { readonly action: 'rollback' }>,
): Wanted | string {
  const [latest] = project;
  const isUndone = latest.state === 'rolling-back' || latest.state === 'rolled-back';
  // Refuse a second rollback without an explicit target. The caller may not know about the automatic rollback, and
  // would undo a good release.
  if (change.release === undefined && isUndone && currentReleaseOf(project).state === 'succeeded')
    return `release ${latest.number} is already ${latest.state === 'rolled-back' ? 'rolled' : 'rolling'} back. To go back further, name a release from: ${sh`mesoctl project history ${change.name}`}`;
  const target = rollbackTargetOf(project, change.release);
  if (target?.state !== 'succeeded') {
    const cause =
      change.release === undefined
        ? 'no earlier release has succeeded'
        : `release ${change.release} ${target ? 'has not succeeded' : 'is not in its history'}`;
    return `cannot roll back ${change.name}: ${cause}. See: ${sh`mesoctl project history ${change.name}`}`;
  }
  const current = currentSpecOf(context.state, context.jobs, project);
  const earlier = withProjectProtectionOf(target.plan.spec, current);
  const wanted = change.keepsSecrets ? withSecretsOf(earlier, current) : earlier;
  const isAdded = (id: string) => (target.steps[id]?.change ?? 'remove') === 'remove';
  const restored: Record<string, ServiceSpec | null> = {};
  for (const { spec } of Object.values(current.services)) if (isAdded(spec.id)) restored[spec.id] = null;
  for (const service of Object.values(wanted.services))
    if (!isDeepEqual(service, findService(current, service.spec.id)))
      restored[service.spec.id] = { ...service, deferred: undefined };
  const kept = change.acceptsDataRisk
    ? new Map<string, string>()
    : findKeptServices(context, project[0], { spec: current, restored, target: target.number });
  const [first] = kept;
  if (first !== undefined && kept.size === Object.keys(restored).length)
    return `cannot roll back ${serviceNameOf(first[0])}: ${first[1]}. If release ${target.number} can use the data as it is now, add --accept-data-risk`;
  const services = [...Object.keys(restored), ...Object.values(wanted.services).map(({ spec }) => spec.id)].flatMap(
    (id) => {
      const service = id in restored && !kept.has(id) ? restored[id] : findService(current, id);
      return service ? [[serviceNameOf(id), service] as const] : [];
    },
  );
  return {
    spec: {
      ...withBackupOf(wanted, current),
      services: Object.fromEntries(services),
      volumes: { ...(kept.size > 0 && current.volumes), ...wanted.volumes },
    },
    removed: Object.keys(restored).filter((id) => restored[id] === null && !kept.has(id)),
    isStopped: currentReleaseOf(project).plan.isStopped,
    restores: target.number,
    acceptsDataRisk: change.acceptsDataRisk || undefined,
    keepsSecrets: change.keepsSecrets || undefined,
    target,
    kept,
  };
}

function beginRelease(
  context: ServicesContext,
  project: Project | undefined,
  change: Change,
  request: ReleaseRequest,
): AppChangeResult {
  const release = withAbandonedVolumes(context, project, planRelease(context, project, request));
  const held = Object.keys(release.steps).filter((id) => findService(request.spec, id) && isAppHeld(context, id));
  if (held[0] !== undefined && !choosesImages(request) && request.action !== 'stop')
    return refuse(
      `cannot ${request.action === 'rollback' ? 'roll back' : request.action} ${change.name}: a release after the restored snapshot may have upgraded the data of ${nameOf(held[0])}. Deploy the project's current file: mesoctl project deploy`,
    );
  // A release that ends the hold after a snapshot restore must be stored as new, even if it repeats a release from the
  // snapshot.
  const endsHold = held.length > 0 && !hasChosenImagesSinceRestore(project, release);
  const endsProblem = request.acceptsDataRisk && project?.[0].abandonedVolumes && !release.abandonedVolumes;
  const repeated = project === undefined || endsHold || endsProblem ? undefined : findRepeatedRelease(project, release);
  if (repeated !== undefined) return { type: 'release', release: repeated, isNew: false };
  const active = project !== undefined && isReleaseActive(project[0]) ? project[0] : undefined;
  if (active !== undefined && !change.force && request.action !== 'rollback' && !isInTrouble(context, active))
    return refuse(
      `release ${active.number} of ${active.project} is in progress. Wait for it, or supersede it with --force`,
    );
  const risk = findReleaseRefusal(context, release);
  const refusal = risk === undefined ? validateRelease(context, release, change) : refuse(risk);
  if (refusal !== undefined) return refusal;
  if ('isDryRun' in change && change.isDryRun === true) return { type: 'release', release, isNew: true };
  if (project?.[0].number === 0) storeRelease(context, project[0]);
  if (active !== undefined) {
    const failure = active.failure ?? { code: 'superseded', reason: `Release ${release.number} replaced it.` };
    storeRelease(context, {
      ...active,
      state: 'superseded',
      obstacle: undefined,
      failure,
      endedAt: context.now.unixMs,
    });
  }
  storeRelease(context, release);
  for (const id of held) context.changed.add(id);
  return { type: 'release', release, isNew: true };
}

/** Returns the active or successful release that already makes all the changes of the given new release, if any. */
function findRepeatedRelease(project: Project, { plan, steps }: Release): Release | undefined {
  if (!isDeepEqual(project[0].plan.spec.backup, plan.spec.backup)) return undefined;
  const current = currentReleaseOf(project);
  const isSame = isDeepEqual([current.plan.spec, current.plan.isStopped], [plan.spec, plan.isStopped]);
  if (!isSame || (isReleaseActive(project[0]) && project[0] !== current)) return undefined;
  const pending = Object.entries(steps).filter(([, { state }]) => state === 'waiting');
  if (current.state === 'succeeded') return pending.length === 0 ? current : undefined;
  const removesMore = pending.some(([id, { change }]) => change === 'remove' && current.steps[id]?.change !== 'remove');
  return isReleaseActive(current) &&
    current.failure === undefined &&
    current.plan.action === plan.action &&
    !removesMore
    ? current
    : undefined;
}

/**
 * Whether the release has a failed task, a failing check or a blocked service. A new release may then supersede it
 * without --force.
 */
function isInTrouble(context: ServicesContext, release: Release): boolean {
  if (release.failure !== undefined || release.obstacle?.code === 'volume-unavailable') return true;
  const { services } = releaseFactsOf(context.state, context.jobs, release, context.now.unixMs);
  return [...services].some(([id, verdict]) =>
    id.startsWith('/')
      ? appStatusOf(context, id)?.isFailing
      : release.steps[id]?.state === 'applying' && isObstacle(verdict.code),
  );
}

/** Checks the state in which the release would leave the project. */
function validateRelease(
  context: ServicesContext,
  { plan, steps }: Release,
  { boundRoles }: Change,
): AppChangeResult | undefined {
  const changes = Object.entries(steps).flatMap(([id, { change }]) =>
    change === 'none'
      ? []
      : changeOf(context, id, targetOf(plan, id) ?? null, { isRollback: plan.action !== 'deploy' }),
  );
  const refusal = plan.action === 'stop' ? undefined : validateProjectVolumes(context.state, plan.spec, plan.action);
  const [apps, jobs] = [changes.flatMap((one) => one.apps), changes.flatMap((one) => one.jobs)];
  const cause = refusal === undefined ? findStorageRefusal(context.state, { apps, plan }) : undefined;
  if (cause !== undefined)
    return refuse(`cannot ${plan.action === 'rollback' ? 'roll back' : plan.action} ${plan.spec.name}: ${cause}`);
  const dryRun = { type: 'apps', apps, jobs, force: true, isDryRun: true, isStorageChecked: true, boundRoles } as const;
  const result = refusal ?? handleChangeRequest(context, dryRun, plan.by);
  return result.type === 'planned' ? undefined : result;
}

function promote(context: ServicesContext, release: Release): AppChangeResult {
  const promoted = Object.keys(release.steps).filter((id) => controlRollout(context, release, id, 'promote'));
  if (promoted.length === 0)
    return refuse(`cannot promote ${release.project}: no service has canaries that await promotion`);
  return { type: 'release', release, isNew: false };
}

/** Aborts an active release, or rolls back a failed one that `on_failure` has left in place. */
function abort(context: ServicesContext, release: Release, { principal }: ChangeAuthorAndMessage): AppChangeResult {
  const hasRolledBack = Object.values(release.steps).some(
    ({ state }) => state === 'kept' || state === 'restoring' || state === 'restored',
  );
  const isLeft = release.state === 'failed' && rollsBackOnFailure(release) && !hasRolledBack;
  if (!isLeft && (!isReleaseActive(release) || release.failure !== undefined))
    return refuse(
      `cannot abort release ${release.number} of ${release.project}: its state is ${release.state}. See: ${sh`mesoctl project history ${release.project}`}`,
    );
  const failure = release.failure ?? { code: 'cancelled', reason: `${principal ?? 'A client'} requested it.` };
  const aborted = failRelease(context, release, failure, 'rollback');
  storeRelease(context, aborted);
  return { type: 'release', release: aborted, isNew: false };
}

function deleteProject(
  context: ServicesContext,
  project: Project,
  deletesVolumes: boolean,
  by: ChangeAuthorAndMessage,
): AppChangeResult {
  const [latest] = project;
  const jobs = [...context.jobs.jobs.values()];
  const ids = [
    ...currentServicesOf(context.state, context.jobs, project).map(({ service }) => service.spec.id),
    ...jobs.flatMap((job) => (oneOffProjectOf(job) === latest.project ? job.spec.id : [])),
  ];
  const child = jobs.find(({ spec }) => !ids.includes(spec.id) && spec.dependencies?.some((id) => ids.includes(id)));
  if (child !== undefined)
    return {
      type: 'refused',
      status: 409,
      message: `cannot delete ${latest.project}: job "${child.spec.id}" runs after one of its jobs. Change or delete that job first`,
      jobIds: [child.spec.id],
    };
  for (const id of ids.toReversed()) deployService(context, { ...latest, plan: { ...latest.plan, by } }, id, null);
  context.options.jobs?.purgeArchive(({ id }) => projectNameOf(id) === latest.project, context.jobsHost);
  if (deletesVolumes) deleteProjectVolumes(context, latest.plan.spec);
  context.projectChanged(latest.project);
  for (const release of context.state.projects.get(latest.project) ?? []) removeRelease(context, release);
  context.state.setProject(latest.project, undefined);
  const { role, services } = latest.plan.spec;
  const users = new Set(Object.values(services).flatMap((service) => hostUsersOf(workloadOf(service))));
  context.recordDeletion({ kind: 'project', name: latest.project, role, users: [...users] });
  declareProjectVolumes(context);
  return { type: 'done' };
}
