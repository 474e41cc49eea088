/** Schemas of the `/mesoctl/v2` routes that change things, and of errors. Clients import only the types. */
import { z } from 'zod';
import { EXIT_STATUS_OF_ERROR, type MesoErrorCode } from '../../base/error.js';
import { isRejection } from '../../base/rejection.js';
import { batchSchemas, requeueSchema } from '../formats/metronome/batch-settings.js';
import { DURATION, LEASE } from '../formats/native/units.js';
import { MAX_INDEXES } from '../spec/array-indexes.js';
import { MAX_PARENTS } from '../spec/job-spec.js';
import { stringMap } from '../spec/schemas/schema.js';

const MAX_AVOIDED_HOSTS = 100;
const MAX_HOSTNAME_LENGTH = 253;

const name = z.string().min(1);
const path = z.array(z.union([z.string(), z.int()])).describe('The keys and indexes from the root of the request.');
const document = z.record(z.string(), z.unknown()).meta({
  id: 'AnyDocument',
  description:
    'A project, app, pod or job in the native format. Without `kind`, an app, pod, group or job in the older format.',
  // Any object passes here. The format's reader validates it, including the rules that a schema cannot express.
  anyOf: [{ $ref: '#/components/schemas/Document' }, { type: 'object' }],
});
const force = z.boolean().optional().describe('Replaces a deployment or release that is in progress.');
const ifVersion = name
  .optional()
  .describe("Refuses the change unless the object has this version. A project's is the number of its latest release.");
const ifVersionOrAbsent = name
  .nullable()
  .optional()
  .describe('Refuses the change unless each object has this version. With null, none may exist yet.');
const lease = (effect: string) =>
  z
    .string()
    .refine((text) => !isRejection(LEASE.parse(text)), 'must be a duration from 5s to 24h')
    .optional()
    .describe(`${effect} after this long without the action \`renew\`. From \`5s\` to \`24h\`.`);

function isTimeLimit(text: string): boolean {
  const seconds = DURATION.parse(text);
  return !isRejection(seconds) && seconds >= 1 && seconds <= 3650 * 86_400;
}

export const errorSchema = z.object({
  error: z.object({
    code: z.enum(Object.keys(EXIT_STATUS_OF_ERROR) as MesoErrorCode[]),
    message: z.string(),
    details: z.looseObject({
      fields: z
        .array(z.object({ path, message: z.string() }).meta({ id: 'FieldError', description: 'An invalid value.' }))
        .optional()
        .describe('Every invalid value.'),
      reason: z
        .enum(['locked', 'exists', 'version-mismatch'])
        .optional()
        .describe('Set if a deployment in progress or `if_version` caused the conflict.'),
      lease_expired: z
        .boolean()
        .optional()
        .describe('True if a job is not found because its lease expired in the last seven days. Absent before 0.5.0.'),
    }),
    try: z.array(z.string()).describe('Possible remedies.'),
  }),
});

export const applyRequestSchema = z.strictObject({
  documents: z.array(document).min(1).describe('A project must be the only document of its request.'),
  force,
  if_version: ifVersionOrAbsent,
  prune: z.boolean().optional().describe("Removes a project's services that its document lacks. Their data stays."),
  keep: z.array(name).optional().describe('The services that `prune` leaves, such as those of an inactive profile.'),
  pull: z.boolean().optional().describe('Resolves the tags of images again, although they are pinned.'),
  skip_images: z
    .boolean()
    .optional()
    .describe('Neither checks nor pins the images of apps and jobs. Projects ignore it.'),
  no_start: z.boolean().optional().describe("Creates a project's volumes and definitions, and starts nothing."),
  accept_data_risk: z
    .boolean()
    .optional()
    .describe('Lets a service leave the protected volume that it last wrote, and reports no abandoned volume.'),
  allow_missing_secrets: z
    .boolean()
    .optional()
    .describe('Accepts documents whose secrets are not usable yet. Their tasks wait for them.'),
  lease: lease('Accepts only new jobs, and deletes each'),
});

