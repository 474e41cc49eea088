/** Schemas of the keys that describe a container in a native document. `document-schema.ts` combines them. Pure. */
import { z } from 'zod';
import { parseRateLimit, RATE_UNITS, type RateLimitName } from '../../../wire/rate-limits.js';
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
import { imageRunOptionSchemas, nativeImageOptionSchemas, tmpfsOptionSchemas } from '../marathon/file-schemas.js';
import { filesSchema } from '../marathon/files-schema.js';
import { duration, fields, key, size, textIn } from './key-schemas.js';
import { DURATION, SIZE } from './units.js';

const image = fields({
  name: nonEmptyText,
  pull_secret: key(nonEmptyText, 'Names the secret that holds the credentials for the image registry.'),
  pull: key(
    z.enum(['missing', 'always']),
    'With `missing`, mesoctl looks up the digest of the tag once and keeps using that digest. With `always`, mesoctl looks up the tag again at each deployment. For a job outside a project, `always` looks up the tag at each run.',
    'missing',
  ),
});

export const resourceLimitKeys = {
  cpus: z.union([nonNegativeNumber, z.literal('unlimited')]).optional(),
  mem: textIn(SIZE, 'size', 'unlimited').optional(),
};

const rate = (name: RateLimitName, title: string) =>
  textIn({ parse: (written) => parseRateLimit(name, written) ?? 0 }, title, 'unlimited').optional();

export const rateLimitKeys = {
  net_out: rate('net_out', 'rate'),
  net_in: rate('net_in', 'rate'),
  disk_read: rate('disk_read', 'size'),
  disk_write: rate('disk_write', 'size'),
  disk_iops: z
    .union([count.min(RATE_UNITS.disk_iops.min).max(RATE_UNITS.disk_iops.max), z.literal('unlimited')])
    .optional(),
};

const buildSecret = fields({ from: nonEmptyText.optional(), env: nonEmptyText.optional() }).refine(
  (source) => Object.keys(source).length === 1,
  'needs exactly one of "from" and "env"',
);

