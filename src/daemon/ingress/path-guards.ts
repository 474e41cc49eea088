/**
 * Defines the requests that an ingress rejects because a backend could read their path as that of another route, and so
 * serve it without that route's middlewares. The patterns are valid in Go and JavaScript, and ignore case. Pure.
 */
import { groupBy } from '../../base/group-by.js';
import { hostPatternsOf } from '../../services/spec/network/match-request.js';
import type { HttpAddress, RouteAddress } from '../../services/spec/network/routes.js';

interface Protection {
  readonly role: string;
  readonly middlewares: readonly string[];
}

/** A host whose middlewares depend on the path. */
export interface PathGuard {
  readonly host: string;
  /** The paths of this host's routes that have middlewares. */
  readonly paths: readonly string[];
}

/** Matches request paths that a backend may split into different segments than the ingress does. */
export const AMBIGUOUS_PATH = [
  // Encoded slashes, backslashes and control characters. nginx and Python decode `%2F`. Other backends treat a
  // backslash as a slash, and drop a control character or truncate the path there.
  String.raw`%2F|\\|%5C|[\x00-\x1f]|%[01][0-9A-F]`,
  // Double percent-encoding, which a second proxy would decode again.
  '%25[0-9A-F][0-9A-F]',
  // Path parameters, which Tomcat strips from each segment, as in `/;x/admin` and `/open/..;/admin`.
  '(;|%3B).*/',
  String.raw`//|/\.\.?($|[/; ]|%3B|%20)`,
].join('|');

/** Matches `path` and the paths below it in every spelling, such as `/ADMIN`, `/admin;x` or `/a%40b` for `/a@b`. */
export function spellingsOf(path: string): string {
  const encodable = (char: string) => `([${char}]|%${char.charCodeAt(0).toString(16)})`;
  return `^${path.replaceAll(/[.@:+,=]/g, encodable)}($|[/; ]|%(3B|3F|23|20))`;
}

export function findPathGuards(routes: readonly (HttpAddress & Protection)[]): readonly PathGuard[] {
  const byHost = groupBy(routes, ({ host }) => host);
  return [...byHost].flatMap(([host, own]) => {
    if (own.every(({ path }) => path === '')) return [];
    // Collects the middleware chains of the routes that can receive this host's requests, most specific host first. The
    // search stops at a route that catches all remaining requests: it has no path and covers this host's schemes.
    const chains = new Set<string>();
    for (const pattern of hostPatternsOf(host)) {
      const reachable = byHost.get(pattern)?.filter(({ role }) => role === own[0].role) ?? [];
      for (const { middlewares } of reachable) chains.add(middlewares.join());
      const coversSchemes = ({ scheme }: HttpAddress) =>
        scheme === 'https' || own.every((one) => one.scheme === scheme);
      if (reachable.some((route) => route.path === '' && coversSchemes(route))) break;
    }
    const paths = own.filter(({ middlewares, path }) => path !== '' && middlewares.length > 0).map(({ path }) => path);
    return chains.size > 1 ? [{ host, paths: [...new Set(paths)] }] : [];
  });
}

/** Whether a path guard rejects `request`. `route` is the route that would otherwise serve the request. */
export function isPathRejected(
  routes: readonly (RouteAddress & Protection)[],
  request: HttpAddress,
  route: HttpAddress,
): boolean {
  const hosts = hostPatternsOf(request.host);
  const matches = (pattern: string) => new RegExp(pattern, 'i').test(request.path);
  const isMisspelled = (path: string) => matches(spellingsOf(path)) && !`${request.path}/`.startsWith(`${path}/`);
  return findPathGuards(routes.filter((one) => one.scheme !== 'tcp')).some(
    ({ host, paths }) =>
      hosts.slice(0, hosts.indexOf(route.host) + 1).includes(host) &&
      (matches(AMBIGUOUS_PATH) || paths.some(isMisspelled)),
  );
}
