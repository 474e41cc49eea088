/** Converts the flags of `app run`, most of which it shares with `task launch`, into a Marathon app definition. */

import { parseDuration } from '../../base/text/duration.js';
import { withImageOptions } from '../../services/api/definition-rules.js';
import { type InstanceCount, ROOT_USER } from '../../services/api/definitions.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { invalidFlagError, unwrapParsedFlag } from '../args/bad-flag.js';
import type { HealthInput } from '../launch/request/health-request.js';
import { parseImageOptions } from '../launch/request/image-request.js';
import { parseDockerParamFlag } from '../launch/request/runtime-request.js';
import { parseTaskRequest, type TaskRequest, type TaskRequestInput } from '../launch/request/task-request.js';
import { withAppSecrets } from '../secret/secret-edit.js';
import { commandFromArgs } from '../task/command-args.js';
import { applyNetworkFlags, type NetworkInput } from './network-request.js';
import { applyVolumeFlags, type VolumeInput } from './volume-request.js';

/** The flags of `app run`. In `health`, PORT is a port name or number and defaults to the app's first port. */
export interface AppDefinitionInput extends NetworkInput, TaskRequestInput, VolumeInput {
  /** Ports as NAME or NAME:NUMBER. */
  readonly ports?: readonly string[] | undefined;
  readonly instances?: InstanceCount | undefined;
  readonly priority?: number | undefined;
}

type Json = Readonly<Record<string, unknown>>;

interface NamedPort {
  readonly name: string;
  readonly port: number;
}

const PORT = /^([a-z0-9](?:[a-z0-9-]*[a-z0-9])?)(?::(\d{1,5}))?$/;
/** Matches a health check target, such as `http/ready`, `/ready` or `https://:admin/ready`. */
const HTTP_TARGET = /^(?:(https?):\/\/)?:?([^/:]*)(\/.*)?$/;
/** Placeholder port that lets the task parser validate the other health check flags. */
const ANY_PORT = '1';

/** Builds an app definition from command-line flags. Throws BAD_INPUT naming the invalid flag. */
export function buildAppDefinition(id: string, input: AppDefinitionInput, env: NodeJS.ProcessEnv): Json {
  const { health = {}, instances, ports: written = [], ...task } = input;
  const ports = written.map(parsePort);
  const request = parseTaskRequest(
    { ...task, name: 'app', volumes: [], health: withPlaceholderPort(health) },
    { userName: '', env },
  );
  if (request.runtime?.name === 'lxc')
    throw invalidFlagError('--runtime', 'apps do not support LXC system containers: use task launch');
  const isOnHost = request.network.names.length === 0;
  if (!isOnHost && ports.length > 0)
    throw invalidFlagError('--port', 'requires host networking: use --publish with a container network');
  if (input.scope && input.networks?.includes('host'))
    throw invalidFlagError('--scope', 'requires the bridge network: remove --network host');
  const hasImage = input.image !== undefined;
  const parameters = withImageOptions(
    (input.dockerParams ?? []).map(parseDockerParamFlag),
    parseImageOptions(input, hasImage),
  );
  const { cpus, disk, gpus = 0, mem } = request.amounts;
  const app = withoutEmpty({
    id,
    ...buildAppCommandFields(input.words, parameters),
    instances,
    cpus,
    mem,
    disk,
    gpus,
    role: input.role === '*' ? undefined : input.role,
    priority: input.priority,
    user: input.user,
    // With any other host user, the services would silently use the agent's own containerizer.
    hostUser:
      input.hostUser ?? (input.runtime === 'docker' && input.imageSemantics !== 'mesos' ? ROOT_USER : undefined),
    imageSemantics: input.imageSemantics ?? (hasImage ? 'auto' : undefined),
    env: Object.fromEntries((request.command.environment?.variables ?? []).map(({ name, value }) => [name, value])),
    fetch: (request.command.uris ?? []).map(({ value, output_file, ...uri }) => ({
      uri: value,
      ...uri,
      destPath: output_file,
    })),
    ...(isOnHost ? hostPorts(ports) : { networks: networksJson(request.network.names) }),
    ...applyNetworkFlags(input),
    container: containerJson(request, input, parameters),
    healthChecks: healthJson(
      health,
      request.healthCheck,
      ports.map(({ name }) => name),
    ),
    taskKillGracePeriodSeconds: parseGracePeriodSeconds(input.grace),
  });
  return withAppSecrets(app, input.secrets);
}

