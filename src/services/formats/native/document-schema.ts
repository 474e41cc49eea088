/**
 * Schemas of native documents. They check the input without converting it, so a parsed document is itself a valid document. The descriptions become the
 * JSON Schema and the key reference (`npm run file-reference`). Pure.
 */
import { z } from 'zod';
import { MAX_REACHED_SCOPES } from '../../../wire/scopes.js';
import { ID_SEGMENT_PATTERN } from '../../spec/app-id.js';
import { MAX_PARENTS } from '../../spec/job-spec.js';
import { MAX_PROJECT_VOLUMES, MAX_SERVICES } from '../../spec/project-spec.js';
import { podMemberName } from '../../spec/schemas/draft-ranges.js';
import {
  count,
  flag,
  mapSchema,
  nonEmptyText,
  nonNegativeNumber,
  port,
  portName,
  stringMap,
  text,
} from '../../spec/schemas/schema.js';
import { backupSchema } from '../marathon/backup-schema.js';
import { imageRunOptionSchemas, nativeImageOptionSchemas, tmpfsOptionSchemas } from '../marathon/file-schemas.js';
import { filesSchema } from '../marathon/files-schema.js';
import { MAX_CONTAINERS } from '../marathon/pod-schema.js';
import { batchSchemas, requeueSchema } from '../metronome/batch-settings.js';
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
import { DURATION, SIZE } from './units.js';

const names = z.union([nonEmptyText, z.array(nonEmptyText).min(1)]);

const image = fields({
  name: nonEmptyText,
  pull_secret: key(nonEmptyText, "The secret that holds the registry's credentials."),
  pull: key(
    z.enum(['missing', 'always']),
    'With `always`, each deployment resolves the tag again. A job outside a project does so at each run.',
    'missing',
  ),
});

const buildSecret = fields({ from: nonEmptyText.optional(), env: nonEmptyText.optional() }).refine(
  (source) => Object.keys(source).length === 1,
  'needs exactly one of "from" and "env"',
);

/** Schema of the `build` object (docs/images.md). The key names follow the Compose Build Specification. */
const build = fields({
  context: nonEmptyText.optional(),
  dockerfile: nonEmptyText.optional(),
  dockerfile_inline: nonEmptyText.optional(),
  target: nonEmptyText.optional(),
  args: stringMap.optional(),
  labels: stringMap.optional(),
  additional_contexts: stringMap.optional(),
  secrets: mapSchema(buildSecret).optional(),
  ssh: z.array(nonEmptyText).optional(),
  platforms: z.array(nonEmptyText).optional(),
  network: nonEmptyText.optional(),
  extra_hosts: z.array(nonEmptyText).optional(),
  shm_size: size.optional(),
  ulimits: imageRunOptionSchemas.ulimits.optional(),
  cache_from: z.array(nonEmptyText).optional(),
  no_cache: flag.optional(),
  pull: flag.optional(),
}).refine(
  ({ dockerfile, dockerfile_inline }) => dockerfile === undefined || dockerfile_inline === undefined,
  '"dockerfile" cannot be combined with "dockerfile_inline": remove one of them',
);

export const buildSchema = z.union([nonEmptyText, build]);

const volume = fields({
  size: key(size, 'Creates a [persistent volume](docs/volumes.md#persistent-volumes) for each instance. Not in jobs.'),
  name: key(
    nonEmptyText,
    "Identifies the volume, and defaults to its path with `-` for `/`. A pod's containers share a volume of the same name, which is temporary unless it has a `size`.",
  ),
  disk: key(z.enum(['root', 'path', 'mount']), 'The type of disk for a persistent volume.', 'root'),
  host: key(text.startsWith('/', 'must be an absolute path on the agent'), 'Mounts this path of the agent.'),
  driver: key(
    nonEmptyText,
    'Mounts the volume `name` of this Docker volume driver, with the map `options`. Only in apps.',
  ),
  options: stringMap.optional(),
  tmpfs: key(
    z.union([z.literal(true), size, fields({ size: size.optional(), ...tmpfsOptionSchemas })], {
      error: 'must be true, a size such as 64M, or an object such as {size: 64M, mode: "1777"}',
    }),
    'Mounts an empty file system in memory, whose content counts against `mem`: `true`, a size, or `{size, mode, uid, gid, exec}`. Needs an image. Not in pods.',
  ),
  read_only: key(flag, 'Mounts the volume read-only.', false),
});

