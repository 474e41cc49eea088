/** Schema of Marathon's pod JSON. Pods have no partial updates, so defaults are applied here. Pure. */

import { z } from 'zod';
import { DEFAULT_CHECK_DELAY_SECONDS } from '../../spec/app-traits.js';
import { DEFAULT_EXECUTOR_RESOURCES } from '../../spec/pod-spec.js';
import { podMemberName as name, podPath as path } from '../../spec/schemas/draft-ranges.js';
import {
  caseInsensitiveEnum,
  count,
  flag,
  lenientSchemaFactory,
  nonEmptyText,
  nonNegativeNumber,
  port,
  type SchemaFactory,
  seconds,
  stringMap,
  text,
} from '../../spec/schemas/schema.js';
import { appSchemas } from './app-schema.js';

export const MAX_CONTAINERS = 100;

const user = text.transform((given) => given || undefined).optional();

export function podContainerList<Container extends z.ZodType>(container: Container) {
  return z.array(container).min(1).max(MAX_CONTAINERS);
}

/** Returns the pod's field schemas. `size` is the schema for sizes in MB. */
export function podSchemas(factory: SchemaFactory, size: z.ZodType<number> = nonNegativeNumber) {
  const { fields } = factory;
  const { app, env, fetch, linuxInfo, persistent } = appSchemas(factory);
  const command = fields({ shell: nonEmptyText.optional(), argv: z.array(text).min(1).optional() });

  const check = {
    http: fields({
      endpoint: name,
      path: path.optional(),
      scheme: caseInsensitiveEnum(['HTTP', 'HTTPS']).default('HTTP'),
    }).optional(),
    tcp: fields({ endpoint: name }).optional(),
    exec: fields({ command }).optional(),
    intervalSeconds: seconds.default(60),
    timeoutSeconds: seconds.default(20),
    delaySeconds: seconds.default(DEFAULT_CHECK_DELAY_SECONDS),
  };

  const endpoint = fields({
    name,
    containerPort: port.min(1).optional(),
    hostPort: port.optional(),
    protocol: z.array(nonEmptyText).min(1).default(['tcp']),
    labels: stringMap.optional(),
    networkNames: z.array(nonEmptyText).optional(),
  });

  const container = fields({
    name,
    exec: fields({ command, overrideEntrypoint: flag.optional() }).optional(),
    resources: fields({
      cpus: nonNegativeNumber.default(1),
      mem: size.default(128),
      disk: size.default(0),
      gpus: count.default(0),
    }),
    resourceLimits: app.resourceLimits,
    endpoints: z.array(endpoint).default([]),
    image: fields({
      kind: caseInsensitiveEnum(['DOCKER']).default('DOCKER'),
      id: path,
      forcePull: flag.optional(),
      pullConfig: fields({ secret: nonEmptyText }).optional(),
      labels: stringMap.optional(),
    }).optional(),
    environment: env.default({}),
    files: app.files,
    user,
    healthCheck: fields({
      ...check,
      gracePeriodSeconds: seconds.default(300),
      maxConsecutiveFailures: count.default(3),
    }).optional(),
    check: fields(check).optional(),
    volumeMounts: z.array(fields({ name, mountPath: path, readOnly: flag.optional() })).default([]),
    artifacts: z.array(fetch).default([]),
    labels: stringMap.default({}),
    lifecycle: fields({ killGracePeriodSeconds: nonNegativeNumber.optional() }).optional(),
    tty: app.tty,
    linuxInfo: linuxInfo.optional(),
  });

  const wholeSize = size.transform(Math.ceil).pipe(count);
  const volume = fields({
    name,
    host: nonEmptyText.optional(),
    persistent: fields({ ...persistent, size: wholeSize, maxSize: wholeSize.optional() }).optional(),
    secret: nonEmptyText.optional(),
  });

  const scheduling = fields({
    backoff: fields({
      backoff: nonNegativeNumber.optional(),
      backoffFactor: app.backoffFactor,
      maxLaunchDelay: nonNegativeNumber.optional(),
    }).optional(),
    upgrade: app.upgradeStrategy,
    placement: fields({
      constraints: z
        .array(fields({ fieldName: nonEmptyText, operator: nonEmptyText, value: text.optional() }))
        .optional(),
      acceptedResourceRoles: app.acceptedResourceRoles,
    }).optional(),
    killSelection: app.killSelection,
    unreachableStrategy: app.unreachableStrategy,
  });

  return {
    id: nonEmptyText,
    labels: app.labels,
    user,
    environment: app.env,
    containers: podContainerList(container),
    secrets: app.secrets,
    volumes: z.array(volume).default([]),
    networks: app.networks,
    scaling: fields({ kind: caseInsensitiveEnum(['fixed']).optional(), instances: app.instances }).optional(),
    scheduling: scheduling.optional(),
    executorResources: fields({
      cpus: z.number().min(0.01).default(DEFAULT_EXECUTOR_RESOURCES.cpus),
      mem: size.pipe(z.number().min(32)).default(DEFAULT_EXECUTOR_RESOURCES.mem),
      disk: size.pipe(z.number().min(10)).default(DEFAULT_EXECUTOR_RESOURCES.disk),
    }).prefault({}),
    role: app.role,
    linuxInfo: linuxInfo.optional(),
    legacySharedCgroups: flag.optional(),
    // Read-only, but accepted so that a response can be sent back.
    version: app.version,
    // mesoctl extensions, with the same meaning as in apps.
    instances: app.instances,
    allAgents: app.allAgents,
    autoscale: app.autoscale,
    dependencies: app.dependencies,
    rollout: app.rollout,
    files: app.files,
    priority: app.priority,
    restart: app.restart,
    routes: app.routes,
    // These keys are parsed so that `validatePod` can refuse them.
    scope: app.scope,
    aliases: app.aliases,
  };
}

/** The lenient pod schema for API requests. */
export const podRequestSchema = lenientSchemaFactory.fields(podSchemas(lenientSchemaFactory));

export type PodJson = z.output<typeof podRequestSchema>;
