/** Routes of `/mesoctl/v1`, the extension API for everything that Marathon's lacks. The CLI and the UIs use it. */

import { isRejection } from '../../../base/rejection.js';
import { parseSecretName } from '../../../security/secrets/secret-rules.js';
import { isClusterImage } from '../../../wire/cluster-images.js';
import type { ClusterImageUse, SecretUse, WorkloadNeeds } from '../../api/reports.js';
import { rollbackTargetOf } from '../../core/model/releases.js';
import { appSecretStatuses, jobSecretStatuses } from '../../core/read/secret-reports.js';
import { findLastHealthyVersion, previousReleaseOf } from '../../records/app-versions.js';
import type { App } from '../../records/apps.js';
import { isRunFinished, type Job } from '../../records/jobs.js';
import { isReleaseActive, type Release } from '../../records/projects.js';
import { absoluteId } from '../../spec/app-id.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { type ImageDigests, imagesOf, pinnedName } from '../../spec/image-digests.js';
import type { JobSpec } from '../../spec/job-spec.js';
import { routesOf } from '../../spec/network/routes.js';
import { supportedDefinitionFeatures } from '../../spec/rules/definition-features.js';
import type { ApiRequest } from '../api-request.js';
import { change } from '../change.js';
import { forEachInTimeSlices, toJsonArrayInTimeSlices } from '../in-slices.js';
import { updateApps } from '../marathon/app-changes.js';
import { matchRoute, type RouteTable } from '../match-route.js';
import { appNotFoundReply, ErrorReply, isErrorReply, jsonReply, type Reply } from '../reply.js';
import { listApps, showApp, showHistory } from './apps.js';
import { listArchivedJobs } from './archived-jobs.js';
import { startBackupRead } from './backup-reads.js';
import { listDeletions } from './deletions.js';
import { controlEvacuation, showEvacuation } from './evacuations.js';
import { listUsedFeatures } from './features.js';
import {
  listJobs,
  listRunMembers,
  putJob,
  retryRun,
  setJobPriority,
  setJobSchedulesEnabled,
  showJob,
  startRun,
} from './jobs.js';
import { listProblems } from './problems.js';
import { listQueue } from './queue.js';
import { forgetIngress, listRoutes } from './routes.js';
import { searchNames } from './search.js';
import { acceptTrafficReport } from './traffic-reports.js';
import {
  adoptVolume,
  controlStorageTest,
  createReservation,
  deleteOrphan,
  deleteReservation,
  dismissVolume,
  expectPause,
  finishImport,
  growVolume,
  listVolumes,
  markRestore,
  powerOffAgent,
} from './volumes.js';

interface Definition {
  readonly spec: AppSpec | JobSpec;
  readonly imageDigests?: ImageDigests | undefined;
}

const ACTIONS = ['promote', 'pause', 'resume', 'abort'] as const;

type RouteHandler = (request: ApiRequest, id: string, part: string) => Reply | Promise<Reply>;

