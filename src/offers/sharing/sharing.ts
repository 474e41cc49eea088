/** Applies the rules of places.ts and turns.ts while batch work waits, and does not affect offers otherwise. */
import type { AgentState, FrameworkRoleClient } from '../allocator/allocator-state.js';
import { addScalars } from '../allocator/quantities.js';
import { Resources } from '../resources/resources.js';
import { KEEP_MS, REVIEW_MS, URGENT_REVIEW_MS } from '../timing.js';
import { type Keep, type KeepContext, Keeps } from './keeps.js';
import { Places } from './places.js';
import type { Tenants } from './tenant.js';
import { Turns } from './turns.js';
import type { AllocatorSharing, SharedTask, TaskOutcome } from './types.js';

export class Sharing implements AllocatorSharing {
  readonly keeps: Keeps;
  readonly #places: Places;
  readonly #turns: Turns;
  readonly #withRuns = new Set<FrameworkRoleClient>();
  #reviewedAtMs = Number.NEGATIVE_INFINITY;
  /** False if the last review has found no framework that could get a turn, and there has been no run since. */
  #mayNeedTurns = false;
  #isReviewUrgent = false;

  constructor(
    private readonly context: KeepContext,
    private readonly tenants: Tenants,
  ) {
    this.keeps = new Keeps(context);
    this.#places = new Places(context.ledger, this.keeps);
    this.#turns = new Turns(context, this.keeps, tenants);
  }

