/**
 * Checks the services that pass requests on to a changed service, such as a proxy before an API. All their versions
 * fail alike if that service is broken, so their requests after the release are compared with those before it.
 */

import { getOrInsert } from '../../../base/get-or-insert.js';
import { nameOf } from '../../plan/planner.js';
import type { Release, ReleaseFailure } from '../../records/projects.js';
import { isResidentApp } from '../../spec/app-traits.js';
import { dependenciesOf } from '../decisions/failing-dependency.js';
import { TRAFFIC_BUCKET_MS } from '../model/traffic-store.js';
import { updateCheck } from '../rollouts/check-requests.js';
import { RequestCheck } from '../state/request-check.js';
import type { ServicesContext } from '../step/context.js';

/** Updates `checks`, which are keyed by app id, during the release's stability period. */
export function checkCallers(
  context: ServicesContext,
  release: Release,
  checks: Map<string, RequestCheck>,
): ReleaseFailure | undefined {
  const { now, state } = context;
  const { plan, steps } = release;
  if (release.state !== 'stabilizing' || plan.action !== 'deploy') return undefined;
  for (const id of Object.keys(steps)) {
    const app = state.apps.get(id);
    if (app === undefined || app.spec.requestCheck === false || !state.traffic.has(id)) continue;
    // A service with a volume is exempt, because clients can take long to recover from the restart of a database.
    const serviceId = dependenciesOf(state, app).find(
      ({ isUnproven, spec }) =>
        steps[spec.id]?.change === 'update' && isUnproven && !isResidentApp(spec) && spec.requestCheck !== false,
    )?.spec.id;
    if (serviceId === undefined) continue;
    const change = { app: id, to: app.lastConfigChangeAt, at: plan.createdAt - TRAFFIC_BUCKET_MS.fine };
    const check = getOrInsert(checks, id, () => new RequestCheck(state.traffic, change, now.unixMs));
    updateCheck(context, app, check);
    const { failure } = check.comparison;
    if (failure !== undefined)
      return {
        code: 'unhealthy',
        serviceId,
        reason: `${nameOf(id)} fails since ${nameOf(serviceId)} changed: ${failure}.`,
      };
  }
  return undefined;
}