export const EXTENSION_ROUTES: RouteTable<RouteHandler> = [
  [/^apps$/, { get: listApps }],
  [/^apps\/(.+)$/, { get: (request, id) => showApp(request, absoluteId(id)) }],
  [/^histories\/(.+)$/, { get: (request, id) => showHistory(request, absoluteId(id)) }],
  [/^rollouts\/(.+)$/, { post: (request, id) => controlRollout(request, absoluteId(id)) }],
  [/^evacuations\/([^/]+)$/, { get: showEvacuation, post: controlEvacuation }],
  [/^power-offs\/([^/]+)$/, { post: powerOffAgent }],
  [/^storage-tests\/([^/]+)$/, { post: controlStorageTest }],
  [/^volumes$/, { get: listVolumes }],
  [/^volumes\/reservations\/(.+)$/, { post: createReservation, delete: deleteReservation }],
  [/^volumes\/imports\/(.+)$/, { post: finishImport }],
  // Both have the same effect. The audit log tells them apart by their paths.
  [/^volumes\/(?:dismissals|exports)\/([^/]+)$/, { post: dismissVolume }],
  [/^volumes\/adoptions\/([^/]+)$/, { post: adoptVolume }],
  [/^volumes\/restores$/, { post: markRestore }],
  [/^volumes\/backup-reads\/(.+)$/, { post: startBackupRead }],
  [/^volumes\/pauses\/(.+)$/, { post: expectPause }],
  [/^volumes\/sizes\/(.+)$/, { post: growVolume }],
  [/^volumes\/orphans\/([^/]+)\/([^/]+)$/, { delete: deleteOrphan }],
  [/^problems$/, { get: listProblems }],
  [/^routes$/, { get: listRoutes }],
  [/^routes\/reports$/, { post: acceptTrafficReport }],
  [/^ingresses\/([^/]+)$/, { delete: forgetIngress }],
  [/^secret-uses$/, { get: listSecretUses }],
  [/^image-uses$/, { get: listImageUses }],
  [/^deletions$/, { get: listDeletions }],
  [/^search$/, { get: searchNames }],
  [/^needs$/, { get: listNeeds }],
  [
    /^defaults$/,
    {
      get: ({
        permissions: {
          defaults: { fallbackRole, role, user },
        },
      }) => jsonReply({ role, user, fallbackRole }),
    },
  ],
  [/^features$/, { get: () => jsonReply({ features: supportedDefinitionFeatures() }) }],
  [/^features\/used$/, { get: listUsedFeatures }],
  [/^queue$/, { get: listQueue }],
  [/^archived-jobs$/, { get: listArchivedJobs }],
  [/^jobs$/, { get: listJobs }],
  [/^jobs\/([^/]+)$/, { get: showJob, put: (request, id) => putJob(request, id) }],
  [/^jobs\/([^/]+)\/runs$/, { post: startRun }],
  [/^jobs\/([^/]+)\/runs\/([^/]+)\/retry$/, { post: retryRun }],
  [/^jobs\/([^/]+)\/runs\/([^/]+)\/members$/, { get: listRunMembers }],
  [/^jobs\/([^/]+)\/priority$/, { post: setJobPriority }],
  [/^jobs\/([^/]+)\/suspend$/, { post: (request, id) => setJobSchedulesEnabled(request, id, false) }],
  [/^jobs\/([^/]+)\/resume$/, { post: (request, id) => setJobSchedulesEnabled(request, id, true) }],
  // Dry runs have their own paths, because an earlier release would ignore a query parameter and make the change.
  [/^dry-run\/apps$/, { put: (request) => updateApps(request, { isDryRun: true }) }],
  [/^dry-run\/jobs\/([^/]+)$/, { put: (request, id) => putJob(withoutReceipt(request), id, { isDryRun: true }) }],
];

/** Dispatches an extension API request. `path` is relative to `/mesoctl/v1`, without leading or trailing slashes. */
export function handleExtensionRequest(request: ApiRequest, path: string): Reply | Promise<Reply> {
  const found = matchRoute(EXTENSION_ROUTES, { base: '/mesoctl/v1', method: request.method, path });
  return isErrorReply(found) ? found : found.handler(request, found.first, found.second);
}

/** Disables the idempotency receipt for a dry run, which is safe to repeat. */
function withoutReceipt(request: ApiRequest): ApiRequest {
  request.onAccepted = undefined;
  return request;
}

async function controlRollout(request: ApiRequest, id: string): Promise<Reply> {
  const fields = await request.readFields();
  if (isErrorReply(fields)) return fields;
  const action = ACTIONS.find((name) => name === fields.action);
  if (action === undefined) return new ErrorReply(422, `"action" must be one of ${ACTIONS.join(', ')}`);
  return change(request, (view) => {
    const app = view.apps.get(id);
    if (app === undefined || !request.permissions.maySee(app.spec)) return appNotFoundReply(id);
    return { type: 'rollout', appId: id, action };
  });
}

/**
 * GET /mesoctl/v1/needs: lists the permissions that each app and job requires from its team's policy. `team apply`
 * checks a new policy against this list.
 */
async function listNeeds({ permissions, services: { jobs, view } }: ApiRequest): Promise<Reply> {
  const all = [
    ...Array.from(view.apps.values(), ({ spec }) => ({ name: `app ${spec.id}`, spec, routes: routesOf(spec) })),
    ...Array.from(jobs.jobs.values(), ({ spec }) => ({ name: `job ${spec.id}`, spec: spec.run, routes: [] })),
  ];
  const workloads: WorkloadNeeds[] = [];
  await forEachInTimeSlices(all, ({ name, routes, spec }) => {
    if (permissions.maySee(spec)) workloads.push({ name, role: spec.role, needs: permissions.needsOf(spec), routes });
  });
  return jsonReply({ workloads });
}

