/** Turns the draft of a job into the definition to store, or returns all its errors. Every format ends here. Pure. */

import { defaultTeamNetwork } from '../../../security/rules/team-policy.js';
import { DEFAULT_ROLE } from '../../../wire/validation/roles.js';
import {
  buildAccountDefaultsField,
  type CallerDefaults,
  defaultsInRole,
  effectiveDefaults,
} from '../account-defaults.js';
import type { Constraint } from '../common-spec.js';
import { hiddenFieldsOf, RUN_FIELDS } from '../fields.js';
import { requestedImageSettings, validateImageLabels, withoutImageLabels } from '../images/image-labels.js';
import { validateImageOptions, withImageOptions } from '../images/image-options.js';
import { defaultUserFor, resolveImageSettings, validateImageSettings } from '../images/image-semantics.js';
import type { JobSpec, RunSpec, Schedule } from '../job-spec.js';
import { expandNetwork, validateScope } from '../network/scope.js';
import { validateResourceLimits } from '../rules/app-rules.js';
import { validateBatchSettings, validateJobDependencies } from '../rules/batch-rules.js';
import { isConstraintValueMissing, validateConstraint } from '../rules/constraint-rules.js';
import { validateNetworks } from '../rules/network-rules.js';
import { validateRateLimits } from '../rules/rate-limit-rules.js';
import { validateJobSecretsAndFiles } from '../rules/secret-rules.js';
import { validateJobSharedVolumes } from '../rules/shared-volume-rules.js';
import { validateRunPaths } from '../run-command.js';
import { dialectToStore } from '../schedule/cron-dialect.js';
import { validateRanges } from '../schemas/draft-ranges.js';
import type { JobConstraint, JobDraft, RunDraft, ScheduleDraft } from '../schemas/drafts.js';
import { nonEmptyFiles } from '../secrets/file-map.js';
import { type FieldError, SpecErrors } from '../spec-errors.js';
import { completeAppVolume, normalizeConstraint } from './app-defaults.js';

interface JobOptions {
  /** The run spec of the job being replaced. */
  readonly existing: RunSpec | undefined;
  readonly defaults: CallerDefaults | undefined;
  /** The key under which the format lists the job's parents. */
  readonly parentsKey: string;
  /** The errors that the format has found, which are reported first. */
  readonly errors?: readonly FieldError[];
}

export function completeJob(job: JobDraft, options: JobOptions): JobSpec | SpecErrors {
  const outOfRange = validateRanges('job', job);
  if (outOfRange) return outOfRange;
  const { after = [], labels = {}, run, schedules = [] } = job;
  const spec: JobSpec = {
    id: job.id,
    description: job.description,
    labels: withoutImageLabels(labels),
    run: completeRun({ ...run, ...requestedImageSettings(run, labels) }, options),
    schedules: schedules.map(scheduleOf),
    ...(after.length > 0 && { dependencies: after }),
    ...(job.suspended && { suspended: true }),
  };
  const errors = [
    ...(options.errors ?? []),
    ...validateJob(run, spec),
    ...validateJobDependencies(spec, options.parentsKey),
    ...validateImageLabels(labels),
    ...validateJobImage(run, spec.run),
  ];
  return errors.length === 0 ? spec : new SpecErrors('rule', errors);
}

function completeRun(run: RunDraft, { defaults: ofCaller, existing }: JobOptions): RunSpec {
  const { cmd, containerType: type = 'MESOS', cpus, disk, env = {}, fetch, gpus, mem, secrets = {} } = run;
  const defaults = effectiveDefaults(ofCaller, existing, run.role);
  const sharedVolumes = run.sharedVolumes?.length ? run.sharedVolumes : undefined;
  const role = run.role ?? (sharedVolumes && existing?.role) ?? defaults.role ?? DEFAULT_ROLE;
  const inRole = defaultsInRole(defaults, role);
  const network = run.scope === undefined ? defaultTeamNetwork(inRole, 'host') : 'bridge';
  const docker = run.docker && { ...run.docker, parameters: withImageOptions(run.docker.parameters, run) };
  const volumes = (run.volumes ?? []).map(completeAppVolume);
  const container = docker || volumes.length > 0 ? { type, docker, volumes } : undefined;
  const image = resolveImageSettings(run, { container, role, user: run.user || inRole.user }, existing, inRole);
  // With an image, `workdir` is one of its options.
  const workdir = (!docker && run.workdir) || undefined;
  const spec = {
    cmd,
    args: cmd !== undefined && run.args?.length === 0 ? undefined : run.args,
    ...{ cpus, mem, disk, gpus, env, secrets, fetch, container },
    networks: run.networks.length === 0 ? [expandNetwork(network)] : run.networks,
    constraints: (run.placement?.constraints ?? []).filter((one) => !isConstraintValueMissing(one)).map(placementOf),
    user: run.user || defaultUserFor(image, inRole),
    role,
    retries: run.retries,
    timeoutSeconds: run.timeoutSeconds,
    retryDeadlineSeconds: run.restart?.activeDeadlineSeconds,
    maxLaunchDelaySeconds: run.maxLaunchDelaySeconds,
    ...hiddenFieldsOf(RUN_FIELDS, { ...run, files: nonEmptyFiles(run.files), sharedVolumes, workdir }),
    taskKillGracePeriodSeconds: run.taskKillGracePeriodSeconds,
    ...image,
  };
  return { ...spec, ...buildAccountDefaultsField(spec, defaults, existing) };
}

