/** The input of one run of problem detection. Times are Unix seconds. */

import type { Problem } from '../../../wire/gen/mesoctl-problems.js';
import type { MasterView } from '../core/model/view.js';

/**
 * How long a master, the scheduler or an agent may be offline, for example to restart, before a problem is reported.
 */
export const GRACE_SECONDS = 15;

export interface Observation {
  readonly view: MasterView;
  readonly now: number;
  /** The problems of the previous evaluation, or those that an earlier leader left open. */
  readonly before: ReadonlyMap<string, Problem>;
  readonly onsets: Onsets;
}

/** Remembers when conditions began. A condition is dropped after an evaluation that does not call `of` for it. */
export class Onsets {
  #previous = new Map<string, number>();
  #current = new Map<string, number>();

  /**
   * Records that the condition `key` holds, and returns the earliest `since` seen for it. Taking the minimum keeps a
   * clock that is set back from extending a grace period.
   */
  of(key: string, since: number): number {
    const first = Math.min(this.#previous.get(key) ?? since, since);
    this.#current.set(key, first);
    return first;
  }

  has(key: string): boolean {
    return this.#previous.has(key);
  }

  advance(): void {
    this.#previous = this.#current;
    this.#current = new Map();
  }
}

/**
 * Returns when all live agents should have re-registered with a new leader, in Unix seconds. It allows 3 ms per agent,
 * because agents stagger their reconnections.
 */
export function recoveryEndOf({ agents, electedAtUnixMs = 0, recoveredAgents }: MasterView): number {
  return (electedAtUnixMs + 3 * (agents.size + recoveredAgents.size)) / 1000 + 2 * GRACE_SECONDS;
}
