/**
 * Limits the number of member records of arrays and gangs, because the store has a key limit. Each owner (an account
 * within a role) may use only its share (`shareOf`). This leaves capacity for other owners, and busy owners converge to
 * equal shares as their tasks end.
 */
import { shareOf } from '../../security/rules/shares.js';
import type { Run } from '../records/jobs.js';

/** The store keeps 20,000 keys free for running work, and one step can exceed this limit by a placement pass. */
const MAX_RECORDS = 18_000;
/** A paused owner resumes below this fraction of its limit, because every switch visits all runs. */
const RESUME_FRACTION = 0.97;

export class MemberLimit {
  /** The number of records of each owner that has any. */
  readonly #records = new Map<string, number>();
  readonly #paused = new Set<string>();
  #free = MAX_RECORDS;
  /** True if owners without records are paused too. */
  #isExhausted = false;

  /** Whether the run must not create members. The result changes only in `update`. */
  isPaused(run: Run): boolean {
    return this.#isExhausted || this.#paused.has(ownerOf(run));
  }

  count(run: Run, change: number): void {
    const owner = ownerOf(run);
    this.#records.set(owner, (this.#records.get(owner) ?? 0) + change);
    this.#free -= change;
  }

  /** Pauses and resumes owners. Returns whether that changed anything. */
  update(): boolean {
    let hasChanged = this.#isExhausted !== this.#free <= 0;
    this.#isExhausted = this.#free <= 0;
    for (const [owner, records] of this.#records) {
      const wasPaused = this.#paused.delete(owner);
      const limit = shareOf(MAX_RECORDS, MAX_RECORDS - this.#free - records) * (wasPaused ? RESUME_FRACTION : 1);
      if (records === 0) this.#records.delete(owner);
      else if (records >= limit) this.#paused.add(owner);
      hasChanged ||= this.#paused.has(owner) !== wasPaused;
    }
    return hasChanged;
  }
}

function ownerOf({ account = '', spec }: Run): string {
  return `${spec.run.role} ${account}`;
}
