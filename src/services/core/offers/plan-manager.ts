/** Keeps a plan for each role in which runs wait or apps claim, and limits the work that planning takes. */

import { BUDGET, READ_COST, STEP_COST } from '../../placement/scheduling-policy.js';
import type { ClaimCandidate, RunOutlook } from '../protocol/job-hooks.js';
import type { ServicesContext } from '../step/context.js';
import { AgentLoads } from './agent-loads.js';
import type { ClaimFacts } from './claim-request.js';
import { type Offered, RolePlan } from './role-plan.js';

/** What plans need from `ClaimManager`. */
interface ClaimSource {
  readonly roles: Iterable<string>;
  listApps(context: ServicesContext): ReadonlyMap<string, readonly ClaimCandidate[]>;
  /** Returns a function that gives each candidate's claim state. It must be called in queue order. */
  readFacts(context: ServicesContext, role: string): (candidate: ClaimCandidate) => ClaimFacts;
  requestReview(): void;
}

export class PlanManager {
  readonly loads = new AgentLoads();
  /** The plan of each role, least recently updated first. */
  readonly byRole = new Map<string, RolePlan>();
  /** The roles whose plans have changed since their need for offers was last checked. */
  readonly #changed = new Set<string>();
  /** When the whole budget is available again, in monotonic ms. */
  #refilledAt = Number.NEGATIVE_INFINITY;

  /** Marks all plans as stale. Call this after a change of the queues, the tasks, the agents or the claims. */
  invalidate(): void {
    for (const plan of this.byRole.values()) plan.isStale = true;
  }

  outlookOf(run: ClaimCandidate): RunOutlook {
    return this.byRole.get(run.spec.role)?.outlookOf(run) ?? {};
  }

  /** Updates the plans that need it, as far as the budget allows. `offeredTo` returns the offers of the next pass. */
  run(context: ServicesContext, claims: ClaimSource, offeredTo: (role: string) => Offered): void {
    const { byRole, loads } = this;
    const nowMs = context.now.monotonicMs;
    const queue = context.options.jobs?.queue;
    const roles = new Set([...(queue?.roles ?? []), ...claims.roles]);
    for (const role of byRole.keys()) {
      if (roles.has(role)) continue;
      if (byRole.get(role)?.takeNeedForOffers() === true) context.offerManager.reconsiderOffers([role]);
      byRole.delete(role);
    }
    for (const role of roles) if (!byRole.has(role)) byRole.set(role, new RolePlan(context, role, loads));
    loads.settleApps(context, byRole.size > 0);
    let cost = 0;
    let waitingApps: ReturnType<ClaimSource['listApps']> | undefined;
    for (const [role, plan] of [...byRole]) {
      const offered = offeredTo(role);
      const isChanged = plan.isStale || plan.expiresAt <= nowMs;
      const isWanted = isChanged || (offered.size > 0 && plan.dependsOnOffers);
      plan.noteOffers(offered);
      if (isWanted && (cost > STEP_COST || this.#refilledAt - BUDGET.burstMs > nowMs)) plan.isStale = true;
      else if (isWanted) {
        loads.cost = 0;
        waitingApps ??= claims.listApps(context);
        cost += this.#update(context, { role, plan, offered, claims, apps: waitingApps.get(role) ?? [] });
        if (isChanged) claims.requestReview();
      }
    }
  }

  /** Updates one plan, and returns its cost. */
  #update(
    context: ServicesContext,
    input: { role: string; plan: RolePlan; offered: Offered; claims: ClaimSource; apps: readonly ClaimCandidate[] },
  ): number {
    const { claims, offered, plan, role } = input;
    const { loads } = this;
    const groups = context.options.jobs?.queue.countGroups(role).all ?? 0;
    const factsOf = claims.readFacts(context, role);
    // Without runs, only the claimed agents are planned, so waiting apps cost little in a large cluster.
    const apps = groups > 0 ? input.apps : input.apps.filter((app) => factsOf(app).claimed !== undefined);
    const isChanged = plan.isStale || plan.expiresAt <= context.now.monotonicMs;
    const due = plan.countDue();
    loads.cost += groups;
    const cost = plan.update({ apps, offered, factsOf }) + READ_COST * loads.cost;
    this.#refilledAt = Math.max(this.#refilledAt, context.now.monotonicMs) + Math.ceil(cost / BUDGET.perMs);
    if (isChanged || [...plan.countDue().keys()].some((id) => !due.has(id))) this.#changed.add(role);
    this.byRole.delete(role);
    this.byRole.set(role, plan);
    return cost;
  }

  /** Requests the offers that changed plans need, and the step for the next plan. Call this when no pass is in progress. */
  settle(context: ServicesContext): void {
    for (const [role, plan] of this.byRole) {
      if (this.#changed.has(role) && plan.takeNeedForOffers()) context.offerManager.reconsiderOffers([role]);
      const at = Math.max(
        plan.isStale ? 0 : plan.expiresAt,
        this.#refilledAt - BUDGET.burstMs,
        context.now.monotonicMs,
      );
      if (at < Infinity) context.stepAt(at);
    }
    this.#changed.clear();
  }
}
