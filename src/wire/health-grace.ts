/** The unlimited grace period of a health check, which kills no task before its first success. Agents and the scheduler share these rules. Pure. */

/**
 * It is an ordinary grace period of 104 days, so every release and Marathon's clients preserve and apply it. Agents ignore an image's start period above
 * 2^53 nanoseconds. The value is odd so that other long periods keep their meaning.
 */
export const UNLIMITED_GRACE_SECONDS = 8_999_999;
/** The Docker parameter that gives an image's HEALTHCHECK that grace period. */
export const UNLIMITED_START_PERIOD = { key: 'health-start-period', value: `${UNLIMITED_GRACE_SECONDS}s` };
const QUIET_INTERVALS = 3;

export function isUnlimitedGrace(graceSeconds: number): boolean {
  return graceSeconds === UNLIMITED_GRACE_SECONDS;
}

/** Returns how long the failures of a first start are not reported. An unlimited grace period must not hide a check that never passes. */
export function quietSecondsOf(graceSeconds: number, intervalSeconds: number): number {
  return isUnlimitedGrace(graceSeconds) ? QUIET_INTERVALS * intervalSeconds : graceSeconds;
}
