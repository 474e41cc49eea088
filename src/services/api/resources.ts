/**
 * Schemas of what the `GET` routes of `/mesoctl/v2` accept and return (docs/reference/api.md). Client libraries are generated from
 * them, so a released field keeps its name and meaning. Commands import only the types, because zod is slow to load.
 */
import { z } from 'zod';
import { documentSchemas } from '../formats/native/document-schema.js';
import { END_CAUSES } from '../records/instances.js';
import { STATE_OF_VERDICT_CODE, VERDICT_STATES, type VerdictCode } from '../records/verdict.js';
import { strictSchemaFactory } from '../spec/schemas/schema.js';
import { MAX_WAIT_MS, parseWaitMs, WAIT_PATTERN } from './wait-parameter.js';

const DEFAULT_PAGE_SIZE = 100;
const MAX_PAGE_SIZE = 500;

export const text = (description: string) => z.string().describe(description);
export const count = (description: string) => z.int().nonnegative().describe(description);
export const time = (description: string) => z.string().meta({ description, format: 'date-time' });
export const listOf = <Item extends z.ZodType>(item: Item, description: string) =>
  z.array(item).readonly().describe(description);

export const role = text('The role whose resources it uses.');
export const labels = z.record(z.string(), z.string()).describe('The labels of the definition.');
const imageDigests = z
  .record(z.string(), z.string())
  .optional()
  .describe(
    'The digests that tasks run, by the image references of the definition. An image without one is not pinned.',
  );
const version = text('Identifies the stored definition. It is opaque, and changes with every accepted change.');
const next = text('The `after` of the next page. Absent on the last page. A page may be short although more follow.');

const definitionSchema = z
  .union([
    documentSchemas.app.meta({ id: 'AppDocument', description: 'The definition of an app.' }),
    documentSchemas.pod.meta({ id: 'PodDocument', description: 'The definition of a pod.' }),
    documentSchemas.job.meta({ id: 'JobDocument', description: 'The definition of a job.' }),
  ])
  .meta({ id: 'Document', description: 'A definition in the native format. `kind` selects the alternative.' });

export const verdict = z
  .object({
    state: z.enum(VERDICT_STATES).describe('The outcome. No release adds states, so act on this field.'),
    code: z
      .enum(Object.keys(STATE_OF_VERDICT_CODE) as [VerdictCode, ...VerdictCode[]])
      .describe('The reason for the state. Later releases may add codes.'),
    subject: z
      .object({
        kind: z.enum(['project', 'app', 'job', 'run']).describe('Pods count as apps.'),
        name: text('The name of the project, app or job, or the id of the run.'),
        task: text('The task whose output best explains the verdict.').optional(),
      })
      .meta({ id: 'VerdictSubject', description: 'What a verdict is about.' }),
    message: text('Names the subject and the cause, for people.'),
    advice: text('What to do first, for people. Absent if nothing needs to be done.').optional(),
    try: listOf(z.string(), 'Commands that show more or remedy the cause, the most useful first.'),
  })
  .meta({ id: 'Verdict', description: 'The outcome of an app, a change, a job or a run.' });

