/**
 * Returns the memory of a daemon's startup to the system. Loading code grows V8's young generation and leaves garbage, and
 * an idle process may not allocate enough to trigger a major collection for minutes.
 */
import { performance } from 'node:perf_hooks';
import { getHeapStatistics } from 'node:v8';

/** Leaves time for the first connections and requests, which load more code. */
const DELAY_MS = 5_000;
/** A larger heap belongs to a busy process. Collecting it would cause a long pause and free a small share. */
const MAX_USED_HEAP_BYTES = 48 * 2 ** 20;
/** Above this event-loop utilization, the pause would delay requests, and the heap would only grow again. */
const MAX_UTILIZATION = 0.15;

/** Schedules one compacting collection, and postpones it while the process is busy. It does not keep the process alive. */
export function scheduleStartupCollection(delayMs = DELAY_MS): void {
  const before = performance.eventLoopUtilization();
  setTimeout(() => {
    if (!process.features.inspector || getHeapStatistics().used_heap_size > MAX_USED_HEAP_BYTES) return;
    if (performance.eventLoopUtilization(before).utilization > MAX_UTILIZATION) scheduleStartupCollection(delayMs);
    else void collectGarbage();
  }, delayMs).unref();
}

/** Unlike `gc()`, this request also shrinks the heap, and needs no V8 flag. The session is in-process and opens no port. */
export async function collectGarbage(): Promise<void> {
  const { Session } = await import('node:inspector');
  const session = new Session();
  session.connect();
  // V8 holds a lock during the callback, which disconnecting would wait for.
  await new Promise((resolve) => session.post('HeapProfiler.collectGarbage', () => setImmediate(resolve)));
  session.disconnect();
}
