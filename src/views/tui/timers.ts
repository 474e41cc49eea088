/** Clock and timers for redraws and key handling. Tests inject a fake. */
export interface TuiTimers {
  /** Returns the monotonic time in ms. */
  nowMs(): number;
  /** Calls `run` after `ms`. Returns a function that cancels the timer. */
  after(ms: number, run: () => void): () => void;
}

export const systemTuiTimers: TuiTimers = {
  nowMs: () => performance.now(),
  after: (ms, run) => {
    const timer = setTimeout(run, ms);
    return () => clearTimeout(timer);
  },
};