  get needsRun(): boolean {
    return this.keeps.isEnforced && (this.keeps.byAgent.size > 0 || (this.#isShared && this.#mayNeedTurns));
  }

  get #isShared(): boolean {
    return this.context.ledger.frameworks.size > 1;
  }

  get #isBatchWaiting(): boolean {
    if (this.context.claims.hasClaims()) return true;
    for (const { active } of this.#withRuns) if (active) return true;
    return false;
  }

  setHasRuns(frameworkId: string, role: string, hasRuns: boolean): void {
    const client = this.context.ledger.findClient(frameworkId, role);
    if (client?.isBuiltInScheduler === true) this.#withRuns[hasRuns ? 'add' : 'delete'](client);
  }

  countUse(frameworkId: string, resources: Resources, sign: 1 | -1): void {
    const { frameworks, names } = this.context.ledger;
    if (sign === -1 && !frameworks.has(frameworkId)) return;
    const role = resources.allocationRole;
    for (const [path, part] of role === undefined ? resources.byAllocationRole() : ([[role, resources]] as const))
      addScalars(this.tenants.of(frameworkId, path).used, names, part.nonShared(), sign);
  }

  turnOn(agentId: string): Resources {
    const agent = this.context.ledger.agentOfId.get(agentId);
    const keeps = agent && this.keeps.byAgent.get(agent);
    return keeps?.find(({ kind }) => kind === 'turn')?.secured ?? Resources.empty;
  }

  onTaskAdded(task: SharedTask, nowMs: number): void {
    const role = task.resources.allocationRole;
    if (role === undefined) return;
    const tenant = this.tenants.of(task.frameworkId, role);
    tenant.noteSize(task.resources);
    if (task.isService !== true) tenant.batchTasks++;
    const agent = this.keeps.byAgent.size === 0 ? undefined : this.context.ledger.agentOfId.get(task.agentId);
    if (agent === undefined) return;
    // The built-in scheduler keeps its runs out of the places of its apps, so they neither use nor borrow one.
    const isRun = task.isService !== true && this.context.ledger.findClient(task.frameworkId, role)?.isBuiltInScheduler;
    const isReplacement = isRun !== true && this.#places.onTaskAdded(agent, tenant, task);
    const kind = task.isService === true ? 'service' : 'other';
    this.#turns.onTaskAdded(agent, tenant, isReplacement ? 'replacement' : kind, nowMs);
  }

  onTaskEnded(task: SharedTask, { outcome, ranMs }: { outcome: TaskOutcome; ranMs: number }, nowMs: number): void {
    const { agentOfId, frameworks } = this.context.ledger;
    const agent = agentOfId.get(task.agentId);
    const framework = frameworks.get(task.frameworkId);
    const role = task.resources.allocationRole;
    if (role === undefined || framework === undefined) return;
    const tenant = this.tenants.of(task.frameworkId, role);
    if (task.isService !== true) tenant.batchTasks--;
    tenant.onTaskEnded(task.resources, nowMs);
    // A task that has no place, or loses it with its agent, shows demand as REVIVE does.
    const client = outcome === 'removed' ? this.context.ledger.findClient(task.frameworkId, role) : undefined;
    if (client !== undefined) this.#turns.wake(client);
    if (agent === undefined) return;
    if (outcome === 'finished') {
      framework.longestFinishedMs = Math.max(framework.longestFinishedMs, ranMs);
      if (this.#isShared && this.keeps.isEnforced) this.#turns.onTaskFinished(agent, ranMs, nowMs);
      // A claim would otherwise take the resources before the framework's turn starts.
      if (this.keeps.isEnforced && this.#turns.isDue(this.context.ledger.findClient(task.frameworkId, role), nowMs))
        this.#isReviewUrgent = true;
    }
    // Batch work may arrive during a backoff. A kill has none, and must not delay the work that it makes room for.
    const isKept = outcome === 'failed' || (outcome === 'killed' && this.#isBatchWaiting);
    const untilMs = isKept && framework.roles.has(role) ? nowMs + KEEP_MS[outcome] : undefined;
    this.#places.onTaskEnded(agent, tenant, task, untilMs);
  }

  // Events in the allocator.

  onRevived(client: FrameworkRoleClient): void {
    this.#turns.wake(client);
    this.keeps.onRevived(client);
  }

  /** Ends what is kept for the framework in the roles that it no longer has. Call this before its clients are removed. */
  onRolesChanged(frameworkId: string, roles: ReadonlySet<string> | undefined): void {
    const isGone = (client: FrameworkRoleClient) => client.frameworkId === frameworkId && !roles?.has(client.role.path);
    for (const client of this.#withRuns) if (isGone(client)) this.#withRuns.delete(client);
    for (const keeps of this.keeps.byAgent.values())
      for (const keep of keeps) if (isGone(keep.client)) this.#drop(keep);
    if (roles === undefined) this.tenants.remove(frameworkId);
  }

  onAgentRemoved(agent: AgentState): void {
    for (const keep of this.keeps.byAgent.get(agent) ?? []) {
      if (keep.kind === 'place') this.#turns.wake(keep.client);
      this.#drop(keep);
    }
  }

  /** Frees what claims and keeps hold on the agent until the next slice, so that the ledger can change it. */
  suspend(agent: AgentState): void {
    this.context.claims.suspend(agent);
    this.keeps.suspend(agent);
  }

  onQuotaChanged(): void {
    for (const agent of this.keeps.byAgent.keys()) this.keeps.suspend(agent);
  }

  onOfferEnded(frameworkId: string, offer: { readonly agentId: string; readonly resources: Resources }): void {
    const agent = this.keeps.byAgent.size === 0 ? undefined : this.context.ledger.agentOfId.get(offer.agentId);
    if (agent !== undefined) this.keeps.onOfferEnded(frameworkId, agent, offer.resources);
  }

  /** Holds what is kept. Call this before each slice of claims or of a run. Returns whether that may have changed. */
  fill(nowMs: number): boolean {
    this.keeps.enforce(this.#isBatchWaiting);
    if (nowMs - this.#reviewedAtMs < (this.#isReviewUrgent ? URGENT_REVIEW_MS : REVIEW_MS))
      this.#mayNeedTurns ||= nowMs > this.#reviewedAtMs;
    else {
      this.#reviewedAtMs = nowMs;
      this.#isReviewUrgent = false;
      this.#places.review(nowMs);
      this.#mayNeedTurns = this.#turns.review(nowMs);
    }
    return this.keeps.fill();
  }

  #drop(keep: Keep): void {
    this.#places.drop(keep);
    this.#turns.drop(keep);
  }
}
