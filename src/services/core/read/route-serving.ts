/** Compares a route with what the ingresses have announced, to find which of them serve it and what they lack. Pure. */

import { hostAndPort } from '../../../net/address.js';
import { describeIngressLoss } from '../../api/messages/ingress-loss.js';
import {
  type IngressInfo,
  type IngressReport,
  isAcmeHost,
  type LostIngress,
  portOf,
  type Route,
  type RouteProblem,
  type RouteServing,
} from '../../records/routes.js';
import { wildcardOf } from '../../spec/network/match-request.js';

const DEFAULT_PORTS = { http: 80, https: 443 };

/** `ingresses` are those whose account may see the route. `lost` is the last one that has disconnected from it. */
export function evaluateServing(route: Route, ingresses: readonly IngressReport[], lost?: LostIngress): RouteServing {
  const listening = ingresses.filter((ingress) => portOf(route, ingress) !== undefined);
  if (listening.length === 0) return { servedBy: [], urls: [], problems: [notServedProblem(route, ingresses, lost)] };
  const serving = listening.filter((ingress) => findMiddlewareProblem(route, ingress) === undefined);
  return {
    servedBy: serving.map(({ name }) => name),
    urls: [...new Set(serving.map((ingress) => urlOf(route, ingress)))],
    problems: [
      ...listening.flatMap((ingress) => findMiddlewareProblem(route, ingress) ?? []),
      ...(route.scheme === 'https' ? findCertificateProblems(route.host, listening) : []),
    ],
  };
}

function urlOf(route: Route, ingress: IngressReport): string {
  if (route.scheme === 'tcp') return `tcp://${hostAndPort(ingress.address, route.listen)}`;
  const { host, path, scheme } = route;
  const port = portOf(route, ingress) ?? DEFAULT_PORTS[scheme];
  const authority = hostAndPort(host === '*' ? ingress.address : host, port);
  return `${scheme}://${port === DEFAULT_PORTS[scheme] ? authority.replace(/:\d+$/, '') : authority}${path}`;
}

function notServedProblem(route: Route, ingresses: readonly IngressInfo[], lost?: LostIngress): RouteProblem {
  if (lost !== undefined && !ingresses.some(({ name }) => name === lost.name)) {
    const { advice, cause } = describeIngressLoss(lost);
    return { code: ingresses.length === 0 ? 'no-ingress' : 'no-port', message: `The ${cause}.`, remedy: advice.text };
  }
  if (ingresses.length === 0) {
    const flags = route.scheme === 'tcp' ? ` --listen ${route.listen}` : '';
    return {
      code: 'no-ingress',
      message: `No ingress is connected for role ${route.role}.`,
      remedy: `Run "mesoctl ingress start${flags}" on a machine that clients can reach.`,
    };
  }
  const [port, flag] =
    route.scheme === 'tcp'
      ? [`port ${route.listen}`, `--listen ${route.listen}`]
      : [`an ${route.scheme} port`, `--${route.scheme}-port`];
  return { code: 'no-port', message: `No ingress listens on ${port}.`, remedy: `Restart an ingress with ${flag}.` };
}

function findMiddlewareProblem(route: Route, { middlewares, name }: IngressInfo): RouteProblem | undefined {
  const missing = route.middlewares.find((middleware) => middlewares?.includes(middleware) === false);
  if (missing === undefined) return undefined;
  return {
    code: 'no-middleware',
    message: `Ingress ${name} does not have the middleware ${missing}.`,
    remedy: 'Define it in the --extra-config directory of that ingress, or remove it from the route.',
  };
}

function findCertificateProblems(host: string, ingresses: readonly IngressInfo[]): readonly RouteProblem[] {
  const withoutFile = ingresses.filter((ingress) => !hasCertificateFile(host, ingress));
  const allowsAcme = isAcmeHost(host);
  const withAcme = withoutFile.filter(({ certificates }) => allowsAcme && certificates.includes('acme'));
  const problems = withoutFile
    .filter((ingress) => !withAcme.includes(ingress))
    .map(
      ({ name }): RouteProblem => ({
        code: 'no-certificate',
        message: `Ingress ${name} has no certificate for the host, so clients get a TLS error.`,
        remedy: `Add one to its --cert-dir${allowsAcme ? ', or restart it with --acme-email' : ': it cannot order one for a wildcard, an IP address or a name without a dot'}.`,
      }),
    );
  if (withAcme.length > 1)
    problems.push({
      code: 'several-acme',
      message: `Several ingresses use ACME (${withAcme.map(({ name }) => name).join(', ')}), so a challenge may reach the wrong one.`,
      remedy: 'Give them their certificates with --cert-dir.',
    });
  return problems;
}

function hasCertificateFile(host: string, { certificateHosts, certificates }: IngressInfo): boolean {
  if (!certificates.includes('files')) return false;
  // Without a list, an ingress that also uses ACME is assumed to need it.
  if (certificateHosts === undefined) return !certificates.includes('acme') || host.startsWith('*');
  const wildcard = wildcardOf(host);
  return certificateHosts.some((name) => host === '*' || name === host || name === wildcard);
}
