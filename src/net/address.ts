/**
 * Parses and formats daemon addresses: `HOST:PORT`, `HOST`, `[::1]:5050`, or a comma-separated list. Mesos `zk://`
 * addresses are rejected with an explanation, because mesoctl does not discover masters through ZooKeeper. Pure.
 */
import { isRejection, type Rejection, reject } from '../base/rejection.js';
import { splitList } from '../base/text/split-list.js';

/** The address of a master or an agent. */
export interface Address {
  /** A hostname or IP literal. IPv6 literals have no brackets. */
  readonly host: string;
  /** A TCP port. */
  readonly port: number;
}

/** The IP address and port on which a server listens or is reachable. */
export interface Endpoint {
  readonly ip: string;
  readonly port: number;
}

export const DEFAULT_MASTER_PORT = 5050;
/** The master address used when none is configured. */
export const DEFAULT_MASTER_ADDRESS = `127.0.0.1:${DEFAULT_MASTER_PORT}`;
export const DEFAULT_AGENT_PORT = 5051;

const MAX_ADDRESSES = 64;

/** Parses `HOST[:PORT]`. For invalid text, it returns a rejection with a `message`. */
export function parseAddress(text: string, defaultPort: number = DEFAULT_MASTER_PORT): Address | Rejection<'invalid'> {
  const trimmed = text.trim();
  // Resolving a token as a hostname would leak it to DNS servers.
  if (/^["']?mc[tj]_[a-z0-9]{10}\./.test(trimmed))
    return reject('invalid', 'expected an address but got a token: use HOST:PORT, for example 127.0.0.1:5050');
  if (trimmed.startsWith('zk://'))
    return reject(
      'invalid',
      // Do not echo the address, which may contain a password.
      'zk:// is a ZooKeeper address: list the masters instead, as HOST:PORT[,HOST:PORT...]',
    );
  const match = /^(?:https?:\/\/)?(?:\[([0-9a-fA-F:.]+(?:%[\w.-]+)?)\]|([^\s:/?#[\]@]+))(?::(\d{1,5}))?\/?$/.exec(
    trimmed,
  );
  const host = match?.[1] ?? match?.[2];
  if (host === undefined)
    return reject('invalid', `"${trimmed}" is not an address: write HOST:PORT, for example 127.0.0.1:5050`);
  const port = match?.[3] === undefined ? defaultPort : Number(match[3]);
  if (port < 1 || port > 65535) return reject('invalid', `"${trimmed}": the port must be between 1 and 65535`);
  return { host, port };
}

/** Parses a non-empty list `HOST:PORT[,HOST:PORT...]`, keeping the order and dropping duplicates. */
export function parseAddresses(
  text: string,
  defaultPort: number = DEFAULT_MASTER_PORT,
): readonly Address[] | Rejection<'invalid'> {
  const byText = new Map<string, Address>();
  for (const part of splitList(text)) {
    const address = parseAddress(part, defaultPort);
    if (isRejection(address)) return address;
    byText.set(formatAddress(address), address);
  }
  if (byText.size === 0) return reject('invalid', 'no address given: write HOST:PORT[,HOST:PORT...]');
  if (byText.size > MAX_ADDRESSES) return reject('invalid', `more than ${MAX_ADDRESSES} addresses`);
  return [...byText.values()];
}

/** Returns `HOST:PORT`, with brackets around an IPv6 literal. */
export function formatAddress({ host, port }: Address): string {
  return hostAndPort(host, port);
}

/** Formats `HOST:PORT`, with brackets around an IPv6 literal. */
export function hostAndPort(host: string, port: number): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** The strict inverse of `hostAndPort`. Returns undefined for any other format. */
export function splitAddress(text: string): Address | undefined {
  const [, bracketed, plain, digits] = /^(?:\[([^[\]]+)\]|([^:[\]]+)):(\d{1,5})$/.exec(text) ?? [];
  const host = bracketed ?? plain;
  const port = Number(digits);
  return host === undefined || port === 0 || port > 65_535 ? undefined : { host, port };
}

/** Parses the Location header of a 307: `//host:port/path`, as Mesos sends it, or an absolute URL. */
export function parseRedirectLocation(
  location: string,
  defaultPort: number = DEFAULT_MASTER_PORT,
): Address | Rejection<'invalid'> {
  const authority = /^(?:https?:)?\/\/([^/?#]+)/i.exec(location.trim())?.[1];
  if (authority === undefined) return reject('invalid', `redirect location "${location.slice(0, 200)}" has no host`);
  return parseAddress(authority, defaultPort);
}