/** Converts a Metronome constraint. EQ is its deprecated name for IS. */
function placementOf({ attribute, operator, value }: JobConstraint): Constraint {
  const word = operator.toUpperCase() === 'EQ' ? 'IS' : operator;
  return normalizeConstraint(value === undefined ? [attribute, word] : [attribute, word, value]);
}

export function scheduleOf(schedule: ScheduleDraft, index: number): Schedule {
  const overlap = schedule.overlap?.toUpperCase() as Schedule['concurrencyPolicy'] | undefined;
  return {
    id: schedule.id ?? (index === 0 ? 'default' : `schedule-${index + 1}`),
    cron: schedule.cron,
    dialect: dialectToStore(schedule.cron, schedule.dialect ?? 'vixie'),
    timezone: schedule.timezone ?? schedule.timeZone ?? 'UTC',
    ...(schedule.start && { start: schedule.start }),
    startingDeadlineSeconds: schedule.catch_up ?? schedule.startingDeadlineSeconds ?? 900,
    concurrencyPolicy: schedule.concurrencyPolicy ?? overlap ?? 'ALLOW',
    enabled: schedule.enabled ?? true,
  };
}

function* validateJob(run: RunDraft, spec: JobSpec): Iterable<FieldError> {
  const scheduleIds = new Set<string>();
  for (const [i, { id }] of spec.schedules.entries()) {
    if (scheduleIds.has(id)) yield { at: ['schedules', i, 'id'], why: `another schedule has the id "${id}"` };
    scheduleIds.add(id);
  }
  for (const error of [
    ...validateNetworks(spec.run),
    ...validateScope(spec.run),
    ...validateJobSharedVolumes(spec),
    ...validateBatchSettings(spec.run),
    ...validateRunPaths(spec.run),
    ...validateResourceLimits(spec.run),
    ...validateRateLimits(spec.run),
  ])
    yield { ...error, at: ['run', ...error.at] };
  for (const [i, constraint] of (run.placement?.constraints ?? []).entries()) {
    const why = isConstraintValueMissing(constraint) ? undefined : validateConstraint(placementOf(constraint));
    if (why !== undefined) yield { at: ['run', 'placement', 'constraints', i], why };
  }
  if (run.cmd !== undefined && spec.run.args !== undefined)
    yield { at: ['run', 'args'], why: 'cannot be combined with "cmd"' };
  if (run.cmd === undefined && run.args === undefined && run.docker === undefined)
    yield { at: ['run'], why: 'a job needs "cmd" or "args", or an image that has a command' };
  for (const [i, volume] of (spec.run.container?.volumes ?? []).entries())
    if ('hostPath' in volume ? volume.hostPath === '' : !('secret' in volume))
      yield {
        at: ['run', 'volumes', i],
        why: '"hostPath" or "secret" is required: jobs support only host and secret volumes',
      };
  for (const { at, why } of validateJobSecretsAndFiles(spec.run)) yield { at: ['run', ...at], why };
}

function validateJobImage(draft: RunDraft, run: RunSpec): Iterable<FieldError> {
  const hasImage = draft.docker !== undefined;
  const invalid = [...validateImageOptions(hasImage ? draft : { ...draft, workdir: undefined }, hasImage)];
  // Stop if an option is invalid, or that option would get a second error about needing Docker Engine.
  if (invalid.length > 0) return invalid.map((error) => ({ ...error, at: ['run', ...error.at] }));
  return validateImageSettings(draft, run, { at: ['run'], parametersAt: ['run'] });
}
