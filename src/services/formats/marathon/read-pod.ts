/** Reads a pod in Marathon's format, and adds what it inherits from the stored pod. Pure. */

import type { AppSpec } from '../../spec/app-spec.js';
import { completePod, validateSameKind } from '../../spec/completion/complete-app.js';
import { withInheritedFields } from '../../spec/completion/inherit-fields.js';
import { APP_FIELDS } from '../../spec/fields.js';
import { validateScaleRequest } from '../../spec/rules/autoscale-rules.js';
import { podWarnings } from '../../spec/rules/definition-warnings.js';
import { instanceCountOf, requestsAllAgents, validateRequestedCount } from '../../spec/rules/instance-count.js';
import type { PodDraft } from '../../spec/schemas/drafts.js';
import { parseWithSchema } from '../../spec/schemas/schema.js';
import { type FieldError, isSpecErrors, SpecErrors } from '../../spec/spec-errors.js';
import { unknownKeyWarnings } from '../../spec/warnings.js';
import { type PodJson, podRequestSchema } from './pod-schema.js';
import { type ReadAppOptions, readApp } from './read-app.js';
import { writePod } from './write-pod.js';

type Json = Readonly<Record<string, unknown>>;

/** The pod fields that a partial update may change. */
const PARTIAL_UPDATE_FIELDS: ReadonlySet<string> = new Set([
  'id',
  'instances',
  'allAgents',
  'autoscale',
  'priority',
  'rollout',
  'routes',
]);

export function readPod(json: unknown, options: Omit<ReadAppOptions, 'isPartial'> = {}): AppSpec | SpecErrors {
  const { existing } = options;
  const read = parseWithSchema<PodJson>(podRequestSchema, json);
  if (Array.isArray(read)) return new SpecErrors('type', read);
  const pod = read as PodJson;
  const count = { allAgents: pod.allAgents, instances: pod.scaling?.instances ?? pod.instances };
  const draft: PodDraft = {
    ...withInheritedFields(APP_FIELDS, pod, json as object, existing?.pod && existing),
    ...(pod.instances === 'all' && { autoscale: pod.autoscale }),
    instances: requestsAllAgents(count, existing) ? 'all' : count.instances,
    // Marathon's responses have the dependencies of apps, but not those of pods.
    dependencies: pod.dependencies ?? existing?.dependencies,
  };
  const errors = [...validateRequestedCount(count, options), ...validateMarathonKeys(pod)];
  const spec = completePod(pod.id, draft, { ...options, errors });
  if (!isSpecErrors(spec)) options.onWarnings?.([...unknownKeyWarnings(json, pod), ...podWarnings(pod, spec)]);
  return spec;
}

/**
 * Parses a definition as a pod if it has `containers`, and otherwise as an app. Used for the CLI and files, which treat
 * both alike.
 */
export function readAppOrPod(json: Json, options: ReadAppOptions): AppSpec | SpecErrors {
  const { existing, id = json.id, isPartial } = options;
  if (existing?.pod !== undefined && isPartial) return changePod(json, existing, options);
  const isPod = 'containers' in json;
  return validateSameKind(isPod, existing) ?? (isPod ? readPod({ ...json, id }, options) : readApp(json, options));
}

function changePod(json: Json, existing: AppSpec, options: ReadAppOptions): AppSpec | SpecErrors {
  const errors = Object.keys(json)
    .filter((key) => !PARTIAL_UPDATE_FIELDS.has(key))
    .map(
      (key): FieldError => ({
        at: [key],
        why: `${existing.id} is a pod and cannot be updated partially: deploy its full definition`,
      }),
    );
  errors.push(...validateScaleRequest(json, existing));
  if (errors.length > 0) return new SpecErrors('rule', errors);
  const instances = json.instances ?? instanceCountOf(existing);
  return readPod(
    { ...writePod(existing), ...json, id: existing.id, scaling: undefined, instances },
    { ...options, defaults: undefined },
  );
}

function* validateMarathonKeys({ instances, linuxInfo, scaling }: PodJson): Iterable<FieldError> {
  if (instances !== undefined && scaling?.instances !== undefined)
    yield { at: ['instances'], why: 'cannot be combined with its long form "scaling"' };
  if (Object.keys(linuxInfo ?? {}).length > 0)
    yield {
      at: ['linuxInfo'],
      why: 'the containers of a pod cannot share IPC or a seccomp profile: set "linuxInfo" on each container',
    };
}
