/**
 * Tracks the position of one stream in Docker's log by timestamp. Timestamps are ordered within a stream but not across
 * stdout and stderr, which are logged independently. Pure.
 */
import { compareTimes } from '../engine/log-time.js';

/** Identifies the last consumed log entry. */
export interface LogPosition {
  readonly time: string;
  /** Number of consumed entries with this timestamp. */
  readonly count: number;
}

/** How far out of order Docker may log an entry when its disk is slow. */
const MAX_REORDER_MS = 10_000;

/** Returns the timestamp from which to resume without missing entries, or undefined to read the whole log. */
export function resumeTimestampOf(positions: readonly (LogPosition | undefined)[]): string | undefined {
  const times = positions.flatMap((position) => (position === undefined ? [] : [position.time])).sort(compareTimes);
  const latest = times.at(-1);
  if (latest === undefined) return undefined;
  const earliest = new Date(Date.parse(latest) - MAX_REORDER_MS).toISOString();
  const first = times.length === positions.length ? times[0] : undefined;
  return first !== undefined && compareTimes(first, earliest) > 0 ? first : earliest;
}

/** Skips entries that were already consumed when a log is read again. */
export class LogEntryDeduplicator {
  #position: LogPosition | undefined;
  /** The position to skip to. Undefined once all further entries are new. */
  #known: LogPosition | undefined;
  #seen = 0;
  #hasGap = false;

  /** `start` is the timestamp from which the log is read. */
  constructor(known: LogPosition | undefined, start: string | undefined) {
    this.#position = known;
    this.#known = known !== undefined && start !== undefined && compareTimes(known.time, start) < 0 ? undefined : known;
  }

  get position(): LogPosition | undefined {
    return this.#position;
  }

  /** Returns true once if the last consumed entry is no longer in the log, so that later entries may be missing too. */
  takeGap(): boolean {
    const hasGap = this.#hasGap;
    this.#hasGap = false;
    return hasGap;
  }

  /**
   * Call at the end of the log. Stops skipping already copied entries, and records a gap if the resume position was
   * never found.
   */
  end(): void {
    if (this.#known !== undefined && this.#seen === 0) this.#hasGap = true;
    this.#known = undefined;
  }

  /** Advances past an entry and returns whether it is new. */
  take(time: string): boolean {
    if (this.#known !== undefined && this.#isKnown(time, this.#known)) return false;
    this.#known = undefined;
    const position = this.#position;
    this.#position = { time, count: position?.time === time ? position.count + 1 : 1 };
    return true;
  }

  #isKnown(time: string, known: LogPosition): boolean {
    const order = compareTimes(time, known.time);
    if (order === 0) this.#seen += 1;
    const isKnown = order < 0 || (order === 0 && this.#seen <= known.count);
    if (!isKnown) this.#hasGap = this.#seen === 0;
    return isKnown;
  }
}
