/**
 * Finds the check that keeps a running instance from being ready. Shared by the problem list, `why` and the app pages.
 * Pure.
 */
import type { Instance } from '../../records/instances.js';

export interface FailedCheck {
  readonly kind: 'health' | 'readiness';
  /** The last result, such as `status 404`. */
  readonly cause: string;
}

/** Returns the instance's failing check, or undefined if no check is currently failing. */
export function findFailedCheck({
  health,
  readiness,
}: Pick<Instance, 'health' | 'readiness'>): FailedCheck | undefined {
  const cause = health.find(({ isAlive, lastFailureCause }) => !isAlive && lastFailureCause)?.lastFailureCause;
  if (cause !== undefined) return { kind: 'health', cause };
  return readiness?.cause === undefined ? undefined : { kind: 'readiness', cause: readiness.cause };
}

/** Returns a clause such as `a health check fails: status 503 (1 of 3)`, without the agent's own introduction. */
export function describeFailedCheck({ cause, kind }: FailedCheck): string {
  return `a ${kind} check fails: ${cause.replace(/^Health check failed (\([^)]*\)): (.*)/s, '$2 $1')}`;
}

/** Formats the cause of a failing check, such as `status 404` or `status 404 (readiness check)`. */
export function formatFailedCheckCause(instance: Pick<Instance, 'health' | 'readiness'>): string | undefined {
  const failed = findFailedCheck(instance);
  return failed?.kind === 'readiness' ? `${failed.cause} (readiness check)` : failed?.cause;
}
