/** Reads and writes the batch keys, which the `run` of a job and the request for a single run share. Pure. */

import { z } from 'zod';
import { withoutUndefined } from '../../../base/json-object.js';
import {
  type BatchSettings,
  MAX_PARENTS,
  type RequestedRunCondition,
  type RunSettings,
  UNLIMITED_WAIT_SECONDS,
} from '../../spec/job-spec.js';
import { INVALID_WAIT_MESSAGE, validateBatchSettings } from '../../spec/rules/batch-rules.js';
import { flag, lenientSchemaFactory, nonEmptyText, parseWithSchema } from '../../spec/schemas/schema.js';
import { SpecErrors } from '../../spec/spec-errors.js';
import { appFileSchemas } from '../marathon/app-schema.js';
import { durationSecondsSchema } from '../marathon/file-schemas.js';

const MAX_NODES = 1_000;
const MAX_REQUEUES = 1_000;

export const batchSchemas = {
  array: nonEmptyText.optional(),
  max_failures: z.int().min(1).optional(),
  nodes: z.int().min(1).max(MAX_NODES).optional(),
  priority: appFileSchemas.app.priority,
  preemptible: flag.optional(),
  wait: z
    .preprocess((value) => (value === 'unlimited' ? UNLIMITED_WAIT_SECONDS : value), durationSecondsSchema)
    .refine((seconds) => seconds > 0, INVALID_WAIT_MESSAGE)
    .transform((seconds) => Math.min(Math.ceil(seconds), UNLIMITED_WAIT_SECONDS))
    .optional(),
};

/** Not among `batchSchemas`, because the format of Metronome's files does not grow. */
export const requeueSchema = z.int().min(0).max(MAX_REQUEUES).optional();

const conditionSchema = lenientSchemaFactory.fields({
  jobId: nonEmptyText,
  runId: nonEmptyText.optional(),
  on: z.enum(['success', 'failure', 'any']).default('success'),
  group: z.int().min(0).optional(),
});
const runRequestSchema = lenientSchemaFactory.fields({
  ...batchSchemas,
  requeue: requeueSchema,
  after: z.array(conditionSchema).max(MAX_PARENTS).default([]),
});

type RunRequestJson = z.output<typeof runRequestSchema>;
type BatchJson = Omit<RunRequestJson, 'after' | 'wait'>;

/** Reads the settings and conditions from the body of a request for a run, and ignores its other keys. */
export function readRunRequest(
  json: unknown,
): { readonly settings?: RunSettings; readonly after?: readonly RequestedRunCondition[] } | SpecErrors {
  const read = parseWithSchema<RunRequestJson>(runRequestSchema, json);
  if (Array.isArray(read)) return new SpecErrors('type', read);
  const { after, max_failures: maxFailures, wait, ...batch } = read as RunRequestJson;
  const settings = {
    ...withoutUndefined({ ...batch, maxFailures }),
    ...(wait !== undefined && { maxLaunchDelaySeconds: wait }),
  };
  // The job may supply the array. The scheduler validates the combined settings.
  const errors = settings.array === undefined ? [] : [...validateBatchSettings(settings)];
  if (errors.length > 0) return new SpecErrors('rule', errors);
  return { ...(Object.keys(settings).length > 0 && { settings }), ...(after.length > 0 && { after }) };
}

/** Returns only the keys that are set. */
export function writeBatchSettings({
  array,
  maxFailures,
  nodes,
  preemptible,
  priority,
}: BatchSettings = {}): BatchJson {
  return withoutUndefined({ array, max_failures: maxFailures, nodes, priority, preemptible });
}