/** Schema of the `build` object (docs/reference/builds.md). The key names follow the Compose Build Specification. */
export const build = fields({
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

/** The keys that a workload's volumes and a project's volumes both have. */
export const volumeDataKeys = {
  class: key(
    nonEmptyText,
    'Puts the volume on the network storage of this class, so that it follows its service to another agent. This key requires a `size` of at least 300M, and cannot change once the volume exists.',
  ),
  protect: key(
    flag,
    'With `true`, a service [starts only on the data that it last wrote](docs/reference/protected-volumes.md) in this volume, and never twice. That is the default with a `class`. `false` declares a cache, whose loss is not reported. This key requires `size` or `driver`. A change of it restarts nothing.',
  ),
};

export const volume = fields({
  size: key(
    size,
    'Creates a [persistent volume](docs/apps/keep-data.md) of this size for each instance. Jobs cannot use this key.',
  ),
  name: key(
    nonEmptyText,
    'Names the volume. The default is the mount path, with each `/` replaced by `-`. In a pod, containers that use the same name share one volume. That shared volume is temporary unless it has a `size`.',
  ),
  disk: key(z.enum(['root', 'path', 'mount']), 'Selects the type of disk for a persistent volume.', 'root'),
  host: key(
    text.startsWith('/', 'must be an absolute path on the agent'),
    "Mounts this path of the agent's file system in the container.",
  ),
  driver: key(
    nonEmptyText,
    "Names the Docker volume driver that provides the volume. The driver receives the volume's `name` and the map `options`. Only apps can use this key.",
  ),
  options: stringMap.optional(),
  tmpfs: key(
    z.union([z.literal(true), size, fields({ size: size.optional(), ...tmpfsOptionSchemas })], {
      error: 'must be true, a size such as 64M, or an object such as {size: 64M, mode: "1777"}',
    }),
    'Mounts an empty file system that is held in memory. Its content counts against `mem`. The value is `true`, a size, or `{size, mode, uid, gid, exec}`. This key requires an image, and pods cannot use it.',
  ),
  read_only: key(flag, 'Mounts the volume read-only.', false),
  ...volumeDataKeys,
});

export const portEntry = z.union(
  [
    port,
    fields({
      container: key(port, 'Sets the port that the program listens on. The value 0 selects any free port.', 0),
      host: key(
        port,
        'Sets the port on the agent that forwards to the container. On the bridge network, the default is any free port. On a CNI network, the container has no port on the agent by default.',
      ),
      protocol: key(z.enum(['tcp', 'udp', 'udp,tcp']), 'Selects the transport protocol.', 'tcp'),
      private: key(
        flag,
        "With `true`, the port accepts connections only from tasks in the app's `scope`. In a project, a port is private by default unless it sets `host`. Pods cannot use this key.",
      ),
    }),
  ],
  { error: 'must be a port number, or an object such as {container: 80, host: 31080}' },
);

export const health = fields({
  http: key(
    text,
    'Requests this path over HTTP. The check passes if the response status is from 200 to 399. Use `https` instead for a request over TLS, or `tcp: true` to test only that the port accepts connections.',
  ),
  https: text.optional(),
  tcp: flag.optional(),
  cmd: key(
    nonEmptyText,
    'Runs this shell command in the container. The check passes if the command exits with status 0.',
  ),
  port: key(
    z.union([port.min(1), portName]),
    'Selects the port to check, by name or number. The default is the first port.',
  ),
  interval: key(duration, 'Sets the time between health checks.', '10s'),
  timeout: key(
    duration,
    "A check fails if it takes longer than this time. In a pod, the timeout must be shorter than `interval`, unless both are 1s. mesoctl lowers a pod's default timeout to meet that rule.",
    '20s',
  ),
  failures: key(
    count,
    'Sets how many checks may fail in a row before mesoctl [replaces the instance](docs/apps/health-checks.md). If the value is 0, mesoctl never replaces an instance because of failed checks.',
    3,
  ),
  grace: key(
    textIn(DURATION, 'duration', 'unlimited'),
    'Gives a new instance this much time to start up. Failed checks are ignored until this time has passed or one check has succeeded. With `unlimited`, failed checks are ignored until one succeeds.',
    '5m',
  ),
});

export const imageCheck = fields({
  ...{ cmd: nonEmptyText.optional(), args: z.array(text).min(1).optional(), failures: count.min(1).optional() },
  ...{ interval: duration.optional(), timeout: duration.optional() },
  ...{ grace: duration.optional(), start_interval: duration.optional() },
}).refine(({ args, cmd }) => !(args && cmd), '"cmd" cannot be combined with "args": remove one of them');

const download = fields({
  url: nonEmptyText,
  path: nonEmptyText.max(1024).optional(),
  extract: flag.optional().meta({ default: true }),
  executable: flag.optional(),
  cache: flag.optional().meta({ default: false }),
});

/** The keys common to the containers of apps, jobs and pods. */
export const containerKeys = {
  image: key(
    z.union([nonEmptyText, image]),
    "Selects the container image. Write a reference such as `nginx:1.27`, or an object with the reference in its `name` key. Without an image, the command runs on the agent's own file system.",
  ),
  build: key(
    buildSchema,
    'Builds the image from source. The value is a directory with a Dockerfile, or [an object with build options](docs/reference/builds.md). The deploy command builds the image, pushes it, and deploys the result as `image`.',
  ),
  cmd: key(
    z.string({ error: 'must be one shell command. For a list of words, use "args"' }).min(1),
    'Sets the shell command to run. You cannot set both `cmd` and `args`.',
  ),
  args: key(
    z.array(text),
    'Lists the program and its arguments. The program runs without a shell. If the image has an entrypoint, the whole list is passed to the entrypoint. In a pod, a container with an image and `args` must also set `entrypoint`.',
  ),
  entrypoint: key(text, "Replaces the image's entrypoint with this program."),
  user: key(
    nonEmptyText,
    "Runs the program as this user, who is defined in the image. In a pod, or in a container without an image, this key names a user on the agent's machine instead.",
  ),
  cpus: key(nonNegativeNumber, 'Sets the number of CPUs to reserve.', 0.1),
  mem: key(
    size,
    'Sets the amount of memory to reserve. This amount is also the memory limit, unless you set `limits.mem`.',
    '128M',
  ),
  disk: key(
    size,
    "Sets the disk space to reserve for the sandbox, which is the task's own directory on the agent.",
    '0',
  ),
  gpus: key(count, 'Sets the number of GPUs to reserve.', 0),
  limits: key(
    fields({ ...resourceLimitKeys, ...rateLimitKeys }),
    'Lets the container use more CPU and memory than it has reserved, up to the limits in `{cpus, mem}`. The keys `net_out`, `net_in`, `disk_read`, `disk_write` and `disk_iops` [limit its network and disk use](docs/apps/rate-limits.md) per second, as in `{net_out: 100Mbit, disk_write: 50M}`. A pod has these five keys at its top level. Each limit is an amount or `unlimited`.',
  ),
  env: key(
    mapSchema(z.union([text, fields({ secret: nonEmptyText })])),
    "Sets the program's environment variables. Each value is either text, or `{secret: NAME}` to use the value of a [secret](docs/apps/secrets.md).",
  ),
  files: key(
    filesSchema,
    'Creates files in the container. The value is a map from paths to sources. A source is `{from: LOCAL_PATH}`, `{content: TEXT}` or `{secret: NAME}`, and may also set `mode: "0440"`, `uid` and `gid`. A file is read-only unless it has `writable: true`. For binary content, add `encoding: base64`. A file with a relative path is created in the sandbox. To hide the contents of one of the image\'s directories, map the directory\'s path to `{directory: true}`.',
  ),
  volumes: key(
    mapSchema(z.union([size, volume]), nonEmptyText),
    'Mounts volumes in the container. The value is a map from mount paths to volumes. Each volume is an object with the keys below, or just a size such as `10G`.',
  ),
  fetch: key(
    z.array(z.union([nonEmptyText, download])),
    'Downloads files into the sandbox before the program starts. Each item is a URL, or an object with a `url`. A path on the agent also works as a URL. `path` names the file in the sandbox, and defaults to the last part of the URL. An archive is unpacked unless you set `extract: false`, or `executable: true`, which makes the file executable instead. With `cache: true`, the agent keeps the file in its download cache.',
  ),
  grace: key(
    duration,
    'Sets how long mesoctl waits for the program to exit after the stop signal. After that time, the program is killed with SIGKILL. For an app, the default is 10s with an image and 3s without one. For a pod, the default is 3s. With a persistent volume, the default is 30s.',
  ),
};

/** The container keys that jobs lack. */
export const serverKeys = {
  ports: key(
    z.union([mapSchema(portEntry, portName), z.array(portEntry)], {
      error: 'must be a map of names to ports, such as {http: 8000}',
    }),
    "Declares the program's ports, as a map from names to ports. Each port is an object with the keys below, or just the number of the `container` port. The program can read each port from an environment variable, such as `$PORT_HTTP` for the port named `http`. An app can also have a list of unnamed ports instead of a map. Their host ports are then in `$PORT0`, `$PORT1` and so on.",
  ),
  health: key(
    z.union([health, z.literal(false)], { error: 'must be an object such as {http: /health}, or false' }),
    "Defines the health check. Set exactly one of `http`, `https`, `tcp` and `cmd`. An app without this key uses the HEALTHCHECK of its image. Set `health: false` to turn off the image's check. Set `health: {grace: unlimited}` to ignore failures of the image's check until it first passes.",
  ),
  tty: key(flag, 'Gives the program a terminal.', false),
};

/** The container keys that pods lack, because their images do not run as under Docker. */
export const imageKeys = {
  workdir: key(
    text,
    "Sets the directory in which the program starts. This key overrides the image's working directory. In a job without an image, this is a directory on the agent.",
  ),
  groups: key(
    z.array(nonEmptyText),
    "Adds the container's user to these supplementary Unix groups. This key applies to containers that have an image.",
  ),
  init: key(flag, 'Runs a small init process as process 1 of the container. This key requires an image.', false),
  stop_signal: key(
    text,
    "Sets the signal that is sent to stop the program, such as `SIGQUIT`. The default is the image's stop signal.",
  ),
  shm_size: key(size, 'Sets the size of `/dev/shm` in a container with an image.'),
  ulimits: key(
    imageRunOptionSchemas.ulimits,
    "Sets resource limits for the container's processes, such as `nofile`. Each value is a number or `{soft, hard}`.",
  ),
  cap_add: key(z.array(text), 'Adds Linux capabilities to the container, such as `NET_ADMIN`.'),
  cap_drop: key(z.array(text), 'Removes Linux capabilities from the container. `ALL` removes every capability.'),
  read_only: key(flag, "Makes the image's file system read-only. Volumes and the sandbox stay writable.", false),
  hosts: key(
    nativeImageOptionSchemas.hosts,
    "Adds entries to `/etc/hosts`, as a map from names to addresses. Each value is an address, a list of addresses, or `host-gateway` for the agent's machine.",
  ),
  dns: key(
    nativeImageOptionSchemas.dns,
    "Replaces settings in the container's `/etc/resolv.conf`. Each of the keys `servers`, `search` and `options` takes a list.",
  ),
  sysctls: key(
    nativeImageOptionSchemas.sysctls,
    "Sets kernel parameters, such as `net.core.somaxconn`, in the container's own network, IPC and UTS namespaces.",
  ),
};
