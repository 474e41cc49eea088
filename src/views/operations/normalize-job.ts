/**
 * Validates a job locally and returns it as the scheduler would store it, so that errors appear before anything is
 * submitted.
 */

import { preserveJobExtensions, readJob } from '../../services/api/definition-formats.js';
import { type AccountDefaults, isSpecErrors, type JobSpec, type SpecErrors } from '../../services/api/definitions.js';
import { readSchedules } from '../../services/api/schedules.js';

export function normalizeJobDefinition(
  json: unknown,
  nowMs: number,
  { before, defaults }: { readonly before?: JobSpec | undefined; readonly defaults?: AccountDefaults | undefined } = {},
): JobSpec | SpecErrors {
  const spec = readJob(json, defaults, before?.run);
  if (isSpecErrors(spec)) return spec;
  const schedules = readSchedules(spec.schedules, nowMs, before?.schedules);
  return isSpecErrors(schedules)
    ? schedules
    : { ...(before === undefined ? spec : preserveJobExtensions(spec, before, json)), schedules };
}
