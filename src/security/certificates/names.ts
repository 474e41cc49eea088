/** Subject alternative names of certificates: node URIs, host names and IP addresses. */
import { assertPresent } from '../../base/assert.js';
import type { NodeRole } from '../identity.js';

export type SubjectAltName =
  { readonly kind: 'uri' | 'host'; readonly text: string } | { readonly kind: 'address'; readonly bytes: Uint8Array };

/** The TLS server name (SNI) that nodes use with each other. It and its subdomains select the cluster certificate. */
export const CLUSTER_SERVER_NAME = 'mesoctl.internal';

/**
 * Returns a host name shared by the certificates of all nodes of a role, so that name-based tools can verify the role.
 */
export function nodeRoleHostname(role: NodeRole): string {
  return `${role}.${CLUSTER_SERVER_NAME}`;
}

export function isClusterServerName(host: string): boolean {
  const name = host.toLowerCase();
  return name === CLUSTER_SERVER_NAME || name.endsWith(`.${CLUSTER_SERVER_NAME}`);
}

const HOST = /^(?=.{1,253}$)[a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?(\.[a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?)*$/i;

/** Whether `text` is a host name or an IP address, without port or brackets. */
export function isHostnameOrIp(text: string): boolean {
  return read(text) !== undefined;
}

/** Parses a name that satisfies `isHostnameOrIp`. */
export function parseSubjectAltName(text: string): SubjectAltName {
  return assertPresent(read(text), 'a certificate name must be validated before it is parsed');
}

function read(text: string): SubjectAltName | undefined {
  const bytes = text.includes(':') ? bytesOfV6(text) : bytesOfV4(text);
  if (bytes !== undefined) return { kind: 'address', bytes };
  // Reject malformed IP addresses as host names too, since no top-level domain is numeric.
  return HOST.test(text) && !/(^|\.)\d+$/.test(text) ? { kind: 'host', text } : undefined;
}

function bytesOfV4(text: string): Uint8Array | undefined {
  if (!/^\d{1,3}(\.\d{1,3}){3}$/.test(text)) return undefined;
  const numbers = text.split('.').map(Number);
  return numbers.every((number) => number < 256) ? Uint8Array.from(numbers) : undefined;
}

/** Parses an IPv6 address. The URL parser normalizes it to hexadecimal groups with at most one `::`. */
function bytesOfV6(text: string): Uint8Array | undefined {
  const url = `http://[${text}]`;
  if (!/^[0-9a-f:.]+$/i.test(text) || !URL.canParse(url)) return undefined;
  const [before = '', after] = new URL(url).hostname.slice(1, -1).split('::');
  const head = groupsOf(before);
  const tail = groupsOf(after ?? '');
  const groups = [...head, ...new Array<number>(8 - head.length - tail.length).fill(0), ...tail];
  return Uint8Array.from(groups.flatMap((group) => [group >>> 8, group & 0xff]));
}

function groupsOf(text: string): number[] {
  return text === '' ? [] : text.split(':').map((group) => Number.parseInt(group, 16));
}
