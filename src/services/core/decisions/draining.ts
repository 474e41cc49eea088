/** How long an instance keeps serving after it has left the API and DNS, so that load balancers notice before it gets SIGTERM. Pure. */

import type { AppSpec } from '../../spec/app-spec.js';
import { declaredPortsOf } from '../../spec/app-traits.js';
import { minReadyInstances } from './phases.js';

/** Default drain time. Matches the default of `rollout.drain`. */
const DEFAULT_DRAIN_SECONDS = 5;
/** The labels of marathon-lb and Traefik. */
const LOAD_BALANCER_LABEL = /^(HAPROXY_|traefik\.)/;

/**
 * Returns the app's drain time. Without `rollout`, an app drains only if it has ports and keeps another instance
 * running meanwhile. For a single database, for example, draining would only prolong the downtime. With routes it
 * always drains, so that requests in progress can finish. So does an app in a scope, unless the instance is its only one
 * and no load balancer follows it. `existing` is the number of instances that the app has now.
 */
export function drainSecondsOf(spec: AppSpec, existing = spec.instances): number {
  if (spec.rollout !== undefined) return spec.rollout.drainSeconds;
  const hasPorts = declaredPortsOf(spec).length > 0;
  const hasOthers = spec.instances > 1 || spec.allAgents === true || minReadyInstances(spec) > 0;
  const isAlone =
    spec.instances === 1 && existing === 1 && !Object.keys(spec.labels).some((key) => LOAD_BALANCER_LABEL.test(key));
  const isBalanced = spec.routes !== undefined || (spec.scope !== undefined && !isAlone);
  return hasPorts && (hasOthers || isBalanced) ? DEFAULT_DRAIN_SECONDS : 0;
}
