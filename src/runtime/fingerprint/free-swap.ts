/**
 * Returns the free swap space in kB, from the contents of /proc/meminfo and /proc/swaps. It omits zram devices, because
 * they store their pages in the RAM that swapping should free.
 */
export function freeDiskSwapKb(meminfo: string, swaps: string): number {
  let freeKb = Number(/^SwapFree:\s*(\d+) kB$/m.exec(meminfo)?.[1] ?? 0);
  for (const [, sizeKb, usedKb] of swaps.matchAll(/\/zram\d+\s+partition\s+(\d+)\s+(\d+)/g))
    freeKb -= Number(sizeKb) - Number(usedKb);
  // The two files are read at different times.
  return Math.max(0, freeKb);
}
