/** How long an instance keeps serving after it has left the API and DNS, so that load balancers notice before it gets SIGTERM. Pure. */
import type { AppSpec } from '../../spec/app-spec.js';
import { minReadyInstances } from '../rollouts/reconcile-app.js';

/** The same as the default of `rollout.drain`. */
const DEFAULT_DRAIN_SECONDS = 5;

/**
 * An app without `rollout` drains if it has ports. The exception is an app that keeps no other instance running meanwhile, such as a single
 * database: draining would only prolong its downtime.
 */
export function drainSecondsOf(spec: AppSpec): number {
  if (spec.rollout !== undefined) return spec.rollout.drainSeconds;
  const hasPorts = (spec.container?.portMappings ?? spec.portDefinitions).length > 0;
  return hasPorts && (spec.instances > 1 || minReadyInstances(spec) > 0) ? DEFAULT_DRAIN_SECONDS : 0;
}
