/**
 * Schemas of native documents. They check the input without converting it, so a parsed document is itself a valid document. The descriptions become the
 * JSON Schema and the key reference (`npm run file-reference`). Pure.
 */
import { z } from 'zod';
import { MAX_REACHED_SCOPES } from '../../../wire/scopes.js';
import { ID_SEGMENT_PATTERN } from '../../spec/app-id.js';
import { MAX_PARENTS } from '../../spec/job-spec.js';
import { MAX_MEMBERS } from '../../spec/members.js';
import { MAX_PROJECT_VOLUMES, MAX_SERVICES } from '../../spec/project-spec.js';
import { podMemberName } from '../../spec/schemas/draft-ranges.js';
import { count, flag, mapSchema, nonEmptyText, port, portName, stringMap, text } from '../../spec/schemas/schema.js';
import { backupSchema } from '../marathon/backup-schema.js';
import { MAX_CONTAINERS } from '../marathon/pod-schema.js';
import { batchSchemas, requeueSchema } from '../metronome/batch-settings.js';
import {
  type build,
  containerKeys,
  type health,
  imageCheck,
  imageKeys,
  type portEntry,
  rateLimitKeys,
  resourceLimitKeys,
  serverKeys,
  volume,
  volumeDataKeys,
} from './container-schema.js';
import { foreignSchemas } from './foreign-schemas.js';
import {
  APP_REFUSALS,
  JOB_REFUSALS,
  POD_CONTAINER_REFUSALS,
  POD_REFUSALS,
  type Refusals,
  SERVICE_REFUSALS,
  STANDALONE_REFUSALS,
} from './key-advice.js';
import { duration, fields, key, percentage, size, textIn } from './key-schemas.js';
import { DURATION } from './units.js';

const names = z.union([nonEmptyText, z.array(nonEmptyText).min(1)]);

const selector = fields({ not: names.optional(), matches: nonEmptyText.optional() }).refine(
  ({ matches, not }) => (matches ?? not) !== undefined,
  'needs "not" or "matches"',
);
const uniqueBy = fields({ by: nonEmptyText, max: count });

const identityKeys = {
  name: nonEmptyText.describe(
    'Names the workload, for example `shop/web`. Each part between the slashes can contain a-z, 0-9, `-` and `.`.',
  ),
  role: key(
    nonEmptyText,
    "Assigns the tasks to a role. The tasks use that role's resources and count against its quota. If your account is restricted to one role, that role is the default. So is the first of several roles, unless they include `*` or `marathon`. Otherwise, projects and apps with a persistent volume default to the role `marathon`, and all other workloads default to `*`.",
  ),
};

const workloadKeys = {
  labels: key(stringMap, 'Attaches labels to the workload and its tasks.'),
  network: key(
    nonEmptyText,
    'Selects the network that the tasks join: `host`, `bridge`, or the name of a CNI network. A workload with a `scope` uses `bridge` by default. A workload with both an image and `ports` also uses `bridge` by default. Other workloads use `host` by default.',
  ),
  where: key(
    mapSchema(z.union([...names.options, selector]), nonEmptyText),
    'Runs tasks only on agents whose attributes or `hostname` match the given values. Each value is an exact string, a list of allowed values, `{not: VALUES}` or `{matches: REGEX}`.',
  ),
  spread: key(
    names,
    'Spreads the tasks evenly over the values of these agent attributes, such as `rack`. Use `hostname` to spread them over agents.',
  ),
  unique: key(
    z.union([nonEmptyText, uniqueBy, z.array(z.union([nonEmptyText, uniqueBy]))]),
    'Allows only one task for each value of the listed agent attributes, for example one task per rack. Use `hostname` to allow one task on each agent. To allow more than one task per value, write `{by: rack, max: 2}`.',
  ),
  priority: key(
    batchSchemas.priority,
    'Sets the priority, from 1 to 100. When several workloads of one role are waiting for resources, the workload with the highest priority starts first.',
    50,
  ),
};

