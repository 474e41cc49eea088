/** Decides what a disconnected ingress means for a route: a problem, and a wait before its instances stop. Pure; times are Unix ms. */

import { describeIngressLoss } from '../../api/messages/ingress-loss.js';
import type { App } from '../../records/apps.js';
import { GRACE_MS } from '../../records/grace-periods.js';
import { SEVERITIES, type ServiceProblem } from '../../records/problems.js';
import { type KnownIngress, type LostIngress, portOf } from '../../records/routes.js';
import { type RouteAddress, routesOf } from '../../spec/network/routes.js';
import type { ServicesView } from '../model/view.js';
import { findVisitorProblem } from './visitor-problems.js';

const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;

/**
 * How long a lost ingress is assumed to use its last route table, if it was the route's last. One that has stopped may
 * have restarted with a dead token, of which the scheduler never learns.
 */
const LAST_INGRESS_WAIT_MS = 7 * DAY_MS;
/** The same if another remains. The failure of a redundant ingress must not stop all rollouts. */
const REDUNDANT_INGRESS_WAIT_MS = { rejected: DAY_MS, silent: 5 * MINUTE_MS, stopped: 0, 'proxy-down': 0 } as const;

export interface IngressLoss {
  readonly ingress: LostIngress;
  /** True if no connected ingress serves the route. */
  readonly isLast: boolean;
  readonly blocksUntil: number;
}

function servesRoute(ingress: KnownIngress, route: RouteAddress, role: string): boolean {
  return ingress.roles?.includes(role) !== false && portOf(route, ingress) !== undefined;
}

/** Returns the ingresses, connected or lost, that block the app's rollouts and acknowledge route tables. */
export function findAcknowledgingIngresses(
  { ingresses }: ServicesView,
  { app, older }: { readonly app: App; readonly older: readonly App[] },
): readonly KnownIngress[] {
  const all = [...ingresses.connected, ...ingresses.lost].filter((one) => one.holdsRollouts && one.acknowledges);
  if (all.length === 0) return all;
  // The latest change may have removed a route, or moved it to another app.
  const routes = [app, ...older.slice(0, 1)].flatMap(({ spec }) => routesOf(spec));
  return all.filter((one) => routes.some((route) => servesRoute(one, route, app.spec.role)));
}

/** Returns the losses that still concern a route, the latest first. */
export function findRouteLosses(
  { ingresses }: ServicesView,
  route: RouteAddress,
  role: string,
  now: number,
): readonly IngressLoss[] {
  if (ingresses.lost.length === 0) return [];
  const serves = (one: KnownIngress) => servesRoute(one, route, role);
  const remaining = ingresses.connected.filter(serves);
  const isLast = remaining.length === 0;
  return ingresses.lost.filter(serves).flatMap((ingress) => {
    const { holdsRollouts, loss, name, principal } = ingress;
    // An account that cannot begin a wait cannot end or shorten that of another account either.
    const peers = remaining.filter((one) => !holdsRollouts || one.holdsRollouts || one.principal === principal);
    // An ingress that returns with another account, address or ports has a new record.
    const hasReturned = peers.some((one) => one.name === name);
    const until = loss.at + (peers.length === 0 ? LAST_INGRESS_WAIT_MS : REDUNDANT_INGRESS_WAIT_MS[loss.cause]);
    return isLast || (!hasReturned && now < until) ? { ingress, isLast, blocksUntil: holdsRollouts ? until : 0 } : [];
  });
}

export function findAppLosses(view: ServicesView, { isDeleting, spec }: App, now: number): readonly IngressLoss[] {
  if (isDeleting || spec.routes === undefined) return [];
  return routesOf(spec).flatMap((route) => findRouteLosses(view, route, spec.role, now));
}

/** Returns the more urgent of a lost ingress and what keeps visitors from a connected one. */
export function findIngressProblem(view: ServicesView, app: App, now: number): ServiceProblem | undefined {
  const ofLoss = findLossProblem(view, app, now);
  const ofVisitors = findVisitorProblem(view, app, now);
  return ofLoss?.severity !== 'bad' && ofVisitors?.severity === 'bad' ? ofVisitors : (ofLoss ?? ofVisitors);
}

function findLossProblem(view: ServicesView, app: App, now: number): ServiceProblem | undefined {
  const losses = app.spec.instances === 0 ? [] : findAppLosses(view, app, now);
  const { ingress, isLast } = losses.find((one) => one.isLast) ?? losses[0] ?? {};
  if (ingress === undefined || now - Math.max(ingress.loss.at, view.ingresses.since) < GRACE_MS.lostIngress)
    return undefined;
  const code = isLast ? 'ingress-lost' : 'ingress-disconnected';
  const { advice, cause } = describeIngressLoss(ingress);
  const summary = `has lost ${isLast ? 'its last' : 'an'} ingress`;
  const routes = routesOf(app.spec).flatMap((route) =>
    findRouteLosses(view, route, app.spec.role, now).length > 0 ? route.key : [],
  );
  const details = { cause, advice, routes, since: ingress.loss.at, ingress: ingress.name };
  return { kind: 'app', id: app.spec.id, code, severity: SEVERITIES[code], summary, ...details };
}
