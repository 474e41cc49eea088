/** Converts what the route table knows to be wrong with a route into symptoms. Pure. */

import { sh } from '../../../base/text/shell-word.js';
import type { Symptom } from '../../../wire/gen/mesoctl-problems.js';
import type { ServiceProblem } from '../../records/problems.js';
import type { Route, RouteProblem } from '../../records/routes.js';

/** A finding that is also a code of `ServiceProblem` has its symptom already. */
type FailureCode = Exclude<RouteProblem['code'], ServiceProblem['code']> | 'no-backend';

export interface RouteFailure extends Omit<RouteProblem, 'code'> {
  readonly code: FailureCode;
}

/** A route that no ingress has ever served is only a warning, because another proxy may serve it. */
export const ROUTE_FAILURES: Readonly<Record<FailureCode, readonly [Symptom['severity'], predicate: string]>> = {
  'no-ingress': ['WARNING', 'have no ingress'],
  'no-port': ['WARNING', 'need a port on which no ingress listens'],
  'no-backend': ['CRITICAL', 'lead to a port that the ingress cannot reach'],
  'no-middleware': ['CRITICAL', 'need a middleware that an ingress lacks'],
  'no-certificate': ['CRITICAL', 'have no certificate'],
  'several-acme': ['WARNING', 'get their certificates from several ingresses'],
};

export function describeMissingPort({ scheme }: Route): RouteFailure {
  const effect = scheme === 'tcp' ? 'connections are closed' : 'requests get 503';
  return {
    code: 'no-backend',
    message: `No ready instance has the route's port at an address that other machines can reach, so ${effect}.`,
    remedy: 'Give the port a host port ("host" in "ports"), or finish the deployment that adds it.',
  };
}

/** `routes` are those of one app that have the failure. The same failure of several apps of a role forms one problem. */
export function toRouteSymptom(
  routes: readonly [Route, ...Route[]],
  { code, message, remedy }: RouteFailure,
): Omit<Symptom, 'since'> {
  const [{ app, key, role }] = routes;
  const [severity, predicate] = ROUTE_FAILURES[code];
  const keys = `${key}${routes.length > 1 ? ` and ${routes.length - 1} more` : ''}`;
  return {
    id: `${code}${app}`,
    subject: { kind: 'app', id: app },
    code,
    severity,
    title: `app ${app} has routes that ${predicate}: ${keys}`,
    reason: message,
    advice: { text: remedy, commands: [sh`mesoctl why route ${key}`, 'mesoctl route list'] },
    role,
    routes: routes.map((route) => route.key),
    ...(code !== 'no-backend' && {
      shared_cause: {
        subject: routesSubjectOf(role, code),
        title: `routes of role ${role} ${predicate}`,
      },
    }),
  };
}

/** A missing certificate file and the failed probe that follows from it are one problem. */
export function routesSubjectOf(role: string, code: FailureCode | 'certificate-invalid'): Symptom['subject'] {
  const isOfCertificate = code === 'no-certificate' || code === 'certificate-invalid';
  return { kind: 'routes', id: `${role}/${isOfCertificate ? 'certificate' : code}` };
}
