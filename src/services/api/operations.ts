/**
 * The route table of `/mesoctl/v2`, without its handlers. It validates requests, generates the OpenAPI description, and
 * gives the TypeScript SDK its methods and their types.
 */
import { z } from 'zod';
import * as changes from './changes.js';
import { projectPage, projectResource, releaseList, releaseResource } from './projects.js';
import * as resources from './resources.js';
import * as storage from './storage-classes.js';

export interface Operation {
  readonly method: 'get' | 'post' | 'delete';
  /** The path below `/mesoctl/v2`. Only the value of its last parameter, as in `apps/{name}`, may contain slashes. */
  readonly path: string;
  readonly summary: string;
  readonly query?: z.ZodType;
  readonly body?: z.ZodType;
  /** The body of the response with status 200. */
  readonly response: z.ZodType | 'bytes';
  readonly responseHeaders?: z.ZodObject;
}

/** The API's operations by id. The ids are method names in the client libraries, so they must never change. */
export const OPERATIONS = {
  getInfo: {
    method: 'get',
    path: 'info',
    summary: "Returns the scheduler's release and features.",
    response: resources.infoResource,
  },
  getOpenApi: {
    method: 'get',
    path: 'openapi.json',
    summary: 'Returns this description.',
    response: z.record(z.string(), z.unknown()).meta({ id: 'OpenApi', description: 'An OpenAPI 3.1 document.' }),
  },
  listProjects: {
    method: 'get',
    path: 'projects',
    summary: 'Returns a page of projects.',
    query: resources.pageQuery,
    response: projectPage,
  },
  getProject: {
    method: 'get',
    path: 'projects/{name}',
    summary: 'Returns a project.',
    query: resources.waitQuery,
    response: projectResource,
  },
  getRelease: {
    method: 'get',
    path: 'releases/{name}/{number}',
    summary: 'Returns a release of a project.',
    query: resources.waitQuery,
    response: releaseResource,
  },
  listReleases: {
    method: 'get',
    path: 'releases/{name}',
    summary: 'Returns the releases of a project.',
    response: releaseList,
  },
  listApps: {
    method: 'get',
    path: 'apps',
    summary: 'Returns a page of apps and pods.',
    query: resources.pageQuery,
    response: resources.appPage,
  },
  getApp: {
    method: 'get',
    path: 'apps/{name}',
    summary: 'Returns an app or pod.',
    query: resources.appQuery,
    response: resources.appResource,
  },
  listJobs: {
    method: 'get',
    path: 'jobs',
    summary: 'Returns a page of jobs.',
    query: resources.pageQuery,
    response: resources.jobPage,
  },
  getJob: {
    method: 'get',
    path: 'jobs/{name}',
    summary: 'Returns a job.',
    query: resources.waitQuery,
    response: resources.jobResource,
  },
  listRuns: {
    method: 'get',
    path: 'runs',
    summary: 'Returns a page of active and ended runs.',
    query: resources.runPageQuery,
    response: resources.runPage,
  },
  getRun: {
    method: 'get',
    path: 'runs/{id}',
    summary: 'Returns a run.',
    query: resources.runQuery,
    response: resources.runResource,
  },
  listVolumes: {
    method: 'get',
    path: 'volumes',
    summary: 'Returns a page of the persistent volumes of apps, pods and projects.',
    query: resources.pageQuery,
    response: resources.volumePage,
  },
  getVolume: {
    method: 'get',
    path: 'volumes/{id}',
    summary: 'Returns a persistent volume.',
    response: resources.volumeResource,
  },
  listStorageClasses: {
    method: 'get',
    path: 'storage-classes',
    summary: 'Returns a page of the storage classes that the caller may use.',
    query: resources.pageQuery,
    response: storage.storageClassPage,
  },
  getStorageClass: {
    method: 'get',
    path: 'storage-classes/{name}',
    summary: 'Returns a storage class.',
    response: storage.storageClassResource,
  },
  listEvents: {
    method: 'get',
    path: 'events',
    summary: 'Returns the changes of projects, apps, jobs and runs after a cursor.',
    query: resources.eventQuery,
    response: resources.eventPage,
  },
  readLog: {
    method: 'get',
    path: 'logs/{task}',
    summary: "Reads up to 1 MiB of a task's output.",
    query: resources.logQuery,
    response: 'bytes',
    responseHeaders: resources.logHeaders,
  },
  plan: {
    method: 'post',
    path: 'plan',
    summary: 'Returns what applying the documents would change, or the error with which that would be refused.',
    body: changes.planRequestSchema,
    response: changes.planResponseSchema,
  },
  apply: {
    method: 'post',
    path: 'apply',
    summary: 'Creates or replaces the apps and jobs of the documents, all or none, or starts the release of a project.',
    body: changes.applyRequestSchema,
    response: changes.applyResponseSchema,
  },
  performAction: {
    method: 'post',
    path: 'actions',
    summary: 'Performs an action on a project, an app, a job or a run.',
    body: changes.actionRequestSchema,
    response: changes.changeResponseSchema,
  },
  submitRun: {
    method: 'post',
    path: 'runs',
    summary: 'Submits a run of a stored job or of an inline document.',
    body: changes.runRequestSchema,
    response: changes.changeResponseSchema,
  },
  deleteProject: {
    method: 'delete',
    path: 'projects/{name}',
    summary: 'Deletes a project with its services and releases. Its volumes stay unless `volumes` is true.',
    query: changes.deleteProjectQuerySchema,
    response: changes.changeResponseSchema,
  },
  deleteApp: {
    method: 'delete',
    path: 'apps/{name}',
    summary: 'Deletes an app or pod with its persistent volumes, and cancels its deployment.',
    query: changes.deleteQuerySchema,
    response: changes.changeResponseSchema,
  },
  deleteJob: {
    method: 'delete',
    path: 'jobs/{name}',
    summary: 'Deletes a job with its history, and stops its runs.',
    query: changes.deleteQuerySchema,
    response: changes.changeResponseSchema,
  },
  deleteVolume: {
    method: 'delete',
    path: 'volumes/{id}',
    summary: 'Deletes the data of a persistent volume that no task uses.',
    query: changes.deleteVolumeQuerySchema,
    response: changes.changeResponseSchema,
  },
  setStorageClass: {
    method: 'post',
    path: 'storage-classes',
    summary: 'Creates a storage class, or changes the given settings of one. It needs the level admin.',
    body: storage.storageClassRequest,
    response: storage.storageClassResponse,
  },
  deleteStorageClass: {
    method: 'delete',
    path: 'storage-classes/{name}',
    summary: 'Deletes a storage class that no volume, app or project uses. It needs the level admin.',
    response: storage.storageClassResponse,
  },
} as const satisfies Readonly<Record<string, Operation>>;

export type OperationId = keyof typeof OPERATIONS;

/** The validated type of an operation's query, body or response, or `unknown` if the operation has none. */
export type Parsed<Id extends OperationId, Part extends 'query' | 'body' | 'response'> =
  (typeof OPERATIONS)[Id] extends Record<Part, infer Schema> ? z.output<Schema> : unknown;
