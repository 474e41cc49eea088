/**
 * Limits how long GROUP_BY without a number waits for the agents with the fewest instances. Their resources may only be
 * on offer to another framework. After the timeout, the work spreads over the other agents.
 */
import type { TimerHandle } from '../../../base/timers.js';
import type { PlacementDemand } from '../../placement/placement.js';
import { SPREAD_WAIT_MS } from '../../placement/scheduling-policy.js';
import type { ConstraintValues } from '../../placement/spread.js';
import type { ServicesContext } from '../step/context.js';

type Candidates = readonly ConstraintValues[];

interface OpenWait {
  readonly timer: TimerHandle;
  /** Constraint values of the agents skipped so far, keyed by agent id. */
  readonly skipped: Map<string, ConstraintValues>;
}

export class SpreadWaits {
  /** Waits in progress. This map and `#narrowed` are keyed by demand id (an app id or a job run id). */
  readonly #open = new Map<string, OpenWait>();
  readonly #narrowed = new Map<string, Candidates>();

  /** Adds the agents to spread over, if a wait of the demand has expired. */
  narrow(demand: PlacementDemand): PlacementDemand {
    const spreadOver = this.#narrowed.get(demand.id);
    return spreadOver === undefined ? demand : { ...demand, spreadOver };
  }

  /**
   * Starts the timeout unless it is running, and records the agents that a pass has skipped. `onExpiry` receives all of
   * those, and returns the agents to spread over, or undefined to change nothing.
   */
  wait(
    context: ServicesContext,
    id: string,
    onExpiry: (skipped: Candidates) => Candidates | undefined,
    skipped?: ReadonlyMap<string, ConstraintValues>,
  ): void {
    const wait: OpenWait = this.#open.get(id) ?? {
      skipped: new Map(),
      timer: context.after(SPREAD_WAIT_MS, () => {
        this.#open.delete(id);
        const candidates = onExpiry([...wait.skipped.values()]);
        if (candidates !== undefined) this.#narrowed.set(id, candidates);
      }),
    };
    this.#open.set(id, wait);
    for (const [agentId, values] of skipped ?? []) wait.skipped.set(agentId, values);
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
