/**
 * Decides what keeps visitors from a route although its ingress is connected, from the scheduler's probes and the
 * arrival of requests. Pure; times are Unix ms.
 */

import { sh } from '../../../base/text/shell-word.js';
import type { App } from '../../records/apps.js';
import { GRACE_MS } from '../../records/grace-periods.js';
import type { CertificateFailure } from '../../records/ingress-probes.js';
import { SEVERITIES, type ServiceProblem } from '../../records/problems.js';
import { type KnownIngress, portOf } from '../../records/routes.js';
import { type HttpAddress, type RouteAddress, routesOf } from '../../spec/network/routes.js';
import type { ServicesView } from '../model/view.js';

/** Requests are steady once they have arrived for this long. */
const STEADY_MS = 120_000;
const URGENCY = Object.keys(SEVERITIES);
const CERTIFICATE_TEXTS: Readonly<Record<CertificateFailure['check'], readonly [cause: string, remedy: string]>> = {
  handshake: ['fails the TLS handshake', 'Check the log of the ingress, and the TLS options in its --extra-config.'],
  host: [
    "no longer serves the host's certificate",
    'Restore the certificate in the --cert-dir of the ingress. With ACME, its log says why the order fails.',
  ],
  start: ['serves a certificate that is not valid yet', 'Restore the previous certificate, and check the clocks.'],
  trust: [
    'serves a certificate that is no longer trusted',
    'Install the full chain, with valid intermediate certificates, from a CA that clients trust.',
  ],
};

/** The `cause` is shown to every role that the ingress serves, so it names no host. */
type Finding = Pick<ServiceProblem, 'cause' | 'code' | 'ingress' | 'since' | 'summary'> & { readonly remedy: string };

/** Returns the app's most urgent problem, with all routes that have it. */
export function findVisitorProblem(view: ServicesView, app: App, now: number): ServiceProblem | undefined {
  const { isDeleting, spec } = app;
  if (isDeleting || spec.routes === undefined || spec.instances === 0) return undefined;
  const found = routesOf(spec)
    .flatMap((route) => listFindings(view, route, spec, now).map((finding) => ({ ...finding, key: route.key })))
    .sort((a, b) => URGENCY.indexOf(a.code) - URGENCY.indexOf(b.code));
  if (found[0] === undefined) return undefined;
  const { key, remedy, ...first } = found[0];
  const routes = found.flatMap((one) => (one.code === first.code && one.ingress === first.ingress ? one.key : []));
  const advice = { text: remedy, commands: ['mesoctl route list'] };
  return { kind: 'app', id: spec.id, severity: SEVERITIES[first.code], advice, routes, ...first };
}

function listFindings(view: ServicesView, route: RouteAddress, { id, role }: App['spec'], now: number): Finding[] {
  if (route.scheme === 'tcp') return [];
  return view.ingresses.connected
    .filter((ingress) => ingress.roles?.includes(role) !== false && portOf(route, ingress) !== undefined)
    .flatMap((ingress) => [
      findClosedPorts(view, ingress, route, now),
      findCertificateFailure(ingress, route),
      view.traffic.has(id) ? findEndedTraffic(view, ingress, now) : undefined,
    ])
    .filter((finding) => finding !== undefined);
}

function findClosedPorts(
  { traffic }: ServicesView,
  ingress: KnownIngress,
  route: HttpAddress,
  now: number,
): Finding | undefined {
  const { address, httpPort, name, probes } = ingress;
  const closed = probes?.closedPorts ?? [];
  // An https route also needs the HTTP port, for its redirect and for ACME.
  if (!closed.some(({ port }) => route.scheme === 'https' || port === httpPort)) return undefined;
  const ports = `port${closed.length > 1 ? 's' : ''} ${closed.map(({ port }) => port).join(' and ')} of ${address}`;
  const common = { ingress: name, since: Math.min(...closed.map(({ since }) => since)) };
  const ifIntended = `If the masters are excluded on purpose, run "${sh`mesoctl ingress forget ${name}`}".`;
  if (closed.some(({ port }) => now - (traffic.arrivals.at(ingress, port)?.lastAt ?? 0) < GRACE_MS.closedPort))
    return {
      ...common,
      code: 'ingress-unverified',
      summary: 'has an ingress that the masters cannot check',
      cause: `ingress ${name} still gets requests, but the masters can no longer connect to ${ports}`,
      remedy: `Check that new visitors can connect, because a firewall may admit only open connections. ${ifIntended}`,
    };
  const isRefused = closed.every((one) => one.isRefused);
  const suspects = isRefused
    ? 'Check that the proxy listens on that address, and that no firewall rejects the connections.'
    : "Check the firewall of the ingress's machine, and any firewall or security group in front of it.";
  return {
    ...common,
    code: 'ingress-blocked',
    summary: 'cannot be reached through an ingress',
    cause: `ingress ${name} is running, but connections to ${ports} ${isRefused ? 'are refused' : 'are blocked'}`,
    remedy: `${suspects} ${ifIntended}`,
  };
}

function findEndedTraffic({ traffic }: ServicesView, ingress: KnownIngress, now: number): Finding | undefined {
  const { lastAt = now, since = now } = traffic.arrivals.at(ingress) ?? {};
  if (lastAt - since < STEADY_MS || now - lastAt < GRACE_MS.endedTraffic) return undefined;
  return {
    code: 'ingress-idle',
    ingress: ingress.name,
    since: lastAt,
    summary: 'gets no more requests through an ingress',
    cause: `ingress ${ingress.name} had steady requests, and now gets none`,
    remedy: 'If you expect visitors now, check the DNS records, and any load balancer, floating address or firewall.',
  };
}

function findCertificateFailure({ name, probes }: KnownIngress, route: HttpAddress): Finding | undefined {
  const failure = route.scheme === 'https' && probes?.certificateFailures.find(({ host }) => host === route.host);
  if (!failure) return undefined;
  const [cause, remedy] = CERTIFICATE_TEXTS[failure.check];
  return {
    code: 'certificate-invalid',
    ingress: name,
    since: failure.since,
    summary: `gives the visitors of ${route.host} a TLS error`,
    cause: `ingress ${name} ${cause}${failure.error === undefined ? '' : ` (${failure.error})`}`,
    remedy: `${remedy} If the change is intended, run "${sh`mesoctl ingress forget ${name}`}".`,
  };
}
