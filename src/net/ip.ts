/** Classifies IP addresses and finds this machine's external address. */
import { isIPv4, isIPv6 } from 'node:net';
import { networkInterfaces } from 'node:os';

/** Whether `text` is an IPv4 or IPv6 literal without brackets. */
export function isIpAddress(text: string): boolean {
  // Compiling Node's IPv6 pattern takes milliseconds, which a host name need not pay.
  return text.includes(':') ? isIPv6(text) : isIPv4(text);
}

/** Strips the `::ffff:` prefix that dual-stack sockets add to IPv4 addresses. */
export function unmapIpv4(ip = ''): string {
  return ip.replace(/^::ffff:/, '');
}

/** Returns whether `ip` is a loopback address (127.0.0.0/8 or ::1). */
export function isLoopback(ip: string): boolean {
  return /^127\.\d+\.\d+\.\d+$/.test(ip) || ip === '::1' || /^::ffff:127\./i.test(ip);
}

/** Returns whether `ip` belongs to this host. */
export function isOwnIp(ip: string): boolean {
  return (
    isLoopback(ip) || Object.values(networkInterfaces()).some((list) => list?.some(({ address }) => address === ip))
  );
}

/** Whether `ip` is 0.0.0.0 or ::, which bind all interfaces. */
export function isWildcard(ip: string): boolean {
  return ip === '0.0.0.0' || ip === '::';
}

/** Returns the loopback address of the same family as a wildcard address. */
export function loopbackForWildcard(wildcard: string): string {
  return wildcard === '::' ? '::1' : '127.0.0.1';
}

/** Names of the container bridges that agents create. Their addresses repeat across machines. */
const CONTAINER_BRIDGE = /^mesoctl\d+$/;

/**
 * Returns the first external IPv4 address, or 127.0.0.1 if there is none. Prefers the previous address `before` if it
 * is still assigned and not loopback.
 */
export function externalIp(before?: string, interfaces = networkInterfaces()): string {
  const outside = Object.entries(interfaces).filter(([name]) => !CONTAINER_BRIDGE.test(name));
  const addresses = outside.flatMap(([, list]) => list ?? []);
  if (before !== undefined && !isLoopback(before) && addresses.some(({ address }) => address === before)) return before;
  return addresses.find((address) => address.family === 'IPv4' && !address.internal)?.address ?? '127.0.0.1';
}
