/** Tracks which routes of an app fail too many requests. Nothing is stored, so a takeover detects them again. */

import { failureRateOf, TOLERATED_RATE } from '../../diagnosis/failure-rate.js';
import { reviewIncident } from '../../diagnosis/route-incident.js';
import type { TrafficSample } from '../../records/traffic.js';
import { routesOf } from '../../spec/network/routes.js';
import { backendsOf } from '../decisions/backends.js';
import { TRAFFIC_BUCKET_MS } from '../model/traffic-store.js';
import type { AppEntry } from '../state/app-entry.js';
import type { ServicesContext } from '../step/context.js';

const REVIEW_INTERVAL_MS = 5_000;
/** An instance is broken if it fails more than this share of its requests in each of the latest periods. */
const BROKEN = { rate: 0.5, periods: 3, periodMs: 15_000, minFailures: 4 };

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
  const isBroken = hasBrokenInstance(context, appEntry);
  const incidents = (spec.requestCheck === false || appEntry.unservedAt === now ? [] : routesOf(spec)).flatMap(
    ({ key }) => {
      const filter = { app: spec.id, route: key };
      const open = before?.get(key);
      const recent = state.traffic.total(filter, now - 2 * REVIEW_INTERVAL_MS, now);
      if (!open && !isBroken && failureRateOf(recent) <= TOLERATED_RATE) return [];
      const series = state.traffic.series(filter, now, 'fine').filter(({ at }) => at > appEntry.unservedAt);
      const incident = reviewIncident(open, series, isBroken, now);
      return incident === undefined ? [] : [[key, incident] as const];
    },
  );
  if (before === undefined && incidents.length === 0) return;
  appEntry.revision++;
  appEntry.routeIncidents = incidents.length === 0 ? undefined : new Map(incidents);
  if (incidents.length > 0) context.after(REVIEW_INTERVAL_MS, () => review(context, appEntry));
}

function hasBrokenInstance({ now, state }: ServicesContext, { app, instances, routeIncidents }: AppEntry): boolean {
  // An open incident needs less evidence, so that it does not come and go with the traffic.
  const minFailures = routeIncidents === undefined ? BROKEN.minFailures : 1;
  let suspects: Pick<ReadonlySet<string>, 'has' | 'size'> = instances;
  for (let period = 0; period < BROKEN.periods && suspects.size > 0; period++) {
    const end = now.unixMs - period * BROKEN.periodMs;
    const failing = state.traffic
      .byInstance(app.spec.id, end - BROKEN.periodMs + TRAFFIC_BUCKET_MS.fine, end)
      .filter((one) => one.failures >= minFailures && failureRateOf(one) > BROKEN.rate);
    suspects = new Set(failing.map(({ instanceId }) => instanceId).filter((id) => suspects.has(id)));
  }
  return suspects.size > 0;
}
