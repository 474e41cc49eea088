/**
 * Keeps task ids unique after a snapshot restore. The restored counters may repeat numbers that were used after the
 * snapshot was taken, so numbering jumps to the Unix time of the restore, which no counter can have reached.
 */

/**
 * Raises an incarnation or task number to at least the restore time in Unix seconds, so that no task from before the
 * restore has it. `restoredAt` is in Unix ms.
 */
export function unusedTaskNumber(number: number, restoredAt = 0): number {
  return Math.max(number, Math.floor(restoredAt / 1000));
}
