/** Finds the certificate that Traefik presents for each https route. Pure. */
import type { Route } from '../../services/records/routes.js';
import type { RouteCertificate } from '../../services/records/traffic.js';
import { wildcardOf } from '../../services/spec/network/match-request.js';
import type { CertificateValidity } from './certificate-directory.js';

/**
 * A route that may use several certificates gets the one that expires first, because Traefik ignores the dates when it
 * chooses among those that name a host.
 */
export function findRouteCertificates(
  routes: readonly Route[],
  files: readonly CertificateValidity[],
  acme: readonly CertificateValidity[],
): readonly RouteCertificate[] {
  const entriesOf = (source: RouteCertificate['source'], certificates: readonly CertificateValidity[]) =>
    certificates.flatMap(({ expiresMs, hosts, issuedMs }) =>
      hosts.map((host) => [host, { source, issuedAt: issuedMs, expiresAt: expiresMs }] as const),
    );
  // Traefik keeps serving an ACME certificate after a file for its host was added.
  const byHost = new Map([
    ...entriesOf(
      'files',
      files.toSorted((a, b) => b.expiresMs - a.expiresMs),
    ),
    ...entriesOf('acme', acme),
  ]);
  const byPattern = new Map(
    [...byHost]
      // ACME orders nothing for a wildcard route, and its storage keeps the expired certificates of deleted routes.
      .filter(([, { source }]) => source === 'files')
      .sort(([, a], [, b]) => b.expiresAt - a.expiresAt)
      .flatMap(([host, found]) => ['*', wildcardOf(host) ?? host].map((pattern) => [pattern, found] as const)),
  );
  return routes.flatMap((route) => {
    if (route.scheme !== 'https') return [];
    const { app, host, key } = route;
    const found = host.startsWith('*')
      ? byPattern.get(host)
      : (byHost.get(host) ?? byHost.get(wildcardOf(host) ?? host));
    return found === undefined ? [] : { app, route: key, ...found };
  });
}
