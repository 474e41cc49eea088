/**
 * Infers from one role's offers what other frameworks and roles use. Resources are *withheld* if no task of this
 * scheduler uses them, and a due slot has waited in vain for their offer.
 */
import type { Work } from '../../placement/backfill/planner.js';
import type { RoleLimits } from '../../placement/backfill/role-limits.js';
import { covers, type Use } from '../../placement/backfill/timeline.js';
import { buildTaskSize, SCALAR_NAMES } from '../../placement/capacity.js';
import type { ScalarMilliAmounts } from '../../placement/resource-profile.js';
import { OUTLAST_MS, REFRESHED_AGENTS, SWEEP_AGENTS, UNLIMITED_MS } from '../../placement/scheduling-policy.js';
import type { ServicesContext } from '../step/context.js';
import type { AgentLoads } from './agent-loads.js';

export class WithheldResources {
  readonly #byAgent = new Map<string, { readonly amounts: ScalarMilliAmounts; readonly since: number }>();
  /** By agent id, the last offer and its monotonic time. */
  readonly #lastOffers = new Map<string, { readonly amounts: ScalarMilliAmounts; readonly at: number }>();

  constructor(
    private readonly context: ServicesContext,
    private readonly loads: AgentLoads,
    private readonly readLimits: () => RoleLimits,
  ) {}

  /** False while runs wait in several roles, whose claims and offers then are the likelier cause. */
  get mayBeServices(): boolean {
    return (this.context.options.jobs?.queue.roles.length ?? 0) <= 1;
  }

  get isEmpty(): boolean {
    return this.#byAgent.size === 0;
  }

  /**
   * Returns the agent's withheld resources as a task without a time limit. If it may be a service, it is expected to
   * outlast every run. A slot that counted on its end would let later runs take the resources that the slot really gets.
   */
  on(agentId: string): Use | undefined {
    const known = this.#byAgent.get(agentId);
    if (known === undefined) return undefined;
    return {
      ...known,
      mayBeService: this.mayBeServices,
      endsAt: (this.mayBeServices ? this.context.now.unixMs + OUTLAST_MS : known.since) + UNLIMITED_MS,
    };
  }

  /** Whether one of the work's agents has withheld resources, and would have room for it now without them. */
  blocks({ agents, amounts }: Work): boolean {
    return (
      !this.isEmpty &&
      agents.some(
        (agent) => this.#byAgent.has(agent.id) && covers(this.loads.timelineOf(this.context, agent).freeNow, amounts),
      )
    );
  }

  /** Records an offer. It can reduce the agent's withheld resources, but never increase them. */
  noteOffer(agentId: string, amounts: ScalarMilliAmounts): void {
    this.#lastOffers.set(agentId, { amounts, at: this.context.now.monotonicMs });
    const known = this.#byAgent.get(agentId);
    if (known !== undefined) this.#record(agentId, amounts, known.amounts);
  }

  /** Records that a slot has waited in vain for the agent since this monotonic time. */
  noteMissingOffer(agentId: string, since: number): void {
    const last = this.#lastOffers.get(agentId);
    this.#record(agentId, last !== undefined && last.at >= since ? last.amounts : undefined);
  }

  /** Caps the withheld resources at what the scheduler's own tasks leave free, for the next agents in rotation. */
  refresh(): void {
    const isLarge = this.context.state.agents.size > SWEEP_AGENTS;
    let left = Math.min(isLarge ? REFRESHED_AGENTS : Infinity, this.#byAgent.size);
    for (const [agentId, known] of this.#byAgent) {
      if (left-- === 0) break;
      this.#byAgent.delete(agentId);
      this.#byAgent.set(agentId, known);
      this.#record(agentId, undefined, known.amounts);
    }
  }

  /** Clears the recorded offers if most belong to removed agents. Call this only while no slot waits for offers. */
  pruneOffers(): void {
    if (this.#lastOffers.size > 2 * this.context.state.agents.size) this.#lastOffers.clear();
  }

  /**
   * Records what is neither used nor offered on the agent as withheld, up to `max`. A resource whose offer was capped
   * by a quota limit is not withheld.
   */
  #record(agentId: string, offered: ScalarMilliAmounts | undefined, max?: ScalarMilliAmounts): void {
    const { now, state } = this.context;
    const agent = state.agents.get(agentId);
    const free = agent && this.loads.timelineOf(this.context, agent).freeNow;
    const amounts = buildTaskSize((name) =>
      offered !== undefined && offered[name] >= this.readLimits().freeNow(name)
        ? 0
        : Math.max(0, Math.min(max?.[name] ?? Infinity, (free?.[name] ?? 0) - (offered?.[name] ?? 0))),
    );
    const since = this.#byAgent.get(agentId)?.since ?? now.unixMs;
    if (SCALAR_NAMES.some((name) => amounts[name] > 0)) this.#byAgent.set(agentId, { amounts, since });
    else this.#byAgent.delete(agentId);
  }
}
