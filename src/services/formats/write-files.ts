/**
 * Serializes a complete definition in the older format (without `kind`). The result is valid both as a definition file
 * and as a request body for the Marathon or `/mesoctl/v1` routes. Pure.
 */
import { withoutUndefined } from '../../base/json-object.js';
import type { AppSpec, RolloutSpec } from '../spec/app-spec.js';
import { writtenOnFailureOf } from '../spec/app-traits.js';
import { APP_FIELDS, explicitExtensions, RUN_FIELDS } from '../spec/fields.js';
import { imageOptionsOfParameters } from '../spec/images/image-options.js';
import type { ImageWorkload } from '../spec/images/image-semantics.js';
import type { JobSpec } from '../spec/job-spec.js';
import { buildInstanceCountRequest, instanceCountOf } from '../spec/rules/instance-count.js';
import { serializeApp } from './marathon/write-app.js';
import { writePod } from './marathon/write-pod.js';
import { writeJob } from './metronome/write-job.js';

export function toAppRequest(spec: AppSpec, before?: AppSpec): Record<string, unknown> {
  const app =
    spec.pod === undefined
      ? { ...serializeApp(spec), labels: spec.labels, check: spec.check, ...imageSettingsOf(spec) }
      : { ...writePod(spec), containers: spec.pod.containers, dependencies: spec.dependencies, scaling: undefined };
  // A copy of an app leaves the autoscaling and the backups of its target in place.
  const { autoscale: _autoscale, backup: _backup, ...extensions } = explicitExtensions(APP_FIELDS, spec);
  return {
    ...app,
    ...buildInstanceCountRequest(instanceCountOf(spec), before ?? spec),
    ...(spec.autoscale && { autoscale: spec.autoscale }),
    ...extensions,
    ...(spec.rollout && { rollout: toRolloutRequest(spec.rollout) }),
    ...(spec.backup && { backup: spec.backup }),
  };
}

function toRolloutRequest(rollout: RolloutSpec): object {
  return withoutUndefined({ ...rollout, keepsFailedVersion: undefined, onFailure: writtenOnFailureOf(rollout) });
}

export function toJobRequest(spec: JobSpec): Record<string, unknown> {
  const { container, retries, role, workdir } = spec.run;
  const job = writeJob(spec);
  const written = job.run as Readonly<Record<string, unknown>>;
  const image = container?.type === 'MESOS' ? container.docker : undefined;
  const run = {
    ...written,
    ...explicitExtensions(RUN_FIELDS, written),
    ...{ retries, role, workdir, ...imageSettingsOf(spec.run), ...jobImageOptionsOf(spec) },
    // Send `image` instead of `ucr` unless a pull is forced. With `ucr`, the scheduler would keep stored image options
    // that the request omits.
    ...(image?.forcePullImage === false && { image: image.image, ucr: undefined }),
  };
  return { ...job, run, schedules: spec.schedules, suspended: spec.suspended === true };
}

/**
 * Returns the image options of a job as keys of `run`. A Docker Engine job has none, because it keeps them as Docker
 * parameters.
 */
export function jobImageOptionsOf({ run: { container } }: JobSpec) {
  return imageOptionsOfParameters(container?.type === 'MESOS' ? (container.docker?.parameters ?? []) : []);
}

function imageSettingsOf({ container, hostUser, imageSemantics }: ImageWorkload): object {
  return container?.docker === undefined ? {} : { imageSemantics: imageSemantics ?? 'mesos', hostUser };
}
