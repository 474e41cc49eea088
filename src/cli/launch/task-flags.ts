/** Flags that describe a task, the same for every command that runs one. */
import { isRejection } from '../../base/rejection.js';
import { badFlag } from '../bad-flag.js';
import { badFile, readFlagInput, STDIN } from '../flag-file.js';
import { Flags } from '../oclif.js';
import { parseEnvFile } from './env-file.js';
import type { HealthInput } from './health-request.js';
import type { ImageInput } from './image-request.js';
import { RUNTIMES, type Runtime } from './runtime-request.js';
import type { TaskRequestInput } from './task-request.js';
import { DEFAULT_CPUS, DEFAULT_DISK, DEFAULT_MEM } from './task-resources.js';

/** The flags that override what an image declares. */
export const imageFlags = {
  entrypoint: Flags.string({
    summary: "program that replaces the image's ENTRYPOINT and CMD, and gets the words after --",
    helpValue: 'PROGRAM',
  }),
  workdir: Flags.string({ summary: 'working directory in the image (its WORKDIR, or /)', helpValue: 'PATH' }),
  'stop-signal': Flags.string({
    summary: "signal that stops it (the image's STOPSIGNAL, or SIGTERM)",
    helpValue: 'SIGNAL',
  }),
  'shm-size': Flags.string({ summary: 'size of /dev/shm in the image: 256M, 1G (64M)', helpValue: 'MB' }),
  hostname: Flags.string({ summary: 'host name inside the container', helpValue: 'NAME' }),
  'host-user': Flags.string({
    summary: "user of the agent that the image's root is mapped to (root, if you may run tasks as root)",
    helpValue: 'USER',
  }),
  'image-semantics': Flags.option({
    options: ['docker', 'mesos'] as const,
    summary: "docker honours the image's USER, STOPSIGNAL and HEALTHCHECK; mesos does not (docker, or as stored)",
    helpValue: 'NAME',
  })(),
};

