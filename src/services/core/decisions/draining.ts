/** How long an instance keeps serving after it has left the API and DNS, so that load balancers notice before it gets SIGTERM. Pure. */

import type { AppSpec } from '../../spec/app-spec.js';
import { declaredPortsOf } from '../../spec/app-traits.js';
import { minReadyInstances } from './phases.js';

/** Default drain time. Matches the default of `rollout.drain`. */
const DEFAULT_DRAIN_SECONDS = 5;

/**
 * Returns the app's drain time. Without `rollout`, an app drains only if it has ports and keeps another instance
 * running meanwhile. For a single database, for example, draining would only prolong the downtime. With routes or a
 * scope it always drains, so that requests in progress can finish.
 */
export function drainSecondsOf(spec: AppSpec): number {
  if (spec.rollout !== undefined) return spec.rollout.drainSeconds;
  const hasPorts = declaredPortsOf(spec).length > 0;
  const hasOthers = spec.instances > 1 || spec.allAgents === true || minReadyInstances(spec) > 0;
  const isBalanced = spec.routes !== undefined || spec.scope !== undefined;
  return hasPorts && (hasOthers || isBalanced) ? DEFAULT_DRAIN_SECONDS : 0;
}
