/** Flags that describe a task, the same for every command that runs one. */

import { invalidFlagError } from '../../../../base/flags/bad-flag.js';
import { isRejection } from '../../../../base/rejection.js';
import { parseEnvFile } from '../../../../base/text/env-file.js';
import { Flags } from '../../../oclif.js';
import { normalizeTimeLimit } from '../../../shared/args/parse-time.js';
import { DEFAULT_CPUS, DEFAULT_DISK, DEFAULT_MEM } from '../../../shared/args/task-resources.js';
import { invalidFlagFileError, readFlagInput, STDIN } from '../../../shared/input/flag-file.js';
import { loadSecretInput, type TaskSecretFlags } from '../../secret/secret-input.js';
import type { HealthInput } from './health-request.js';
import type { ImageInput } from './image-request.js';
import { RUNTIMES, type Runtime } from './runtime-request.js';
import type { TaskRequestInput } from './task-request.js';

/** The flags that override what an image declares. */
export const imageFlags = {
  entrypoint: Flags.string({
    summary: "program that replaces the image's ENTRYPOINT and CMD; receives the arguments after --",
    helpValue: 'PROGRAM',
  }),
  workdir: Flags.string({ summary: "working directory (the image's WORKDIR, or the sandbox)", helpValue: 'PATH' }),
  'stop-signal': Flags.string({
    summary: "signal that stops the task (the image's STOPSIGNAL, or SIGTERM)",
    helpValue: 'SIGNAL',
  }),
  'shm-size': Flags.string({ summary: 'size of /dev/shm in the image: 256M, 1G (64M)', helpValue: 'MB' }),
  hostname: Flags.string({ summary: 'host name inside the container', helpValue: 'NAME' }),
  'host-user': Flags.string({
    summary: "host user that the image's root is mapped to (root, if you may run tasks as root)",
    helpValue: 'USER',
  }),
  'image-semantics': Flags.option({
    options: ['docker', 'mesos'] as const,
    summary: "docker honours the image's USER, STOPSIGNAL and HEALTHCHECK; mesos does not (docker, or as stored)",
    helpValue: 'NAME',
  })(),
};

export const whereFlag = Flags.string({
  summary: "agent attribute to require: gpu_model=Tesla-T4, 'gpu_model~A100.*', hostname!=node-3",
  helpValue: 'CONDITION',
  multiple: true,
  multipleNonGreedy: true,
});

export const taskFlags = {
  name: Flags.string({ summary: 'task name (default: the program name)', helpValue: 'NAME' }),
  // These flags have no oclif `default`, because --resources may set the same amounts.
  cpus: Flags.string({ summary: `CPU cores (${DEFAULT_CPUS})`, helpValue: 'N' }),
  mem: Flags.string({ summary: `memory limit: 512, 512M, 2G (${DEFAULT_MEM})`, helpValue: 'MB' }),
  disk: Flags.string({ summary: `disk space (${DEFAULT_DISK})`, helpValue: 'MB' }),
  resources: Flags.string({
    summary: "any resources, in Mesos text or JSON format: 'cpus:0.5;mem:64;ports:[8080-8081]'",
    helpValue: 'LIST',
  }),
  env: Flags.string({
    char: 'e',
    summary: 'environment variable; NAME alone uses your current value',
    helpValue: 'NAME=VALUE',
    multiple: true,
    multipleNonGreedy: true,
  }),
  'env-file': Flags.string({
    summary: 'file of environment variables, one per line, or - for stdin; --env overrides it',
    helpValue: 'FILE',
    multiple: true,
    multipleNonGreedy: true,
  }),
  uri: Flags.string({
    summary: 'file to fetch into the sandbox; archives are extracted; add ,cache ,executable ,no-extract or ,as=NAME',
    helpValue: 'URI',
    multiple: true,
    multipleNonGreedy: true,
  }),
  image: Flags.string({
    summary: 'container image: alpine:3.20, registry.lan/shop/web:1.9; without COMMAND, runs its default command',
    helpValue: 'IMAGE',
  }),
  args: Flags.boolean({ summary: "pass the arguments after -- to the image's ENTRYPOINT, as docker run does" }),
  'image-secret-file': Flags.string({
    summary: "registry credentials file in docker login format (default: the agent's credentials)",
    helpValue: 'FILE',
  }),
  runtime: Flags.option({
    options: RUNTIMES,
    summary: 'container runtime: docker for Docker Engine, lxc for a system container (default: built-in)',
    helpValue: 'NAME',
  })(),
  'docker-param': Flags.string({
    summary: 'additional docker run flag, without leading dashes: shm-size=1g, cap-add=NET_ADMIN',
    helpValue: 'KEY=VALUE',
    multiple: true,
    multipleNonGreedy: true,
  }),
  pull: Flags.option({
    options: ['always', 'missing'] as const,
    summary: 'image pull policy; always checks the registry even if the image is cached (missing)',
    helpValue: 'WHEN',
  })(),
  volume: Flags.string({
    char: 'v',
    summary: 'host file or directory to mount, and its path in the task: /srv/data:data, /etc/app.conf:app.conf:ro',
    helpValue: 'SOURCE:PATH',
    multiple: true,
    multipleNonGreedy: true,
  }),
  'volume-driver': Flags.string({
    summary: 'Docker volume driver on the agents for named volumes, such as orders:data',
    helpValue: 'NAME',
  }),
  network: Flags.string({
    summary: 'host, bridge, or a CNI network of the agents (host; bridge with --publish or --runtime docker)',
    helpValue: 'NAME',
    multiple: true,
    multipleNonGreedy: true,
  }),
  publish: Flags.string({
    char: 'p',
    summary: 'publish a container port on the host: 8080:80, 53:53/udp; 80 alone uses any host port',
    helpValue: '[PORT:]PORT',
    multiple: true,
    multipleNonGreedy: true,
  }),
  ...imageFlags,
  user: Flags.string({
    summary: "user to run as; with an image, also UID:GID (you, or the image's USER)",
    helpValue: 'USER',
  }),
  grace: Flags.string({
    summary: 'time from the stop signal to SIGKILL (3s; an image: 10s; a persistent volume or an LXC system: 30s)',
    helpValue: 'DURATION',
  }),
  'kill-after': Flags.string({
    summary: 'kill the task and mark it failed after it has run this long (never)',
    helpValue: 'DURATION',
    parse: normalizeTimeLimit,
  }),
  'health-http': Flags.string({
    summary: 'HTTP health check, passing on 200 to 399: 8080/ready; https://:8443/ready',
    helpValue: 'PORT/PATH',
  }),
  'health-tcp': Flags.string({ summary: 'TCP health check on this port', helpValue: 'PORT' }),
  'health-cmd': Flags.string({ summary: 'health check command to run alongside the task', helpValue: 'COMMAND' }),
  'health-interval': Flags.string({ summary: 'interval between health checks (10s)', helpValue: 'DURATION' }),
  'health-timeout': Flags.string({ summary: 'timeout of each health check (20s)', helpValue: 'DURATION' }),
  'health-retries': Flags.integer({
    summary: 'consecutive failures before the task is killed (3)',
    helpValue: 'N',
    min: 1,
    max: 1_000_000,
  }),
  'health-start-period': Flags.string({
    summary: 'startup period in which failures are ignored (10s for a task, 5m for an app)',
    helpValue: 'DURATION',
  }),
};

