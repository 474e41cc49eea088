/**
 * Indexes the instances of an `instances: all` app by agent. An agent with its instances is a slot. Only slots that
 * have changed are reconciled, so the cost of an event does not grow with the cluster. Nothing here is stored.
 */
import type { Instance } from '../../records/instances.js';
import type { OfferRejectionReason } from '../../records/queues.js';

export type SlotState =
  /** One ready instance of the current configuration. */
  | 'ready'
  /** An instance is stopping or not ready yet. No other agent is updated meanwhile. */
  | 'pending'
  /** The instance is waiting, because the agent has not offered enough resources. */
  | 'full'
  /** Needs an update, and has no ready instance to lose. */
  | 'broken'
  /** Needs an update, or has more than one instance. */
  | 'outdated'
  /** Has an instance, but no longer meets the constraints. */
  | 'excluded'
  /** Needs an update, but the agent accepts no new task. Deployments do not wait for it. */
  | 'deferred'
  /** Needs an update, but the state of the agent or task is unknown. Deployments wait for it. */
  | 'unconfirmed';

/** The slot of the waiting instances that an app still has from a numeric instance count. */
export const NO_AGENT = '';

export class AgentSlots {
  /** Ids of the agents whose slots must be reconciled. */
  readonly dirty = new Set<string>();
  /** Agent ids by the state of their slot. An agent that needs no instance, or is unreachable, has no state. */
  readonly byState: Readonly<Record<SlotState, Set<string>>> = {
    ready: new Set(),
    pending: new Set(),
    full: new Set(),
    broken: new Set(),
    outdated: new Set(),
    excluded: new Set(),
    deferred: new Set(),
    unconfirmed: new Set(),
  };
  /** Ids of the agents whose waiting instance has outlasted the time in which an offer would have arrived. */
  readonly overdue = new Set<string>();
  /** Why the last offer of an agent did not suit its waiting instance. */
  readonly rejections = new Map<string, OfferRejectionReason>();
  /** Identifies the inputs that all slots share. If it changes, every slot is reconciled. */
  planKey = '';
  /** Why the update cannot continue. Undefined if it can, or if it only waits for an instance to become ready. */
  blocker: string | undefined;
  readonly #instances = new Map<string, Map<string, Instance>>();
  readonly #states = new Map<string, SlotState>();

  constructor(instances: Iterable<Instance>) {
    for (const instance of instances) this.replace(undefined, instance);
  }

  /** Number of agents that have or need an instance. */
  get size(): number {
    return this.#states.size;
  }

  /** Whether every agent that can run the current configuration does. False if it fits on none of them. */
  get isUpToDate(): boolean {
    const { deferred, full, ready } = this.byState;
    const isSettled = this.dirty.size === 0 && ready.size + full.size + deferred.size === this.size;
    return isSettled && this.blocker === undefined && (ready.size > 0 || full.size === 0);
  }

  instancesOn(agentId: string): readonly Instance[] {
    return [...(this.#instances.get(agentId)?.values() ?? [])];
  }

  markAllDirty(agentIds: Iterable<string>): void {
    for (const ids of [this.#states.keys(), agentIds]) for (const id of ids) this.dirty.add(id);
  }

  setState(agentId: string, state: SlotState | undefined): void {
    const before = this.#states.get(agentId);
    if (before === state) return;
    if (before !== undefined) this.byState[before].delete(agentId);
    if (state === undefined) this.#states.delete(agentId);
    else {
      this.#states.set(agentId, state);
      this.byState[state].add(agentId);
    }
  }

  /** Updates the index for one instance. `before` is undefined for an addition, `after` for a removal. */
  replace(before: Instance | undefined, after: Instance | undefined): void {
    if (before !== undefined) {
      const instances = this.#instances.get(slotOf(before));
      instances?.delete(before.id);
      if (instances?.size === 0) this.#instances.delete(slotOf(before));
    }
    if (after !== undefined) {
      const instances = this.#instances.get(slotOf(after)) ?? new Map<string, Instance>();
      this.#instances.set(slotOf(after), instances.set(after.id, after));
    }
    // Most updates are health check results that change nothing else.
    if (before?.phase === after?.phase && before?.isReady === after?.isReady && before?.task === after?.task) return;
    for (const instance of [before, after]) if (instance !== undefined) this.#invalidate(slotOf(instance));
  }

  #invalidate(agentId: string): void {
    this.dirty.add(agentId);
    this.overdue.delete(agentId);
    this.rejections.delete(agentId);
  }
}

function slotOf({ pinnedAgentId, place }: Instance): string {
  return place?.agentId ?? pinnedAgentId ?? NO_AGENT;
}
