/**
 * Schema of Marathon's app JSON, including deprecated fields. Top-level fields get no defaults here, because a partial
 * update must show which are absent. Nested objects do, because they are replaced as a whole.
 * It gets no further extensions: a new key belongs to the native format. Pure.
 */

import { z } from 'zod';
import { DEFAULT_CHECK_DELAY_SECONDS } from '../../spec/app-traits.js';
import { MAX_PRIORITY, MIN_PRIORITY } from '../../spec/priority.js';
import { MAX_SHARED_MOUNTS } from '../../spec/schemas/draft-ranges.js';
import {
  caseInsensitiveEnum,
  count,
  flag,
  fraction,
  lenientSchemaFactory,
  mapSchema,
  nonEmptyText,
  nonNegativeNumber,
  port,
  portName,
  protocol,
  type SchemaFactory,
  seconds,
  strictSchemaFactory,
  stringMap,
  text,
  typoCheckingSchemaFactory,
} from '../../spec/schemas/schema.js';
import { backupSchema } from './backup-schema.js';
import { filesSchema } from './files-schema.js';

const CONSTRAINT_FIELDS = { min: 2, max: 3 };

const constraint = z
  .array(text)
  .min(CONSTRAINT_FIELDS.min, 'a constraint must be [field, operator] or [field, operator, value]')
  .max(CONSTRAINT_FIELDS.max, 'a constraint must be [field, operator] or [field, operator, value]');

/** A URL or an object. Unknown keys are refused in requests too, because a misspelled `middlewares` would leave the route unprotected. */
const route = z.preprocess(
  (given) => (typeof given === 'string' ? { url: given } : given),
  strictSchemaFactory.fields({
    url: text.optional(),
    listen: port.min(1).optional(),
    port: z.union([port.min(1), portName]).optional(),
    portIndex: port.optional(),
    strip_path: flag.optional(),
    stripPath: flag.optional(),
    middlewares: z.array(text).optional(),
  }),
);