export const planRequestSchema = applyRequestSchema.extend({
  pending_secrets: z
    .array(
      z.strictObject({
        name,
        roles: z.array(name),
        version: z.int().min(1).optional().describe('The version that it will get. The default is the next one.'),
      }),
    )
    .optional()
    .describe('Secrets that the client will set before it applies the documents.'),
  pending_images: z
    .array(
      z.strictObject({
        name: z.string().describe('The reference, as the documents have it.'),
        ports: z
          .array(z.strictObject({ port: z.int().min(1).max(65_535), protocol: z.string().regex(/^(tcp|udp|sctp)$/) }))
          .describe('The ports that it exposes.'),
      }),
    )
    .optional()
    .describe('Images that the client will push before it applies the documents.'),
});

const changedObjectSchema = z.object({
  kind: z.enum(['project', 'app', 'job', 'run', 'volume']).describe('Pods count as apps.'),
  name: z.string(),
  version: z.string().optional().describe('The version of an app or job to wait for.'),
  deployment: z.string().optional().describe('The id of the deployment that changes the app, if there is one.'),
});

const appliedChangeSchema = changedObjectSchema
  .extend({
    kind: z.enum(['app', 'job']).describe('Pods count as apps.'),
    version: z.string().describe('The version to wait for. An unchanged object keeps its version.'),
    change: z
      .enum(['create', 'update', 'scale', 'restart', 'retry', 'none'])
      .describe(
        '`update` keeps the tasks, and `restart` replaces them. `retry` repeats the failed or cancelled deployment of an unchanged definition.',
      ),
    keys: z.array(z.string()).describe('The top-level native keys whose values change.'),
    restarts: z.boolean().describe('Whether existing instances are replaced.'),
    summary: z.string().describe('The change in words, without the name.'),
    warnings: z.array(z.string()),
  })
  .meta({ id: 'AppliedChange', description: 'What `apply` did with one document.' });

const plannedChangeSchema = appliedChangeSchema
  .extend({
    version: z.string().optional().describe('The current version. Absent for a new object.'),
    files: z
      .array(
        z.object({
          path: z.string(),
          change: z.enum(['create', 'update', 'delete']),
          diff: z.array(z.string()).describe('The lines of a unified diff.'),
        }),
      )
      .describe('The files that differ.'),
    definition: document.describe('The resulting definition in the native format.'),
  })
  .meta({ id: 'PlannedChange', description: 'What `apply` would do with one document.' });

const release = z.int().min(0);
const serviceNames = z.array(z.string());

export const secretChanges = z
  .array(
    z
      .object({ name: z.string(), from: z.int(), to: z.int() })
      .meta({ id: 'SecretChange', description: 'The versions of a secret before and after a release.' }),
  )
  .optional()
  .describe('The secrets of which a service gets another version. Absent if there are none.');

const projectChangeSchema = z
  .object({
    name: z.string(),
    release: release.describe('The number of the release to wait for.'),
    new: z.boolean().describe('False if the request changes nothing, or joins the active release.'),
    services: z
      .array(
        plannedChangeSchema
          .omit({ definition: true, deployment: true, version: true })
          .extend({
            name: z.string().describe('The name within the project, such as `web`.'),
            deferred: z
              .array(z.string())
              .describe('The keys that apply at its next change, or when the project restarts.'),
          })
          .meta({ id: 'ServiceChange', description: 'What a release does with one service.' }),
      )
      .describe('The services of the document. Only a plan lists their `files`.'),
    migrations: serviceNames.describe('The jobs that the release runs.'),
    volumes: z
      .array(
        z
          .object({
            name: z.string(),
            change: z.enum(['create', 'grow', 'none']),
            size_mb: z.number().describe('The size after the release.'),
          })
          .meta({ id: 'VolumeChange', description: 'What a release does with one volume.' }),
      )
      .describe('The volumes of the document.'),
    secrets: secretChanges,
    backup: z.string().optional().describe('The change of `backup` in words. Absent if there is none.'),
    removed: serviceNames.describe('The services that `prune` or a rollback removes.'),
    left_over: serviceNames.describe('The services that stay, although neither the document nor `keep` has them.'),
  })
  .meta({
    id: 'ProjectChange',
    description: 'The release of a project document, for which `changes` is empty, or of the dry run of a rollback.',
  });

