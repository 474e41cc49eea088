/** The V8 settings of a master's process. bin/heap-flags.sh chooses its heap limit. */
import { getHeapStatistics, setFlagsFromString } from 'node:v8';

const LARGE_HEAP_BYTES = 256 * 2 ** 20;
const HEAP_GROWTH_PERCENT = 40;
const CHECK_INTERVAL_MS = 2_000;

/**
 * With a high limit, V8 lets the heap grow to four times its live data between collections. This lowers that factor once
 * the heap is large. Doing so at startup would make V8 reject the code caches, which are valid for one set of flags.
 */
export function limitGrowthOfLargeHeap(): void {
  const timer = setInterval(() => {
    if (getHeapStatistics().total_heap_size < LARGE_HEAP_BYTES) return;
    clearInterval(timer);
    setFlagsFromString(`--heap-growing-percent=${HEAP_GROWTH_PERCENT}`);
  }, CHECK_INTERVAL_MS).unref();
}
