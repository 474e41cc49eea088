/** The TypeScript SDK, `mesoctl/client`. Its manual is clients/typescript/README.md. */
/// <reference types="node" preserve="true" />

export * from '../client/index.js';
export type { CallOptions } from '../client/operator-client.js';
export type {
  AppDocument,
  JobDocument,
  PodDocument,
  ProjectDocument,
} from '../services/formats/native/document-schema.js';
export type { Verdict } from '../services/records/verdict.js';
export type { Api, LogPart, RequestOf, ResponseOf } from './api.js';
export { type Client, type ConnectOptions, connect } from './client.js';
export { invalidFieldsOf, VerdictError } from './errors.js';
export { Executor, type ExecutorEvent, type ExecutorSubscription, type ExecutorTask } from './executor.js';
export type { Change, LogOptions, Run, WaitOptions } from './handles.js';
export { type Labels, type Needs, OfferResources, type Taken } from './offer-resources.js';
export { commandTask, executorInfo, executorTask, type Offer } from './offers.js';
export type { DriverEvent, Scheduler, TaskReference } from './scheduler.js';
