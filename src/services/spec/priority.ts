/** The priority of apps, pods and runs, which orders the waiting work of one role. Pure. */
import { PRIORITY } from '../../wire/claims.js';

export const MIN_PRIORITY = PRIORITY.min;
export const MAX_PRIORITY = PRIORITY.max;
const DEFAULT_PREEMPTIBLE_PRIORITY = 10;

export function priorityOf(spec: {
  readonly priority?: number | undefined;
  readonly preemptible?: boolean | undefined;
}): number {
  return spec.priority ?? (spec.preemptible === true ? DEFAULT_PREEMPTIBLE_PRIORITY : PRIORITY.default);
}
