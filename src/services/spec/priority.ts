/** The priority of apps, pods and runs, which orders the waiting work of one role. Pure. */

export const MIN_PRIORITY = 1;
export const MAX_PRIORITY = 100;
const DEFAULT_PRIORITY = 50;
const DEFAULT_PREEMPTIBLE_PRIORITY = 10;

export function priorityOf(spec: {
  readonly priority?: number | undefined;
  readonly preemptible?: boolean | undefined;
}): number {
  return spec.priority ?? (spec.preemptible === true ? DEFAULT_PREEMPTIBLE_PRIORITY : DEFAULT_PRIORITY);
}
