/** Finds the routes that a change removes while they have traffic, before and after the change. Pure; times are Unix ms. */

import { formatCountWithNoun, workloadName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { GRACE_MS } from '../../records/grace-periods.js';
import { SEVERITIES, type ServiceProblem } from '../../records/problems.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { routesOf } from '../../spec/network/routes.js';
import { projectNameOf } from '../../spec/project-spec.js';
import { MAX_REMOVED_GAP_MS, type RemovedRouteRequests } from '../model/arrivals.js';
import type { ServicesView } from '../model/view.js';

/** Fewer requests are no traffic, because crawlers find every public host. */
const MIN_REQUESTS = 10;
const RECENT_MS = 5 * 60_000;

/** A route without an app that still gets requests. `spec` is the last definition that had it. */
interface RemovedRoute {
  readonly key: string;
  readonly spec: AppSpec;
  readonly problem: ServiceProblem;
}

/** Warns of each busy route that one of `before` has, and none of `after`. */
export function warnOfRemovedRoutes(
  { traffic }: ServicesView,
  before: readonly AppSpec[],
  after: readonly AppSpec[],
  now: number,
): readonly string[] {
  const kept = new Set(after.flatMap((spec) => routesOf(spec).map(({ key }) => key)));
  return before.flatMap((spec) =>
    routesOf(spec).flatMap(({ key }) => {
      if (isServed(key, kept)) return [];
      const { requests } = traffic.total({ app: spec.id, route: key }, now - RECENT_MS, now);
      if (requests < MIN_REQUESTS) return [];
      return `This change removes the route ${key} of ${workloadName(spec.id)}, which had ${formatCountWithNoun(requests, 'request')} in the last five minutes. If they should still be served, keep it in "routes".`;
    }),
  );
}

/** An https route redirects the requests of the http route with the same host and path. */
function isServed(key: string, keys: Pick<ReadonlySet<string>, 'has'>): boolean {
  return keys.has(key) || keys.has(key.replace(/^http:/, 'https:'));
}

/**
 * Returns the last definition of the app that had the route, and when it was replaced. A deleted app has one only if a
 * release removed it from a project that still exists, because other deletions name the app on purpose.
 */
export function findRouteRemoval(view: ServicesView, appId: string, key: string) {
  const hasRoute = (spec: AppSpec) => routesOf(spec).some((route) => route.key === key);
  const versions = view.versionsOf(appId);
  const at = versions.findIndex(({ spec }) => hasRoute(spec));
  const [last, next] = [versions[at], versions[at - 1]];
  if (last !== undefined && next !== undefined) return { spec: last.spec, at: Date.parse(next.version) };
  for (const { plan, steps } of view.projects.get(projectNameOf(appId) ?? '') ?? []) {
    const removed = steps[appId]?.change === 'remove' ? plan.before?.[appId] : undefined;
    if (removed?.kind === 'app' && hasRoute(removed.spec)) return { spec: removed.spec, at: plan.createdAt };
  }
  return undefined;
}

/** Returns those of one app, or of all. */
export function listRemovedRoutes(view: ServicesView, now: number, appId?: string): readonly RemovedRoute[] {
  return view.traffic.arrivals
    .listRemovedRoutes()
    .filter(({ lastAt, requests, since }) => requests >= MIN_REQUESTS && lastAt - since >= GRACE_MS.removedRoute)
    .filter(({ app, lastAt }) => app === (appId ?? app) && now - lastAt <= MAX_REMOVED_GAP_MS)
    .flatMap((requests) => toRemovedRoute(view, requests, now) ?? []);
}

function toRemovedRoute(view: ServicesView, { app, route, since }: RemovedRouteRequests, now: number) {
  const removal = findRouteRemoval(view, app, route);
  const keys = { has: (key: string) => view.apps.listBy(routeKeysOf, [key]).some(({ isDeleting }) => !isDeleting) };
  if (removal === undefined || isServed(route, keys)) return undefined;
  const project = projectNameOf(app);
  const history = view.projects.has(project ?? '')
    ? sh`mesoctl project history ${project ?? ''}`
    : sh`mesoctl app history ${workloadName(app)}`;
  const problem: ServiceProblem = {
    kind: 'app',
    id: app,
    code: 'route-removed',
    // A removal that no operator has undone for this long is probably intended.
    severity: now - removal.at < GRACE_MS.recentOutcome ? SEVERITIES['route-removed'] : 'waiting',
    summary: `no longer has the route ${route}, whose requests keep arriving and get 404`,
    cause: `a deployment removed the route ${route}`,
    since,
    routes: [route],
    advice: {
      text: 'Add the route again, or roll the deployment back. If the removal is intended, change the DNS record or the clients.',
      commands: [history, 'mesoctl route list'],
    },
  };
  return { key: route, spec: removal.spec, problem };
}

function routeKeysOf(spec: AppSpec): readonly string[] {
  return routesOf(spec).map(({ key }) => key);
}
