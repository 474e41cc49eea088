/**
 * Retains the newest 1,000 lines of the event log. Routine lines (a task started or finished) are kept only while their
 * rate is low enough to read. A busy cluster produces hundreds per second; those appear as rates instead, so they
 * neither flood the screen nor evict important events such as a lost agent. Pure.
 */
import type { EventRow } from '../fields/rows.js';
import type { EventLine, RoutineEventFilter } from './format-events.js';

const MAX_MAIN_LINES = 700;
const MAX_ROUTINE_LINES = 300;
/** Routine lines are dropped while more than this many have arrived in the last 10 to 20 s. */
const ROUTINE_RATE_LIMIT = 30;
const WINDOW_SECONDS = 10;

export class EventLog {
  readonly #main: EventRow[] = [];
  readonly #routine: EventRow[] = [];
  #sequence = 0;
  #omitted = 0;
  #merged: readonly EventRow[] | undefined;
  /** Number of routine lines, including dropped ones, in the current and the previous rate window. */
  #arrived = { window: 0, now: 0, before: 0 };

  /** Counts a routine line and returns whether to keep it. Call once per line, before the cost of formatting it. */
  readonly wantsRoutine: RoutineEventFilter = (time) => {
    const isReadable = this.#isReadable(time);
    if (!isReadable) this.#omitted++;
    return isReadable;
  };

  /** Number of routine lines that `wantsRoutine` has refused. */
  get omitted(): number {
    return this.#omitted;
  }

  /** Appends a main line, or a routine line that `wantsRoutine` accepted. Ignores detail lines. */
  add(line: EventLine): void {
    if (line.weight === 'detail') return;
    const { weight, time, severity, kind, key, text } = line;
    const [ring, max] = weight === 'main' ? [this.#main, MAX_MAIN_LINES] : [this.#routine, MAX_ROUTINE_LINES];
    ring.push({ sequence: ++this.#sequence, time, severity, kind, key, text });
    // Trim in batches, because shifting the array for every line would be expensive.
    if (ring.length >= 2 * max) ring.splice(0, ring.length - max);
    this.#merged = undefined;
  }

  /** The retained lines, newest first. */
  get rows(): readonly EventRow[] {
    this.#merged ??= [...this.#main.slice(-MAX_MAIN_LINES), ...this.#routine.slice(-MAX_ROUTINE_LINES)].sort(
      (a, b) => b.sequence - a.sequence,
    );
    return this.#merged;
  }

  #isReadable(time: number): boolean {
    const window = Math.floor(time / WINDOW_SECONDS);
    const { window: last, now } = this.#arrived;
    if (window !== last) this.#arrived = { window, now: 0, before: window === last + 1 ? now : 0 };
    this.#arrived.now++;
    return this.#arrived.now + this.#arrived.before <= ROUTINE_RATE_LIMIT;
  }
}
