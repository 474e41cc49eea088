/** `POST plan` and `POST apply` for a project. */

import { assert } from '../../../base/assert.js';
import type { PlanRequest, PlanResponse, ProjectChangeResponse } from '../../api/changes.js';
import { invalidFieldsError } from '../../api/invalid-fields.js';
import { findService } from '../../core/model/releases.js';
import { secretChangesOf } from '../../core/read/release-secrets.js';
import { isUnlocated } from '../../core/restore/restored-homes.js';
import { currentServicesOf, currentSpecOf } from '../../core/state/projects.js';
import { hasCurrentData, needsUnreserve } from '../../core/state/reservation-states.js';
import { isProjectDocument } from '../../formats/native/parse-document.js';
import { describeWarnings } from '../../plan/describe-plan.js';
import { type ProjectPlan, planProject, planRollback, withStopsForJobs } from '../../plan/plan-project.js';
import { isTooLarge, nameOf, requireVersion } from '../../plan/planner.js';
import { type ExistingVolume, separateStrayCopies, warnOfRenamedProject } from '../../plan/project-volumes.js';
import type { Project, Release } from '../../records/projects.js';
import { routesOf } from '../../spec/network/routes.js';
import { type ProjectSpec, projectNameOf, serviceIdOf, serviceNameOf } from '../../spec/project-spec.js';
import { splitSharedVolume } from '../../spec/shared-volumes.js';
import type { FieldError } from '../../spec/spec-errors.js';
import { prefixWarningPaths } from '../../spec/warnings.js';
import type { ApiRequest } from '../api-request.js';
import type { Reply } from '../reply.js';
import { checkSecrets, misplacedLeaseError, planStateOf } from './apply.js';
import { pinImages } from './pin-images.js';
import { findVisibleProject, type Submission, submit } from './submit.js';

/**
 * Plans or applies a request whose only document is a project. Returns undefined for other requests, or throws
 * BAD_INPUT if they have project-only options.
 */
export function submitProject(request: ApiRequest, body: PlanRequest, isPlan: boolean): Promise<Reply> | undefined {
  if (body.documents.length === 1 && isProjectDocument(body.documents[0]))
    return submit(request, () => prepare(request, body, isPlan));
  const misplaced = (['prune', 'keep', 'no_start'] as const).filter((key) => body[key]);
  if (misplaced.length === 0) return undefined;
  throw invalidFieldsError(misplaced.map((key) => ({ at: [key], why: 'this applies only to a project: remove it' })));
}

async function prepare(request: ApiRequest, body: PlanRequest, isPlan: boolean): Promise<Submission> {
  const {
    documents: [document = {}],
    keep,
    pending_images: pendingImages,
    pending_secrets: pendingSecrets,
    prune,
    pull = false,
  } = body;
  if (body.lease !== undefined) throw misplacedLeaseError();
  const at = ['documents', 0];
  if (isTooLarge(document))
    throw invalidFieldsError([
      { at, why: 'the project is too large to process at once: split it, or shorten its files and lists' },
    ]);
  const name = String(document.name);
  // A project that the caller may not see is planned as if it were new. Authorization rejects the change later.
  const project = findVisibleProject(request, name);
  const state = projectStateOf(request, name, project);
  const wanted = { document, at, keep, prune, pull, isStopped: body.no_start };
  const unpinned = planProject(wanted, state);
  requireVersion('project', name, project?.[0].number.toString(), body.if_version);
  const conflicts = findConflicts(request, unpinned, state.current, body.force === true);
  if (conflicts.length > 0) throw invalidFieldsError(conflicts);
  if (body.allow_missing_secrets !== true) await checkSecrets(request, unpinned, pendingSecrets);
  const pinned = await pinImages(request, unpinned.images, {
    pull,
    isPlan,
    force: body.force,
    isProject: true,
    pendingImages,
    pendingSecrets,
  });
  const { backup, left_over, removed, spec, volumes, warnings, ...plan } = planProject(wanted, state, pinned);
  const ofRole = project
    ? []
    : storedVolumesOf(request).filter((one) => one.role === spec.role && one.project !== name);
  // A renamed project keeps its services. Those of a deleted project are unknown.
  const mayBeRenamed = (other: string) =>
    Object.keys(findVisibleProject(request, other)?.[0].plan.spec.services ?? {}).every((one) =>
      Object.hasOwn(spec.services, one),
    );
  const withoutCopies = separateStrayCopies(volumes, state.strayCopies).others;
  const renamed = prefixWarningPaths(at, warnOfRenamedProject(withoutCopies, ofRole, mayBeRenamed));
  // `apply` omits the file diffs, because its response must fit into the stored idempotency receipt.
  const services = isPlan ? plan.services : plan.services.map((service) => ({ ...service, files: [] }));
  return {
    change: {
      type: 'project',
      action: 'deploy',
      name,
      spec,
      prune: removed,
      basedOn: project?.[0].number ?? null,
      force: body.force === true,
      isStopped: body.no_start,
      acceptsDataRisk: body.accept_data_risk,
      isDryRun: isPlan,
    },
    respond(result, others): PlanResponse {
      assert(result.type === 'release', 'the core must answer a deployment with its release');
      const { isNew, release } = result;
      const migrations = Object.entries(release.steps).flatMap(([id, { migration }]) =>
        migration === 'due' && release.plan.isStopped !== true ? serviceNameOf(id) : [],
      );
      const effects = { backup, secrets: secretChangesOf(request.services.view, release, state.deployed) };
      return {
        changes: [],
        project: {
          name,
          release: release.number,
          new: isNew,
          services: withStopsForJobs(services, release, state.deployed),
          migrations,
          volumes,
          removed,
          left_over,
          ...effects,
        },
        warnings: describeWarnings([...warnings, ...renamed, ...pinned.warnings], others),
      };
    },
  };
}

