const TICK_MS = 1_000;

/**
 * Sets a timeout that counts only the time in which this process runs, in whole seconds, and returns a function that
 * cancels it. A suspension of any length, as of a paused virtual machine, counts as one second.
 */
export function setRunningTimeout(ms: number, onExpired: () => void): () => void {
  let remainingMs = ms;
  const timer = setInterval(() => {
    remainingMs -= TICK_MS;
    if (remainingMs > 0) return;
    clearInterval(timer);
    onExpired();
  }, TICK_MS);
  return () => clearInterval(timer);
}
