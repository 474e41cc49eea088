/**
 * Decides when connections write their queued output. By default that is directly after the current callback. A producer
 * that runs many times in one event-loop tick can hold the flushes back, so that each socket gets one system call.
 */
let held: (() => void)[] | undefined;

/** Calls `flush` once, asynchronously. Flushes run in the order in which they were scheduled. */
export function scheduleFlush(flush: () => void): void {
  if (held === undefined) process.nextTick(flush);
  else held.push(flush);
}

/** Delays this thread's flushes until all ready sockets have been read, and pending `setImmediate` callbacks have run. */
export function holdFlushes(): void {
  if (held !== undefined) return;
  const flushes: (() => void)[] = [];
  held = flushes;
  setImmediate(() => {
    held = undefined;
    // Emptying the array keeps it from retaining young objects, if it has already been promoted.
    for (const flush of flushes.splice(0)) flush();
  });
}