export const taskFlags = {
  name: Flags.string({ summary: 'name of the task (default: that of the program)', helpValue: 'NAME' }),
  // These flags have no oclif `default`, because --resources may set the same amounts.
  cpus: Flags.string({ summary: `cores (${DEFAULT_CPUS})`, helpValue: 'N' }),
  mem: Flags.string({ summary: `memory, the limit of the task: 512, 512M, 2G (${DEFAULT_MEM})`, helpValue: 'MB' }),
  disk: Flags.string({ summary: `disk (${DEFAULT_DISK})`, helpValue: 'MB' }),
  resources: Flags.string({
    summary: "these and any other as Mesos has them: 'cpus:0.5;mem:64;ports:[8080-8081]', or its JSON",
    helpValue: 'LIST',
  }),
  env: Flags.string({
    char: 'e',
    summary: 'environment variable; NAME alone passes on your own',
    helpValue: 'NAME=VALUE',
    multiple: true,
    multipleNonGreedy: true,
  }),
  'env-file': Flags.string({
    summary: 'file of such variables, one a line, - for stdin; --env wins',
    helpValue: 'FILE',
    multiple: true,
    multipleNonGreedy: true,
  }),
  uri: Flags.string({
    summary: 'file to fetch into its sandbox, an archive unpacked; add ,cache ,executable ,no-extract or ,as=NAME',
    helpValue: 'URI',
    multiple: true,
    multipleNonGreedy: true,
  }),
  image: Flags.string({
    summary: 'image whose files it sees: alpine:3.20, registry.lan/shop/web:1.9; without COMMAND runs its own program',
    helpValue: 'IMAGE',
  }),
  args: Flags.boolean({ summary: "pass the words after -- to the image's ENTRYPOINT, as docker run does" }),
  'image-secret-file': Flags.string({
    summary: 'credentials for its registry, as docker login writes them (default: those of the agent)',
    helpValue: 'FILE',
  }),
  runtime: Flags.option({
    options: RUNTIMES,
    summary: 'docker: in a container of the Docker engine there; lxc: a whole system (default: by the agent itself)',
    helpValue: 'NAME',
  })(),
  'docker-param': Flags.string({
    summary: 'any other flag of docker run, without dashes in front: shm-size=1g, cap-add=NET_ADMIN',
    helpValue: 'KEY=VALUE',
    multiple: true,
    multipleNonGreedy: true,
  }),
  pull: Flags.option({
    options: ['always', 'missing'] as const,
    summary: 'always: ask its registry although the agent has the image (missing)',
    helpValue: 'WHEN',
  })(),
  volume: Flags.string({
    char: 'v',
    summary: 'file or directory of the machine, and where the task sees it: /srv/data:data, /etc/app.conf:app.conf:ro',
    helpValue: 'PATH:PLACE',
    multiple: true,
    multipleNonGreedy: true,
  }),
  'volume-driver': Flags.string({
    summary: 'Docker volume driver of the agents that brings volumes with a name, as in orders:data',
    helpValue: 'NAME',
  }),
  network: Flags.string({
    summary: 'host, bridge, or a plugin network of the agents (host; bridge with --publish or --runtime docker)',
    helpValue: 'NAME',
    multiple: true,
    multipleNonGreedy: true,
  }),
  publish: Flags.string({
    char: 'p',
    summary: 'port of that network that others reach by a port of the machine: 8080:80, 53:53/udp; 80 alone: by any',
    helpValue: '[PORT:]PORT',
    multiple: true,
    multipleNonGreedy: true,
  }),
  ...imageFlags,
  user: Flags.string({
    summary: "user it runs as; in an image also UID:GID (you, or the image's USER)",
    helpValue: 'USER',
  }),
  grace: Flags.string({
    summary: 'time from the stop signal to SIGKILL (3s; an image: 10s; a persistent volume or an LXC system: 30s)',
    helpValue: 'DURATION',
  }),
  'kill-after': Flags.string({
    summary: 'end it, as failed, when it has run this long (never)',
    helpValue: 'DURATION',
  }),
  'health-http': Flags.string({
    summary: 'healthy while this answers 200 to 399: 8080/ready; https://:8443/ready',
    helpValue: 'PORT/PATH',
  }),
  'health-tcp': Flags.string({ summary: 'healthy while this port takes connections', helpValue: 'PORT' }),
  'health-cmd': Flags.string({ summary: 'healthy while this succeeds, run beside the task', helpValue: 'COMMAND' }),
  'health-interval': Flags.string({ summary: 'time between two checks (10s)', helpValue: 'DURATION' }),
  'health-timeout': Flags.string({ summary: 'time a check may take (20s)', helpValue: 'DURATION' }),
  'health-retries': Flags.integer({
    summary: 'failures in a row after which the task is killed (3)',
    helpValue: 'N',
    min: 1,
    max: 1_000_000,
  }),
  'health-start-period': Flags.string({
    summary: 'failures this early do not count (10s)',
    helpValue: 'DURATION',
  }),
};

interface ImageFlags extends Pick<ImageInput, 'entrypoint' | 'workdir' | 'hostname'> {
  readonly 'stop-signal'?: string | undefined;
  readonly 'shm-size'?: string | undefined;
  readonly 'host-user'?: string | undefined;
  readonly 'image-semantics'?: ImageInput['imageSemantics'];
}

export function imageInputOf(flags: ImageFlags): ImageInput {
  return {
    entrypoint: flags.entrypoint,
    workdir: flags.workdir,
    stopSignal: flags['stop-signal'],
    shmSize: flags['shm-size'],
    hostname: flags.hostname,
    hostUser: flags['host-user'],
    imageSemantics: flags['image-semantics'],
  };
}

