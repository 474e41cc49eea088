/** The V8 settings of a master and of its services process. heap-flags.ts chooses their heap limits. */
import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapStatistics } from 'node:v8';
import { setV8Flag } from './v8-flags.js';

/** The flags, ordered by the heap size from which each applies. */
const FLAGS_BY_HEAP_SIZE = [
  // Disables pretenuring before V8 can start it, which happens once the young generation reaches 64 MiB. Messages stay
  // queued while thousands of agents register, so V8 would allocate all later messages in the old generation.
  { fromMib: 56, flag: '--no-allocation-site-pretenuring' },
  // With a high limit, V8 lets the heap grow to four times its live data between collections.
  { fromMib: 256, flag: '--heap-growing-percent=40' },
];

/**
 * Tunes the garbage collector as the heap grows. Doing so at startup would make V8 reject the code caches, which are
 * valid for one set of flags.
 */
export function tuneGcAsHeapGrows(): void {
  const pending = new Set(FLAGS_BY_HEAP_SIZE);
  new PerformanceObserver((_, observer) => {
    const heapMib = getHeapStatistics().total_heap_size / 2 ** 20;
    for (const setting of pending) {
      if (heapMib < setting.fromMib) return;
      setV8Flag(setting.flag);
      pending.delete(setting);
    }
    observer.disconnect();
  }).observe({ type: 'gc' });
}