const task = z
  .object({
    id: text('The id that `logs` takes. Every restart and retry has a new one.'),
    state: z
      .enum(['waiting', 'starting', 'running', 'unreachable', 'stopping', 'succeeded', 'failed', 'stopped'])
      .describe('A task has ended in the last three states.'),
    container: text('The name of the container, in a pod.').optional(),
    index: count('The index in an array, or the rank in a gang.').optional(),
    member: text(
      'The name of the member, such as `db-0`. Present for the current tasks of an app with `members`.',
    ).optional(),
    leader: z
      .boolean()
      .describe('Whether the leader name leads to this member. Present for the current tasks of an app with `leader`.')
      .optional(),
    ready: z
      .boolean()
      .describe("Whether the instance passes its checks. Present for an app's current tasks.")
      .optional(),
    outdated: z
      .boolean()
      .describe("Whether it runs an earlier definition. Present for an app's current tasks.")
      .optional(),
    agent_id: text('The agent that runs it. Absent while it waits.').optional(),
    host: text("The agent's host name.").optional(),
    container_id: text(
      "The id of its container in the agent's API. Present while the task of a run is running.",
    ).optional(),
    address: text('HOST:PORT of its first port.').optional(),
    started_at: time('When it began to run.').optional(),
    ended_at: time('When it ended.').optional(),
    cause: z
      .enum(END_CAUSES)
      .describe('What ended the task of a run. A drain counts as `preempted`, and a time or disk limit as `killed`.')
      .optional(),
    exit_status: count(
      'The exit status of its command, or 128 plus the number of the signal that ended it.',
    ).optional(),
    message: text('The latest status or failed check, for people.').optional(),
  })
  .meta({ id: 'Task', description: 'One container of an instance or a run.' });

const appSummary = z
  .object({
    name: text('The name, such as `shop/web`.'),
    kind: z.enum(['app', 'pod']).describe('The kind of its definition.'),
    role,
    labels,
    version,
    number: count('Counts the versions from 1.'),
    wanted: count('The number of instances that should run.'),
    ready: count('The number of instances that pass their checks or have completed, of any version.'),
    addresses: listOf(z.string(), "HOST:PORT of the ready instances' first port, at most 20."),
    verdict,
  })
  .meta({ id: 'AppSummary', description: 'An app or pod in a list.' });

export const appResource = appSummary
  .extend({
    ready_outdated: count('How many of the ready instances run an earlier definition.'),
    definition: definitionSchema,
    image_digests: imageDigests,
    tasks: listOf(task, 'The tasks of the current instances, oldest first.'),
    ended_tasks: listOf(task, 'The last 20 tasks that ended, newest first.'),
  })
  .meta({ id: 'App', description: 'An app or pod.' });

const runState = z.enum([
  ...(['waiting', 'starting', 'running'] as const),
  ...(['succeeded', 'failed', 'timed-out', 'stopped', 'missed', 'skipped'] as const),
]);

const runSummary = z
  .object({
    id: text('The id, such as `report.20260102T030405Z-k3x9qa`.'),
    job: text('The name of its job.'),
    role,
    state: runState.describe('A run is active in the first three states.'),
    attempt: count('Counts the attempts from 1.'),
    created_at: time('When it was submitted or became due.'),
    estimated_start_at: time(
      'By when its next task starts, unless work that ranks ahead arrives or an agent fails.',
    ).optional(),
    usage_share: z
      .number()
      .describe("While it is queued, its account's part of the role's recent usage, from 0 to 1.")
      .optional(),
    started_at: time('When its first attempt began to run.').optional(),
    ended_at: time('When it ended.').optional(),
    exit_status: count('The exit status of its last task. Its tasks have those of an array or gang.').optional(),
    counts: z
      .object({
        total: count('The number of indexes or ranks.'),
        waiting: count('Those that wait for a task. In an ended run, those that never had one.'),
        active: count('Those whose task is starting or running.'),
        succeeded: count('Those that succeeded.'),
        failed: count('Those that failed or timed out.'),
        stopped: count('Those that were stopped.'),
      })
      .meta({ id: 'RunCounts', description: 'The progress of an array or gang.' })
      .optional(),
    failed_index: count(
      'The lowest failed index of an ended array, or the rank of a gang that failed first.',
    ).optional(),
    verdict,
    account: text('The account that it is charged to.').optional(),
    label: text("Its job's label `mesoctl.name`, which need not be unique.").optional(),
    resources: z
      .object({
        cpus: z.number().describe('The number of CPUs.'),
        mem_mb: z.number().describe('The memory in MB.'),
        disk_mb: z.number().describe('The disk space in MB.'),
        gpus: z.number().describe('The number of GPUs.'),
      })
      .meta({ id: 'RunResources', description: 'The resources of each task of a run.' })
      .optional(),
    hosts: listOf(z.string(), 'The agents of its starting and running tasks.').optional(),
    deadline_at: time('When its time limit ends those tasks.').optional(),
    gpu_utilization: z
      .number()
      .describe("The mean of those tasks' GPUs over ten minutes, from 0 to 1. Absent if none was measured.")
      .optional(),
  })
  .meta({ id: 'RunSummary', description: 'A run in a list.' });