/** The workload keys that pods lack. */
const singleContainerKeys = {
  scope: key(
    nonEmptyText,
    'Puts the workload in the named network scope. An app or job can [reach an app by name](docs/apps/connect-services.md) if the two workloads have the same role and the same `scope`.',
  ),
  reaches: key(
    z.array(nonEmptyText).max(MAX_REACHED_SCOPES),
    'Lets this workload [reach apps by name](docs/apps/connect-services.md) in the listed projects or network scopes. Those apps must have the same role as this workload.',
  ),
  hostname: key(
    text,
    "Sets the container's host name. This key applies to containers that have an image. mesoctl replaces `{instance}` in the name with the short ID of the instance or run, and `{index}` with the index of a member.",
  ),
  host_user: key(
    nonEmptyText,
    "Selects which user on the agent's machine owns the container. This key applies to containers that have an image. If you omit this key, an existing workload keeps its host user. For a new workload, the default is the first of the users that your account is allowed to run tasks as.",
  ),
};

const route = fields({
  url: key(
    text,
    'Sets the URL at which the app is served, such as `https://shop.example.com/api`. With `strip_path: true` beside it, the ingress removes that path from each request before the request reaches the app.',
  ),
  listen: key(
    port.min(1),
    'Sets a port on which the ingress accepts plain TCP connections for the app. A route cannot have both `listen` and `url`.',
  ),
  port: key(
    z.union([port.min(1), portName]),
    "Selects which of the app's ports receives the traffic, by name or number. The default is the first TCP port.",
  ),
  strip_path: flag.optional(),
  middlewares: key(
    z.array(text),
    'Applies the listed Traefik middlewares to requests. Use the names under which the ingress defines the middlewares.',
  ),
});

const failureAction = z.enum(['none', 'pause', 'rollback']);
const rollout = fields({
  min_ready: key(
    percentage,
    'Sets the percentage of the instances that must stay ready during an update. If each instance has its own persistent volume, the default is 50%.',
    '100%',
  ),
  max_extra: key(
    percentage,
    'Limits how many additional instances may run during an update, as a percentage of `instances`. If each instance has its own persistent volume, the value is 0%.',
    '100%',
  ),
  canary: key(
    count,
    'Sets the number of [canaries](docs/apps/canaries.md). Canaries are new instances that start while all old instances keep running. After they start, the update waits until you run `mesoctl app promote`, unless you set `auto_promote: true`.',
    0,
  ),
  auto_promote: flag.optional(),
  min_healthy: key(
    duration,
    'Sets how long a new instance must stay healthy before it counts as ready. For an app without a health check, two settings raise the default to 10s. One is `instances: all`, and the other is any `rollout` key except `min_ready` and `max_extra`.',
    '0s',
  ),
  deadline: key(duration, 'The update fails if this much time passes without a new instance becoming ready.'),
  drain: key(
    duration,
    'Sets how long an old instance keeps running after it is removed from routes and DNS, so that its open requests can finish. By default, an app without ports skips this wait. An app also skips the wait by default if its only instance must stop before the replacement starts. That second exception does not apply to apps with routes or a `scope`.',
    '5s',
  ),
  on_failure: key(
    failureAction,
    'Selects what mesoctl does when an update fails. By default, mesoctl rolls back only if the new version is in a crash loop.',
  ),
  on_secret_change: key(
    z.enum(['restart', 'none']),
    "Selects what happens when one of the app's secrets gets a new version. With `none`, running instances keep the old value.",
    'restart',
  ),
});

