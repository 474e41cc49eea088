/** Schema of jobs: Metronome's fields and their short forms. Pure. */
import { z } from 'zod';
import { JOB_ID_RULE, MAX_LENGTH, SEGMENT } from './app-id.js';
import { appShape } from './app-shape.js';
import { megabytes, runOptions, span } from './file-shapes.js';
import { amount, count, flag, type Kit, lenient, seconds, someText, text, texts, typoChecked } from './shape.js';

const NO_DEPENDENCIES =
  'job dependencies are not supported. Remove the key, and give the job a schedule or start it from the job that it depends on';

function jobShape(kit: Kit) {
  const { fields } = kit;
  const shared = appShape(kit);
  const schedule = fields({
    id: someText.optional(),
    cron: someText,
    dialect: z.enum(['vixie', 'metronome']).optional(),
    timezone: someText.optional(),
    timeZone: someText.optional(),
    startingDeadlineSeconds: seconds.optional(),
    concurrencyPolicy: z.enum(['ALLOW', 'FORBID', 'REPLACE']).optional(),
    enabled: flag.optional(),
    overlap: z.enum(['allow', 'forbid', 'replace']).optional(),
    catch_up: span.optional(),
    nextRunAt: z.unknown().optional(),
  });
  const run = fields({
    cmd: someText.optional(),
    args: z.array(text).optional(),
    cpus: z.number().min(0.001).default(1),
    mem: megabytes.default(128),
    disk: megabytes.default(0),
    gpus: count.default(0),
    env: shared.env.default({}),
    secrets: shared.secrets.default({}),
    artifacts: z.array(shared.fetch).default([]),
    image: someText.optional(),
    imageSemantics: shared.app.imageSemantics,
    hostUser: shared.app.hostUser,
    ...runOptions,
    docker: fields({
      image: someText,
      forcePullImage: flag.default(false),
      privileged: flag.default(false),
      parameters: z.array(fields({ key: someText, value: text })).default([]),
    }).optional(),
    ucr: fields({
      image: fields({ id: someText, kind: z.enum(['docker', 'appc']).optional(), forcePull: flag.default(false) }),
      privileged: flag.optional(),
    }).optional(),
    volumes: z.array(shared.volume).default([]),
    networks: z.array(shared.network).default([]),
    placement: fields({
      constraints: z.array(fields({ attribute: someText, operator: someText, value: text.optional() })).default([]),
    }).optional(),
    restart: fields({
      policy: z.enum(['NEVER', 'ON_FAILURE']).default('NEVER'),
      activeDeadlineSeconds: seconds.optional(),
    }).optional(),
    retries: count.optional(),
    timeout: span.optional(),
    maxLaunchDelay: seconds.default(3600),
    taskKillGracePeriodSeconds: amount.transform(Math.trunc).optional(),
    user: text.optional(),
    role: someText.optional(),
  });
  return fields({
    id: z.string().max(MAX_LENGTH).regex(SEGMENT, JOB_ID_RULE),
    description: text.optional(),
    labels: texts.default({}),
    dependencies: z.array(z.unknown()).max(0, NO_DEPENDENCIES).optional(),
    run,
    schedule: schedule.optional(),
    schedules: z.array(schedule).optional(),
    // Responses have these keys, and clients send them back.
    activeRuns: z.unknown().optional(),
    history: z.unknown().optional(),
    historySummary: z.unknown().optional(),
  });
}

export const sentJob = jobShape(lenient);
export const jobInFile = jobShape(typoChecked);

export type JobJson = z.output<typeof sentJob>;
