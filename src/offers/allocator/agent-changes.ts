/** Numbers the changes of agents, so that an unmet offer request is tested only against those since its last search. */
import type { AgentState } from './allocator-state.js';
import { SlotSet } from './slot-set.js';

export class AgentChanges {
  /** The number of the latest change. */
  latest = 0;
  /** The number of the latest change that the searches of all standing requests have covered. Infinite without requests. */
  swept = Number.POSITIVE_INFINITY;
  readonly #unread: number[] = [];
  readonly #isUnread = new SlotSet();

  /** Records that the agent may match other requests than before. */
  record(agent: AgentState): void {
    agent.changedAt = ++this.latest;
    if (this.#isUnread.has(agent.slot)) return;
    this.#isUnread.set(agent.slot, true);
    this.#unread.push(agent.slot);
  }

  /** Returns the slot of an agent that has changed since it was last returned, if there is one. */
  take(): number | undefined {
    const slot = this.#unread.pop();
    if (slot !== undefined) this.#isUnread.set(slot, false);
    return slot;
  }
}
