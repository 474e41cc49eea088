/** Resolves an image reference to the endpoints of its registry and mirrors. Pure. */

import { ImageFailure } from '../image-source.js';
import type { ImageReference } from '../reference.js';
import type { MasterAccess } from './master-transport.js';

export interface RegistryEndpoint {
  /** The URL origin, such as `https://registry.lan:5000`. */
  readonly origin: string;
  /** `host` or `host:port`, as used in messages and credential files. No port implies HTTPS. */
  readonly name: string;
  readonly repository: string;
}

export interface RegistryAndMirrorSettings {
  /** The registry URL for references that name no registry. */
  readonly defaultRegistry: string;
  /** How to reach the masters. Set only for `cluster.internal` images, which only the masters serve. */
  readonly masters?: MasterAccess | undefined;
  /** Mirror URLs by registry name (`docker.io`, `registry.lan:5000`). They are tried in order before the registry. */
  readonly mirrors?: Readonly<Record<string, readonly string[]>> | undefined;
}

const HUB = 'docker.io';
const HUB_ORIGIN = 'https://registry-1.docker.io';

/** Returns the endpoints to try: the mirrors, then the registry. Throws ImageFailure. */
export function registryEndpointsOf(
  reference: ImageReference,
  { defaultRegistry, masters, mirrors = {} }: RegistryAndMirrorSettings,
): RegistryEndpoint[] {
  if (masters !== undefined)
    return masters.addresses.map((address) => endpointAt(`http://${address}`, reference.repository));
  const own = reference.registry === undefined ? defaultRegistry : urlOf(reference.registry);
  const endpoint = endpointAt(own, reference.repository);
  const isHub = isDockerHub(endpoint.name);
  const repository =
    isHub && !endpoint.repository.includes('/') ? `library/${endpoint.repository}` : endpoint.repository;
  const before = Object.entries(mirrors).flatMap(([written, urls]) =>
    refersToRegistry(written, endpoint.name) ? urls : [],
  );
  return [...before.map((url) => endpointAt(url, repository)), { ...endpoint, repository }];
}

/** Whether the host belongs to Docker Hub, which has several names. */
export function isDockerHub(name: string): boolean {
  return name === HUB || name.endsWith(`.${HUB}`);
}

/** Whether a configured host or URL refers to the registry `name`. */
export function refersToRegistry(written: string, name: string): boolean {
  const [, scheme, text = ''] = /^(?:(https?):\/\/)?([^/]*)/.exec(written.toLowerCase()) ?? [];
  const host = scheme === 'http' && !/:\d+$/.test(text) ? `${text}:80` : text.replace(/:443$/, '');
  return host === name.toLowerCase() || (isDockerHub(host) && isDockerHub(name));
}

export function isLoopback(hostname: string): boolean {
  return hostname === 'localhost' || hostname === '127.0.0.1';
}

/** Returns a registry's URL. As in Mesos, plain HTTP is used only on port 80 and on loopback. */
function urlOf(registry: string): string {
  if (registry === HUB || registry === `index.${HUB}`) return HUB_ORIGIN;
  const [, host = '', port] = /^(.*?)(?::(\d+))?$/.exec(registry) ?? [];
  const isPlain = port === '80' || (isLoopback(host) && port !== undefined && port !== '443');
  return `${isPlain ? 'http' : 'https'}://${registry}`;
}

/** Builds an endpoint. The URL's path becomes a repository prefix, for proxies that serve several registries. */
function endpointAt(address: string, repository: string): RegistryEndpoint {
  const url = URL.canParse(address) ? new URL(address) : undefined;
  if (url === undefined || !/^https?:$/.test(url.protocol))
    throw new ImageFailure(`cannot be pulled: invalid registry address ${JSON.stringify(address)}`);
  const above = url.pathname.replace(/^\/(v2(\/|$))?|\/$/g, '');
  return {
    origin: url.origin,
    name: registryNameFromUrl(url),
    repository: above === '' ? repository : `${above}/${repository}`,
  };
}

/**
 * Returns a URL's registry name. HTTP gets an explicit `:80`, so that credentials for the HTTPS host are never sent in
 * plaintext.
 */
export function registryNameFromUrl({ host, port, protocol }: URL): string {
  return protocol === 'http:' && port === '' ? `${host}:80` : host;
}