const serviceKeys = {
  instances: key(
    z.union([count, z.literal('all'), fields({ min: count, max: count, cpu: percentage })], {
      error: 'must be a whole number, "all", or a range such as {min: 2, max: 20, cpu: 70%}',
    }),
    'Sets the number of instances. Write `all` to run one instance on each agent, or `{min, max, cpu}` to [autoscale](docs/apps/autoscaling.md). If you omit this key, an existing app keeps its current setting, and a new app has one instance.',
    1,
  ),
  routes: key(
    z.array(z.union([text, route])),
    'Lists the addresses at which an [ingress](docs/apps/https.md) serves the app. Each item is a URL, or an object with the keys below.',
  ),
  request_check: key(
    flag,
    'By default, mesoctl watches for [failed requests](docs/reference/deployments.md) to the app through an ingress. If too many requests fail, mesoctl reports a problem, and can treat a deployment as failed. Set this key to `false` to turn off both checks.',
    true,
  ),
  restart: key(
    z.enum(['always', 'on-failure', 'never']),
    'Controls whether an instance [restarts after its program exits](docs/reference/apps.md). With `on-failure`, an instance that exits with status 0 does not restart.',
    'always',
  ),
  rollout: key(
    rollout,
    'Controls how an [update](docs/apps/update.md) replaces the instances. Setting any `rollout` key, except `min_ready` or `max_extra`, also changes two defaults. `min_healthy` becomes 10s for an app without a health check, and `drain` becomes 5s even for apps that would otherwise skip connection draining.',
  ),
};

const schedule = fields({
  cron: nonEmptyText.describe(
    'Sets when runs start, as a cron expression such as `"0 2 * * *"`. With `enabled: false` beside it, the schedule starts no runs.',
  ),
  name: nonEmptyText.optional(),
  timezone: key(nonEmptyText, 'Sets the time zone of the cron expression, such as `Europe/Berlin`.', 'UTC'),
  overlap: key(
    z.enum(['allow', 'forbid', 'replace']),
    'Selects what happens when a run is due while an earlier run is still active. `allow` starts the new run too, `forbid` skips the new run, and `replace` stops the earlier run.',
    'allow',
  ),
  catch_up: key(
    duration,
    'Limits how late a scheduled run may start. A run can be late after an outage, for example, or when the cluster is full.',
    '15m',
  ),
  enabled: flag.optional(),
});

const jobKeys = {
  schedule: key(
    z.union([nonEmptyText, schedule, z.array(z.union([nonEmptyText, schedule]))]),
    'Sets the [schedule](docs/batch/schedules.md) on which runs start. Write a cron expression, an object with the keys below, or a list of several schedules. Give a schedule a `name` to refer to it in commands.',
  ),
  after: key(
    z.union([nonEmptyText, z.array(nonEmptyText).max(MAX_PARENTS)]),
    'Starts a run when all of the listed jobs have succeeded. A job cannot have both `after` and `schedule`.',
  ),
  retries: key(
    z.union([count, z.literal('unlimited')]),
    'Sets how many times a run is retried after its first attempt fails.',
    0,
  ),
  timeout: key(
    duration,
    'Kills a run when the total running time of its attempts reaches this limit. The flag `--timeout` is different: it only makes a command stop waiting.',
  ),
  requeue: key(
    requeueSchema,
    'Puts a run back in the queue when it reaches its `timeout` limit, up to this many times. Each time, the run gets the full time limit again.',
    0,
  ),
  wait: key(textIn(DURATION, 'duration', 'unlimited'), 'Limits how long a run may wait for resources.', 'unlimited'),
  output: key(
    nonEmptyText,
    "Writes stdout and stderr to this file. In the file name, `%j` stands for the run ID, `%a` for the array index, and `%t` for the task's rank in a multi-node job (a gang).",
  ),
  error: key(
    nonEmptyText,
    'Writes stderr to this separate file. The file name can use the same placeholders as `output`.',
  ),
  array: key(
    batchSchemas.array,
    'Runs one task for each index of an [array](docs/batch/arrays.md). For example, `"0-999%50"` runs 1,000 tasks, at most 50 at a time.',
  ),
  max_failures: key(batchSchemas.max_failures, 'Stops a job array when this many of its indexes have failed.'),
  nodes: key(
    batchSchemas.nodes,
    'Starts this many tasks at the same time, each on its own agent. Such a set of tasks is called a [gang](docs/batch/gpus-and-gangs.md). A job cannot have both `nodes` and `array`.',
  ),
  preemptible: key(
    flag,
    "Allows mesoctl to stop the job's runs when other work needs their resources. A stopped run returns to the queue. This key also lowers the default `priority` to 10.",
    false,
  ),
};

