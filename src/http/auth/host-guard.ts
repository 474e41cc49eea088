/**
 * Checks the Host header to prevent DNS rebinding, in which a hostile site makes a browser reach 127.0.0.1 under the
 * site's own name. IP literals, `localhost`, cluster DNS names and this server's own names are allowed, because no
 * outside site can own them.
 */
import { isInClusterDnsDomain } from '../../net/dns-names.js';
import { isIpAddress } from '../../net/ip.js';
import { isClusterServerName } from '../../security/certificates/names.js';

export interface HostGuard {
  /**
   * Returns whether the raw Host header is allowed. `header` is undefined if an HTTP/1.0 client omitted it, which
   * browsers never do.
   */
  allows(header: string | undefined): boolean;
}

/**
 * Creates a guard that accepts IP literals, `localhost`, subdomains of `mesos`, the names of the cluster certificates
 * (`mesoctl.internal` and its subdomains), and `names`. Case, a trailing dot and the port are ignored. A request
 * without a Host header is also accepted.
 */
export function createHostGuard(names: Iterable<string>): HostGuard {
  const allowed = new Set(['localhost']);
  for (const name of names) allowed.add(canonicalName(name));
  return {
    allows(header) {
      if (header === undefined) return true;
      const name = hostOf(header);
      if (name === undefined) return false;
      if (isIpAddress(name)) return true;
      const host = canonicalName(name);
      return allowed.has(host) || isInClusterDnsDomain(host) || isClusterServerName(host);
    },
  };
}

/** Extracts the host from `host[:port]` or `[v6][:port]`. Returns undefined if the header is malformed. */
function hostOf(header: string): string | undefined {
  const bracketed = /^\[([0-9A-Fa-f:.]+)\](?::\d+)?$/.exec(header);
  if (bracketed !== null) return bracketed[1];
  return /^([^:[\]\s]+)(?::\d+)?$/.exec(header)?.[1];
}

function canonicalName(name: string): string {
  return name.toLowerCase().replace(/\.$/, '');
}
