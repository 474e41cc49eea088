/** Lists the findings of `route list` and `why route` as symptoms. Times are Unix ms. */

import { groupBy } from '../../../base/group-by.js';
import type { Symptom } from '../../../wire/gen/mesoctl-problems.js';
import {
  describeMissingPort,
  ROUTE_FAILURES,
  type RouteFailure,
  toRouteSymptom,
} from '../../api/messages/route-failures.js';
import { isRolloutActive } from '../../records/apps.js';
import { GRACE_MS } from '../../records/grace-periods.js';
import type { RoutesReport } from '../../records/routes.js';
import { backendsOf } from '../decisions/backends.js';
import { findRouteLosses } from '../decisions/lost-ingresses.js';
import type { ServicesView } from '../model/view.js';
import { hostUserOf } from './symptoms.js';

export type ServedRoute = RoutesReport['routes'][number];

/** Remembers when each failure began, because an ingress may take a moment to start or to load a file. */
export class RouteSymptoms {
  #onsets = new Map<string, number>();

  /** `routesByApp` yields the routes of one app at a time. Yields undefined after each, so that the caller can pause. */
  *generate(
    view: ServicesView,
    routesByApp: Iterable<readonly ServedRoute[]>,
    now: number,
  ): Generator<Symptom | undefined> {
    const onsets = new Map<string, number>();
    for (const routes of routesByApp) {
      yield undefined;
      const spec = view.apps.get(routes[0]?.app ?? '')?.spec;
      if (spec === undefined || spec.instances === 0) continue;
      const failures = routes.flatMap((route) => listFailures(view, route, now).map((failure) => ({ failure, route })));
      for (const [first, ...others] of groupBy(failures, ({ failure }) => failure.code).values()) {
        const symptom = toRouteSymptom(
          [first.route, ...new Set(others.flatMap(({ route }) => (route === first.route ? [] : route)))],
          first.failure,
        );
        const since = Math.min(this.#onsets.get(symptom.id) ?? now, now);
        onsets.set(symptom.id, since);
        if (now - since >= GRACE_MS.lostIngress) yield { ...symptom, since: since / 1000, user: hostUserOf(spec) };
      }
    }
    this.#onsets = onsets;
  }
}

/** Omits what has a symptom of its own: a lost ingress, and an app that is down or is deploying the route's port. */
function listFailures(view: ServicesView, route: ServedRoute, now: number): readonly RouteFailure[] {
  if (findRouteLosses(view, route, route.role, now).some(({ isLast }) => isLast)) return [];
  const { app, backends, problems } = route;
  const lacksPort = backends.length === 0 && !isRolloutActive(view.rolloutOf(app)) && backendsOf(view, app).length > 0;
  const failures = problems.filter((one): one is typeof one & RouteFailure => Object.hasOwn(ROUTE_FAILURES, one.code));
  return lacksPort ? [...failures, describeMissingPort(route)] : failures;
}
