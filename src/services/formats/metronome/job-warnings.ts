/** Warnings about job keys that have no effect or a possibly unexpected one. Pure. */

import type { JobSpec } from '../../spec/job-spec.js';
import { runWarnings, scheduleWarnings } from '../../spec/rules/definition-warnings.js';
import { type SpecWarning, unknownKeyWarnings } from '../../spec/warnings.js';
import { type JobJson, jobRequestSchema } from './job-schema.js';

/** Returns the warnings for a job. `json` is the submitted definition, and `spec` is the resulting job. */
export function jobWarnings(json: object, spec: JobSpec): SpecWarning[] {
  const { data: job } = jobRequestSchema.safeParse({ ...json, id: spec.id });
  if (job === undefined) return [];
  return [
    ...unknownKeyWarnings(json, job),
    ...ucrWarnings(job),
    ...runWarnings(job.run, spec),
    ...scheduleWarnings(job.schedules ?? [], spec),
  ];
}

function* ucrWarnings({ run }: JobJson): Iterable<SpecWarning> {
  if (run.ucr?.privileged === true)
    yield { at: ['run', 'ucr', 'privileged'], why: 'this key is ignored, as in Metronome. Use "docker.privileged"' };
  if (run.ucr?.image.kind === 'appc')
    yield { at: ['run', 'ucr', 'image', 'kind'], why: 'the image is pulled as a Docker image, as in Metronome' };
}
