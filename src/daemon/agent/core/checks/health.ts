/**
 * Decides which health check results are ignored, which are reported and which kill the task. See
 * docs/protocol.md#checks-of-tasks.
 */
import type { TaskCheckState } from '../model/task-checks.js';
import type { HealthThresholds } from './timing.js';

export interface HealthDecision {
  readonly checks: TaskCheckState;
  /** The health to report to the scheduler. Undefined if no update is needed. */
  readonly healthy?: boolean | undefined;
  readonly kill: boolean;
}

/** Handles a passed check. `lastReported` is the health in the task's latest status. */
export function evaluatePassedHealthCheck(checks: TaskCheckState, lastReported: boolean | undefined): HealthDecision {
  const healthy = lastReported === true ? undefined : true;
  return { checks: { ...checks, failures: 0, hasBeenHealthy: true }, healthy, kill: false };
}

/**
 * Handles a failed check. Every failure outside the grace period is reported. `elapsedMs` is the time since the task
 * started running.
 */
export function evaluateFailedHealthCheck(
  checks: TaskCheckState,
  thresholds: HealthThresholds,
  elapsedMs: number,
): HealthDecision {
  const isStarting = !checks.hasBeenHealthy && thresholds.graceMs > 0 && elapsedMs <= thresholds.graceMs;
  if (isStarting) return { checks, kill: false };
  const failures = checks.failures + 1;
  const kill = failures >= thresholds.consecutiveFailures && (checks.hasBeenHealthy || !thresholds.awaitsFirstSuccess);
  return { checks: { ...checks, failures, killed: kill }, healthy: false, kill };
}
