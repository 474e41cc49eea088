/**
 * Rules for an unlimited health check grace period, with which failed checks never kill a task until a check has
 * succeeded. Agents and the scheduler share them. Pure.
 */

/**
 * The value that stands for an unlimited grace period. It is a valid period of 104 days, so older releases and
 * Marathon's clients preserve and apply it. It stays below 2^53 ns, above which agents ignore an image's start period,
 * and is not round, so that users are unlikely to choose it.
 */
export const UNLIMITED_GRACE_SECONDS = 8_999_999;
/** The Docker parameter that gives an image's HEALTHCHECK an unlimited grace period. */
export const UNLIMITED_START_PERIOD = { key: 'health-start-period', value: `${UNLIMITED_GRACE_SECONDS}s` };
const QUIET_INTERVALS = 3;

export function isUnlimitedGrace(graceSeconds: number): boolean {
  return graceSeconds === UNLIMITED_GRACE_SECONDS;
}

/**
 * Returns how long a new task's health check failures go unreported: the grace period, or a few intervals if that is
 * unlimited, so that a check that never passes is still reported.
 */
export function quietSecondsOf(graceSeconds: number, intervalSeconds: number): number {
  return isUnlimitedGrace(graceSeconds) ? QUIET_INTERVALS * intervalSeconds : graceSeconds;
}
