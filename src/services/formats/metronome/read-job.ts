/** Reads a job in Metronome's format: resolves its short forms, and adds what it inherits from the stored job. Pure. */

import type { CallerDefaults } from '../../spec/account-defaults.js';
import { completeJob } from '../../spec/completion/complete-job.js';
import { withInheritedFields } from '../../spec/completion/inherit-fields.js';
import { RUN_FIELDS } from '../../spec/fields.js';
import { requestedImageSettings } from '../../spec/images/image-labels.js';
import {
  type JobSpec,
  METRONOME_WAIT_SECONDS,
  type RunSpec,
  UNLIMITED_RETRIES,
  UNLIMITED_WAIT_SECONDS,
} from '../../spec/job-spec.js';
import type { RunDraft } from '../../spec/schemas/drafts.js';
import { parseWithSchema } from '../../spec/schemas/schema.js';
import { type FieldError, type FieldPath, SpecErrors } from '../../spec/spec-errors.js';
import { type JobJson, jobRequestSchema } from './job-schema.js';

/** Parses and validates a job definition. `existing` is the run spec of the job being replaced. */
export function readJob(json: unknown, defaults?: CallerDefaults, existing?: RunSpec): JobSpec | SpecErrors {
  const read = parseWithSchema<JobJson>(jobRequestSchema, json);
  if (Array.isArray(read)) return new SpecErrors('type', read);
  return readParsedJob(read as JobJson, defaults, existing, (json as JobJson).run);
}

/** `sent` is the job's `run` before parsing, which removes null values. */
export function readParsedJob(job: JobJson, defaults?: CallerDefaults, existing?: RunSpec, sent: object = job.run) {
  const own = runDraftOf(job, existing);
  // A pull secret needs an image, and the stored `workdir` is a directory of the agent, which excludes one.
  const stored = existing && { ...existing, [own.docker ? 'workdir' : 'pullSecret']: undefined };
  const draft = {
    ...job,
    run: withInheritedFields(RUN_FIELDS, own, sent, stored),
    after: job.after ?? job.dependencies?.map(({ id }) => id),
    schedules: job.schedule ? [job.schedule] : job.schedules,
  };
  const parentsKey = job.after ? 'after' : 'dependencies';
  return completeJob(draft, { defaults, existing, parentsKey, errors: [...validateShortForms(job)] });
}

function runDraftOf({ labels, run }: JobJson, existing: RunSpec | undefined): RunDraft {
  const { docker, ucr } = run;
  const image = ucr?.image.id ?? run.image;
  // Metronome's `ucr` has no parameters, so preserve the stored ones across a client's read-modify-write.
  const keepsParameters =
    ucr && existing?.container?.type === 'MESOS' && requestedImageSettings(run, labels).imageSemantics !== 'mesos';
  const parameters = (keepsParameters && existing.container.docker?.parameters) || [];
  const forcePullImage = ucr?.image.forcePull ?? false;
  // Deploying an unchanged file must not change a job that got the default of an earlier release.
  const defaultWait =
    existing?.maxLaunchDelaySeconds === METRONOME_WAIT_SECONDS ? METRONOME_WAIT_SECONDS : UNLIMITED_WAIT_SECONDS;
  return {
    ...run,
    docker: docker ?? (image === undefined ? undefined : { forcePullImage, privileged: false, parameters, image }),
    containerType: docker && 'DOCKER',
    imageSemantics: run.imageSemantics ?? (run.image === undefined ? undefined : 'auto'),
    pullSecret: run.pull_secret,
    fetch: run.artifacts,
    maxFailures: run.max_failures,
    retries: run.retries ?? (run.restart?.policy === 'ON_FAILURE' ? UNLIMITED_RETRIES : 0),
    timeoutSeconds: run.timeout,
    maxLaunchDelaySeconds: run.wait ?? run.maxLaunchDelay ?? defaultWait,
    taskKillGracePeriodSeconds: run.taskKillGracePeriodSeconds ?? run.grace,
  };
}

function* validateShortForms({ after, dependencies = [], run, schedule, schedules }: JobJson): Iterable<FieldError> {
  const conflict = (at: FieldPath, long: string) => ({ at, why: `cannot be combined with its long form "${long}"` });
  if (schedule && schedules) yield conflict(['schedule'], 'schedules');
  if ([run.image, run.docker, run.ucr].filter(Boolean).length > 1)
    yield { at: ['run'], why: 'only one of "image", "docker" and "ucr" may be set' };
  if (after && dependencies.length > 0) yield conflict(['after'], 'dependencies');
  if (run.grace !== undefined && run.taskKillGracePeriodSeconds !== undefined)
    yield conflict(['run', 'grace'], 'taskKillGracePeriodSeconds');
}
