/** Schema of jobs: Metronome's fields and their short forms. Pure. */
import { z } from 'zod';
import { MAX_PARENTS } from '../../spec/job-spec.js';
import { jobCpus, jobId } from '../../spec/schemas/draft-ranges.js';
import {
  count,
  flag,
  lenientSchemaFactory,
  nonEmptyText,
  nonNegativeNumber,
  type SchemaFactory,
  seconds,
  stringMap,
  text,
  typoCheckingSchemaFactory,
} from '../../spec/schemas/schema.js';
import { appSchemas } from '../marathon/app-schema.js';
import {
  durationSecondsSchema,
  imageRunOptionSchemas,
  megabytesSchema,
  nativeImageOptionSchemas,
  placementSchemas,
} from '../marathon/file-schemas.js';
import { batchSchemas } from './batch-settings.js';

export function jobSchema<RunKeys extends z.ZodRawShape>(factory: SchemaFactory, runKeys: RunKeys) {
  const { fields } = factory;
  const shared = appSchemas(factory);
  const schedule = fields({
    id: nonEmptyText.optional(),
    cron: nonEmptyText,
    dialect: z.enum(['vixie', 'metronome']).optional(),
    timezone: nonEmptyText.optional(),
    timeZone: nonEmptyText.optional(),
    start: z.iso.datetime({ offset: true, error: 'must be a time such as 2030-01-02T03:04:00Z' }).optional(),
    startingDeadlineSeconds: seconds.optional(),
    concurrencyPolicy: z.enum(['ALLOW', 'FORBID', 'REPLACE']).optional(),
    enabled: flag.optional(),
    overlap: z.enum(['allow', 'forbid', 'replace']).optional(),
    catch_up: durationSecondsSchema.optional(),
    nextRunAt: z.unknown().optional(),
  });
  const run = fields({
    cmd: nonEmptyText.optional(),
    args: z.array(text).optional(),
    cpus: jobCpus.default(1),
    mem: megabytesSchema.default(128),
    disk: megabytesSchema.default(0),
    gpus: count.default(0),
    resourceLimits: shared.app.resourceLimits,
    env: shared.env.default({}),
    secrets: shared.secrets.default({}),
    files: shared.app.files,
    pull_secret: nonEmptyText.optional(),
    artifacts: z.array(shared.fetch).default([]),
    image: nonEmptyText.optional(),
    imageSemantics: shared.app.imageSemantics,
    hostUser: shared.app.hostUser,
    ...imageRunOptionSchemas,
    groups: z.array(nonEmptyText).optional(),
    ...runKeys,
    docker: fields({
      image: nonEmptyText,
      forcePullImage: flag.default(false),
      privileged: flag.default(false),
      parameters: z.array(fields({ key: nonEmptyText, value: text })).default([]),
    }).optional(),
    ucr: fields({
      image: fields({ id: nonEmptyText, kind: z.enum(['docker', 'appc']).optional(), forcePull: flag.default(false) }),
      privileged: flag.optional(),
    }).optional(),
    volumes: z.array(shared.volume).default([]),
    networks: z.array(shared.network).default([]),
    scope: shared.app.scope,
    sharedVolumes: shared.app.sharedVolumes,
    placement: fields({
      constraints: z
        .array(fields({ attribute: nonEmptyText, operator: nonEmptyText, value: text.optional() }))
        .default([]),
    }).optional(),
    restart: fields({
      policy: z.enum(['NEVER', 'ON_FAILURE']).default('NEVER'),
      activeDeadlineSeconds: seconds.optional(),
    }).optional(),
    retries: count.optional(),
    timeout: durationSecondsSchema.optional(),
    ...batchSchemas,
    maxLaunchDelay: seconds.optional(),
    taskKillGracePeriodSeconds: nonNegativeNumber.transform(Math.trunc).optional(),
    user: text.optional(),
    role: nonEmptyText.optional(),
  });
  return fields({
    id: jobId,
    description: text.optional(),
    labels: stringMap.default({}),
    after: z.array(jobId).max(MAX_PARENTS).optional(),
    dependencies: z
      .array(fields({ id: jobId }))
      .max(MAX_PARENTS)
      .optional(),
    suspended: flag.optional(),
    run,
    schedule: schedule.optional(),
    schedules: z.array(schedule).optional(),
    // Responses have these keys, and clients send them back.
    activeRuns: z.unknown().optional(),
    history: z.unknown().optional(),
    historySummary: z.unknown().optional(),
  });
}

export const jobRequestSchema = jobSchema(lenientSchemaFactory, {
  ...nativeImageOptionSchemas,
  output: nonEmptyText.optional(),
  error: nonEmptyText.optional(),
});

const fileKeys = jobSchema(typoCheckingSchemaFactory, {}).out.shape;
export const jobFileSchema = typoCheckingSchemaFactory.fields({
  ...fileKeys,
  run: typoCheckingSchemaFactory.fields({ ...fileKeys.run.out.shape, ...placementSchemas }),
});

export type JobJson = z.output<typeof jobRequestSchema>;
