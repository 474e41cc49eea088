/** Where the image of a name may be had: from the mirrors of its registry, and from the registry. Pure. */
import { ImageFailure } from '../image-source.js';
import type { ImageReference } from '../reference.js';

export interface RegistryPlace {
  /** `https://registry.lan:5000` */
  readonly origin: string;
  /** `host` or `host:port`, for people and in files of credentials. Without a port it is the one of TLS. */
  readonly name: string;
  readonly repository: string;
}

export interface RegistryChoice {
  /** Where images are whose names say no registry: a URL. */
  readonly defaultRegistry: string;
  /** URLs by the name of a registry, `docker.io` or `registry.lan:5000`: asked before it, in this order. */
  readonly mirrors?: Readonly<Record<string, readonly string[]>> | undefined;
}

const HUB = 'docker.io';
const HUB_ORIGIN = 'https://registry-1.docker.io';

/** In the order in which they are asked; the registry itself comes last. Throws ImageFailure. */
export function placesOf(
  reference: ImageReference,
  { defaultRegistry, mirrors = {} }: RegistryChoice,
): RegistryPlace[] {
  const own = reference.registry === undefined ? defaultRegistry : urlOf(reference.registry);
  const place = placeAt(own, reference.repository);
  const isHub = isOfHub(place.name);
  const repository = isHub && !place.repository.includes('/') ? `library/${place.repository}` : place.repository;
  const before = Object.entries(mirrors).flatMap(([written, urls]) => (isNameOf(written, place.name) ? urls : []));
  return [...before.map((url) => placeAt(url, repository)), { ...place, repository }];
}

/** Whether the host belongs to Docker Hub, which has several names. */
export function isOfHub(name: string): boolean {
  return name === HUB || name.endsWith(`.${HUB}`);
}

/** Whether who wrote this, a host or a URL, means the registry of that name. */
export function isNameOf(written: string, name: string): boolean {
  const [, scheme, text = ''] = /^(?:(https?):\/\/)?([^/]*)/.exec(written.toLowerCase()) ?? [];
  const host = scheme === 'http' && !/:\d+$/.test(text) ? `${text}:80` : text.replace(/:443$/, '');
  return host === name.toLowerCase() || (isOfHub(host) && isOfHub(name));
}

export function isLoopback(hostname: string): boolean {
  return hostname === 'localhost' || hostname === '127.0.0.1';
}

/** Plain HTTP only by port 80 and on this machine, as in Mesos. */
function urlOf(registry: string): string {
  if (registry === HUB || registry === `index.${HUB}`) return HUB_ORIGIN;
  const [, host = '', port] = /^(.*?)(?::(\d+))?$/.exec(registry) ?? [];
  const isPlain = port === '80' || (isLoopback(host) && port !== undefined && port !== '443');
  return `${isPlain ? 'http' : 'https'}://${registry}`;
}

/** What a URL has behind its host comes before the repository, as for proxies that serve many registries. */
function placeAt(address: string, repository: string): RegistryPlace {
  const url = URL.canParse(address) ? new URL(address) : undefined;
  if (url === undefined || !/^https?:$/.test(url.protocol))
    throw new ImageFailure(`cannot be had: ${JSON.stringify(address)} is no address of a registry`);
  const above = url.pathname.replace(/^\/(v2(\/|$))?|\/$/g, '');
  return { origin: url.origin, name: nameOf(url), repository: above === '' ? repository : `${above}/${repository}` };
}

/** What somebody may say by TLS to `registry.lan` is not for `registry.lan:80`, where all can listen. */
export function nameOf({ host, port, protocol }: URL): string {
  return protocol === 'http:' && port === '' ? `${host}:80` : host;
}
