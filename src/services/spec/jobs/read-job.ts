/** Parses job JSON from Metronome clients and definition files into the canonical `JobSpec`. Pure. */

import { defaultTeamNetwork } from '../../../security/rules/team-policy.js';
import { DEFAULT_ROLE } from '../../../wire/validation/roles.js';
import {
  buildAccountDefaultsField,
  type CallerDefaults,
  defaultsInRole,
  effectiveDefaults,
} from '../account-defaults.js';
import type { AppContainer } from '../app-spec.js';
import { completeAppVolume, normalizeConstraint } from '../apps/complete-app.js';
import type { Constraint } from '../common-spec.js';
import { requestedImageSettings, validateImageLabels, withoutImageLabels } from '../images/image-labels.js';
import { validateImageOptions, withImageOptions } from '../images/image-options.js';
import { defaultUserFor, resolveImageSettings, validateImageSettings } from '../images/image-semantics.js';
import {
  type JobSpec,
  METRONOME_WAIT_SECONDS,
  type RunSpec,
  type Schedule,
  UNLIMITED_RETRIES,
  UNLIMITED_WAIT_SECONDS,
} from '../job-spec.js';
import { expandNetwork, validateScope } from '../network/scope.js';
import { validateResourceLimits } from '../rules/app-rules.js';
import { validateBatchSettings, validateJobDependencies } from '../rules/batch-rules.js';
import { validateConstraint } from '../rules/constraint-rules.js';
import { validateNetworks } from '../rules/network-rules.js';
import { validateJobSecretsAndFiles } from '../rules/secret-rules.js';
import { validateJobSharedVolumes } from '../rules/shared-volume-rules.js';
import { dialectToStore } from '../schedule/cron-dialect.js';
import { parseWithSchema } from '../schemas/schema.js';
import { nonEmptyFiles } from '../secrets/file-map.js';
import { withInheritedFiles, withInheritedPullSecret } from '../secrets/inherit-files.js';
import { type FieldError, SpecErrors } from '../spec-errors.js';
import { readBatchSettings, writeBatchSettings } from './batch-settings.js';
import { type JobJson, jobRequestSchema } from './job-schema.js';
import { validateRunPaths } from './run-command.js';

/** Parses and validates a job definition. `existing` is the run spec of the job being replaced. */
export function readJob(json: unknown, ofCaller?: CallerDefaults, existing?: RunSpec): JobSpec | SpecErrors {
  const read = parseWithSchema<JobJson>(jobRequestSchema, json);
  if (Array.isArray(read)) return new SpecErrors('type', read);
  const defaults = effectiveDefaults(ofCaller, existing);
  const spec = completeJob(read as JobJson, defaults, existing, (json as JobJson).run);
  if (spec instanceof SpecErrors) return spec;
  return { ...spec, run: { ...spec.run, ...buildAccountDefaultsField(spec.run, defaults, existing) } };
}

/** Completes and validates a parsed job. `sentRun` is its `run` before parsing, which removes null values. */
export function completeJob(
  job: JobJson,
  defaults: CallerDefaults = {},
  existing?: RunSpec,
  sentRun: unknown = job.run,
): JobSpec | SpecErrors {
  const { schedule, schedules = [] } = job;
  const all = schedule === undefined ? schedules : [schedule];
  const requested = { ...job.run, ...requestedImageSettings(job.run, job.labels) };
  // Metronome's clients never see these keys, so they change only if the request names them.
  const { error, output, resourceLimits, scope, sharedVolumes, workdir } = existing ?? {};
  const hidden = { scope, resourceLimits, sharedVolumes, workdir, output, error, ...writeBatchSettings(existing) };
  const inherited = Object.entries(hidden).filter(([key]) => (sentRun as RunJson)[key as keyof RunJson] === undefined);
  const plain = runOf({ ...job.run, ...Object.fromEntries(inherited) }, defaults, existing);
  const run = withJobImage(plain, requested, existing, defaultsInRole(defaults, plain.role));
  const dependencies = job.after ?? job.dependencies?.map(({ id }) => id) ?? [];
  const spec: JobSpec = {
    id: job.id,
    description: job.description,
    labels: withoutImageLabels(job.labels),
    run: withInheritedPullSecret(withInheritedFiles(run, sentRun, existing), sentRun, existing),
    schedules: all.map(scheduleOf),
    ...(dependencies.length > 0 && { dependencies }),
    ...(job.suspended && { suspended: true }),
  };
  const errors = [
    ...validateJob(job, spec),
    ...validateParents(job, spec),
    ...validateImageLabels(job.labels),
    ...validateJobImage(job.run, spec.run),
  ];
  return errors.length === 0 ? spec : new SpecErrors('rule', errors);
}

