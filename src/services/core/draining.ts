/** How long an instance keeps serving after it has left the API and DNS, so that load balancers notice before it gets SIGTERM. Pure. */
import type { AppSpec } from '../spec/app-spec.js';

export function drainSecondsOf(spec: AppSpec): number {
  return spec.rollout?.drainSeconds ?? 0;
}
