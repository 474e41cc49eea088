/** Defines which route gets a request. The configuration of an ingress must agree with it. Pure. */
import type { HttpAddress, RouteAddress } from './routes.js';

type OwnedAddress = RouteAddress & { readonly role: string };

/**
 * Returns the route with the most specific host, and among those the one with the longest path. The host comes first so
 * that a wildcard cannot take a path from an exact host. An https route redirects the http requests that it wins.
 */
export function matchRequest<One extends OwnedAddress>(
  routes: readonly One[],
  request: RouteAddress,
): { readonly route: One; readonly isRedirect: boolean } | undefined {
  const route =
    request.scheme === 'tcp'
      ? routes.find((one) => one.scheme === 'tcp' && one.listen === request.listen)
      : matchHttpRequest(routes, request);
  return route && { route, isRedirect: route.scheme !== request.scheme };
}

function matchHttpRequest<One extends OwnedAddress>(routes: readonly One[], request: HttpAddress): One | undefined {
  const hosts = hostPatternsOf(request.host);
  // The host `*` of another role would otherwise get the unmatched paths of a host, with its certificate and cookies.
  const owner = routes.find((route) => route.scheme !== 'tcp' && route.host !== '*' && hosts.includes(route.host));
  const isMatch = (route: One): route is One & HttpAddress =>
    (route.scheme === 'https' || route.scheme === request.scheme) &&
    hosts.includes(route.host) &&
    (owner === undefined || route.role === owner.role) &&
    `${request.path}/`.startsWith(`${route.path}/`);
  const compare = (a: HttpAddress, b: HttpAddress) =>
    hosts.indexOf(a.host) - hosts.indexOf(b.host) ||
    b.path.length - a.path.length ||
    Number(a.scheme === 'https') - Number(b.scheme === 'https');
  return routes.filter(isMatch).sort(compare)[0];
}

/** Returns the hosts of the routes that can match `host`, the most specific first. */
export function hostPatternsOf(host: string): readonly string[] {
  return [host, wildcardOf(host), '*'].filter((pattern) => pattern !== undefined);
}

/** Returns the `*.DOMAIN` that covers an exact host. As in a certificate, the asterisk stands for one label. */
export function wildcardOf(host: string): string | undefined {
  const dot = host.indexOf('.');
  return dot === -1 || host.startsWith('*') ? undefined : `*${host.slice(dot)}`;
}
