/** Converts the flags of `app run`, most of which it shares with `task launch`, into a document. */

import { invalidFlagError } from '../../../base/flags/bad-flag.js';
import type { AppDocument } from '../../../services/formats/native/document-schema.js';
import { SIZE } from '../../../services/formats/native/units.js';
import type { InstanceCount } from '../../../services/spec/rules/instance-count.js';
import type { HealthInput } from '../launch/request/health-request.js';
import { parseTaskRequest, type TaskRequestInput } from '../launch/request/task-request.js';
import { applyTaskFlags, type ContainerInput, parseDurationFlag } from './container-request.js';

/** The flags of `app run`. In `health`, PORT is a port name or number and defaults to the app's first port. */
export interface AppDefinitionInput extends ContainerInput, TaskRequestInput {
  /** Ports as NAME or NAME:NUMBER. */
  readonly ports?: readonly string[] | undefined;
  readonly instances?: InstanceCount | undefined;
  readonly minHealthy?: string | undefined;
}

const PORT = /^([a-z0-9](?:[a-z0-9-]*[a-z0-9])?)(?::(\d{1,5}))?$/;
/** Matches a health check target, such as `http/ready`, `/ready` or `https://:admin/ready`. */
const HTTP_TARGET = /^(?:(https?):\/\/)?:?([^/:]*)(\/.*)?$/;
/** Placeholder port that lets the task parser validate the other health check flags. */
const ANY_PORT = '1';

/** Builds a new app's document from the flags. Throws BAD_INPUT naming the invalid flag. */
export function buildAppDocument(name: string, input: AppDefinitionInput, env: NodeJS.ProcessEnv): AppDocument {
  const { health = {}, instances, runtime, scope } = input;
  const ports = (input.ports ?? []).map(parsePort);
  const request = parseTaskRequest(
    { ...input, name: 'app', volumes: [], health: withPlaceholderPort(health) },
    { userName: '', env },
  );
  if (runtime === 'lxc')
    throw invalidFlagError('--runtime', 'apps do not support LXC system containers: use task launch');
  if (request.network.names.length > 0 && ports.length > 0)
    throw invalidFlagError('--port', 'requires host networking: use --publish with a container network');
  if (scope && input.networks?.includes('host'))
    throw invalidFlagError('--scope', 'requires the bridge network: remove --network host');
  const { cpus, mem } = request.amounts;
  const app: AppDocument = { kind: 'app', name, instances, cpus, mem: SIZE.format(mem), ...portKeys(ports) };
  if (request.network.ports.length > 0)
    app.ports = request.network.ports.map(({ containerPort: container, hostPort: host = 0, protocol }) => ({
      container,
      host,
      protocol,
    }));
  if (runtime !== undefined) app.marathon = { ...app.marathon, container: { type: 'DOCKER' } };
  if (request.healthCheck !== undefined)
    app.health = healthKeys(
      health,
      ports.map(({ name }) => name),
    );
  const minHealthy = parseDurationFlag('--min-healthy', input.minHealthy);
  if (minHealthy !== undefined) app.rollout = { min_healthy: minHealthy };
  applyTaskFlags(app, input, request);
  return app;
}

function parsePort(text: string) {
  const [, name, number = '0'] = PORT.exec(text) ?? [];
  if (name === undefined || Number(number) > 65_535)
    throw invalidFlagError('--port', `"${text}" is not NAME or NAME:NUMBER, as in http or http:8080`);
  return { name, port: Number(number) };
}

/**
 * Returns the ports as the `ports` map, or as a Marathon list if a map would reorder numeric names or hide duplicates.
 * The order matters because it determines the ports' environment variables.
 */
function portKeys(ports: readonly { name: string; port: number }[]): Pick<AppDocument, 'marathon' | 'ports'> {
  const byName = Object.fromEntries(ports.map(({ name, port }) => [name, port]));
  const names = Object.keys(byName);
  if (ports.every(({ name }, i) => name === names[i])) return { ports: byName };
  return { marathon: { portDefinitions: ports, requirePorts: ports.some(({ port }) => port > 0) } };
}

/** Replaces the port with a placeholder, because the parser of `task launch` does not accept port names. */
function withPlaceholderPort({ http, tcp, ...health }: HealthInput): HealthInput {
  return {
    ...health,
    http: http === undefined ? undefined : `${ANY_PORT}/`,
    tcp: tcp === undefined ? undefined : ANY_PORT,
  };
}

function healthKeys(flags: HealthInput, names: readonly string[]): AppDocument['health'] {
  const { cmd, http, tcp } = flags;
  const times = {
    interval: parseDurationFlag('--health-interval', flags.interval),
    timeout: parseDurationFlag('--health-timeout', flags.timeout),
    grace: parseDurationFlag('--health-start-period', flags.startPeriod),
    failures: flags.retries,
  };
  if (cmd !== undefined) return { cmd, ...times };
  if (tcp !== undefined) return { tcp: true, port: portOf('--health-tcp', tcp, names), ...times };
  const [, scheme = 'http', port = '', path = '/'] = HTTP_TARGET.exec(http ?? '') ?? [];
  return { [scheme]: path, port: portOf('--health-http', port, names), ...times };
}

function portOf(flag: string, port: string, names: readonly string[]): string | number | undefined {
  if (port === '' || names.includes(port)) return port || undefined;
  if (/^\d{1,5}$/.test(port)) return Number(port);
  throw invalidFlagError(flag, `no --port is named "${port}"`);
}