export function appSchemas({ fields }: SchemaFactory) {
  const secretReference = fields({ secret: nonEmptyText });
  const env = mapSchema(z.union([text, secretReference]));
  const secrets = mapSchema(fields({ source: nonEmptyText }));

  const fetch = fields({
    uri: nonEmptyText,
    extract: flag.default(true),
    executable: flag.default(false),
    cache: flag.default(false),
    destPath: nonEmptyText.max(1024).optional(),
  });

  const network = fields({
    mode: caseInsensitiveEnum(['container', 'container/bridge', 'host']).default('container'),
    name: nonEmptyText.optional(),
    labels: stringMap.optional(),
  });

  const portDefinition = fields({
    port: port.default(0),
    protocol: protocol.default('tcp'),
    name: portName.optional(),
    labels: stringMap.optional(),
  });

  const portMapping = fields({
    containerPort: port.default(0),
    hostPort: port.optional(),
    servicePort: port.default(0),
    protocol: protocol.default('tcp'),
    name: portName.optional(),
    labels: stringMap.optional(),
    networkNames: z.array(nonEmptyText).optional(),
  });

  const persistent = {
    size: count,
    type: caseInsensitiveEnum(['root', 'path', 'mount']).optional(),
    maxSize: count.optional(),
    profileName: nonEmptyText.optional(),
    constraints: z.array(constraint).default([]),
  };

  const volume = fields({
    containerPath: nonEmptyText,
    mode: caseInsensitiveEnum(['RO', 'RW']).optional(),
    hostPath: nonEmptyText.optional(),
    persistent: fields(persistent).optional(),
    external: fields({
      name: nonEmptyText,
      provider: nonEmptyText,
      size: count.optional(),
      shared: flag.optional(),
      // CSI options may be objects.
      options: z.record(z.string(), z.unknown()).default({}),
    }).optional(),
    secret: nonEmptyText.optional(),
  });

  const linuxInfo = fields({
    seccomp: fields({ profileName: nonEmptyText.optional(), unconfined: flag.optional() }).optional(),
    ipcInfo: fields({
      mode: caseInsensitiveEnum(['PRIVATE', 'SHARE_PARENT']).optional(),
      shmSize: count.optional(),
    }).optional(),
  });

  const container = fields({
    type: caseInsensitiveEnum(['DOCKER', 'MESOS']).default('DOCKER'),
    docker: fields({
      image: nonEmptyText,
      forcePullImage: flag.default(false),
      privileged: flag.default(false),
      parameters: z.array(fields({ key: nonEmptyText, value: text })).default([]),
      pullConfig: secretReference.optional(),
      network: caseInsensitiveEnum(['BRIDGE', 'HOST', 'NONE', 'USER']).optional(),
      portMappings: z.array(portMapping).optional(),
      credential: z.unknown().optional(),
    }).optional(),
    volumes: z.array(volume).default([]),
    portMappings: z.array(portMapping).optional(),
    linuxInfo: linuxInfo.optional(),
  });

  const healthCheck = fields({
    protocol: caseInsensitiveEnum([
      'HTTP',
      'HTTPS',
      'TCP',
      'COMMAND',
      'MESOS_HTTP',
      'MESOS_HTTPS',
      'MESOS_TCP',
    ]).default('HTTP'),
    path: text.optional(),
    port: port.optional(),
    portIndex: port.optional(),
    command: fields({ value: nonEmptyText }).optional(),
    gracePeriodSeconds: seconds.default(300),
    intervalSeconds: seconds.default(60),
    timeoutSeconds: seconds.default(20),
    maxConsecutiveFailures: count.default(3),
    delaySeconds: seconds.default(DEFAULT_CHECK_DELAY_SECONDS),
    ipProtocol: caseInsensitiveEnum(['IPv4', 'IPv6']).default('IPv4'),
    ignoreHttp1xx: flag.default(false),
  });

  const checkPort = { port: port.optional(), portIndex: port.optional() };
  const check = fields({
    http: fields({
      ...checkPort,
      path: text.optional(),
      scheme: caseInsensitiveEnum(['HTTP', 'HTTPS']).optional(),
    }).optional(),
    tcp: fields(checkPort).optional(),
    exec: fields({ command: z.record(z.string(), z.unknown()) }).optional(),
    intervalSeconds: seconds.default(60),
    timeoutSeconds: seconds.default(20),
    delaySeconds: seconds.default(DEFAULT_CHECK_DELAY_SECONDS),
  });

  const readinessCheck = fields({
    name: nonEmptyText.default('readinessCheck'),
    protocol: caseInsensitiveEnum(['HTTP', 'HTTPS']).default('HTTP'),
    path: nonEmptyText.default('/'),
    portName: portName.default('http-api'),
    intervalSeconds: seconds.default(30),
    timeoutSeconds: seconds.min(1).default(10),
    httpStatusCodesForReady: z.array(z.int().min(100).max(999)).default([200]),
    preserveLastResponse: flag.default(false),
  });

  const limit = z.union([z.number(), caseInsensitiveEnum(['unlimited'])]);

  const rollout = fields({
    canary: count.default(0),
    autoPromote: flag.default(false),
    minHealthySeconds: nonNegativeNumber.optional(),
    deadlineSeconds: nonNegativeNumber.optional(),
    onFailure: caseInsensitiveEnum(['none', 'pause', 'rollback']).default('none'),
    drainSeconds: nonNegativeNumber.default(5),
    onSecretChange: caseInsensitiveEnum(['restart', 'none'])
      .transform((policy) => (policy === 'none' ? policy : undefined))
      .optional(),
  });

  const app = {
    id: nonEmptyText.optional(),
    cmd: text.optional(),
    args: z.array(text).optional(),
    instances: z
      .union([count, z.literal('all')], {
        error: ({ input }) => `must be a ${typeof input === 'number' ? 'whole number' : 'number or "all"'}`,
      })
      .optional(),
    allAgents: flag.optional(),
    autoscale: fields({ min: count, max: count, cpu: fraction }).optional(),
    cpus: nonNegativeNumber.optional(),
    mem: nonNegativeNumber.optional(),
    disk: nonNegativeNumber.optional(),
    gpus: count.optional(),
    resourceLimits: fields({ cpus: limit.optional(), mem: limit.optional() }).optional(),
    executor: text.optional(),
    user: text.optional(),
    env: env.optional(),
    secrets: secrets.optional(),
    files: filesSchema.optional(),
    labels: stringMap.optional(),
    acceptedResourceRoles: z.array(text).optional(),
    role: nonEmptyText.optional(),
    constraints: z.array(constraint).optional(),
    fetch: z.array(fetch).optional(),
    networks: z.array(network).optional(),
    portDefinitions: z.array(portDefinition).optional(),
    requirePorts: flag.optional(),
    container: container.optional(),
    healthChecks: z.array(healthCheck).optional(),
    check: check.optional(),
    readinessChecks: z.array(readinessCheck).optional(),
    dependencies: z.array(text).optional(),
    backoffSeconds: seconds.optional(),
    backoffFactor: z.number().min(1).optional(),
    maxLaunchDelaySeconds: seconds.optional(),
    taskKillGracePeriodSeconds: seconds.optional(),
    upgradeStrategy: fields({
      minimumHealthCapacity: fraction.default(1),
      maximumOverCapacity: fraction.default(1),
    }).optional(),
    killSelection: caseInsensitiveEnum(['YOUNGEST_FIRST', 'OLDEST_FIRST']).optional(),
    unreachableStrategy: z
      .union([
        caseInsensitiveEnum(['disabled']),
        fields({ inactiveAfterSeconds: seconds.default(0), expungeAfterSeconds: seconds.default(0) }),
      ])
      .optional(),
    tty: flag.optional(),
    rollout: rollout.optional(),
    routes: z.array(route).optional(),
    priority: z.int().min(MIN_PRIORITY).max(MAX_PRIORITY).optional(),
    restart: z.enum(['always', 'on-failure', 'never']).optional(),
    sharedVolumes: z
      .array(fields({ volume: text.includes(':'), containerPath: nonEmptyText, mode: z.enum(['RO', 'RW']) }))
      .max(MAX_SHARED_MOUNTS)
      .optional(),
    scope: nonEmptyText.optional(),
    backup: backupSchema.optional(),
    aliases: z.array(text).optional(),
    imageSemantics: caseInsensitiveEnum(['docker', 'mesos', 'auto']).optional(),
    hostUser: nonEmptyText.optional(),
    // Deprecated fields, which `deprecated-fields.ts` converts.
    ports: z.array(port).optional(),
    uris: z.array(text).optional(),
    ipAddress: fields({
      networkName: nonEmptyText.optional(),
      labels: stringMap.optional(),
      groups: z.array(text).optional(),
      discovery: fields({
        ports: z
          .array(
            fields({
              number: port.default(0),
              name: portName,
              protocol: protocol.default('tcp'),
              labels: stringMap.optional(),
            }),
          )
          .default([]),
      }).optional(),
    }).optional(),
    // Read-only or ineffective fields, accepted so that a response can be sent back.
    residency: z.unknown().optional(),
    executorResources: z.unknown().optional(),
    version: text.optional(),
    versionInfo: z.unknown().optional(),
  };
  return { app, container, constraint, env, fetch, linuxInfo, network, persistent, secrets, volume };
}

/** The lenient app schema for API requests. */
export const appRequestSchema = lenientSchemaFactory.fields(appSchemas(lenientSchemaFactory).app);
/** The typo-checking field schemas for definition files. `file-schemas.ts` adds the short forms. */
export const appFileSchemas = appSchemas(typoCheckingSchemaFactory);

export type AppJson = z.output<typeof appRequestSchema>;
