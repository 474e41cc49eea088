/**
 * Reads, validates and writes the formats of definitions. This file loads zod, so commands that only read the cluster
 * must not import it statically.
 */

export { appSchemas } from '../spec/app-schema.js';
export { durationSecondsSchema } from '../spec/file-schemas.js';
export { readRunRequest, writeBatchSettings } from '../spec/jobs/batch-settings.js';
export { chronosNameToJobId, convertChronosJob, isChronosJob } from '../spec/jobs/chronos-job.js';
export { jobWarnings } from '../spec/jobs/job-warnings.js';
export { withMetronomeDefaults } from '../spec/jobs/metronome-job.js';
export { normalizeJobDefinition } from '../spec/jobs/normalize-job.js';
export { readJob } from '../spec/jobs/read-job.js';
export { preserveJobExtensions, writeJob } from '../spec/jobs/write-job.js';
export { podSchemas } from '../spec/pods/pod-schema.js';
export { readAppOrPod } from '../spec/pods/read-pod.js';
export { type ReadAppOptions, readApp } from '../spec/read-app.js';
export { type AppOrJobDefinition, parseDefinitionDocument } from '../spec/read-files.js';
export type { GroupSettings } from '../spec/read-group.js';
export { withInstanceCount } from '../spec/scaled-app.js';
export { lenientSchemaFactory, mapSchema, parseWithSchema, strictSchemaFactory } from '../spec/schema.js';
export { withoutStatusKeys } from '../spec/status-keys.js';
