/** IP addresses: what a text is, and which one of this machine others reach. */
import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';

/** IPv4 or IPv6, without brackets. */
export function isIpAddress(text: string): boolean {
  return isIP(text) !== 0;
}

/** Without the prefix of IPv4 addresses that came to a port of both kinds. */
export function plainIp(ip = ''): string {
  return ip.replace(/^::ffff:/, '');
}

/** 127.0.0.0/8 and ::1. */
export function isLoopback(ip: string): boolean {
  return /^127\.\d+\.\d+\.\d+$/.test(ip) || ip === '::1' || /^::ffff:127\./i.test(ip);
}

/** Whether it is an address of this machine. */
export function isOwnIp(ip: string): boolean {
  return (
    isLoopback(ip) || Object.values(networkInterfaces()).some((list) => list?.some(({ address }) => address === ip))
  );
}

/** 0.0.0.0 and ::, the addresses that mean all of them. */
export function isWildcard(ip: string): boolean {
  return ip === '0.0.0.0' || ip === '::';
}

/** Where a server that listens at a wildcard address is reached from its own machine. */
export function loopbackOf(wildcard: string): string {
  return wildcard === '::' ? '::1' : '127.0.0.1';
}

/** Bridges that agents make for containers: their addresses are the same on many machines. */
const OF_CONTAINERS = /^mesoctl\d+$/;

/** The first one that is not of this machine alone; `before`, if the machine still has it and it was more than a makeshift. */
export function externalIp(before?: string, interfaces = networkInterfaces()): string {
  const outside = Object.entries(interfaces).filter(([name]) => !OF_CONTAINERS.test(name));
  const addresses = outside.flatMap(([, list]) => list ?? []);
  if (before !== undefined && !isLoopback(before) && addresses.some(({ address }) => address === before)) return before;
  return addresses.find((address) => address.family === 'IPv4' && !address.internal)?.address ?? '127.0.0.1';
}
