/** The mutating routes of `/mesoctl/v2`. */
import { deleteApp, deleteJob, deleteProject, deleteVolume, performAction } from './actions.js';
import { applyDocuments, planDocuments } from './apply.js';
import { submitProject } from './apply-project.js';
import { defineRoute, type NativeRoute } from './route.js';
import { submitRun } from './runs.js';

export const CHANGE_ROUTES: readonly NativeRoute[] = [
  defineRoute('plan', (request, { body }) => submitProject(request, body, true) ?? planDocuments(request, body)),
  defineRoute('apply', (request, { body }) => submitProject(request, body, false) ?? applyDocuments(request, body)),
  defineRoute('performAction', (request, { body }) => performAction(request, body)),
  defineRoute('submitRun', (request, { body }) => submitRun(request, body)),
  defineRoute('deleteProject', (request, { name, query }) =>
    deleteProject(request, name, query.if_version, query.volumes === 'true'),
  ),
  defineRoute('deleteApp', (request, { name, query }) => deleteApp(request, name, query.if_version)),
  defineRoute('deleteJob', (request, { name, query }) => deleteJob(request, name, query.if_version)),
  defineRoute('deleteVolume', (request, { name, query }) =>
    deleteVolume(request, name, query.whole_instance === 'true'),
  ),
];
