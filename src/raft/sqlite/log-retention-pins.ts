/**
 * Protects the log entries after a snapshot from compaction while it is written and sent, and for a while afterwards so
 * that the follower can fetch them. The caller limits how much is retained.
 */
export class LogRetentionPins {
  /** The pinned snapshot index and the time at which the pin expires. */
  #held: { readonly index: number; readonly untilMs: number } | undefined;

  constructor(
    private readonly holdMs: number,
    private readonly nowMs: () => number,
  ) {}

  /** Pins the entries after `index`, for a snapshot that is about to be written. */
  begin(index: number): void {
    this.#held = { index: Math.min(index, this.#pinnedIndex ?? index), untilMs: this.nowMs() + this.holdMs };
  }

  /** Keeps the entries after `index` pinned for `holdMs` after the snapshot's last reader has finished. */
  release(index: number): void {
    this.begin(index);
  }

  /**
   * Returns the lowest index after which entries must be retained. `reading` is the index of the oldest snapshot being
   * sent.
   */
  oldest(reading: number | undefined): number | undefined {
    const pinned = this.#pinnedIndex;
    if (pinned === undefined || reading === undefined) return pinned ?? reading;
    return Math.min(pinned, reading);
  }

  get #pinnedIndex(): number | undefined {
    return this.#held !== undefined && this.nowMs() < this.#held.untilMs ? this.#held.index : undefined;
  }
}
