/** The order of waiting work within a role. Offer requests, placement passes and claims all follow it. */

export interface QueueRank {
  readonly id: string;
  readonly priority: number;
  /** The position of a run among the runs of its role. Undefined for an app. */
  readonly position?: number | undefined;
  /** True if the next task replaces one that was lost to an external cause. */
  readonly isReplacement: boolean;
  /** The number of tasks that are already placed. */
  readonly live: number;
  readonly since: number;
}

/**
 * Sorts by higher priority, then apps, then runs by position. Among apps, replacements come first, then the app with
 * the fewest placed instances, then the longest wait.
 */
export function compareRanks(a: QueueRank, b: QueueRank): number {
  return (
    b.priority - a.priority ||
    (a.position ?? -1) - (b.position ?? -1) ||
    Number(b.isReplacement) - Number(a.isReplacement) ||
    a.live - b.live ||
    a.since - b.since ||
    Number(a.id > b.id) - Number(a.id < b.id)
  );
}
