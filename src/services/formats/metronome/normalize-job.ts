/** Validates a job, including its schedules, and returns it as the scheduler stores it. Pure. */

import type { AccountDefaults } from '../../spec/account-defaults.js';
import type { JobSpec } from '../../spec/job-spec.js';
import { readSchedules } from '../../spec/schedule/read-schedules.js';
import { isSpecErrors, type SpecErrors } from '../../spec/spec-errors.js';
import { readJob } from './read-job.js';
import { preserveJobExtensions } from './write-job.js';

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