const kind = <Kind extends string>(name: Kind) =>
  z.literal(name).describe('Selects the kind of workload that the document defines.');
const foreign = (of: keyof typeof foreignSchemas, product: string) =>
  key(
    foreignSchemas[of],
    `Holds settings that have no key in the native format. Write them with [${product}'s key names](docs/reference/marathon-files.md).`,
  );

/** Builds a `Refusals` entry that rejects every key of `shape` with `reason`. */
const misplaced = (shape: object, reason: string): Refusals => ({ [Object.keys(shape).join(' ')]: reason });

const podContainerLimits = key(
  fields(
    resourceLimitKeys,
    misplaced(rateLimitKeys, 'this limit applies to the whole pod: move it to "limits" at the top level'),
  ),
  'Lets the container use more CPU and memory than it has reserved, up to the limits in `{cpus, mem}`. Each limit is an amount or `unlimited`.',
);

const podContainer = fields(
  { ...containerKeys, limits: podContainerLimits, ...serverKeys },
  {
    ...POD_CONTAINER_REFUSALS,
    ...misplaced(
      { ...identityKeys, ...workloadKeys, ...serviceKeys },
      'this key applies to the whole pod: move it to the top level',
    ),
  },
);

const appShape = {
  ...workloadKeys,
  ...singleContainerKeys,
  aliases: key(
    z.array(text),
    'Gives the app additional host names. Other tasks in the same network scope can use them to reach the app.',
  ),
  ...containerKeys,
  ...serverKeys,
  image_check: key(
    z.union([imageCheck, z.literal(false)], { error: 'must be an object such as {cmd: pg_isready}, or false' }),
    "Replaces individual settings of the image's [HEALTHCHECK](docs/apps/health-checks.md). The keys are `cmd`, `args`, `interval`, `timeout`, `failures`, `grace` and `start_interval`. Set `image_check: false` to remove the image's check.",
  ),
  ...imageKeys,
  ...serviceKeys,
  members: key(
    count.max(MAX_MEMBERS),
    `Runs up to ${MAX_MEMBERS} [members](docs/reference/members.md) of a service that replicates its own data, instead of \`instances\`. Each member has an index, a name such as \`db-0\` and its own volume. Updates and drains stop one member at a time.`,
  ),
  leader: key(
    fields({
      http: nonEmptyText.optional(),
      https: nonEmptyText.optional(),
      port: z.union([port.min(1), portName]).optional(),
      interval: duration.optional(),
    }),
    'Adds a name such as `db-leader`, which leads to the one member that passes this [check](docs/reference/members.md#the-leader). The keys are `http` or `https` with a path, `port` (default: the first TCP port) and `interval` (default 1s).',
  ),
  marathon: foreign('app', 'Marathon'),
};

const podShape = {
  ...workloadKeys,
  containers: z
    .record(podMemberName, podContainer, { error: describeContainersError })
    .refine(
      (all) => Object.keys(all).length > 0 && Object.keys(all).length <= MAX_CONTAINERS,
      `a pod needs from 1 to ${MAX_CONTAINERS} containers`,
    )
    .describe(
      "Defines the pod's containers, as a map from names to containers. All containers of an instance run on one agent and share a network.",
    ),
  limits: key(
    fields(
      rateLimitKeys,
      misplaced(resourceLimitKeys, 'this limit belongs to a container: move it into an entry of "containers"'),
    ),
    "[Limits the network and disk use](docs/apps/rate-limits.md) of all of the pod's containers together, per second. The keys are `net_out`, `net_in`, `disk_read`, `disk_write` and `disk_iops`.",
  ),
  ...serviceKeys,
  marathon: foreign('pod', 'Marathon'),
};

const jobShape = {
  ...workloadKeys,
  ...singleContainerKeys,
  ...containerKeys,
  ...imageKeys,
  ...jobKeys,
  metronome: foreign('job', 'Metronome'),
};