function runOf(run: JobJson['run'], defaults: CallerDefaults, existing: RunSpec | undefined): RunSpec {
  // Deploying an unchanged file must not change a job that got the default of an earlier release.
  const defaultWait =
    existing?.maxLaunchDelaySeconds === METRONOME_WAIT_SECONDS ? METRONOME_WAIT_SECONDS : UNLIMITED_WAIT_SECONDS;
  const role = run.role ?? (run.sharedVolumes?.length ? existing?.role : undefined) ?? defaults.role ?? DEFAULT_ROLE;
  const inRole = defaultsInRole(defaults, role);
  const network = run.scope === undefined ? defaultTeamNetwork(inRole, 'host') : 'bridge';
  return {
    cmd: run.cmd,
    args: run.cmd !== undefined && run.args?.length === 0 ? undefined : run.args,
    ...(run.workdir && containerOf(run)?.docker === undefined && { workdir: run.workdir }),
    ...(run.output && { output: run.output }),
    ...(run.error && { error: run.error }),
    cpus: run.cpus,
    mem: run.mem,
    disk: run.disk,
    gpus: run.gpus,
    ...(run.resourceLimits && { resourceLimits: run.resourceLimits }),
    env: run.env,
    secrets: run.secrets,
    files: nonEmptyFiles(run.files),
    pullSecret: run.pull_secret,
    fetch: run.artifacts,
    container: containerOf(run),
    ...(run.sharedVolumes?.length && { sharedVolumes: run.sharedVolumes }),
    networks: run.networks.length === 0 ? [expandNetwork(network)] : run.networks,
    ...(run.scope && { scope: run.scope }),
    constraints: (run.placement?.constraints ?? []).filter((one) => !isConstraintValueMissing(one)).map(placementOf),
    user: run.user || inRole.user,
    role,
    retries: run.retries ?? (run.restart?.policy === 'ON_FAILURE' ? UNLIMITED_RETRIES : 0),
    timeoutSeconds: run.timeout,
    retryDeadlineSeconds: run.restart?.activeDeadlineSeconds,
    maxLaunchDelaySeconds: run.wait ?? run.maxLaunchDelay ?? defaultWait,
    ...readBatchSettings(run),
    taskKillGracePeriodSeconds: run.taskKillGracePeriodSeconds ?? run.grace,
  };
}

function containerOf({ docker, image, ucr, volumes }: JobJson['run']): AppContainer | undefined {
  const plain = { forcePullImage: false, privileged: false, parameters: [] };
  const byAgent = image === undefined ? undefined : { ...plain, image };
  const ofUcr = ucr === undefined ? undefined : { ...plain, image: ucr.image.id, forcePullImage: ucr.image.forcePull };
  if (docker === undefined && byAgent === undefined && ofUcr === undefined && volumes.length === 0) return undefined;
  return {
    type: docker === undefined ? 'MESOS' : 'DOCKER',
    docker: docker ?? ofUcr ?? byAgent,
    volumes: volumes.map(completeAppVolume),
  };
}

type Placement = NonNullable<JobJson['run']['placement']>['constraints'][number];

/** Whether a constraint lacks the value that its operator requires. Metronome accepts and ignores such constraints. */
export function isConstraintValueMissing({ operator, value }: Placement): boolean {
  return value === undefined && ['EQ', 'IS', 'LIKE', 'UNLIKE'].includes(operator.toUpperCase());
}

