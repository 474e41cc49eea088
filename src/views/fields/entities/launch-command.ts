/** Reconstructs a `mesoctl task launch` command line from an existing task, so users can launch a copy. Pure. */
import { formatDuration } from '../../../base/text/duration.js';
import { formatExactSizes } from '../../../base/text/format.js';
import { shellCommand } from '../../../base/text/shell-word.js';
import { dockerSemanticsLabels, parseDockerSemantics } from '../../../wire/docker-semantics.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import {
  isDockerEngineContainer,
  isSystemContainer,
  SYSTEM_CONTAINER_RUNTIME,
} from '../../../wire/system-container.js';

export interface RelaunchCommandLine {
  readonly text: string;
  /** The task's command as a shell line. Empty if the task runs its image's default command. */
  readonly program: string;
  /** Task settings that the command line cannot reproduce, such as `the secret TOKEN`. */
  readonly lacks: readonly string[];
}

const NS_PER_MS = 1e6;

/** Builds the command that launches a copy of `task`. `command` comes from its agent; `role` is its allocation role. */
export function buildRelaunchCommandLine(
  task: mesos.Task,
  command: mesos.CommandInfo,
  role: string,
): RelaunchCommandLine {
  const grace = task.kill_policy?.grace_period?.nanoseconds;
  const argv = [
    ...['mesoctl', 'task', 'launch', '--detach', ...flag('name', task.name)],
    ...resourceFlags(task),
    ...(role === '*' ? [] : flag('role', role)),
    ...processFlags(task, command),
    ...containerFlags(task.container),
    ...(command.uris ?? []).flatMap((uri) => flag('uri', uriText(uri))),
    ...(command.environment?.variables ?? []).flatMap(variableFlag),
    ...healthFlags(task.health_check),
    ...flag('grace', grace === undefined ? undefined : formatDuration(Number(grace) / NS_PER_MS)),
  ];
  const program = programOf(command, isDockerEngineContainer(task.container));
  return {
    text: shellCommand([...argv, ...(program.length === 0 ? [] : ['--', ...program])]),
    program: command.shell === false ? shellCommand(program) : (command.value ?? ''),
    lacks: omittedSettings(task, command),
  };
}

function flag(name: string, value: string | number | undefined): readonly string[] {
  return value === undefined ? [] : [`--${name}`, String(value)];
}

function resourceFlags({ resources = [] }: mesos.Task): readonly string[] {
  const sum = (wanted: string) =>
    resources.reduce((total, { name, scalar }) => total + (name === wanted ? (scalar?.value ?? 0) : 0), 0);
  const size = (name: string) => (sum(name) > 0 ? formatExactSizes(sum(name))[0] : undefined);
  return [
    ...flag('cpus', sum('cpus') || undefined),
    ...flag('mem', size('mem')),
    ...flag('disk', size('disk')),
    ...flag('gpus', sum('gpus') || undefined),
    ...(resources.some(({ revocable }) => revocable !== undefined) ? ['--revocable'] : []),
  ];
}

/** The parameters of `docker run` that have a flag of the same name. */
const IMAGE_FLAGS: ReadonlySet<string> = new Set([
  'entrypoint',
  'hostname',
  'stop-signal',
  'shm-size',
  'user',
  'workdir',
]);

function processFlags(task: mesos.Task, { arguments: args = [], value }: mesos.CommandInfo): readonly string[] {
  if (isDockerEngineContainer(task.container)) return [];
  const semantics = parseDockerSemantics(task);
  if (semantics === undefined)
    return [...flag('user', task.user), ...flag('image-semantics', task.container?.mesos?.image && 'mesos')];
  const options = new Map(
    semantics.parameters.filter(({ key }) => IMAGE_FLAGS.has(key)).map((one) => [one.key, one.value]),
  );
  return [
    ...flag('host-user', task.user === 'root' ? undefined : task.user),
    // Docker interprets a size without a unit as bytes.
    ...[...options].flatMap(([key, text]) => flag(key, key === 'shm-size' ? text.replace(/\d$/, '$&b') : text)),
    ...(value === undefined && args.length > 0 ? ['--args'] : []),
  ];
}

function containerFlags(container: mesos.ContainerInfo | undefined): readonly string[] {
  if (container === undefined) return [];
  const { hostname, mesos: own, network_infos = [], tty_info, volumes = [] } = container;
  const docker = container.type === 'DOCKER' ? container.docker : undefined;
  const runtime = docker === undefined ? undefined : isSystemContainer(container) ? SYSTEM_CONTAINER_RUNTIME : 'docker';
  const isPulled = docker?.force_pull_image === true || own?.image?.cached === false;
  const parameters = (docker?.parameters ?? []).filter(
    ({ key }) => runtime !== SYSTEM_CONTAINER_RUNTIME || key !== 'runtime',
  );
  const drivers = volumes.map(({ source }) => source?.docker_volume?.driver);
  const published = docker?.port_mappings ?? network_infos[0]?.port_mappings ?? [];
  return [
    ...flag('runtime', runtime),
    ...flag('image', docker?.image ?? own?.image?.docker?.name),
    ...(isPulled ? ['--pull', 'always'] : []),
    ...parameters.flatMap(({ key, value }) => flag('docker-param', `${key}=${value}`)),
    ...volumes.flatMap((volume) => flag('volume', volumeText(volume))),
    ...flag(
      'volume-driver',
      drivers.find((driver) => driver !== undefined),
    ),
    ...networksOf(container).flatMap((name) => flag('network', name)),
    // Omit the host port, because the original one may still be in use.
    ...published.flatMap(({ container_port, protocol = 'tcp' }) =>
      flag('publish', protocol === 'tcp' ? container_port : `${container_port}/${protocol}`),
    ),
    ...flag('hostname', hostname),
    ...(tty_info === undefined ? [] : ['--tty']),
  ];
}