const portEntry = z.union(
  [
    port,
    fields({
      container: key(port, 'The port that the program listens on. 0 means any free port.', 0),
      host: key(
        port,
        'The port on the agent. On the bridge, the default is any free port. On a CNI network, it is none.',
      ),
      protocol: key(z.enum(['tcp', 'udp', 'udp,tcp']), 'The transport protocol.', 'tcp'),
      private: key(
        flag,
        "Accepts connections only from the app's `scope`. It is the default in a project, unless the port has `host`. Not in pods.",
      ),
    }),
  ],
  { error: 'must be a port number, or an object such as {container: 80, host: 31080}' },
);

const health = fields({
  http: key(text, 'Requests this path, and passes on 200 to 399. `https` uses TLS, and `tcp: true` only connects.'),
  https: text.optional(),
  tcp: flag.optional(),
  cmd: key(nonEmptyText, 'Runs this shell command in the container, and passes if it exits with 0.'),
  port: key(z.union([port.min(1), portName]), 'The name or number of the port. The default is the first port.'),
  interval: key(duration, 'The time between checks.', '10s'),
  timeout: key(
    duration,
    'The time limit of one check. In a pod it must be less than `interval`, or 1s, and the default is shortened to fit.',
    '20s',
  ),
  failures: key(
    count,
    'The limit of consecutive failures, which [replaces the instance](docs/apps.md#health-checks). 0 means no limit.',
    3,
  ),
  grace: key(
    textIn(DURATION, 'duration', 'unlimited'),
    'The time after the start in which failures before the first success do not count. With `unlimited`, they never replace the instance.',
    '5m',
  ),
});

const imageCheck = fields({
  ...{ cmd: nonEmptyText.optional(), args: z.array(text).min(1).optional(), failures: count.min(1).optional() },
  ...{ interval: duration.optional(), timeout: duration.optional() },
  ...{ grace: duration.optional(), start_interval: duration.optional() },
}).refine(({ args, cmd }) => !(args && cmd), '"cmd" cannot be combined with "args": remove one of them');

const download = fields({
  url: nonEmptyText,
  path: key(nonEmptyText.max(1024), "The file's path in the sandbox. The default is the last part of the URL."),
  extract: key(flag, 'Unpacks an archive. `executable: true` makes the file executable instead.', true),
  executable: flag.optional(),
  cache: flag.optional().meta({ default: false }),
});

/** The keys common to the containers of apps, jobs and pods. */
const containerKeys = {
  image: key(
    z.union([nonEmptyText, image]),
    "An image such as `nginx:1.27`, or an object with that `name`. Without one, the agent's files are used.",
  ),
  build: key(
    buildSchema,
    'A directory with a Dockerfile, or [an object](docs/images.md#the-build-key). The command builds and pushes it, and sends `image` instead.',
  ),
  cmd: key(
    z.string({ error: 'must be one shell command. For a list of words, use "args"' }).min(1),
    'A shell command. Excludes `args`.',
  ),
  args: key(
    z.array(text),
    "The program and its arguments, without a shell. If the image has an entrypoint, they are that program's arguments. In a pod, an image also needs `entrypoint`.",
  ),
  entrypoint: key(text, "Replaces the image's entrypoint with this program."),
  user: key(nonEmptyText, "The user of the image. In a pod, or without an image, it is a user of the agent's host."),
  cpus: key(nonNegativeNumber, 'The CPUs to reserve.', 0.1),
  mem: key(size, 'The memory to reserve, which is also the limit unless `limits` has one.', '128M'),
  disk: key(size, 'The disk space of the sandbox.', '0'),
  gpus: key(count, 'The number of GPUs.', 0),
  limits: key(
    fields({
      cpus: z.union([nonNegativeNumber, z.literal('unlimited')]).optional(),
      mem: textIn(SIZE, 'size', 'unlimited').optional(),
    }),
    '`{cpus, mem}`: limits above the reserved amounts. Each may be `unlimited`.',
  ),
  env: key(
    mapSchema(z.union([text, fields({ secret: nonEmptyText })])),
    'Environment variables. A value is text, or `{secret: NAME}`.',
  ),
  files: key(
    filesSchema,
    'Files by path. A value is `{from: LOCAL_PATH}`, `{content: TEXT}` or `{secret: NAME}`, optionally with `mode: "0440"`, `uid` and `gid`. A file is read-only unless it has `writable: true`. Binary content needs `encoding: base64`. A relative path is in the sandbox. `{directory: true}` hides the files that the image has in a directory.',
  ),
  volumes: key(
    mapSchema(z.union([size, volume]), nonEmptyText),
    'Volumes by mount path. A value is an object, or only a `size`.',
  ),
  fetch: key(
    z.array(z.union([nonEmptyText, download])),
    "Files to download into the sandbox. An item has or is a `url`, which may be a path on the agent. `cache: true` uses the agent's download cache.",
  ),
  grace: key(duration, 'The time between the stop signal and SIGKILL. It is 30s with a persistent volume.'),
};