const podRefusals = {
  ...POD_REFUSALS,
  ...misplaced(
    { ...containerKeys, ...serverKeys, ...imageKeys },
    'this key belongs to a container: move it into an entry of "containers"',
  ),
};

const backup = key(
  backupSchema,
  '[Backs up](docs/operate/backups.md) the persistent volumes of an app or of a whole project. The keys are `secret`, `cron`, `timezone`, `keep`, `max_pause` and `exclude`.',
);

export const documentSchemas = {
  app: fields({ kind: kind('app'), ...identityKeys, backup, ...appShape }, { ...APP_REFUSALS, ...STANDALONE_REFUSALS }),
  pod: fields({ kind: kind('pod'), ...identityKeys, ...podShape }, { ...podRefusals, ...STANDALONE_REFUSALS }),
  job: fields({ kind: kind('job'), ...identityKeys, ...jobShape }, { ...JOB_REFUSALS, ...STANDALONE_REFUSALS }),
};

const needs = key(
  mapSchema(z.enum(['started', 'ready', 'succeeded'])),
  'Lists the services that this service depends on. For each one, give the state to wait for: `started`, `ready` or `succeeded`. A release changes this service only after the listed services have reached those states. If a listed service is a job, the release also runs that job.',
);
const irreversible = key(
  flag,
  'Marks a job whose effect cannot be undone, such as a database migration. Once the job has started, mesoctl does not roll back the services that depend on the job.',
  false,
);

/** The keys that are added, or accept additional values, when an app or job is part of a project. */
const memberKeys = {
  scope: z.union([nonEmptyText, z.literal(false)]).optional(),
  volumes: mapSchema(z.union([nonEmptyText, volume]), nonEmptyText).optional(),
  needs,
};

export const serviceSchemas = {
  app: fields({ kind: kind('app').optional(), ...appShape, ...memberKeys }, { ...SERVICE_REFUSALS, ...APP_REFUSALS }),
  pod: fields({ kind: kind('pod'), ...podShape, needs }, { ...SERVICE_REFUSALS, ...podRefusals }),
  job: fields(
    { kind: kind('job'), ...jobShape, ...memberKeys, irreversible },
    { ...SERVICE_REFUSALS, ...JOB_REFUSALS },
  ),
};

const projectVolume = fields({
  size: size.describe('Sets the disk space to reserve. You can increase the size later, but you cannot reduce it.'),
  per_instance: key(
    flag,
    'Gives each instance its own volume. By default, all services that mount the volume share one copy, and therefore run on the same agent.',
    false,
  ),
  disk: key(
    z.enum(['root', 'path', 'mount']),
    'Selects the type of disk for the volume. This key requires `per_instance: true`.',
    'root',
  ),
  fill: key(flag, "Initializes a new volume with a copy of the image's files at the mount path.", true),
  rollback: key(
    z.literal('allow'),
    'Allows a rollback to an earlier image even after a newer image has written to the volume. Set this key if the format of the data is the same for every image, for example in a directory of uploaded files.',
  ),
  ...volumeDataKeys,
});

const projectSecret = fields({
  from: nonEmptyText.optional(),
  env: nonEmptyText.optional(),
  version: count.min(1).optional(),
}).refine((source) => Object.keys(source).length === 1, 'needs exactly one of "from", "env" and "version"');

const release = fields({
  stable_for: duration.optional(),
  deadline: duration.optional(),
  on_failure: z.enum(['rollback', 'pause', 'none']).optional(),
});

const hasAtMost = (limit: number) => (all: object) => Object.keys(all).length <= limit;
const memberName = text.regex(
  /^\w[\w.-]{0,62}$/,
  'a name must have up to 63 letters, digits, "_", "-" and ".", and not begin with "-" or "."',
);

