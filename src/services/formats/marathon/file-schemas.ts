/**
 * Schemas of apps, pods and groups in definition files: Marathon's fields, plus the short forms that `short-forms.ts`
 * expands. Pure.
 */
import { z } from 'zod';
import { isRejection, type Rejection } from '../../../base/rejection.js';
import { parseDuration } from '../../../base/text/duration.js';
import { parseMegabytes } from '../../../base/text/size.js';
import {
  count,
  flag,
  mapSchema,
  nonEmptyText,
  nonNegativeNumber,
  port,
  portName,
  strictSchemaFactory,
  stringMap,
  text,
  typoCheckingSchemaFactory,
} from '../../spec/schemas/schema.js';
import { appFileSchemas } from './app-schema.js';
import { podContainerList, podSchemas } from './pod-schema.js';

function readAs(read: (text: string) => number | Rejection) {
  return z.union([nonNegativeNumber, text]).transform((value, context) => {
    const made = typeof value === 'number' ? value : read(value);
    if (!isRejection(made)) return made;
    context.addIssue({ code: 'custom', message: made.message });
    return z.NEVER;
  });
}

/** Parses a size such as `512`, `512M` or `2G` into MB. */
export const megabytesSchema = readAs(parseMegabytes);

/** Parses a duration such as `90`, `90s` or `10m` into seconds. */
export const durationSecondsSchema = readAs((value) => {
  const ms = parseDuration(value, { bareMs: 1000 });
  return isRejection(ms) ? ms : ms / 1000;
});

const rlimit = z.int().min(-1);
const ulimit = z.union([rlimit, strictSchemaFactory.fields({ soft: rlimit, hard: rlimit })], {
  error: 'must be a whole number, or an object with the numbers "soft" and "hard". -1 means unlimited',
});

/** The keys of `ImageOptions`, and the grace period in whole seconds. Apps and jobs share them. */
export const imageRunOptionSchemas = {
  entrypoint: text.optional(),
  workdir: text.optional(),
  stop_signal: text.optional(),
  shm_size: megabytesSchema.optional(),
  hostname: text.optional(),
  ulimits: z.record(z.string(), ulimit).optional(),
  cap_add: z.array(text).optional(),
  cap_drop: z.array(text).optional(),
  init: flag.optional(),
  grace: durationSecondsSchema.transform(Math.ceil).optional(),
};

const id = count.max(999_999_999).optional();

export const tmpfsOptionSchemas = {
  mode: text.regex(/^0?[0-7]{1,4}$/, 'must be octal permission bits such as "1777"').optional(),
  uid: id,
  gid: id,
  exec: flag.optional(),
};

/** Schemas of the `ImageOptions` keys that native documents and job requests have, but files without `kind` lack. */
export const nativeImageOptionSchemas = {
  hosts: mapSchema(z.union([text, z.array(text).min(1)])).optional(),
  dns: strictSchemaFactory
    .fields({ servers: z.array(text).optional(), search: z.array(text).optional(), options: z.array(text).optional() })
    .optional(),
  sysctls: stringMap.optional(),
  read_only: flag.optional(),
  tmpfs: mapSchema(
    z.object({ ...tmpfsOptionSchemas, sizeBytes: count.optional(), readOnly: flag.optional() }),
  ).optional(),
};

const names = z
  .union([nonEmptyText, z.array(nonEmptyText)])
  .transform((value) => (typeof value === 'string' ? [value] : value));

const health = strictSchemaFactory.fields({
  http: text.optional(),
  https: text.optional(),
  tcp: flag.optional(),
  cmd: nonEmptyText.optional(),
  port: z.union([port, portName]).optional(),
  interval: durationSecondsSchema.optional(),
  timeout: durationSecondsSchema.optional(),
  grace: durationSecondsSchema.optional(),
  failures: count.optional(),
});

/** Rollout settings. The camelCase names are those of the API, which `app show` prints. */
const rollout = strictSchemaFactory.fields({
  canary: count.optional(),
  auto_promote: flag.optional(),
  autoPromote: flag.optional(),
  min_healthy: durationSecondsSchema.optional(),
  minHealthySeconds: nonNegativeNumber.optional(),
  deadline: durationSecondsSchema.optional(),
  deadlineSeconds: nonNegativeNumber.optional(),
  on_failure: z.enum(['none', 'pause', 'rollback']).optional(),
  onFailure: z.enum(['none', 'pause', 'rollback']).optional(),
  drain: durationSecondsSchema.optional(),
  drainSeconds: nonNegativeNumber.optional(),
  on_secret_change: z.enum(['restart', 'none']).optional(),
  onSecretChange: z.enum(['restart', 'none']).optional(),
});

/** The placement keys of an app, which pods and jobs also accept. */
export const placementSchemas = {
  constraints: appFileSchemas.app.constraints,
  spread: names.optional(),
  unique: names.optional(),
  where: z.record(z.string(), text).optional(),
};

/** Short forms that apps and pods share. */
const ofAppsAndPods = {
  ...placementSchemas,
  rollout: rollout.optional(),
  pull_secret: nonEmptyText.optional(),
};

function appKeys<Ports extends z.ZodType>(ports: Ports) {
  return typoCheckingSchemaFactory.fields({
    ...appFileSchemas.app,
    id: nonEmptyText,
    mem: megabytesSchema.optional(),
    disk: megabytesSchema.optional(),
    image: nonEmptyText.optional(),
    ...imageRunOptionSchemas,
    volumes: z.record(nonEmptyText, megabytesSchema).optional(),
    ports: ports.optional(),
    health: health.optional(),
    ...ofAppsAndPods,
  });
}

/** App schema with Marathon's deprecated port list, `ports: [0, 8080]`. */
export const appWithPortListSchema = appKeys(z.array(port));
export const appWithNamedPortsSchema = appKeys(z.record(portName, port));

const pod = podSchemas(typoCheckingSchemaFactory, megabytesSchema);
const { grace } = imageRunOptionSchemas;

export const podFileSchema = typoCheckingSchemaFactory.fields({
  ...pod,
  containers: podContainerList(typoCheckingSchemaFactory.fields({ ...pod.containers.element.out.shape, grace })),
  ...ofAppsAndPods,
  grace,
});

/** Schema of a group in a file. The members of its lists are parsed separately. */
export const groupFileSchema = typoCheckingSchemaFactory.fields({
  id: nonEmptyText,
  apps: z.array(z.unknown()).optional(),
  pods: z.array(z.unknown()).optional(),
  groups: z.array(z.unknown()).optional(),
  dependencies: z.array(text).optional(),
  enforceRole: flag.optional(),
  version: text.optional(),
});

export type AppInFile = z.output<typeof appWithPortListSchema> | z.output<typeof appWithNamedPortsSchema>;
export type PodInFile = z.output<typeof podFileSchema>;
export type HealthInFile = z.output<typeof health>;
export type RolloutInFile = z.output<typeof rollout>;