/** The container keys that jobs lack. */
const serverKeys = {
  ports: key(
    z.union([mapSchema(portEntry, portName), z.array(portEntry)], {
      error: 'must be a map of names to ports, such as {http: 8000}',
    }),
    'Ports by name. A value is an object, or only the `container` port. The port `http` is in `$PORT_HTTP`. An app may have a list of unnamed ports instead, whose host ports are in `$PORT0` and so on.',
  ),
  health: key(
    z.union([health, z.literal(false)], { error: 'must be an object such as {http: /health}, or false' }),
    "A check with one of `http`, `https`, `tcp` and `cmd`. Without it, an app uses its image's check, which `false` disables. `{grace: unlimited}` alone applies to that check.",
  ),
  tty: key(flag, 'Gives the program a terminal.', false),
};

/** The container keys that pods lack, because their images do not have Docker semantics. */
const imageKeys = {
  workdir: key(
    text,
    "Replaces the image's working directory. In a job without an image, it is a directory of the agent.",
  ),
  groups: key(z.array(nonEmptyText), "Additional groups of the image's user."),
  init: key(flag, 'Runs an init process as process 1 of the image.', false),
  stop_signal: key(text, "Replaces the image's stop signal, as in `SIGQUIT`."),
  shm_size: key(size, "The size of the image's `/dev/shm`."),
  ulimits: key(imageRunOptionSchemas.ulimits, 'Limits such as `nofile`. A value is a number or `{soft, hard}`.'),
  cap_add: key(z.array(text), 'Capabilities to add, such as `NET_ADMIN`.'),
  cap_drop: key(z.array(text), 'Capabilities to remove, or `ALL`.'),
  read_only: key(flag, "Makes the image's file system read-only. Volumes and the sandbox stay writable.", false),
  hosts: key(
    nativeImageOptionSchemas.hosts,
    "Further names for `/etc/hosts`. A value is an address, a list of them, or `host-gateway` for the agent's machine.",
  ),
  dns: key(
    nativeImageOptionSchemas.dns,
    '`{servers, search, options}`: lists that replace those of `/etc/resolv.conf`.',
  ),
  sysctls: key(
    nativeImageOptionSchemas.sysctls,
    "Kernel parameters of the container's own network, IPC and UTS namespaces, such as `net.core.somaxconn`.",
  ),
};

const selector = fields({ not: names.optional(), matches: nonEmptyText.optional() }).refine(
  ({ matches, not }) => (matches ?? not) !== undefined,
  'needs "not" or "matches"',
);
const uniqueBy = fields({ by: nonEmptyText, max: count });

const identityKeys = {
  name: nonEmptyText.describe('A name such as `shop/web`. Each part consists of a-z, 0-9, `-` and `.`.'),
  role: key(nonEmptyText, 'The role whose resources are used. The default is the only role of the account, or `*`.'),
};

const workloadKeys = {
  labels: key(stringMap, 'Labels of the workload and its tasks.'),
  network: key(
    nonEmptyText,
    '`host`, `bridge`, or the name of a CNI network. The default is `bridge` for an image with `ports` and in a `scope`, and otherwise `host`.',
  ),
  where: key(
    mapSchema(z.union([...names.options, selector]), nonEmptyText),
    'Selects agents by attribute or `hostname`. A value is text, a list of alternatives, `{not: VALUES}` or `{matches: REGEX}`.',
  ),
  spread: key(names, 'Spreads the tasks evenly over the values of these attributes, or of `hostname`.'),
  unique: key(
    z.union([nonEmptyText, uniqueBy, z.array(z.union([nonEmptyText, uniqueBy]))]),
    'Allows one task for each value of these attributes, or of `hostname`. `{by: rack, max: 2}` allows more.',
  ),
  priority: key(batchSchemas.priority, 'Orders the waiting work of the role, from 1 to 100. Higher goes first.', 50),
};

/** The workload keys that pods lack. */
const singleContainerKeys = {
  scope: key(nonEmptyText, 'Apps and jobs with the same role and scope reach those apps by name.'),
  reaches: key(
    z.array(nonEmptyText).max(MAX_REACHED_SCOPES),
    '[Other projects or scopes](docs/discovery.md#other-projects) of the role whose apps it reaches by name.',
  ),
  hostname: key(
    text,
    "The host name in the image's container. `{instance}` in it stands for the short id of the instance or run.",
  ),
  host_user: key(
    nonEmptyText,
    'The user on the agent that owns the container of an image. The default is the current one, or else the first that the account may use.',
  ),
};

