/** Parses `--network`, `--publish` and `--hostname` into a task's network settings. */

import { invalidFlagError } from '../../../../base/flags/bad-flag.js';
import { isHostname } from '../../../../base/text/hostname.js';
import type * as mesos from '../../../../wire/gen/mesos.js';

/** The unparsed network flags. */
export interface NetworkInput {
  readonly networks?: readonly string[] | undefined;
  readonly publish?: readonly string[] | undefined;
  readonly hostname?: string | undefined;
}

export interface PublishedPort {
  /** Undefined accepts any offered host port. */
  readonly hostPort: number | undefined;
  readonly containerPort: number;
  readonly protocol: 'tcp' | 'udp';
}

export interface TaskNetwork {
  /** Names of the networks to join. Empty means the host network. */
  readonly names: readonly string[];
  readonly ports: readonly PublishedPort[];
  readonly hostname: string | undefined;
}

/** Docker's name for the host network. No container network can have this name. */
const HOST_NETWORK_NAME = 'host';
/** The built-in network, which needs no plugin or configuration. */
const DEFAULT_NETWORK = 'bridge';
const PORT = /^(?:(\d{1,5}):)?(\d{1,5})(?:\/(tcp|udp))?$/i;

/** Parses a task's network flags. Throws BAD_INPUT naming the invalid flag. */
export function parseTaskNetwork({ hostname, networks = [], publish = [] }: NetworkInput): TaskNetwork {
  const ports = publish.map(parsePublished);
  const twice = ports.find(({ hostPort, protocol }, at) =>
    ports.some(
      (other, i) => i < at && hostPort !== undefined && other.hostPort === hostPort && other.protocol === protocol,
    ),
  );
  if (twice !== undefined) throw invalidFlagError('--publish', `port ${twice.hostPort} is published twice`);
  if (hostname !== undefined && !isHostname(hostname))
    throw invalidFlagError(
      '--hostname',
      `invalid hostname ${JSON.stringify(hostname)}: use letters, digits, dashes and dots`,
    );
  return { names: parseNames(networks, ports.length > 0), ports, hostname };
}

function parseNames(networks: readonly string[], isPublished: boolean): readonly string[] {
  if (networks.length === 0) return isPublished ? [DEFAULT_NETWORK] : [];
  const invalid = networks.find((name, at) => name.trim() === '' || networks.indexOf(name) < at);
  if (invalid !== undefined)
    throw invalidFlagError('--network', invalid.trim() === '' ? 'must not be empty' : `${invalid} is specified twice`);
  if (!networks.includes(HOST_NETWORK_NAME)) return networks;
  if (networks.length > 1) throw invalidFlagError('--network', 'host cannot be combined with other networks');
  if (isPublished)
    throw invalidFlagError('--publish', 'cannot be used with the host network, where all ports are already exposed');
  return [];
}

function parsePublished(text: string): PublishedPort {
  const [, host, container, protocol = 'tcp'] = PORT.exec(text.trim()) ?? [];
  const hostPort = host === undefined ? undefined : Number(host);
  const containerPort = Number(container);
  if (container === undefined || !isPort(containerPort) || (hostPort !== undefined && !isPort(hostPort)))
    throw invalidFlagError(
      '--publish',
      `invalid port mapping ${JSON.stringify(text)}: expected [HOST_PORT:]PORT[/udp]`,
    );
  return { hostPort, containerPort, protocol: protocol.toLowerCase() === 'udp' ? 'udp' : 'tcp' };
}

function isPort(port: number): boolean {
  return port >= 1 && port <= 65_535;
}

/**
 * Builds the network infos, or undefined for the host network. `hostPorts` has the assigned host port for each
 * published port.
 */
export function buildTaskNetworkInfos(
  { names, ports }: TaskNetwork,
  hostPorts: readonly number[],
): mesos.NetworkInfo[] | undefined {
  if (names.length === 0) return undefined;
  const port_mappings = buildTaskPortMappings(ports, hostPorts);
  // Publish only on the first network, because two networks cannot map the same host port.
  return names.map((name, i) => (i === 0 && port_mappings.length > 0 ? { name, port_mappings } : { name }));
}

export function buildTaskPortMappings(
  ports: readonly PublishedPort[],
  hostPorts: readonly number[],
): mesos.NetworkInfo_PortMapping[] {
  return ports.map(({ containerPort, protocol }, i) => {
    return { host_port: hostPorts[i] ?? 0, container_port: containerPort, protocol };
  });
}
