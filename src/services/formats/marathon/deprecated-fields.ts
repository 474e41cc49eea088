/**
 * Converts deprecated Marathon fields that clients still send: `uris`, `ports`, `ipAddress`, `container.docker.network`
 * and `container.docker.portMappings`. They are accepted but never returned. Pure.
 */

import type { FieldError, FieldPath } from '../../spec/spec-errors.js';
import type { AppJson } from './app-schema.js';

type Container = NonNullable<AppJson['container']>;
type Network = NonNullable<AppJson['networks']>[number];
type PortMapping = NonNullable<Container['portMappings']>[number];

const ARCHIVE = /\.(?:tgz|tbz2|txz|gz|zip|tar(?:\.(?:gz|bz2|xz))?)$/;

/** Names both keys, because errors in a Marathon file are printed without their path. */
function failConflict(fail: (why: string, ...at: FieldPath) => void, other: string, ...at: FieldPath): void {
  fail(`"${at.join('.')}" cannot be combined with ${other}: remove one of them`, ...at);
}

export function convertDeprecatedFields({ uris, ports, ipAddress, ...app }: AppJson): {
  app: AppJson;
  errors: readonly FieldError[];
} {
  const errors: FieldError[] = [];
  const fail = (why: string, ...at: FieldPath): void => void errors.push({ at, why });

  const network = app.container?.docker?.network;
  const hasNetworks = (app.networks ?? []).length > 0;
  if (hasNetworks && ipAddress !== undefined) failConflict(fail, '"networks"', 'ipAddress');
  if (hasNetworks && network !== undefined) failConflict(fail, '"networks"', 'container', 'docker', 'network');
  if (network === 'NONE') fail('network mode NONE is not supported', 'container', 'docker', 'network');
  if (app.container?.docker?.credential !== undefined)
    fail('not supported: configure registry credentials on the agent', 'container', 'docker', 'credential');
  const hasPorts = (ports ?? app.portDefinitions ?? []).length > 0;
  if (ipAddress !== undefined && hasPorts) failConflict(fail, '"ports" or "portDefinitions"', 'ipAddress');
  if (ports !== undefined && app.portDefinitions !== undefined && !isSamePorts(ports, app.portDefinitions))
    fail('conflicts with "portDefinitions"', 'ports');
  if ((uris ?? []).length > 0 && (app.fetch ?? []).length > 0) failConflict(fail, '"fetch"', 'uris');

  const networks = oldNetworks(network, ipAddress) ?? app.networks;
  const container = app.container ?? (ipAddress === undefined ? undefined : { type: 'MESOS' as const, volumes: [] });
  const portDefinitions = app.portDefinitions ?? ports?.map((port) => ({ port, protocol: 'tcp' as const }));
  const fetch = (uris ?? []).length === 0 ? app.fetch : uris?.filter((uri) => uri !== '').map(fetchOf);
  return {
    app: {
      ...app,
      ...(networks === undefined ? {} : { networks }),
      ...(portDefinitions === undefined ? {} : { portDefinitions }),
      ...(fetch === undefined ? {} : { fetch }),
      ...(container === undefined ? {} : { container: newContainer(container, discoveredPorts(ipAddress), fail) }),
    },
    errors,
  };
}

function isSamePorts(ports: readonly number[], definitions: readonly { readonly port: number }[]): boolean {
  return ports.length === definitions.length && ports.every((port, i) => port === definitions[i]?.port);
}

function fetchOf(uri: string): NonNullable<AppJson['fetch']>[number] {
  return { uri, extract: ARCHIVE.test(uri.replace(/[?#].*$/s, '')), executable: false, cache: false };
}

function oldNetworks(network: string | undefined, ipAddress: AppJson['ipAddress']): Network[] | undefined {
  const labels = ipAddress?.labels === undefined ? {} : { labels: ipAddress.labels };
  if (network === 'HOST') return [{ mode: 'host' }];
  if (network === 'BRIDGE') return [{ mode: 'container/bridge', ...labels }];
  if (network !== 'USER' && ipAddress === undefined) return undefined;
  const name = ipAddress?.networkName;
  return [{ mode: 'container', ...(name === undefined ? {} : { name }), ...labels }];
}

function discoveredPorts(ipAddress: AppJson['ipAddress']): PortMapping[] {
  return (ipAddress?.discovery?.ports ?? []).map(({ number, ...port }) => ({
    ...port,
    containerPort: number,
    servicePort: 0,
  }));
}

function newContainer(
  { docker, ...container }: Container,
  discovered: readonly PortMapping[],
  fail: (why: string, ...at: FieldPath) => void,
): Container {
  const { network: _network, credential: _credential, portMappings: old, ...image } = docker ?? {};
  const given = container.portMappings ?? [];
  if ((old ?? []).length > 0 && given.length > 0)
    failConflict(fail, '"container.portMappings"', 'container', 'docker', 'portMappings');
  if (discovered.length > 0 && (container.type === 'DOCKER' || given.length > 0))
    fail('applies only to containers of type MESOS without "portMappings"', 'ipAddress', 'discovery');
  const portMappings =
    given.length > 0 ? given : discovered.length > 0 ? [...discovered] : (old ?? container.portMappings);
  return {
    ...container,
    ...(portMappings === undefined ? {} : { portMappings }),
    ...(docker === undefined ? {} : { docker: image as NonNullable<Container['docker']> }),
  };
}