const route = fields({
  url: key(text, 'An address such as `https://shop.example.com/api`.'),
  listen: key(port.min(1), 'A TCP port of the ingress. Excludes `url`.'),
  port: key(z.union([port.min(1), portName]), 'The name or number of the port. The default is the first TCP port.'),
  strip_path: key(flag, "Removes the route's path from requests.", false),
  middlewares: key(z.array(text), 'The names of middlewares of the ingress.'),
});

const failureAction = z.enum(['none', 'pause', 'rollback']);
const rollout = fields({
  min_ready: key(percentage, 'The share of instances that stays ready. It is 50% with a volume of its own.', '100%'),
  max_extra: key(percentage, 'The share of additional instances. It is 0% with a volume of its own.', '100%'),
  canary: key(count, 'New instances that run beside all old ones until promoted, by you or `auto_promote: true`.', 0),
  auto_promote: flag.optional(),
  min_healthy: key(duration, 'How long a new instance must stay healthy. `rollout` says when it is 10s.', '0s'),
  deadline: key(duration, 'Fails the update if no new instance becomes ready for this long.'),
  drain: key(duration, 'The time between the end of traffic and the stop signal.', '5s'),
  on_failure: key(failureAction, 'The action after a failed update. Without it, only a crash loop is rolled back.'),
  on_secret_change: key(z.enum(['restart', 'none']), 'The action after one of its secrets changes.', 'restart'),
});

const serviceKeys = {
  instances: key(
    z.union([count, z.literal('all'), fields({ min: count, max: count, cpu: percentage })], {
      error: 'must be a whole number, "all", or a range such as {min: 2, max: 20, cpu: 70%}',
    }),
    'A number, `all` for one on each agent, or `{min, max, cpu}` to [autoscale](docs/autoscaling.md). Without this key, the current setting stays, and a new app has 1.',
    1,
  ),
  routes: key(
    z.array(z.union([text, route])),
    'The addresses at which an ingress serves it. An item may be only a `url`.',
  ),
  request_check: key(
    flag,
    'With `false`, [failed requests](docs/deployments.md#failed-requests) fail no deployment and are no problem.',
    true,
  ),
  restart: key(
    z.enum(['always', 'on-failure', 'never']),
    'Whether an instance [restarts after it exits](docs/apps.md#instances-that-finish).',
    'always',
  ),
  rollout: key(
    rollout,
    'How instances are replaced. Setting any key other than `min_ready` and `max_extra` enables the default of `drain` and, without a health check, makes `min_healthy` default to 10s.',
  ),
};

const schedule = fields({
  cron: nonEmptyText.describe('A cron expression such as `"0 2 * * *"`.'),
  name: nonEmptyText.optional(),
  timezone: key(nonEmptyText, 'A time zone such as `Europe/Berlin`.', 'UTC'),
  overlap: key(z.enum(['allow', 'forbid', 'replace']), 'What happens if an earlier run is still active.', 'allow'),
  catch_up: key(duration, 'How late a run may still start.', '15m'),
  enabled: key(flag, 'With `false`, the schedule starts no runs.', true),
});

const jobKeys = {
  schedule: key(
    z.union([nonEmptyText, schedule, z.array(z.union([nonEmptyText, schedule]))]),
    'When runs start: an object, only its `cron`, or a list of those. An optional `name` identifies a schedule in commands.',
  ),
  after: key(
    z.union([nonEmptyText, z.array(nonEmptyText).max(MAX_PARENTS)]),
    'Starts a run when all of these jobs have succeeded. Excludes `schedule`.',
  ),
  retries: key(z.union([count, z.literal('unlimited')]), 'The number of further attempts after a failure.', 0),
  timeout: key(duration, 'The time limit for all attempts of a run together.'),
  requeue: key(requeueSchema, 'How often a run returns to the queue at its `timeout`, which then restarts.', 0),
  wait: key(textIn(DURATION, 'duration', 'unlimited'), 'How long a run may wait for resources.', 'unlimited'),
  output: key(nonEmptyText, 'The file for stdout and stderr. `%j` is the run, `%a` the index and `%t` the rank.'),
  error: key(nonEmptyText, 'A separate file for stderr, with the symbols of `output`.'),
  array: key(batchSchemas.array, 'Runs a task for each index. `"0-999%50"` runs 50 of 1,000 at a time.'),
  max_failures: key(batchSchemas.max_failures, 'Stops an array when this many indexes have failed.'),
  nodes: key(batchSchemas.nodes, 'Starts this many tasks together, each on its own agent. Excludes `array`.'),
  preemptible: key(flag, 'Lets other work evict its runs, and lowers the default `priority` to 10.', false),
};