function parsePort(text: string): NamedPort {
  const [, name, number = '0'] = PORT.exec(text) ?? [];
  if (name === undefined || Number(number) > 65_535)
    throw invalidFlagError('--port', `"${text}" is not NAME or NAME:NUMBER, as in http or http:8080`);
  return { name, port: Number(number) };
}

function hostPorts(ports: readonly NamedPort[]): Json {
  return { portDefinitions: ports, requirePorts: ports.some(({ port }) => port > 0) || undefined };
}

/**
 * Builds the `cmd` or `args` field of an app. With an entrypoint, even a single word that contains spaces becomes an
 * argument instead of a shell command.
 */
export function buildAppCommandFields(words: readonly string[], parameters: readonly mesos.Parameter[]): Json {
  const { shell, value } = commandFromArgs(words);
  const hasEntrypoint = parameters.some((one) => one.key === 'entrypoint' && one.value !== '');
  return shell === true && !hasEntrypoint ? { cmd: value } : { args: words };
}

function networksJson(names: readonly string[]): readonly Json[] {
  return names.map((name) => (name === 'bridge' ? { mode: 'container/bridge' } : { mode: 'container', name }));
}

function containerJson(
  { image, network, runtime }: TaskRequest,
  input: AppDefinitionInput,
  parameters: readonly mesos.Parameter[],
): Json | undefined {
  const volumes = applyVolumeFlags([], input, image !== undefined);
  const mappings = network.ports.map(({ containerPort, hostPort = 0, protocol }) => ({
    containerPort,
    hostPort,
    protocol,
  }));
  if (image === undefined && volumes.length === 0 && network.names.length === 0) return undefined;
  return withoutEmpty({
    type: runtime === undefined ? 'MESOS' : 'DOCKER',
    docker:
      image === undefined
        ? undefined
        : withoutEmpty({
            image: input.image,
            forcePullImage: input.mustPull === true || undefined,
            parameters,
          }),
    volumes,
    portMappings: network.names.length === 0 ? undefined : mappings,
  });
}

/** Replaces the port with a placeholder, because the parser of `task launch` does not accept port names. */
function withPlaceholderPort({ http, tcp, ...health }: HealthInput): HealthInput {
  return {
    ...health,
    http: http === undefined ? undefined : `${ANY_PORT}/`,
    tcp: tcp === undefined ? undefined : ANY_PORT,
  };
}

function healthJson(
  flags: HealthInput,
  check: mesos.HealthCheck | undefined,
  names: readonly string[],
): readonly Json[] {
  if (check === undefined) return [];
  return [
    withoutEmpty({
      ...probeJson(flags, names),
      intervalSeconds: check.interval_seconds ?? 10,
      timeoutSeconds: check.timeout_seconds,
      gracePeriodSeconds: check.grace_period_seconds,
      maxConsecutiveFailures: check.consecutive_failures,
    }),
  ];
}

function probeJson({ cmd, http, tcp }: HealthInput, names: readonly string[]): Json {
  if (cmd !== undefined) return { protocol: 'COMMAND', command: { value: cmd } };
  if (tcp !== undefined) return { protocol: 'TCP', ...portJson('--health-tcp', tcp, names) };
  const [, scheme = 'http', port = '', path = '/'] = HTTP_TARGET.exec(http ?? '') ?? [];
  return { protocol: scheme.toUpperCase(), path, ...portJson('--health-http', port, names) };
}

function portJson(flag: string, port: string, names: readonly string[]): Json {
  if (port === '') return { portIndex: 0 };
  const portIndex = names.indexOf(port);
  if (portIndex >= 0) return { portIndex };
  if (/^\d{1,5}$/.test(port)) return { port: Number(port) };
  throw invalidFlagError(flag, `no --port is named "${port}"`);
}

/** Parses `--grace` and rounds it up to whole seconds. Throws BAD_INPUT if the duration is invalid. */
export function parseGracePeriodSeconds(text: string | undefined): number | undefined {
  return text === undefined ? undefined : Math.ceil(unwrapParsedFlag('--grace', parseDuration(text)) / 1000);
}

function withoutEmpty(fields: Json): Json {
  const isEmpty = (value: unknown) =>
    value === undefined ||
    (typeof value === 'object' && value !== null && !Array.isArray(value) && Object.keys(value).length === 0);
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => !isEmpty(value)));
}