interface TaskFlags extends ImageFlags {
  readonly args?: boolean | undefined;
  readonly image?: string | undefined;
  readonly 'image-secret-file'?: string | undefined;
  readonly pull?: string | undefined;
  readonly runtime?: Runtime | undefined;
  readonly 'docker-param'?: readonly string[] | undefined;
  readonly name?: string | undefined;
  readonly cpus?: string | undefined;
  readonly mem?: string | undefined;
  readonly disk?: string | undefined;
  readonly resources?: string | undefined;
  readonly gpus?: number | undefined;
  readonly revocable?: boolean | undefined;
  readonly interactive?: boolean | undefined;
  readonly env?: readonly string[] | undefined;
  readonly 'env-file'?: readonly string[] | undefined;
  readonly uri?: readonly string[] | undefined;
  readonly volume?: readonly string[] | undefined;
  readonly 'volume-driver'?: string | undefined;
  readonly network?: readonly string[] | undefined;
  readonly publish?: readonly string[] | undefined;
  readonly user?: string | undefined;
  readonly grace?: string | undefined;
  readonly 'kill-after'?: string | undefined;
  readonly 'health-http'?: string | undefined;
  readonly 'health-tcp'?: string | undefined;
  readonly 'health-cmd'?: string | undefined;
  readonly 'health-interval'?: string | undefined;
  readonly 'health-timeout'?: string | undefined;
  readonly 'health-retries'?: number | undefined;
  readonly 'health-start-period'?: string | undefined;
}

/** Reads the files of `--env-file` and `--image-secret-file`. Throws BAD_INPUT. */
export async function taskInputOf(flags: TaskFlags, words: readonly string[]): Promise<Omit<TaskRequestInput, 'role'>> {
  const { name, cpus, mem, disk, resources, env, image, network: networks, publish, uri, user, volume } = flags;
  checkStdin(flags);
  const variables: string[] = [];
  for (const path of flags['env-file'] ?? []) variables.push(...(await readEnvFile(path)));
  const secretFile = flags['image-secret-file'];
  const imageSecret = secretFile === undefined ? undefined : await readFlagInput('--image-secret-file', secretFile);
  return {
    words,
    image,
    imageSecret,
    mustPull: flags.pull === 'always',
    runtime: flags.runtime,
    dockerParams: flags['docker-param'],
    name,
    cpus,
    mem,
    disk,
    resources,
    gpus: flags.gpus,
    onLoan: flags.revocable,
    env: lastOfEach([...variables, ...(env ?? [])]),
    uris: uri,
    volumes: volume,
    volumeDriver: flags['volume-driver'],
    networks,
    publish,
    ...imageInputOf(flags),
    areWordsArguments: flags.args,
    user,
    grace: flags.grace,
    killAfter: flags['kill-after'],
    health: healthInputOf(flags),
  };
}

function healthInputOf(flags: TaskFlags): HealthInput {
  return {
    http: flags['health-http'],
    tcp: flags['health-tcp'],
    cmd: flags['health-cmd'],
    interval: flags['health-interval'],
    timeout: flags['health-timeout'],
    retries: flags['health-retries'],
    startPeriod: flags['health-start-period'],
  };
}

/** Rejects flag combinations that would read stdin more than once. */
function checkStdin(flags: TaskFlags): void {
  const readers = [...(flags['env-file'] ?? []), flags['image-secret-file']].filter((path) => path === STDIN);
  if (readers.length > 1) throw badFlag('--env-file', 'stdin can be read only once');
  if (readers.length > 0 && flags.interactive === true) throw badFlag('-i', 'stdin is read for the task already');
}

async function readEnvFile(path: string): Promise<readonly string[]> {
  const pairs = parseEnvFile(await readFlagInput('--env-file', path));
  if (!isRejection(pairs)) return pairs;
  throw badFile('--env-file', path, pairs.message);
}

/** Keeps only the last NAME=VALUE pair for each name, preserving order. */
function lastOfEach(pairs: readonly string[]): readonly string[] {
  const nameOf = (pair: string) => pair.split('=', 1)[0];
  const last = new Map(pairs.map((pair, i) => [nameOf(pair), i]));
  return pairs.filter((pair, i) => last.get(nameOf(pair)) === i);
}
