/**
 * Serializes a job in Metronome's format. Fields that Metronome lacks, such as the retry count and the role, are
 * omitted; `preserveJobExtensions` preserves them when a client sends the job back. Pure.
 */

import { fieldsWith, RUN_FIELDS } from '../../spec/fields.js';
import { withImageLabels } from '../../spec/images/image-labels.js';
import type { JobSpec, RunSpec } from '../../spec/job-spec.js';
import { writeBatchSettings } from './batch-settings.js';

/** Serializes a job for mesoctl's own API, including the keys that Metronome lacks. */
export function writeJob({ dependencies, description, id, labels, run, suspended }: JobSpec): Record<string, unknown> {
  return {
    id,
    description,
    labels,
    after: dependencies,
    suspended,
    run: { ...writeRun(run), ...writeBatchSettings(run), workdir: run.workdir, output: run.output, error: run.error },
  };
}

/**
 * Serializes a job for Metronome's API, which has no timeout. Without a retry deadline, the timeout is reported as
 * `activeDeadlineSeconds`, as in earlier releases.
 */
export function writeMetronomeJob(spec: JobSpec): Record<string, unknown> {
  const { retryDeadlineSeconds, timeoutSeconds } = spec.run;
  const run = {
    ...spec.run,
    ...Object.fromEntries(fieldsWith(RUN_FIELDS, 'hidden').map(({ name }) => [name, undefined])),
    timeoutSeconds: undefined,
    retryDeadlineSeconds: retryDeadlineSeconds ?? timeoutSeconds,
  };
  return {
    id: spec.id,
    description: spec.description,
    labels: withImageLabels(spec.labels, run),
    run: writeRun(run),
    dependencies: (spec.dependencies ?? []).map((id) => ({ id })),
  };
}

function writeRun(run: RunSpec): object {
  const { container, timeoutSeconds } = run;
  const image = container?.docker;
  return {
    cpus: run.cpus,
    mem: run.mem,
    disk: run.disk,
    gpus: run.gpus,
    resourceLimits: run.resourceLimits,
    cmd: run.cmd,
    args: run.args,
    user: run.user,
    env: run.env,
    placement: {
      constraints: run.constraints.map(([attribute, operator, value]) => ({ attribute, operator, value })),
    },
    artifacts: run.fetch,
    maxLaunchDelay: run.maxLaunchDelaySeconds,
    docker: container?.type === 'DOCKER' ? image : undefined,
    ucr:
      container?.type === 'MESOS' && image !== undefined
        ? { image: { id: image.image, kind: 'docker', forcePull: image.forcePullImage }, privileged: false }
        : undefined,
    volumes: container?.volumes ?? [],
    restart: { policy: run.retries > 0 ? 'ON_FAILURE' : 'NEVER', activeDeadlineSeconds: run.retryDeadlineSeconds },
    timeout: timeoutSeconds,
    taskKillGracePeriodSeconds: run.taskKillGracePeriodSeconds,
    secrets: run.secrets,
    files: run.files,
    pull_secret: run.pullSecret,
    networks: run.networks,
    scope: run.scope,
    sharedVolumes: run.sharedVolumes,
  };
}

/**
 * Returns `spec` with the fields of `before` that Metronome clients cannot express, unless the request body `json`
 * changes them.
 */
export function preserveJobExtensions(spec: JobSpec, before: JobSpec, json: unknown): JobSpec {
  const { run: sent = {}, suspended } = json as {
    readonly run?: Readonly<Record<string, unknown>>;
    readonly suspended?: unknown;
  };
  const isSamePolicy = spec.run.retries > 0 === before.run.retries > 0;
  return {
    ...spec,
    ...(suspended === undefined && before.suspended && spec.dependencies && { suspended: true }),
    run: {
      ...spec.run,
      ...(echoesTimeout(spec.run, before.run)
        ? { timeoutSeconds: before.run.timeoutSeconds, retryDeadlineSeconds: undefined }
        : {}),
      retries: sent.retries === undefined && isSamePolicy ? before.run.retries : spec.run.retries,
      role: sent.role === undefined ? before.run.role : spec.run.role,
    },
  };
}

/** Whether `activeDeadlineSeconds` only repeats the timeout that `writeMetronomeJob` reported under that name. */
function echoesTimeout(run: RunSpec, before: RunSpec): boolean {
  return (
    run.timeoutSeconds === undefined &&
    before.retryDeadlineSeconds === undefined &&
    run.retryDeadlineSeconds === before.timeoutSeconds
  );
}
