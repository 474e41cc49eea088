/** Keeps the heap of a long-running `top` close to its live data. `test/bench/top.ts --memory` measures the effect. */
import { constants, type PerformanceEntry, PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics } from 'node:v8';
import { setV8Flag } from '../../../base/system/v8-flags.js';

type GcEntry = PerformanceEntry & { readonly detail?: { readonly kind: number } };

/** The data is long-lived, so collecting sooner than V8's default is cheap. That saves 70 MB at 100,000 tasks. */
const HEAP_GROWTH_PERCENT = 40;
/** The old space counts as fragmented if its unused part exceeds both of these after a major collection. */
const MAX_UNUSED_PER_USED = 0.6;
const MAX_UNUSED_BYTES = 32 * 2 ** 20;

/**
 * Tasks that end leave small holes all over the old space, and V8 adds pages instead of filling them. It compacts them
 * while it optimizes for size. That mode costs CPU time, so it is on only while the heap is fragmented.
 *
 * Call this after loading modules, because V8 rejects code caches once its flags have changed.
 */
export function limitHeapGrowth(): void {
  setV8Flag(`--heap-growing-percent=${HEAP_GROWTH_PERCENT}`);
  new PerformanceObserver((list) => {
    const collections: readonly GcEntry[] = list.getEntries();
    if (collections.some(({ detail }) => detail?.kind === constants.NODE_PERFORMANCE_GC_MAJOR))
      setV8Flag(isOldSpaceFragmented() ? '--optimize-for-size' : '--no-optimize-for-size');
  }).observe({ type: 'gc' });
}

function isOldSpaceFragmented(): boolean {
  return getHeapSpaceStatistics().some(
    ({ space_name: name, space_size: size, space_used_size: used }) =>
      name === 'old_space' && size - used > Math.max(MAX_UNUSED_BYTES, used * MAX_UNUSED_PER_USED),
  );
}