/**
 * GET /mesoctl/v1/image-uses: lists the apps and jobs that use images from `cluster.internal`. The scheduler serves
 * this, because the masters do not know the definitions. The list includes definitions that a rollback or a retry can
 * start again.
 */
async function listImageUses({ permissions, services: { jobs, view } }: ApiRequest): Promise<Reply> {
  const uses = new Map<string, ClusterImageUse>();
  const add = ({ imageDigests, spec }: Definition, marks: Partial<ClusterImageUse> = {}) => {
    const workload = 'run' in spec ? spec.run : spec;
    for (const { name } of imagesOf(workload)) {
      const image = pinnedName(imageDigests, name);
      if (isClusterImage(name) && permissions.maySee(workload))
        uses.set(`${spec.id} ${image}`, { image, id: spec.id, isCurrent: false, ...marks });
    }
  };
  const runs = [...jobs.jobs.keys()].flatMap((id) => jobs.runsOf(id));
  const current = [...view.apps.values(), ...jobs.jobs.values(), ...runs.filter((run) => !isRunFinished(run))];
  const releases = [...view.projects.values()].flat();
  const servicesOf = ({ plan }: Release) =>
    [...Object.values(plan.spec.services), ...Object.values(plan.before ?? {})].filter((service) => service !== null);
  const deleted = [...view.archive.values()].flatMap(({ versions }) => versions);
  const earlier: readonly Definition[] = [
    ...[...view.apps.keys()].flatMap((id) => view.versionsOf(id)),
    ...runs,
    ...releases.flatMap(servicesOf),
  ];
  // A later use replaces an earlier one of the same image, so the strongest comes last.
  await forEachInTimeSlices(deleted, (definition) => add(definition, { isDeleted: true }));
  await forEachInTimeSlices(earlier, (definition) => add(definition));
  await forEachInTimeSlices([...view.apps.keys()], (id) => {
    const versions = view.versionsOf(id);
    const configIds = new Set(Array.from(view.instancesOf(id).values(), ({ configId }) => configId));
    const targets = [findLastHealthyVersion(versions), previousReleaseOf(versions)];
    for (const app of versions)
      if (targets.includes(app) || configIds.has(app.lastConfigChangeAt)) add(app, { isNeeded: true });
  });
  await forEachInTimeSlices([...view.projects.values()], (project) => {
    for (const service of Object.values(rollbackTargetOf(project)?.plan.spec.services ?? {}))
      add(service, { isNeeded: true });
  });
  for (const service of releases.filter(isReleaseActive).flatMap(servicesOf)) add(service, { isNeeded: true });
  await forEachInTimeSlices(current, (definition) => add(definition, { isCurrent: true }));
  return jsonReply({ uses: [...uses.values()] });
}

/**
 * GET /mesoctl/v1/secret-uses: the apps and jobs that name secrets. The masters, which store the secrets, do not know
 * them.
 */
async function listSecretUses({ permissions, query, services: { jobs, view } }: ApiRequest): Promise<Reply> {
  const given = query.get('name');
  const name = given === null ? undefined : parseSecretName(given);
  if (isRejection(name)) return new ErrorReply(422, name.message);
  const usesOfApp = (app: App): readonly SecretUse[] => {
    const { id, instances, role } = app.spec;
    const statuses = !app.isDeleting && permissions.maySee(app.spec) ? appSecretStatuses(view, app) : undefined;
    return (statuses ?? []).map((status) => ({
      kind: 'app',
      id,
      role,
      restarts: status.onChange === 'restart' && instances > 0,
      ...status,
    }));
  };
  const usesOfJob = (job: Job): readonly SecretUse[] => {
    const { id, run } = job.spec;
    const statuses = permissions.maySee(run) ? jobSecretStatuses(view.secrets, job) : undefined;
    return (statuses ?? []).map((status) => ({ kind: 'job', id, role: run.role, restarts: false, ...status }));
  };
  const write = (user: App | Job) =>
    ('isDeleting' in user ? usesOfApp(user) : usesOfJob(user)).filter((use) => use.name === (name ?? use.name));
  const users = [...view.apps.values(), ...jobs.jobs.values()];
  return { status: 200, body: await toJsonArrayInTimeSlices(users, write, { before: '{"uses":[', after: ']}' }) };
}
