/**
 * Schemas of a native document's `marathon` and `metronome` sections, which hold the settings that have no native key.
 * Pure.
 */
import { z } from 'zod';
import { advisingSchemaFactory, strictSchemaFactory } from '../../spec/schemas/schema.js';
import { appSchemas } from '../marathon/app-schema.js';
import { podSchemas } from '../marathon/pod-schema.js';
import { jobSchema } from '../metronome/job-schema.js';

type Fields<Shape extends z.ZodRawShape> = z.ZodPreprocess<z.ZodObject<Shape>>;

export type ForeignSettings = Readonly<Record<string, unknown>>;

/**
 * Picks `keys` from a schema and makes them optional. Its other keys are rejected, because they have native
 * equivalents.
 */
function select<Shape extends z.ZodRawShape>(
  shape: Shape,
  keys: readonly (keyof Shape & string)[],
  nested: Readonly<Record<string, z.ZodType>> = {},
) {
  const { fields } = advisingSchemaFactory((key) =>
    Object.hasOwn(shape, key) ? `"${key}" has a native key: write the setting outside this section` : undefined,
  );
  const selected = keys.map((key) => [key, withoutDefault(shape[key] as z.ZodType)] as const);
  return fields(
    Object.fromEntries([...selected, ...Object.entries(nested)].map(([key, one]) => [key, one.optional()])),
  );
}

function withoutDefault(schema: z.ZodType): z.ZodType {
  return schema instanceof z.ZodDefault || schema instanceof z.ZodPrefault ? (schema.unwrap() as z.ZodType) : schema;
}

function shapeOf<Shape extends z.ZodRawShape>(schema: Fields<Shape> | z.ZodOptional<Fields<Shape>>): Shape {
  return (schema instanceof z.ZodOptional ? schema.unwrap() : schema).out.shape;
}

function appSection() {
  const { app, container } = appSchemas(strictSchemaFactory);
  const docker = select(shapeOf(shapeOf(container).docker), ['privileged', 'parameters']);
  return select(
    app,
    [
      ...(['executor', 'imageSemantics', 'secrets', 'acceptedResourceRoles', 'constraints', 'networks'] as const),
      ...(['portDefinitions', 'requirePorts', 'routes', 'healthChecks', 'check', 'readinessChecks'] as const),
      ...(['dependencies', 'backoffSeconds', 'backoffFactor', 'maxLaunchDelaySeconds'] as const),
      ...(['killSelection', 'unreachableStrategy'] as const),
    ],
    { container: select(shapeOf(container), ['type', 'volumes', 'portMappings', 'linuxInfo'], { docker }) },
  );
}

function podSection() {
  const pod = podSchemas(strictSchemaFactory);
  const own = shapeOf(pod.containers.element);
  const container = select(own, ['name', 'endpoints', 'healthCheck', 'check', 'volumeMounts', 'labels', 'linuxInfo'], {
    image: select(shapeOf(own.image), ['labels']),
    exec: select(shapeOf(own.exec), ['command']),
  });
  return select(
    pod,
    [
      ...(['user', 'environment', 'files', 'secrets', 'volumes', 'networks', 'routes', 'dependencies'] as const),
      ...(['executorResources', 'legacySharedCgroups'] as const),
    ],
    {
      scheduling: select(shapeOf(pod.scheduling), ['backoff', 'placement', 'killSelection', 'unreachableStrategy']),
      containers: z.array(container),
    },
  );
}

function jobSection() {
  const job = shapeOf(jobSchema(strictSchemaFactory, {}));
  const run = shapeOf(job.run);
  return select(job, ['description', 'suspended', 'schedules'], {
    run: select(run, ['imageSemantics', 'secrets', 'volumes', 'networks', 'placement', 'maxLaunchDelay'], {
      docker: select(shapeOf(run.docker), ['privileged', 'parameters']),
      restart: select(shapeOf(run.restart), ['activeDeadlineSeconds']),
    }),
  });
}

export const foreignSchemas: Readonly<Record<'app' | 'pod' | 'job', z.ZodType<ForeignSettings>>> = {
  app: appSection(),
  pod: podSection(),
  job: jobSection(),
};
