/** Parses plugin results of all CNI versions. Pure. */
import { isJsonObject } from '../../../base/json-object.js';
import { isIpAddress } from '../../../net/ip.js';
import type { AttachedInterface, ResolverConfig } from '../network.js';

/** Extracts addresses and DNS settings. Returns undefined if the result is invalid. */
export function parseCniResult(result: unknown): Omit<AttachedInterface, 'result'> | undefined {
  if (!isJsonObject(result)) return undefined;
  const { dns, interfaces, ip4, ip6, ips } = result;
  const inContainer = Array.isArray(ips) ? ips.filter((ip) => isInContainer(ip, interfaces)) : [];
  const texts = [...inContainer.map((ip) => textOf(ip, 'address') ?? ''), textOf(ip4, 'ip'), textOf(ip6, 'ip')];
  const addresses = texts.filter((text) => text !== undefined).map((text) => text.replace(/\/.*$/, ''));
  if (!addresses.every(isIpAddress)) return undefined;
  return {
    addresses: addresses.map((address) => ({ version: address.includes(':') ? 6 : 4, address })),
    dns: readNameServers(dns),
  };
}

/** Whether an address belongs to the container. Results also list host addresses, such as that of a bridge. */
function isInContainer(ip: unknown, interfaces: unknown): boolean {
  if (!isJsonObject(ip) || typeof ip.interface !== 'number' || !Array.isArray(interfaces)) return true;
  const target: unknown = interfaces[ip.interface];
  return !isJsonObject(target) || (typeof target.sandbox === 'string' && target.sandbox !== '');
}

/** Returns the DNS settings, or undefined if they contain no name server. */
function readNameServers(dns: unknown): ResolverConfig | undefined {
  if (!isJsonObject(dns)) return undefined;
  const [nameservers, search, options] = [dns.nameservers, dns.search, dns.options].map(readTexts);
  if (nameservers === undefined || nameservers.length === 0) return undefined;
  return { nameservers, domain: textOf(dns, 'domain'), search: search ?? [], options: options ?? [] };
}

function readTexts(values: unknown): readonly string[] {
  return Array.isArray(values) ? values.filter((value) => typeof value === 'string') : [];
}

function textOf(value: unknown, name: string): string | undefined {
  const text = isJsonObject(value) ? value[name] : undefined;
  return typeof text === 'string' && text !== '' ? text : undefined;
}
