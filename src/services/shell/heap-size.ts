/**
 * Heap-dependent rules of the scheduler: the grace period for pauses, and freeing memory between terms. A scheduler
 * with a large heap pauses for longer, and takes longer to replace.
 */
import { getHeapStatistics } from 'node:v8';
import { BYTES_PER_MB } from '../../base/byte-units.js';
import { MesoError } from '../../base/error.js';
import { pause } from '../../base/system/pause.js';
import { collectGarbage } from '../../base/system/startup-garbage.js';
import { MAX_LEASE_GRACE_MS } from '../../wire/validation/store-call.js';

const SMALL_HEAP_MB = 64;
const GRACE_MS_PER_MB = 250;
/** Maximum heap growth that may remain after a scheduling term has ended. The smaller of the two limits applies. */
const MAX_LEFTOVER = { mb: 256, shareOfLimit: 0.25 };
/** Time for the requests and calls of an ended term to fail, and so to drop their references. */
const SETTLE_MS = 1_000;

export function usedHeapMb(): number {
  return getHeapStatistics().used_heap_size / BYTES_PER_MB;
}

/**
 * Returns the extra time for which this process may be unresponsive before it is treated as hung. It grows with the
 * heap.
 */
export function pauseGraceMs(): number {
  return Math.round(Math.min(MAX_LEASE_GRACE_MS, Math.max(0, usedHeapMb() - SMALL_HEAP_MB) * GRACE_MS_PER_MB));
}

/**
 * Forces a garbage collection if the previous scheduling term left too much in the heap. Throws if the memory is still
 * in use afterwards, because the next term's state might not fit.
 */
export async function freeEndedTerm(heapBeforeMb: number, signal: AbortSignal): Promise<void> {
  const limitMb = getHeapStatistics().heap_size_limit / BYTES_PER_MB;
  const allowedMb = heapBeforeMb + Math.min(MAX_LEFTOVER.mb, limitMb * MAX_LEFTOVER.shareOfLimit);
  if (usedHeapMb() <= allowedMb) return;
  await pause(SETTLE_MS, signal);
  if (signal.aborted) return;
  if (process.features.inspector) await collectGarbage();
  if (usedHeapMb() > allowedMb)
    throw new MesoError(
      'OVERLOADED',
      `cannot schedule again: the last term still occupies ${Math.round(usedHeapMb() - heapBeforeMb)} MB, so the process must restart`,
    );
}
