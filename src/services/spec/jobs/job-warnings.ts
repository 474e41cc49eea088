/** Warnings about job keys that have no effect or a possibly unexpected one. Pure. */

import type { JobSpec } from '../job-spec.js';
import { capabilityWarnings } from '../rules/definition-warnings.js';
import { differsBetweenDialects } from '../schedule/cron-dialect.js';
import { type SpecWarning, unknownKeyWarnings } from '../warnings.js';
import { type JobJson, jobRequestSchema } from './job-schema.js';
import { isConstraintValueMissing } from './read-job.js';

/** Returns the warnings for a job. `json` is the submitted definition, and `spec` is the resulting job. */
export function jobWarnings(json: object, spec: JobSpec): SpecWarning[] {
  const { data: job } = jobRequestSchema.safeParse({ ...json, id: spec.id });
  if (job === undefined) return [];
  return [...unknownKeyWarnings(json, job), ...runWarnings(job, spec), ...scheduleWarnings(job, spec)];
}

function* runWarnings({ run }: JobJson, spec: JobSpec): Iterable<SpecWarning> {
  if ((run.image ?? run.ucr) !== undefined) yield* capabilityWarnings(spec.run);
  if (run.ucr?.privileged === true)
    yield { at: ['run', 'ucr', 'privileged'], why: 'this key is ignored, as in Metronome. Use "docker.privileged"' };
  if (run.ucr?.image.kind === 'appc')
    yield { at: ['run', 'ucr', 'image', 'kind'], why: 'the image is pulled as a Docker image, as in Metronome' };
  for (const [i, constraint] of (run.placement?.constraints ?? []).entries())
    if (isConstraintValueMissing(constraint))
      yield {
        at: ['run', 'placement', 'constraints', i],
        why: 'a constraint without "value" is ignored, as in Metronome',
      };
  if (run.restart?.activeDeadlineSeconds === undefined) return;
  const at = ['run', 'restart', 'activeDeadlineSeconds'];
  if (spec.run.retryDeadlineSeconds === undefined)
    yield {
      at,
      why: "this value equals the job's stored timeout, which still kills runs. To limit only retries, change the value",
    };
  else if (spec.run.retries === 0)
    yield { at, why: 'this key only limits retries, and the job has none. Use "timeout" to kill a long run' };
}

/**
 * Warns about cron patterns that Metronome interprets differently. `schedules` is Metronome's key, so they may have
 * been written for it.
 */
function* scheduleWarnings({ schedules = [] }: JobJson, spec: JobSpec): Iterable<SpecWarning> {
  for (const [i, { cron, dialect }] of schedules.entries())
    if (dialect === undefined && spec.schedules[i]?.dialect !== 'metronome' && differsBetweenDialects(cron))
      yield {
        at: ['schedules', i, 'cron'],
        why: 'the job runs when either day field matches, while Metronome requires both. Set "dialect" to "metronome" or "vixie"',
      };
}