/** Returns the plan of a rollback whose release has not been stored. */
export function describeRollback(request: ApiRequest, release: Release, isNew: boolean): ProjectChangeResponse {
  const { number, project: name } = release;
  const state = projectStateOf(request, name, findVisibleProject(request, name));
  const secrets = secretChangesOf(request.services.view, release, state.deployed);
  return { name, release: number, new: isNew, ...planRollback(release, state), secrets, migrations: [], left_over: [] };
}

function projectStateOf(request: ApiRequest, name: string, project: Project | undefined) {
  const { jobs, view } = request.services;
  const services = project ? currentServicesOf(view, jobs, project) : [];
  return {
    ...planStateOf(request),
    current: project && currentSpecOf(view, jobs, project),
    deployed: Object.fromEntries(services.map(({ deployed }) => [deployed.spec.id, deployed])),
    releases: project ?? [],
    volumes: storedVolumesOf(request, project).filter((one) => one.project === name),
    strayCopies: strayCopiesOf(request).filter((one) => one.project === name),
    isUnlocated: (id: string) => project !== undefined && isUnlocated(request.services.view, project, id),
  };
}

/**
 * Returns an error for each name or route taken by an app or job that the caller can see. The core refuses the other
 * conflicts.
 */
function findConflicts(
  { permissions, services }: ApiRequest,
  { left_over, objects, removed, spec: project }: ProjectPlan,
  current: ProjectSpec | undefined,
  force: boolean,
): FieldError[] {
  const idsOf = (names: readonly string[]) => names.map((one) => serviceIdOf(project.name, one, 'app'));
  const replaced = new Set(idsOf([...Object.keys(project.services), ...removed]));
  const owners = new Map<string, string>();
  for (const [id, { isDeleting, spec }] of services.view.apps)
    if (!isDeleting && !replaced.has(id) && permissions.maySee(spec))
      for (const { key } of routesOf(spec)) owners.set(key, id);
  return objects.flatMap(({ before, definition: { at }, kind, spec }) => {
    if (before !== undefined && !force && !(current && findService(current, spec.id))) {
      const remedy = 'take it over with --force, delete it, or choose another project name';
      return { at, why: `${nameOf(spec.id)} exists and is not part of this project: ${remedy}` };
    }
    return (kind === 'app' ? routesOf(spec) : []).flatMap(({ key }, i) => {
      const owner = owners.get(key);
      if (owner === undefined) return [];
      const remedy = idsOf(left_over).includes(owner) ? 'deploy with --prune' : 'remove it there';
      return {
        at: [...at, 'routes', i],
        why: `${owner} already has the route ${key}: use another port or host, or ${remedy}`,
      };
    });
  });
}

/** Lists the visible volumes of all projects and their present and deleted apps. `own` need not be stored yet. */
function storedVolumesOf({ permissions, services: { view } }: ApiRequest, own?: Project) {
  return view.allReservations().flatMap((one) => {
    const { appId, formerVolumes = [], isKept, networkVolumes, place, role, size = 0 } = one;
    if (needsUnreserve(one) || !hasCurrentData(one) || !permissions.maySeeRole(role)) return [];
    if (appId.includes(':'))
      return { ...splitSharedVolume(appId.slice(1)), role, size: networkVolumes?.[0]?.size ?? size };
    const project = projectNameOf(appId) ?? '';
    if (!isKept && (own ?? view.projects.get(project))?.[0].steps[appId] === undefined) return [];
    // An agent that has left the cluster reports no volumes, but its data must not be hidden either.
    const names = [...(place.volumes ?? []).map(({ containerPath }) => containerPath), ...formerVolumes];
    const volumes = one.volumes ?? names.map((containerPath) => ({ containerPath, size }));
    return volumes.map(({ containerPath, size }) => ({
      project,
      role,
      name: containerPath,
      size,
      service: serviceNameOf(appId),
      host: place.host,
    }));
  });
}

/** Lists the visible orphans of all projects, and the outdated copies of their shared volumes. */
function strayCopiesOf({ permissions, services: { view } }: ApiRequest) {
  const outdated = view
    .allReservations()
    .filter((one) => one.isOutdated && !needsUnreserve(one) && one.appId.includes(':'))
    .map(({ appId, place: { host }, role }) => ({ appId, host, role, volumes: [] }));
  return [...view.orphans().filter(({ isPartial }) => !isPartial), ...outdated]
    .filter(({ role }) => permissions.maySeeRole(role))
    .flatMap(({ appId, host, volumes }): (ExistingVolume & { readonly project: string | undefined })[] => {
      if (appId.includes(':')) return [{ ...splitSharedVolume(appId.slice(1)), host, size: 0 }];
      const owner = { project: projectNameOf(appId), service: serviceNameOf(appId), host };
      return volumes.map(({ containerPath: name, size }) => ({ ...owner, name, size }));
    });
}
