/** Route table of `/mesoctl/v1`, the extension API for everything that Marathon's lacks. The CLI and the UIs use it. */

import type { WorkloadNeeds } from '../../api/reports.js';
import { absoluteId } from '../../spec/app-id.js';
import { routesOf } from '../../spec/network/routes.js';
import { supportedDefinitionFeatures } from '../../spec/rules/definition-features.js';
import type { ApiRequest } from '../api-request.js';
import { change } from '../change.js';
import { forEachInTimeSlices } from '../in-slices.js';
import { updateApps } from '../marathon/app-changes.js';
import { matchRoute, type RouteTable } from '../match-route.js';
import { appNotFoundReply, ErrorReply, isErrorReply, jsonReply, type Reply } from '../reply.js';
import { listApps, showApp, showHistory } from './apps.js';
import { controlEvacuation, showEvacuation } from './evacuations.js';
import { listUsedFeatures } from './features.js';
import { listImageUses } from './image-uses.js';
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
import { listRoutes } from './routes.js';
import { listSecretUses } from './secrets.js';
import {
  createReservation,
  deleteOrphan,
  deleteReservation,
  expectPause,
  finishImport,
  growVolume,
  listVolumes,
  markRestore,
} from './volumes.js';

const ACTIONS = ['promote', 'pause', 'resume', 'abort'] as const;

type RouteHandler = (request: ApiRequest, id: string, part: string) => Reply | Promise<Reply>;

export const EXTENSION_ROUTES: RouteTable<RouteHandler> = [
  [/^apps$/, { get: listApps }],
  [/^apps\/(.+)$/, { get: (request, id) => showApp(request, absoluteId(id)) }],
  [/^histories\/(.+)$/, { get: (request, id) => showHistory(request, absoluteId(id)) }],
  [/^rollouts\/(.+)$/, { post: (request, id) => controlRollout(request, absoluteId(id)) }],
  [/^evacuations\/([^/]+)$/, { get: showEvacuation, post: controlEvacuation }],
  [/^volumes$/, { get: listVolumes }],
  [/^volumes\/reservations\/(.+)$/, { post: createReservation, delete: deleteReservation }],
  [/^volumes\/imports\/(.+)$/, { post: finishImport }],
  [/^volumes\/restores$/, { post: markRestore }],
  [/^volumes\/pauses\/(.+)$/, { post: expectPause }],
  [/^volumes\/sizes\/(.+)$/, { post: growVolume }],
  [/^volumes\/orphans\/([^/]+)\/([^/]+)$/, { delete: deleteOrphan }],
  [/^problems$/, { get: listProblems }],
  [/^routes$/, { get: listRoutes }],
  [/^secret-uses$/, { get: listSecretUses }],
  [/^image-uses$/, { get: listImageUses }],
  [/^needs$/, { get: listNeeds }],
  [/^defaults$/, { get: ({ permissions: { defaults } }) => jsonReply({ role: defaults.role, user: defaults.user }) }],
  [/^features$/, { get: () => jsonReply({ features: supportedDefinitionFeatures() }) }],
  [/^features\/used$/, { get: listUsedFeatures }],
  [/^queue$/, { get: listQueue }],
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
