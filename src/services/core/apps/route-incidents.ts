/** Tracks which routes of an app fail too many requests. Nothing is stored, so a takeover detects them again. */

import { failureRateOf, TOLERATED_RATE } from '../../diagnosis/failure-rate.js';
import { reviewIncident } from '../../diagnosis/route-incident.js';
import type { TrafficSample } from '../../records/traffic.js';
import { routesOf } from '../../spec/network/routes.js';
import { backendsOf } from '../decisions/backends.js';
import type { AppEntry } from '../state/app-entry.js';
import type { ServicesContext } from '../step/context.js';

const REVIEW_INTERVAL_MS = 5_000;

/** Starts to watch the app's routes if a report has many failures. Other apps cost nothing. */
export function noteFailedRequests(
  context: ServicesContext,
  appEntry: AppEntry,
  samples: readonly TrafficSample[],
): void {
  if (appEntry.routeIncidents === undefined && samples.some((sample) => failureRateOf(sample) > TOLERATED_RATE))
    review(context, appEntry);
}

function review(context: ServicesContext, appEntry: AppEntry): void {
  const { state } = context;
  const now = context.now.unixMs;
  const { spec } = appEntry.app;
  const before = appEntry.routeIncidents;
  // An app without backends is down, stopped or being replaced, and the rules for instances decide whether that is expected.
  if (!state.hasReadyInstance(spec.id) && backendsOf(state, spec.id).length === 0) appEntry.unservedAt = now;
  const incidents = (spec.requestCheck === false || appEntry.unservedAt === now ? [] : routesOf(spec)).flatMap(
    ({ key }) => {
      const filter = { app: spec.id, route: key };
      const open = before?.get(key);
      if (!open && failureRateOf(state.traffic.total(filter, now - 2 * REVIEW_INTERVAL_MS, now)) <= TOLERATED_RATE)
        return [];
      const series = state.traffic.series(filter, now, 'fine').filter(({ at }) => at > appEntry.unservedAt);
      const incident = reviewIncident(open, series, now);
      return incident === undefined ? [] : [[key, incident] as const];
    },
  );
  if (before === undefined && incidents.length === 0) return;
  appEntry.revision++;
  appEntry.routeIncidents = incidents.length === 0 ? undefined : new Map(incidents);
  if (incidents.length > 0) context.after(REVIEW_INTERVAL_MS, () => review(context, appEntry));
}