/** Schema of a project document. Each service is checked separately, against its kind's entry in `serviceSchemas`. */
export const projectSchema = fields(
  {
    kind: kind('project'),
    name: text
      .regex(/^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/, 'must have up to 63 of a-z and 0-9, separated by "-"')
      .describe('Names the project, for example `shop`. The name can contain a-z, 0-9 and `-`.'),
    role: identityKeys.role,
    labels: workloadKeys.labels,
    services: z
      .record(
        text.regex(ID_SEGMENT_PATTERN, 'the name of a service must consist of a-z and 0-9, separated by "-" or "."'),
        z.looseObject({ needs, irreversible }),
      )
      .refine(
        (all) => !hasAtMost(0)(all) && hasAtMost(MAX_SERVICES)(all),
        `a project needs from 1 to ${MAX_SERVICES} services`,
      )
      .describe(
        "Defines the project's services, as a map from names to apps, pods and jobs. A service accepts the same keys as a standalone app, pod or job, except `name` and `role`. The default `kind` of a service is `app`. Apps and jobs on the bridge network join the project's network scope, unless they set another `scope` or `scope: false`.",
      ),
    pull_secret: key(nonEmptyText, 'Sets the default `pull_secret` for the images of all services.'),
    private_ports: key(
      flag,
      "Makes ports private by default, so that they accept connections only from the project's network scope. This key does not affect a port that sets `host` or `private`.",
      true,
    ),
    volumes: key(
      mapSchema(z.union([size, projectVolume]), memberName).refine(
        hasAtMost(MAX_PROJECT_VOLUMES),
        `a project can have at most ${MAX_PROJECT_VOLUMES} volumes`,
      ),
      "Defines the project's volumes, by name. Each volume is an object with the keys below, or just a size such as `10G`. An app or job mounts a volume with `volumes: {PATH: NAME}` or `volumes: {PATH: {name, read_only}}`.",
    ),
    secrets: key(
      mapSchema(projectSecret, memberName),
      "Defines the project's secrets, by name. A service refers to a secret as `{secret: PROJECT/NAME}`. Write `{from: LOCAL_PATH}` or `{env: VARIABLE}` to say where the deploy command finds the value. The deploy command stores the value in the cluster, and the release records only the secret's `{version}`. Services do not get a new version of a secret until you deploy a new release.",
    ),
    backup,
    release: key(
      release,
      'Decides when a release succeeds or fails. `stable_for` (default 10s) is how long the changed services must stay ready. `deadline` (default 10m) is how long the release may go without progress. `on_failure` is `rollback` (the default), `pause` or `none`.',
    ),
  },
  misplaced(
    { ...singleContainerKeys, ...containerKeys, ...serverKeys, ...serviceKeys, needs },
    'this key belongs to a service: move it into an entry of "services"',
  ),
);

function describeContainersError({ code, input }: z.core.$ZodRawIssue): string | undefined {
  return code === 'invalid_type' && input !== undefined
    ? 'must be a map of names to containers, such as {web: {image: nginx}}'
    : undefined;
}

/** The definition of an app, whose keys `mesoctl help reference/definition-files` explains. */
export type AppDocument = z.output<typeof documentSchemas.app>;
/** The definition of a pod, whose containers run together. */
export type PodDocument = z.output<typeof documentSchemas.pod>;
/** The definition of a job. */
export type JobDocument = z.output<typeof documentSchemas.job>;
export type NativeDocument = AppDocument | PodDocument | JobDocument;

export type ServiceDocument = z.output<(typeof serviceSchemas)[keyof typeof serviceSchemas]>;
export type ProjectVolumeKeys = z.output<typeof projectVolume>;
/** The definition of a project, whose services are deployed together. */
export type ProjectDocument = Omit<z.output<typeof projectSchema>, 'services'> & {
  services: Record<string, ServiceDocument>;
};

/** The keys of any container. */
export type ContainerKeys = Pick<
  AppDocument,
  keyof typeof containerKeys | keyof typeof serverKeys | keyof typeof imageKeys | 'hostname'
>;
export type BuildKeys = z.output<typeof build>;
export type PortKeys = z.output<typeof portEntry>;
export type HealthKeys = z.output<typeof health>;
export type VolumeKeys = z.output<typeof volume>;
export type ScheduleKeys = z.output<typeof schedule>;
