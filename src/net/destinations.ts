/** An allowlist of the hosts and networks to which a daemon connects on behalf of a user. Pure. */
import { BlockList, isIP } from 'node:net';
import { type Rejection, reject } from '../base/rejection.js';
import { type Address, hostAndPort } from './address.js';

const ENTRY = /^(?:\[(?<v6>[\da-f:.]+)\]|(?<name>[\w.-]{1,253}))(?:\/(?<bits>\d{1,3}))?:(?<port>\d{1,5})$/;

/** The special-purpose ranges of IANA, multicast, and the address of Azure's host services. */
const NON_PUBLIC = toBlockList([
  ...['0.0.0.0/8', '10.0.0.0/8', '100.64.0.0/10', '127.0.0.0/8', '168.63.129.16/32', '169.254.0.0/16'],
  ...['172.16.0.0/12', '192.0.0.0/24', '192.0.2.0/24', '192.88.99.0/24', '192.168.0.0/16', '198.18.0.0/15'],
  ...['198.51.100.0/24', '203.0.113.0/24', '224.0.0.0/3', '2001::/23', '2001:db8::/32', '2002::/16', '3fff::/20'],
]);
/** The global unicast IPv6 range. It excludes the IPv4-mapped and NAT64 ranges. */
const GLOBAL_UNICAST = toBlockList(['2000::/3']);

/** Returns the canonical form of `HOST:PORT`, `ADDRESS:PORT` or `NETWORK/BITS:PORT`. */
export function parseDestination(text: string): string | Rejection {
  const { bits, name, port, v6 } = ENTRY.exec(text.toLowerCase())?.groups ?? {};
  const url = `http://${name ?? `[${v6}]`}`;
  const host = URL.canParse(url) ? addressOfUrl(new URL(url)).host : '';
  const maxBits = { 4: 32, 6: 128 }[isIP(host)] ?? -1;
  // Reject non-canonical IPv4 addresses: the URL parser expands 10.1 to 10.0.0.1, which an administrator would not
  // expect.
  const isAmbiguous = maxBits === 32 && host !== name;
  if (host === '' || isAmbiguous || Number(bits) > maxBits || Number(port) < 1 || Number(port) > 65_535)
    return reject(
      'invalid',
      'invalid destination: use a host, address or network with a port, such as hooks.slack.com:443, 10.0.0.0/8:9093 or [fd00::]/8:443',
    );
  const network = Number(bits) < maxBits ? `/${Number(bits)}` : '';
  return `${maxBits === 128 ? `[${host}]` : host}${network}:${Number(port)}`;
}

export function addressOfUrl({ hostname, port, protocol }: URL): Address {
  return { host: hostname.replace(/^\[|[\].]$/g, ''), port: Number(port || (protocol === 'https:' ? 443 : 80)) };
}

/**
 * Returns a predicate for the IP addresses at which `host` may be contacted, or undefined if none is allowed. A
 * hostname in `destinations` allows only public addresses, because the domain's owner could point it at an internal
 * address.
 */
export function createAddressFilter(
  destinations: readonly string[],
  { host, port }: Address,
): ((ip: string) => boolean) | undefined {
  const networks = destinations.flatMap((text) => {
    const { bits, name = '', port: allowedPort, v6: ip = name } = ENTRY.exec(text)?.groups ?? {};
    return Number(allowedPort) === port && isIP(ip) ? `${ip}/${bits ?? (isIP(ip) === 4 ? 32 : 128)}` : [];
  });
  const isNamed = destinations.includes(hostAndPort(host, port));
  if (!isNamed && networks.length === 0) return undefined;
  const isListed = (ip: string) =>
    toBlockList(networks.filter((one) => familyOf(one) === familyOf(ip))).check(ip, familyOf(ip));
  return (ip) => isListed(ip) || (isNamed && isPublic(ip));
}

function isPublic(ip: string): boolean {
  return (isIP(ip) === 4 || GLOBAL_UNICAST.check(ip, 'ipv6')) && !NON_PUBLIC.check(ip, familyOf(ip));
}

function toBlockList(networks: readonly string[]): BlockList {
  const list = new BlockList();
  for (const [ip = '', bits] of networks.map((one) => one.split('/'))) list.addSubnet(ip, Number(bits), familyOf(ip));
  return list;
}

function familyOf(ip: string): 'ipv4' | 'ipv6' {
  return ip.includes(':') ? 'ipv6' : 'ipv4';
}
