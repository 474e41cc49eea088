/**
 * Schedules finished directories for deletion. Pure: the caller supplies the time and disk usage.
 *
 * Each path's delay starts at its modification time. As the disk fills, the maximum age shrinks to zero and the oldest
 * paths are deleted first (src/wire/proto/DESIGN.md#garbage-collection).
 */

/** The agent's garbage collection settings. */
export interface GcSettings {
  readonly gcDelayMs: number;
  /** Fraction of the disk to keep free. Defaults to 0.1. */
  readonly gcDiskHeadroom: number;
}

/** Returns the maximum age of a finished directory at the given disk usage (0 to 1). */
export function maxAllowedAgeMs(rules: GcSettings, usage: number): number {
  return rules.gcDelayMs * Math.max(0, 1 - rules.gcDiskHeadroom - usage);
}

/** Returns the time until a directory modified at `mtimeMs` is due for deletion. Negative if it is overdue. */
export function removalDelayMs(gcDelayMs: number, nowUnixMs: number, mtimeMs: number): number {
  return gcDelayMs - Math.max(0, nowUnixMs - mtimeMs);
}

export class GcSchedule {
  /** Monotonic deletion times, keyed by path. */
  readonly #dueMs = new Map<string, number>();

  constructor(private readonly rules: GcSettings) {}

  get size(): number {
    return this.#dueMs.size;
  }

  has(path: string): boolean {
    return this.#dueMs.has(path);
  }

  /** Schedules `path` for deletion, replacing any existing entry. */
  schedule(path: string, delayMs: number, nowMs: number): void {
    this.#dueMs.set(path, nowMs + delayMs);
  }

  /** Cancels a deletion and returns whether it was scheduled. */
  unschedule(path: string): boolean {
    return this.#dueMs.delete(path);
  }

  /** Returns the earliest due time, or undefined if nothing is scheduled. */
  nextDueMs(): number | undefined {
    let next: number | undefined;
    for (const dueMs of this.#dueMs.values()) if (next === undefined || dueMs < next) next = dueMs;
    return next;
  }

  /** Removes and returns the paths that are due, oldest first. */
  takeDue(nowMs: number): readonly string[] {
    return this.#take(nowMs);
  }

  /** Removes and returns the paths that exceed the maximum age at this disk usage, oldest first, except `spared` ones. */
  takeForUsage(usage: number, nowMs: number, spared?: ReadonlySet<string>): readonly string[] {
    return this.#take(nowMs + this.rules.gcDelayMs - maxAllowedAgeMs(this.rules, usage), spared);
  }

  #take(upToMs: number, spared?: ReadonlySet<string>): readonly string[] {
    const taken = [...this.#dueMs]
      .filter(([path, dueMs]) => dueMs <= upToMs && !spared?.has(path))
      .sort(([, a], [, b]) => a - b);
    for (const [path] of taken) this.#dueMs.delete(path);
    return taken.map(([path]) => path);
  }
}
