/** Writes the stored definition of an app or job as YAML that `app deploy` accepts. Pure. */

import { stringify } from '../../../base/text/yaml.js';
import { readApp, writeJob } from '../../../services/api/definition-formats.js';
import {
  imageOptionsOfParameters,
  instanceCountOf,
  serializeApp,
  writePod,
} from '../../../services/api/definition-rules.js';
import {
  type AppSpec,
  type ImageWorkload,
  isDeepEqual,
  isSpecErrors,
  type JobSpec,
  UNLIMITED_WAIT_SECONDS,
} from '../../../services/api/definitions.js';
import { effectiveImageSemantics } from './image-fields.js';

/** These keys are written first, and even if they have their default values. */
const MAIN_APP_KEYS = ['id', 'cmd', 'args', 'instances', 'cpus', 'mem', 'role'];

export function formatAppDefinition(spec: AppSpec): string {
  const { aliases, files, pod, priority, rollout, routes, scope } = spec;
  const extensions = { priority, routes, scope, aliases, rollout, files };
  if (pod !== undefined) {
    const scaling = { kind: 'fixed', instances: instanceCountOf(spec) };
    const { dependencies } = serializeApp(spec);
    return toYaml({
      ...writePod(spec),
      dependencies,
      containers: pod.containers.map(withoutEmptyValues),
      scaling,
      ...extensions,
    });
  }
  // Marathon derives `residency` from the volumes.
  const app: Record<string, unknown> = {
    ...serializeApp(spec),
    instances: instanceCountOf(spec),
    labels: spec.labels,
    residency: undefined,
  };
  const defaults = defaultsFor(spec);
  return toYaml({
    ...Object.fromEntries(MAIN_APP_KEYS.map((key) => [key, app[key]])),
    ...Object.fromEntries(Object.entries(app).filter(([key, value]) => !isDeepEqual(value, defaults[key]))),
    ...imageSettingsOf(spec),
    ...extensions,
  });
}

export function formatJobDefinition(spec: JobSpec): string {
  const { run, schedules } = spec;
  const job = writeJob(spec);
  const image = run.container?.docker;
  // Metronome's `ucr` cannot express the options of an image.
  const options = run.container?.type === 'MESOS' && image !== undefined && imageOptionsOfParameters(image.parameters);
  const wait = run.maxLaunchDelaySeconds === UNLIMITED_WAIT_SECONDS && { maxLaunchDelay: undefined, wait: 'unlimited' };
  const extensions = { ...imageSettingsOf(run), ...options, ...wait, retries: run.retries, role: run.role };
  return toYaml(
    withoutEmptyValues({ ...job, run: withoutEmptyValues({ ...(job.run as object), ...extensions }), schedules }),
  );
}

/** Returns the values that omitted keys get. Some of them depend on the app's container and networks. */
function defaultsFor(spec: AppSpec): Readonly<Record<string, unknown>> {
  const { container, networks } = serializeApp(spec);
  const minimal = readApp({ id: spec.id, cmd: 'true', container, networks }, { isPartial: false });
  return isSpecErrors(minimal)
    ? {}
    : {
        ...serializeApp(minimal),
        labels: {},
        container: undefined,
        networks: container === undefined ? [{ mode: 'host' }] : undefined,
      };
}

function imageSettingsOf(spec: ImageWorkload): object {
  return { imageSemantics: effectiveImageSemantics(spec) ?? undefined, hostUser: spec.hostUser };
}

function withoutEmptyValues(fields: object): object {
  return Object.fromEntries(
    Object.entries(fields).filter(([, value]) => !['{}', '[]'].includes(JSON.stringify(value))),
  );
}

function toYaml(definition: object): string {
  // The copy has no shared objects, which YAML would write as aliases.
  return stringify(JSON.parse(JSON.stringify(definition)), { lineWidth: 0 });
}