export const runResource = runSummary
  .extend({
    definition: definitionSchema,
    image_digests: imageDigests,
    lease_expired: z
      .boolean()
      .describe('True if it has stopped because its lease expired, and not on request. Absent before 0.5.0.')
      .optional(),
    tasks: listOf(
      task,
      'The task of each attempt, oldest first. For an array or gang, one page with the latest task of each index that has had one.',
    ),
    next: next.optional(),
  })
  .meta({ id: 'Run', description: 'One execution of a job, with the definition that it runs.' });

const jobSummary = z
  .object({
    name: text('The name, such as `shop.migrate`.'),
    role,
    labels,
    version,
    next_run_at: time('When a schedule is next due.').optional(),
    verdict,
  })
  .meta({ id: 'JobSummary', description: 'A job in a list.' });

export const jobResource = jobSummary
  .extend({
    definition: definitionSchema,
    image_digests: imageDigests,
    runs: listOf(runSummary, 'At most 20 runs: the active ones, and then the ended ones, newest first.'),
  })
  .meta({ id: 'Job', description: 'A job.' });

export const volumeResource = z
  .object({
    id: text('The persistence id. It contains `#`, which a URL must escape.'),
    name: text(
      'The name of a shared volume, such as `shop:pgdata`. Routes accept it as the id of its current copy.',
    ).optional(),
    app: text('The name of the app for which it was created, or the project of a shared volume.'),
    instance: text('The id of its instance, with which the ids of its tasks begin.'),
    role,
    agent_id: text('The agent that has the data.'),
    host: text("The agent's host name."),
    path: text('The mount point in the container.'),
    size_mb: z.number().describe('The size in MB.').optional(),
    state: z
      .enum([
        'in-use',
        'waiting',
        'spare',
        'creating',
        'importing',
        'outdated',
        'failed',
        'lost',
        'deleting',
        'orphaned',
      ])
      .describe('The state that `mesoctl volume list` shows.'),
    written_at: time(
      'When a task or an import could last write it. Absent if its agent does not report that.',
    ).optional(),
    storage_class: text('The storage class. Absent for a local volume.').optional(),
    provider_id: text("The storage provider's ID of the volume, once it has been created there.").optional(),
    storage_state: text(
      'The state of a volume with a class, such as `held` while it is mounted on its agent, or `stranded`.',
    ).optional(),
  })
  .meta({ id: 'Volume', description: 'A persistent volume of one instance, or a copy of a shared volume.' });

export const pageOf = <Item extends z.ZodType>(item: Item, noun: string, plural = `${noun.toLowerCase()}s`) =>
  z
    .object({ items: listOf(item, 'The items, in ascending order of their names or ids.'), next: next.optional() })
    .meta({ id: `${noun}Page`, description: `A page of ${plural}.` });

export const appPage = pageOf(appSummary, 'App');
export const jobPage = pageOf(jobSummary, 'Job');
export const runPage = pageOf(runSummary, 'Run');
export const volumePage = pageOf(volumeResource, 'Volume');

const event = z
  .object({
    time: time('When the scheduler noticed the change.'),
    kind: z.enum(['project', 'app', 'job', 'run']).describe('Pods count as apps.'),
    name: text('The name of the project, app or job, or the id of the run.'),
    version: text("The version of the app or job, or the number of the project's latest release.").optional(),
    deleted: z.boolean().describe('Whether the object has been deleted. The event then has no verdict.'),
    verdict: verdict.optional(),
  })
  .meta({ id: 'Event', description: "A new version, a deletion, or a change of a verdict's code." });