function networksOf({ docker, network_infos = [] }: mesos.ContainerInfo): readonly string[] {
  if (docker?.network === 'HOST') return ['host'];
  if (docker?.network === 'NONE') return ['none'];
  return network_infos.flatMap(({ name }) => name ?? []);
}

/** Formats a volume as a `--volume` value. Returns undefined if the flag cannot express it. */
function volumeText({ container_path, host_path, mode, source }: mesos.Volume): string | undefined {
  const from = host_path ?? source?.docker_volume?.name;
  return from === undefined ? undefined : `${from}:${container_path}${mode === 'RO' ? ':ro' : ''}`;
}

function uriText({ cache, executable, extract, output_file, value }: mesos.CommandInfo_URI): string {
  const options = [
    cache === true && 'cache',
    executable === true && 'executable',
    extract === false && 'no-extract',
    output_file !== undefined && `as=${output_file}`,
  ];
  return [value, ...options.filter((option) => option !== false)].join(',');
}

function healthFlags(check: mesos.HealthCheck | undefined): readonly string[] {
  if (check === undefined) return [];
  const { command, consecutive_failures, grace_period_seconds, http, interval_seconds, tcp, timeout_seconds } = check;
  const seconds = (value: number | undefined) => (value === undefined ? undefined : formatDuration(1000 * value));
  return [
    ...flag('health-cmd', command?.value),
    ...flag('health-tcp', tcp?.port),
    ...flag(
      'health-http',
      http && `${http.scheme === undefined ? '' : `${http.scheme}://:`}${http.port}${http.path ?? ''}`,
    ),
    ...flag('health-interval', seconds(interval_seconds)),
    ...flag('health-timeout', seconds(timeout_seconds)),
    ...flag('health-retries', consecutive_failures),
    ...flag('health-start-period', seconds(grace_period_seconds)),
  ];
}

/**
 * Returns the arguments that `task launch` parses back into `command`. It treats several arguments as an argv, and a
 * single argument containing whitespace as a shell line.
 */
function programOf(command: mesos.CommandInfo, isDockerEngine: boolean): readonly string[] {
  const { arguments: args = [], shell = true, value } = command;
  if (value === undefined) return args;
  if (shell) return /\s/.test(value) ? [value] : ['sh', '-c', value];
  // Except for Docker Engine containers, `arguments` starts with the program name (argv[0]).
  const argv = [value, ...(isDockerEngine ? args : args.slice(1))];
  return argv.length === 1 && /\s/.test(value) ? ['env', value] : argv;
}

function omittedSettings(
  { container, labels, limits, resources = [] }: mesos.Task,
  command: mesos.CommandInfo,
): readonly string[] {
  const parameters = (parseDockerSemantics({ container, labels })?.parameters ?? []).filter(
    ({ key }) => IMAGE_FLAGS.has(key) || key === 'init',
  );
  const restored = dockerSemanticsLabels({ parameters, usesImageHealthCheck: true });
  const secrets = (command.environment?.variables ?? []).filter((variable) => variableFlag(variable).length === 0);
  const volumes = (container?.volumes ?? []).filter((volume) => volumeText(volume) === undefined);
  return [
    ...secrets.map(({ name }) => `the secret ${name}`),
    ...volumes.map(({ container_path }) => `the volume at ${container_path}`),
    ...(container?.mesos?.image?.docker?.config === undefined ? [] : ['the image credentials']),
    ...(Object.keys(limits ?? {}).length === 0 ? [] : ['the resource limits']),
    ...(resources.some(({ name }) => name === 'ports') && container?.network_infos === undefined ? ['the ports'] : []),
    ...((labels?.labels ?? []).every(({ key, value }) => restored.some((one) => one.key === key && one.value === value))
      ? []
      : ['the labels']),
  ];
}

/** Returns no flag for a redacted value or for a member of a secret, which `--secret` cannot express. */
function variableFlag({ name, secret, value }: mesos.Environment_Variable): readonly string[] {
  if (value !== undefined) return flag('env', `${name}=${value}`);
  const reference = secret?.reference;
  return reference === undefined || reference.key !== undefined ? [] : flag('secret', `${name}=${reference.name}`);
}
