/**
 * Selects a proxy from `http_proxy`, `https_proxy`, `all_proxy` and `no_proxy`. Follows the rules of libcurl, which the
 * Mesos fetcher uses. Pure.
 */
import { BlockList, isIP } from 'node:net';
import { MesoError } from '../base/error.js';
import type { HttpProxy } from './dial.js';

type Environment = Readonly<Record<string, string | undefined>>;

const DEFAULT_PORTS = { http: 1080, https: 443 } as const;

/** Returns the proxy for a URL, or undefined for a direct connection. */
export function findProxy({ hostname, protocol }: URL, environment: Environment): HttpProxy | undefined {
  const { ALL_PROXY, all_proxy, HTTPS_PROXY, http_proxy, https_proxy, NO_PROXY, no_proxy } = environment;
  // HTTP_PROXY is ignored because, under CGI, a client can set it with a request header.
  const own = protocol === 'https:' ? (https_proxy ?? HTTPS_PROXY) : http_proxy;
  const text = own ?? all_proxy ?? ALL_PROXY ?? '';
  const host = hostname.replace(/^\[|\]$/g, '');
  const direct = (no_proxy ?? NO_PROXY ?? '').split(/[\s,]+/).filter((pattern) => pattern !== '');
  return text === '' || direct.some((pattern) => matchesNoProxy(pattern, host)) ? undefined : parseProxy(text);
}

/**
 * Whether a `no_proxy` pattern matches `host`. `example.org` and `.example.org` include subdomains, and `10.0.0.0/8`
 * matches a network.
 */
function matchesNoProxy(pattern: string, host: string): boolean {
  if (pattern === '*') return true;
  const [network = '', bits] = pattern.split('/');
  if (isIP(host) !== 0 && isIP(network) !== 0) return isWithin(host, network, bits);
  const name = pattern.replace(/^\.|\.$/g, '').toLowerCase();
  return host === name || host.endsWith(`.${name}`);
}

function isWithin(host: string, network: string, bits: string | undefined): boolean {
  const list = new BlockList();
  const family = isIP(network) === 6 ? 'ipv6' : 'ipv4';
  const maxBits = family === 'ipv6' ? 128 : 32;
  const prefix = Number(bits ?? maxBits);
  if (!(prefix >= 0 && prefix <= maxBits)) return false;
  list.addSubnet(network, prefix, family);
  return list.check(host, isIP(host) === 6 ? 'ipv6' : 'ipv4');
}

function parseProxy(text: string): HttpProxy {
  const full = text.includes('://') ? text : `http://${text}`;
  const url = URL.canParse(full) ? new URL(full) : undefined;
  const scheme = url?.protocol === 'https:' ? 'https' : 'http';
  if (url === undefined || !/^https?:$/.test(url.protocol))
    throw new MesoError('BAD_INPUT', 'the proxy in the environment is not a valid http:// or https:// URL');
  const { hostname, password, username } = url;
  return {
    host: hostname.replace(/^\[|\]$/g, ''),
    // Read the port from the text, because `URL` drops a scheme's default port.
    port: Number(/:(\d+)\/*$/.exec(text)?.[1] ?? DEFAULT_PORTS[scheme]),
    isSecure: scheme === 'https',
    credentials: username === '' ? undefined : `${decodeURIComponent(username)}:${decodeURIComponent(password)}`,
  };
}
