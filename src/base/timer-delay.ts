/**
 * Clamps delays to Node's maximum of about 25 days, because a longer timer would fire after 1 ms. Firing early is
 * harmless for timeouts that long. Pure.
 */

export const LONGEST_TIMER_MS = 2 ** 31 - 1;

export function timerDelay(ms: number): number {
  return Math.min(ms, LONGEST_TIMER_MS);
}