export const warnings = z
  .array(z.object({ path: path.optional(), message: z.string() }).meta({ id: 'Warning' }))
  .describe('Warnings about a part of a document, which have a path, and about the request as a whole.');

const project = projectChangeSchema.optional();

export const planResponseSchema = z.object({ changes: z.array(plannedChangeSchema), project, warnings });
export const applyResponseSchema = z.object({ changes: z.array(appliedChangeSchema), project, warnings });

const attachment = {
  attached: z.boolean().optional().describe('The client reads the output, so the task waits for it before it ends.'),
  attached_ranks: z.int().min(0).optional().describe('The number of gang members whose output the client reads.'),
};
const acceptsLosses = z
  .boolean()
  .optional()
  .describe('Accepts the data of volumes that have returned to an older disk, or were emptied.');
const appAction = { kind: z.literal('app'), name, if_version: ifVersion };
const projectAction = { kind: z.literal('project'), name, if_version: ifVersion };

export const actionRequestSchema = z.discriminatedUnion('kind', [
  z.discriminatedUnion('action', [
    z.strictObject({
      ...appAction,
      action: z.literal('scale'),
      instances: z.union([z.int().min(0), z.literal('all')]),
      force,
    }),
    z.strictObject({
      ...appAction,
      action: z.literal('rollback'),
      version: name.optional().describe('The default is the last healthy version before the current one.'),
      force,
      accept_data_risk: z
        .boolean()
        .optional()
        .describe(
          "Lets the app leave a protected volume, and omits the warning that the rollback risks a project's data.",
        ),
    }),
    z.strictObject({ ...appAction, action: z.literal('restart'), force, accept_data_risk: acceptsLosses }),
    z.strictObject({
      ...appAction,
      action: z.enum(['stop', 'start']).describe('`stop` scales to 0, and `start` undoes that.'),
      force,
    }),
    z.strictObject({ ...appAction, action: z.enum(['promote', 'pause', 'resume', 'abort']) }),
  ]),
  z.strictObject({
    kind: z.literal('job'),
    name,
    action: z
      .enum(['pause', 'resume', 'stop', 'renew'])
      .describe('`pause` suspends the triggers. `stop` stops the active runs. `renew` restarts the lease.'),
    if_version: ifVersion,
  }),
  z.discriminatedUnion('action', [
    z.strictObject({
      kind: z.literal('run'),
      name,
      action: z.literal('stop'),
      indexes: name.optional().describe('Stops only these indexes of an array, such as `3,10-20`.'),
    }),
    z.strictObject({
      kind: z.literal('run'),
      name,
      action: z.literal('renew').describe('Restarts the lease.'),
    }),
    z.strictObject({ kind: z.literal('run'), name, action: z.literal('retry'), ...attachment }),
    z.strictObject({
      kind: z.literal('run'),
      name,
      action: z.literal('set').describe('Changes either `timeout` or `max_running` of an active run.'),
      timeout: z
        .string()
        .refine(isTimeLimit, 'must be a duration from 1s to 3650d, such as 12h')
        .optional()
        .describe('The new time limit, counted from the start. Only an administrator extends a started run.'),
      max_running: z
        .int()
        .min(1)
        .max(MAX_INDEXES)
        .optional()
        .describe('The new `%N` of an array. No index is stopped.'),
    }),
    z.strictObject({
      kind: z.literal('run'),
      name,
      action: z
        .enum(['pause', 'resume', 'requeue'])
        .describe('`pause` starts no further task until `resume`. `requeue` kills the tasks, which then start again.'),
    }),
  ]),
  z.discriminatedUnion('action', [
    z.strictObject({
      ...projectAction,
      action: z.literal('rollback'),
      release: release.optional().describe("The default is the project's `rollback_to`."),
      keep_secrets: z.boolean().optional().describe('Keeps the current versions of the secrets.'),
      dry_run: z.boolean().optional().describe('Changes nothing, and returns the `plan` or the refusal.'),
      accept_data_risk: z
        .boolean()
        .optional()
        .describe('Also restores the services whose data a later version may have upgraded.'),
      force,
    }),
    z.strictObject({ ...projectAction, action: z.enum(['restart', 'stop']), force }),
    z.strictObject({ ...projectAction, action: z.literal('start'), force, accept_data_risk: acceptsLosses }),
    z.strictObject({ ...projectAction, action: z.enum(['promote', 'abort']) }),
  ]),
]);

