/** All routes of `/mesoctl/v2`, including the two that describe the API itself. */
import { readProductVersion } from '../../../base/system/product-version.js';
import type { InfoResource } from '../../api/resources.js';
import { jsonReply, type Reply } from '../reply.js';
import { deleteApp, deleteJob, deleteProject, deleteVolume, performAction } from './actions.js';
import { applyDocuments, planDocuments } from './apply.js';
import { submitProject } from './apply-project.js';
import { LOG_ROUTE } from './logs.js';
import { buildOpenApi } from './openapi.js';
import { READ_ROUTES } from './read-routes.js';
import { defineRoute, type NativeRoute } from './route.js';
import { submitRun } from './runs.js';
import { submitServiceRun } from './service-run.js';
import { STORAGE_CLASS_ROUTES } from './storage-classes.js';

const CHANGE_ROUTES: readonly NativeRoute[] = [
  defineRoute('plan', (request, { body }) => submitProject(request, body, true) ?? planDocuments(request, body)),
  defineRoute('apply', (request, { body }) => submitProject(request, body, false) ?? applyDocuments(request, body)),
  defineRoute('performAction', (request, { body }) => performAction(request, body)),
  defineRoute('submitRun', (request, { body }) =>
    body.service === undefined ? submitRun(request, body) : submitServiceRun(request, body.service, body),
  ),
  defineRoute('deleteProject', (request, { name, query }) =>
    deleteProject(request, name, query.if_version, query.volumes === 'true'),
  ),
  defineRoute('deleteApp', (request, { name, query }) => deleteApp(request, name, query.if_version)),
  defineRoute('deleteJob', (request, { name, query }) => deleteJob(request, name, query.if_version)),
  defineRoute('deleteVolume', (request, { name, query }) =>
    deleteVolume(request, name, query.whole_instance === 'true'),
  ),
];

const INFO: InfoResource = {
  release: readProductVersion(),
  features: [
    'apps',
    'pods',
    'jobs',
    'runs',
    'volumes',
    'logs',
    'events',
    'pools',
    'rollback-plans',
    'leases',
    'submissions',
    'service-runs',
    'run-changes',
    'file-access',
    'storage-classes',
    'start-times',
    'avoid-hosts',
  ],
};

let description: Reply | undefined;

export const NATIVE_ROUTES: readonly NativeRoute[] = [
  defineRoute('getInfo', async ({ services }) => {
    const [releases, groups] = await Promise.all([services.supportsReleases(), services.supportsConditionGroups()]);
    const features = [...INFO.features, ...(groups ? ['condition-groups'] : []), ...(releases ? ['releases'] : [])];
    return jsonReply({ ...INFO, features });
  }),
  defineRoute('getOpenApi', () => {
    description ??= jsonReply(buildOpenApi(NATIVE_ROUTES));
    return description;
  }),
  ...READ_ROUTES,
  LOG_ROUTE,
  ...CHANGE_ROUTES,
  ...STORAGE_CLASS_ROUTES,
];