export const eventPage = z
  .object({
    events: listOf(event, 'The events after the cursor, oldest first.'),
    cursor: text('The `after` of the next request.'),
    reset: z.boolean().describe('Whether events may be missing. Read the state again, and continue with `cursor`.'),
  })
  .meta({ id: 'EventPage', description: 'A page of events.' });

export const infoResource = z
  .object({
    release: text('The release of the active scheduler, such as `0.3.0`.'),
    features: listOf(
      z.string(),
      'The names of the supported features. `releases` means that projects can be deployed, and `pools` that the tasks of runs have a `container_id`.',
    ),
  })
  .meta({ id: 'Info', description: 'What the cluster supports.' });

const { fields } = strictSchemaFactory;
const integerParameter = (min: number, max: number) =>
  z.preprocess(
    (value) => (typeof value === 'string' && /^\d+$/.test(value) ? Number(value) : value),
    z.int().min(min).max(max),
  );
const limit = integerParameter(1, MAX_PAGE_SIZE).default(DEFAULT_PAGE_SIZE).describe('The maximum size of the page.');
const after = text('The `next` of the previous page.').optional();
const waitUntil = (condition: string) =>
  z
    .string()
    .regex(WAIT_PATTERN, 'must be a whole number with the unit ms, s or m, such as 60s')
    .transform(parseWaitMs)
    .optional()
    .describe(`Delays the response until ${condition}, for at most this long or ${MAX_WAIT_MS / 1000}s.`);
const waitForVerdict = waitUntil('the verdict is no longer pending');

export const pageQuery = fields({ after, limit });
export const runPageQuery = fields({
  after,
  limit,
  job: text('Selects the runs of one job.').optional(),
  account: text('Selects the runs of one account.').optional(),
  state: z
    .enum(['active', ...runState.options])
    .optional()
    .describe('Selects the runs in one state. `active` means waiting, starting or running.'),
  name: text('Selects the runs with this label, or of the job with this name.').optional(),
});
export const appQuery = fields({
  version: text('Returns the verdict of the change that created this version, even after a rollback.').optional(),
  wait: waitForVerdict,
});
export const waitQuery = fields({ wait: waitForVerdict });
export const runQuery = fields({
  after: z
    .string()
    .regex(/^[0-9]{1,9}$/, 'must be the `next` of a page')
    .optional()
    .describe('The `next` of the previous page of tasks.'),
  limit,
  wait: waitForVerdict,
});
export const eventQuery = fields({
  after: text('The `cursor` of the previous response. Without it, the events start with the oldest.').optional(),
  limit,
  project: text('Selects the events of one project and of its apps, jobs and runs.').optional(),
  wait: waitUntil('there is an event'),
});
export const logQuery = fields({
  stream: z.enum(['stdout', 'stderr']).default('stdout').describe('The stream to read.'),
  offset: integerParameter(0, Number.MAX_SAFE_INTEGER).default(0).describe('The position in all output, in bytes.'),
  wait: waitUntil('there is output or the task has ended'),
});

export const logHeaders = z.object({
  'Mesoctl-Offset': count('The offset of the first byte. It exceeds `offset` if log rotation has deleted output.'),
  'Mesoctl-Next-Offset': count('The `offset` of the next request.'),
  'Mesoctl-End': z.boolean().describe('Whether the task has ended and no output follows.'),
});

export type TaskResource = z.infer<typeof task>;
export type AppSummary = z.infer<typeof appSummary>;
export type AppResource = z.infer<typeof appResource>;
export type JobSummary = z.infer<typeof jobSummary>;
export type JobResource = z.infer<typeof jobResource>;
export type RunSummary = z.infer<typeof runSummary>;
export type RunResource = z.infer<typeof runResource>;
export type VolumeResource = z.infer<typeof volumeResource>;
export type EventResource = z.infer<typeof event>;
export type EventPage = z.infer<typeof eventPage>;
export type InfoResource = z.infer<typeof infoResource>;
