/**
 * Limits how long GROUP_BY without a number waits for the agents with the fewest instances. A full agent sends no offer, so only a timeout can
 * show that it has no capacity. After the timeout, the app spreads over the agents that made a sufficient offer in the meantime.
 */
import type { TimerHandle } from '../../../base/timers.js';
import type { ConstraintValues } from '../../placement/spread.js';
import type { ServicesContext } from '../step/context.js';

/** Timeout for offers from the least loaded agents. Covers a rate-limited REVIVE and the following allocation. */
const SPREAD_WAIT_MS = 3_000;

interface OpenWait {
  readonly timer: TimerHandle;
  /** Constraint values of the agents skipped so far, keyed by agent id. */
  readonly skipped: Map<string, ConstraintValues>;
}

export class SpreadWaits {
  /** Waits in progress. This map and `#narrowed` are keyed by demand id (an app id or a job run id). */
  readonly #open = new Map<string, OpenWait>();
  readonly #narrowed = new Map<string, readonly ConstraintValues[]>();

  /** Returns the constraint values of the agents to spread over, or undefined for all usable agents. */
  candidatesOf(id: string): readonly ConstraintValues[] | undefined {
    return this.#narrowed.get(id);
  }

  /** Records agents that a pass skipped, and starts the timeout unless it is running. `retry` is called when it expires. */
  skipped(
    context: ServicesContext,
    id: string,
    agents: ReadonlyMap<string, ConstraintValues>,
    retry: () => void,
  ): void {
    const wait: OpenWait = this.#open.get(id) ?? {
      skipped: new Map(),
      timer: context.after(SPREAD_WAIT_MS, () => {
        this.#open.delete(id);
        this.#narrowed.set(id, [...wait.skipped.values()]);
        retry();
      }),
    };
    this.#open.set(id, wait);
    for (const [agentId, values] of agents) wait.skipped.set(agentId, values);
  }

  /** Clears the wait once the app has no waiting instances, so that its next instance considers all agents again. */
  reset(context: ServicesContext, id: string): void {
    context.timers.cancel(this.#open.get(id)?.timer);
    this.#open.delete(id);
    this.#narrowed.delete(id);
  }

  /** Resets every demand that no longer waits. */
  retain(context: ServicesContext, isWaiting: (id: string) => boolean): void {
    for (const id of [...this.#open.keys(), ...this.#narrowed.keys()]) if (!isWaiting(id)) this.reset(context, id);
  }
}