const kind = <Kind extends string>(name: Kind) => z.literal(name).describe('The kind of workload.');
const foreign = (of: keyof typeof foreignSchemas, product: string) =>
  key(foreignSchemas[of], `Settings without a native key, in [${product}'s spelling](docs/marathon-files.md).`);

/** Builds a `Refusals` entry that rejects every key of `shape` with `reason`. */
const misplaced = (shape: object, reason: string): Refusals => ({ [Object.keys(shape).join(' ')]: reason });

const podContainer = fields(
  { ...containerKeys, ...serverKeys },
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
  aliases: key(z.array(text), 'Further names of the app in its scope.'),
  ...containerKeys,
  ...serverKeys,
  image_check: key(
    z.union([imageCheck, z.literal(false)], { error: 'must be an object such as {cmd: pg_isready}, or false' }),
    "`{cmd, args, interval, timeout, failures, grace, start_interval}`: replaces these settings of the [image's check](docs/apps.md#health-checks). `false` removes that check.",
  ),
  ...imageKeys,
  ...serviceKeys,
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
    .describe('The containers by name. They run on one agent and share its network.'),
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
  '`{secret, cron, timezone, keep, max_pause, exclude}`: [backs up](docs/backups.md) the persistent volumes of an app or a whole project.',
);

export const documentSchemas = {
  app: fields({ kind: kind('app'), ...identityKeys, backup, ...appShape }, { ...APP_REFUSALS, ...STANDALONE_REFUSALS }),
  pod: fields({ kind: kind('pod'), ...identityKeys, ...podShape }, { ...podRefusals, ...STANDALONE_REFUSALS }),
  job: fields({ kind: kind('job'), ...identityKeys, ...jobShape }, { ...JOB_REFUSALS, ...STANDALONE_REFUSALS }),
};

const needs = key(
  mapSchema(z.enum(['started', 'ready', 'succeeded'])),
  'Maps other services to `started`, `ready` or `succeeded`. A release changes this service after they have reached that state, and runs each job that is needed.',
);
const irreversible = key(flag, 'Once this job has started, a rollback leaves the services that need it.', false);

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
  size: size.describe('The disk space to reserve. It can grow, but not shrink.'),
  per_instance: key(flag, 'Gives each instance its own volume. Otherwise the services share one, on one agent.', false),
  disk: key(z.enum(['root', 'path', 'mount']), 'The type of disk. Needs `per_instance`.', 'root'),
  fill: key(flag, 'Copies the files that the image has at the mount path into a new volume.', true),
  rollback: key(z.literal('allow'), 'Lets a rollback run an earlier image on data that a later one has written.'),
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
      .describe('A name such as `shop`, which consists of a-z, 0-9 and `-`.'),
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
        "Apps, pods and jobs by name, without the keys `name` and `role`. The default `kind` is `app`. Apps and jobs on the bridge join the project's scope, unless they have another `scope` or `scope: false`.",
      ),
    pull_secret: key(nonEmptyText, "The default for the `pull_secret` of the services' images."),
    private_ports: key(flag, 'Whether ports without `host` or `private` are private.', true),
    volumes: key(
      mapSchema(z.union([size, projectVolume]), memberName).refine(
        hasAtMost(MAX_PROJECT_VOLUMES),
        `a project can have at most ${MAX_PROJECT_VOLUMES} volumes`,
      ),
      'Volumes by name. A value is an object, or only a `size`. An app or job mounts one with `volumes: {PATH: NAME}` or `{PATH: {name, read_only}}`.',
    ),
    secrets: key(
      mapSchema(projectSecret, memberName),
      'Secrets by name, which services use as `{secret: PROJECT/NAME}`. The command stores the value of `{from: LOCAL_PATH}` or `{env: VARIABLE}`, and sends `{version}`. Services get a new version only with a release.',
    ),
    backup,
    release: key(
      release,
      '`{stable_for: 10s, deadline: 10m, on_failure: rollback}`: how long changed services must stay ready, the time limit without progress, and `rollback`, `pause` or `none`.',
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

export type AppDocument = z.output<typeof documentSchemas.app>;
export type PodDocument = z.output<typeof documentSchemas.pod>;
export type JobDocument = z.output<typeof documentSchemas.job>;
export type NativeDocument = AppDocument | PodDocument | JobDocument;

export type ServiceDocument = z.output<(typeof serviceSchemas)[keyof typeof serviceSchemas]>;
export type ProjectVolumeKeys = z.output<typeof projectVolume>;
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
