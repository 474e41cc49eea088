/**
 * Clamps delays to Node's maximum of about 25 days, because a longer timer would fire after 1 ms. Firing early is
 * harmless for timeouts that long. Pure.
 */

export const MAX_TIMER_DELAY_MS = 2 ** 31 - 1;

export function clampTimerDelay(ms: number): number {
  return Math.min(ms, MAX_TIMER_DELAY_MS);
}