interface ImageFlags extends Pick<ImageInput, 'entrypoint' | 'workdir' | 'hostname'> {
  readonly 'stop-signal'?: string | undefined;
  readonly 'shm-size'?: string | undefined;
  readonly 'host-user'?: string | undefined;
  readonly 'image-semantics'?: ImageInput['imageSemantics'];
}

export function imageInputFromFlags(flags: ImageFlags): ImageInput {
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

interface TaskFlags extends ImageFlags, TaskSecretFlags {
  readonly args?: boolean | undefined;
  readonly where?: readonly string[] | undefined;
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
  readonly 'rate-limit'?: readonly string[] | undefined;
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

/** Builds the task input from flags, reading the files that they name. `canRemove` is for updates of a definition. Throws BAD_INPUT. */
export async function loadTaskInputFromFlags(
  flags: TaskFlags,
  words: readonly string[],
  { canRemove = false } = {},
): Promise<Omit<TaskRequestInput, 'role'>> {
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
    secrets: loadSecretInput(flags, { canRemove }),
    mustPull: flags.pull === 'always',
    runtime: flags.runtime,
    dockerParams: flags['docker-param'],
    name,
    cpus,
    mem,
    disk,
    resources,
    gpus: flags.gpus,
    rateLimits: flags['rate-limit'],
    where: flags.where,
    useRevocable: flags.revocable,
    env: lastOfEach([...variables, ...(env ?? [])]),
    uris: uri,
    volumes: volume,
    volumeDriver: flags['volume-driver'],
    networks,
    publish,
    ...imageInputFromFlags(flags),
    passesArgsToEntrypoint: flags.args,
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
  if (readers.length > 1) throw invalidFlagError('--env-file', 'stdin can be read only once');
  if (readers.length > 0 && flags.interactive === true)
    throw invalidFlagError('-i', 'stdin is already used by --env-file or --image-secret-file');
}

async function readEnvFile(path: string): Promise<readonly string[]> {
  const pairs = parseEnvFile(await readFlagInput('--env-file', path));
  if (!isRejection(pairs)) return pairs;
  throw invalidFlagFileError('--env-file', path, pairs.message);
}

/** Keeps only the last NAME=VALUE pair for each name, preserving order. */
function lastOfEach(pairs: readonly string[]): readonly string[] {
  const nameOf = (pair: string) => pair.split('=', 1)[0];
  const last = new Map(pairs.map((pair, i) => [nameOf(pair), i]));
  return pairs.filter((pair, i) => last.get(nameOf(pair)) === i);
}
