/**
 * Measures how long a rollout has waited for its next ready instance. Uses monotonic time, so a wall clock jump cannot
 * fail an update.
 */
export class ProgressClock {
  /** Peak number of new instances that were ready at the same time. */
  #peakReady = 0;
  #elapsedMs = 0;
  #runningSinceMs: number | undefined;

  reset(): void {
    this.#peakReady = 0;
    this.#elapsedMs = 0;
    this.#runningSinceMs = undefined;
  }

  /** Restarts the clock if more instances are ready than ever before, and returns whether it did. */
  noteReady(ready: number): boolean {
    if (ready <= this.#peakReady) return false;
    this.reset();
    this.#peakReady = ready;
    return true;
  }

  /** Returns the elapsed time in ms, and runs or pauses the clock according to `isRunning`. */
  update(nowMs: number, isRunning: boolean): number {
    this.#elapsedMs += nowMs - (this.#runningSinceMs ?? nowMs);
    this.#runningSinceMs = isRunning ? nowMs : undefined;
    return this.#elapsedMs;
  }
}
