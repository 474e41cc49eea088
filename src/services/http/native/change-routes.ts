/** The routes of `/mesoctl/v2` that change things. */
import {
  actionRequestSchema,
  applyRequestSchema,
  applyResponseSchema,
  changeResponseSchema,
  deleteProjectQuerySchema,
  deleteQuerySchema,
  deleteVolumeQuerySchema,
  planRequestSchema,
  planResponseSchema,
  runRequestSchema,
} from '../../api/changes.js';
import { deleteApp, deleteJob, deleteProject, deleteVolume, performAction } from './actions.js';
import { applyDocuments, planDocuments } from './apply.js';
import { submitProject } from './apply-project.js';
import { defineRoute, type NativeRoute } from './route.js';
import { submitRun } from './runs.js';

export const CHANGE_ROUTES: readonly NativeRoute[] = [
  defineRoute({
    method: 'post',
    path: 'plan',
    operationId: 'plan',
    summary: 'Returns what applying the documents would change, or the error with which that would be refused.',
    body: planRequestSchema,
    response: planResponseSchema,
    handle: (request, { body }) => submitProject(request, body, true) ?? planDocuments(request, body),
  }),
  defineRoute({
    method: 'post',
    path: 'apply',
    operationId: 'apply',
    summary: 'Creates or replaces the apps and jobs of the documents, all or none, or starts the release of a project.',
    body: applyRequestSchema,
    response: applyResponseSchema,
    handle: (request, { body }) => submitProject(request, body, false) ?? applyDocuments(request, body),
  }),
  defineRoute({
    method: 'post',
    path: 'actions',
    operationId: 'performAction',
    summary: 'Performs an action on a project, an app, a job or a run.',
    body: actionRequestSchema,
    response: changeResponseSchema,
    handle: (request, { body }) => performAction(request, body),
  }),
  defineRoute({
    method: 'post',
    path: 'runs',
    operationId: 'submitRun',
    summary: 'Submits a run of a stored job or of an inline document.',
    body: runRequestSchema,
    response: changeResponseSchema,
    handle: (request, { body }) => submitRun(request, body),
  }),
  defineRoute({
    method: 'delete',
    path: 'projects/{name}',
    operationId: 'deleteProject',
    summary: 'Deletes a project with its services and releases. Its volumes stay unless `volumes` is true.',
    query: deleteProjectQuerySchema,
    response: changeResponseSchema,
    handle: (request, { name, query }) => deleteProject(request, name, query.if_version, query.volumes === 'true'),
  }),
  defineRoute({
    method: 'delete',
    path: 'apps/{name}',
    operationId: 'deleteApp',
    summary: 'Deletes an app or pod with its persistent volumes, and cancels its deployment.',
    query: deleteQuerySchema,
    response: changeResponseSchema,
    handle: (request, { name, query }) => deleteApp(request, name, query.if_version),
  }),
  defineRoute({
    method: 'delete',
    path: 'jobs/{name}',
    operationId: 'deleteJob',
    summary: 'Deletes a job with its history, and stops its runs.',
    query: deleteQuerySchema,
    response: changeResponseSchema,
    handle: (request, { name, query }) => deleteJob(request, name, query.if_version),
  }),
  defineRoute({
    method: 'delete',
    path: 'volumes/{id}',
    operationId: 'deleteVolume',
    summary: 'Deletes the data of a persistent volume that no task uses.',
    query: deleteVolumeQuerySchema,
    response: changeResponseSchema,
    handle: (request, { name, query }) => deleteVolume(request, name, query.whole_instance === 'true'),
  }),
];
