/** A job as the scheduler would keep it, so that what it would refuse is told before anything is sent. Pure. */
import { isRejection } from '../../base/rejection.js';
import type { JobSpec } from '../../services/jobs/job-spec.js';
import { readSchedules } from '../../services/jobs/schedule/read-schedules.js';
import { readJob } from '../../services/spec/read-job.js';
import { isSpecErrors, SpecErrors } from '../../services/spec/spec-errors.js';

export function keptJob(json: unknown, nowMs: number): JobSpec | SpecErrors {
  const spec = readJob(json);
  if (isSpecErrors(spec)) return spec;
  const schedules = readSchedules(spec.schedules, nowMs);
  return isRejection(schedules)
    ? new SpecErrors('rule', [{ at: ['schedules'], why: schedules.message }])
    : { ...spec, schedules };
}