export const deleteQuerySchema = z.strictObject({ if_version: ifVersion });

export const deleteProjectQuerySchema = deleteQuerySchema.extend({
  volumes: z.enum(['true', 'false']).optional().describe("Also deletes the data of the project's volumes."),
});

export const deleteVolumeQuerySchema = z.strictObject({
  whole_instance: z
    .enum(['true', 'false'])
    .optional()
    .describe('Also deletes the other volumes of the same instance, without which this one cannot be deleted.'),
});

export const runRequestSchema = z.strictObject({
  job: name.optional().describe('The name of a stored job. Excludes `document`.'),
  document: document
    .optional()
    .describe('A job to store and run. Without a name, it is deleted within 30 days of the run.'),
  service: name
    .optional()
    .describe('`PROJECT/SERVICE`: runs `args` in a temporary job with that definition. Excludes `job` and `document`.'),
  entrypoint: z.string().optional().describe("With `service`, replaces the image's entrypoint."),
  if_version: ifVersionOrAbsent,
  keep_job: z.boolean().optional().describe('If the job exists, `document` applies only to this run and its retries.'),
  interactive: z
    .enum(['stdin', 'terminal'])
    .optional()
    .describe('What the client attaches to. The default of `lease` is then two minutes.'),
  lease: lease('Stops the run'),
  start_at: z.iso
    .datetime({ offset: true })
    .optional()
    .describe('Starts no task before this time. `wait` counts from it.'),
  paused: z.boolean().optional().describe('Starts no task until the action `resume`.'),
  args: z.array(z.string()).optional().describe('Replaces the command for this run.'),
  env: stringMap.optional().describe('Adds variables for this run.'),
  avoid_hosts: z
    .array(name.max(MAX_HOSTNAME_LENGTH))
    .max(MAX_AVOIDED_HOSTS)
    .optional()
    .describe('Keeps this run off the agents with these host names, in addition to the constraints of its job.'),
  ...batchSchemas,
  requeue: requeueSchema.describe('How often the run returns to the queue at its time limit.'),
  after: z
    .array(
      z.strictObject({
        job: name,
        run: name.optional().describe('The default is the newest run of the job.'),
        on: z.enum(['success', 'failure', 'any']).default('success'),
        group: z
          .int()
          .min(0)
          .optional()
          .describe('Joins the conditions on `failure` with this number: all their runs must end, and one must fail.'),
      }),
    )
    .max(MAX_PARENTS)
    .optional()
    .describe('The runs that must end first.'),
  ...attachment,
});

export const changeResponseSchema = changedObjectSchema
  .extend({
    job: z.string().optional().describe('The job of a run.'),
    release: release.optional().describe('The release of a project to wait for.'),
    new: z.boolean().optional().describe('Whether the request has created that release.'),
    lease_seconds: z.int().optional().describe('The duration of a renewed lease, or 0 if there is none to renew.'),
    plan: project,
    warnings: warnings.optional(),
  })
  .meta({
    id: 'ChangeResponse',
    description: 'The object that a request changed. For a submission or a retry, it is the new run.',
  });

export type ErrorResponse = z.infer<typeof errorSchema>;
export type ApplyRequest = z.input<typeof applyRequestSchema>;
export type ApplyResponse = z.infer<typeof applyResponseSchema>;
export type PlanRequest = z.input<typeof planRequestSchema>;
export type PlanResponse = z.infer<typeof planResponseSchema>;
export type ProjectChangeResponse = z.infer<typeof projectChangeSchema>;
export type ActionRequest = z.input<typeof actionRequestSchema>;
export type RolloutControlAction = 'promote' | 'pause' | 'resume' | 'abort';
export type RunRequest = z.input<typeof runRequestSchema>;
/** Identifies the object changed by an action, a deletion or a run submission. For a retry, that is the new run. */
export type ChangeResponse = z.infer<typeof changeResponseSchema>;