/** Converts a Metronome constraint. EQ is its deprecated name for IS. */
function placementOf({ attribute, operator, value }: Placement): Constraint {
  const word = operator.toUpperCase() === 'EQ' ? 'IS' : operator;
  return normalizeConstraint(value === undefined ? [attribute, word] : [attribute, word, value]);
}

export function scheduleOf(schedule: NonNullable<JobJson['schedule']>, index: number): Schedule {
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

function* validateJob({ run, schedule, schedules }: JobJson, spec: JobSpec): Iterable<FieldError> {
  if (schedule !== undefined && schedules !== undefined)
    yield { at: ['schedule'], why: 'cannot be combined with its long form "schedules"' };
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
  ])
    yield { ...error, at: ['run', ...error.at] };
  for (const [i, constraint] of (run.placement?.constraints ?? []).entries()) {
    const why = isConstraintValueMissing(constraint) ? undefined : validateConstraint(placementOf(constraint));
    if (why !== undefined) yield { at: ['run', 'placement', 'constraints', i], why };
  }
  const images = [run.image, run.docker, run.ucr].filter((image) => image !== undefined);
  if (images.length > 1) yield { at: ['run'], why: 'only one of "image", "docker" and "ucr" may be set' };
  if (run.cmd !== undefined && spec.run.args !== undefined)
    yield { at: ['run', 'args'], why: 'cannot be combined with "cmd"' };
  if (run.cmd === undefined && run.args === undefined && images.length === 0)
    yield { at: ['run'], why: 'a job needs "cmd" or "args", or an image that has a command' };
  for (const [i, volume] of (spec.run.container?.volumes ?? []).entries())
    if ('hostPath' in volume ? volume.hostPath === '' : !('secret' in volume))
      yield {
        at: ['run', 'volumes', i],
        why: '"hostPath" or "secret" is required: jobs support only host and secret volumes',
      };
  for (const { at, why } of validateJobSecretsAndFiles(spec.run)) yield { at: ['run', ...at], why };
}

function* validateParents({ after, dependencies = [] }: JobJson, spec: JobSpec): Iterable<FieldError> {
  if (after !== undefined && dependencies.length > 0)
    yield { at: ['after'], why: 'cannot be combined with its long form "dependencies"' };
  yield* validateJobDependencies(spec, after && 'after');
}

type RunJson = JobJson['run'];

/** Applies the image settings and the options of `docker run` to a job. */
function withJobImage(run: RunSpec, json: RunJson, existing: RunSpec | undefined, defaults: CallerDefaults): RunSpec {
  const { container } = run;
  if (container?.docker === undefined) return run;
  const imageSemantics = json.imageSemantics ?? (json.image === undefined ? undefined : 'auto');
  const settings = resolveImageSettings({ ...json, imageSemantics }, run, existing, defaults);
  // Metronome's `ucr` has no parameters, so preserve the stored ones across a client's read-modify-write.
  const isRoundTrip = json.ucr !== undefined && existing?.container?.type === 'MESOS' && imageSemantics !== 'mesos';
  const base = (isRoundTrip ? existing.container?.docker : undefined) ?? container.docker;
  return {
    ...run,
    ...settings,
    user: json.user || defaultUserFor(settings, defaults),
    container: { ...container, docker: { ...container.docker, parameters: withImageOptions(base.parameters, json) } },
  };
}

function* validateJobImage(json: RunJson, run: RunSpec): Iterable<FieldError> {
  const hasImage = run.container?.docker !== undefined;
  const invalid = [...validateImageOptions(hasImage ? json : { ...json, workdir: undefined }, hasImage)];
  for (const error of invalid) yield { ...error, at: ['run', ...error.at] };
  // Skip this check if an option is invalid, or that option would get a second error about needing Docker Engine.
  if (invalid.length === 0) yield* validateImageSettings(json, run, { at: ['run'], parametersAt: ['run'] });
  if (json.grace !== undefined && json.taskKillGracePeriodSeconds !== undefined)
    yield { at: ['run', 'grace'], why: 'cannot be combined with its long form "taskKillGracePeriodSeconds"' };
}
