/** The backfill rule that the simulator applies for a framework that does not plan its own placements. Pure. */

/**
 * Whether a task may start on resources that are held for a claim. It must be certain to terminate before the claim is
 * expected to be ready, so both its maximum runtime and that time must be known.
 */
export function mayBackfill(
  nowMs: number,
  maxRuntimeMs: number | undefined,
  expectedAtMs: number | undefined,
): boolean {
  return maxRuntimeMs !== undefined && expectedAtMs !== undefined && nowMs + maxRuntimeMs <= expectedAtMs;
}
