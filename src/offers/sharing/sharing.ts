/** Applies the rules of places.ts and turns.ts while batch work waits, and does not affect offers otherwise. */

import { getOrInsert } from '../../base/get-or-insert.js';
import { isBuiltInFrameworkId } from '../../wire/app-reservations.js';
import type { AgentState, FrameworkRoleClient } from '../allocator/allocator-state.js';
import { addScalars } from '../allocator/quantities.js';
import { Resources } from '../resources/resources.js';
import { HOLD_TIMEOUT, KEEP_MS, PRESUMED_LOSSES, REVIEW_MS } from '../timing.js';
import { BatchAgents } from './batch-agents.js';
import { Displaced } from './displaced.js';
import { type Keep, type KeepContext, Keeps } from './keeps.js';
import { Places } from './places.js';
import type { Tenant, Tenants } from './tenant.js';
import { Turns } from './turns.js';
import type { AllocatorSharing, Loss, LossCause, OfferLookup, SharedTask, SharingState, TaskOutcome } from './types.js';

export class Sharing implements AllocatorSharing {
  readonly keeps: Keeps;
  readonly #places: Places;
  readonly #turns: Turns;
  readonly #batch: BatchAgents;
  readonly #withRuns = new Set<FrameworkRoleClient>();
  readonly #displaced = new Map<FrameworkRoleClient, Displaced>();
  #reviewedAtMs = Number.NEGATIVE_INFINITY;
  /** False if the last review has found no framework that could get a turn, and there has been no run since. */
  #mayNeedTurns = false;
  #nowMs = 0;

  constructor(
    private readonly context: KeepContext,
    private readonly tenants: Tenants,
  ) {
    this.keeps = new Keeps(context);
    this.#batch = new BatchAgents(context.ledger, context.claims);
    this.#places = new Places(context.ledger, this.keeps, (client, loss) => this.#lose(client, loss));
    this.#turns = new Turns(context, this.keeps, tenants, this.#batch);
  }

  get needsRun(): boolean {
    return this.keeps.isEnforced && (this.keeps.byAgent.size > 0 || (this.#isShared && this.#mayNeedTurns));
  }

  get #isShared(): boolean {
    return this.context.ledger.frameworks.size > 1;
  }

  get isBatchWaiting(): boolean {
    if (this.context.claims.hasClaims()) return true;
    for (const { active } of this.#withRuns) if (active) return true;
    return false;
  }

  get hasDisplaced(): boolean {
    return this.#displaced.size > 0;
  }

  listDisplaced(nowMs: number): readonly Displaced[] {
    for (const [client, displaced] of this.#displaced) if (!displaced.prune(nowMs)) this.#displaced.delete(client);
    return [...this.#displaced.values()];
  }

  isPinned(agentId: string): boolean {
    const agent = this.#displaced.size === 0 ? undefined : this.context.ledger.agentOfId.get(agentId);
    return agent !== undefined && this.#turns.isPinned(agent);
  }

  findOffersWith(lookup: OfferLookup): void {
    this.keeps.hasOffer = lookup;
  }

  describe(frameworkId: string, nowMs: number): readonly SharingState[] {
    return this.#clientsOf(frameworkId).map((client) => {
      const role = client.role.path;
      const tenant = this.tenants.of(frameworkId, role);
      tenant.losses.forgetOld(nowMs);
      const { placed, unplaced } = tenant.losses;
      const lost = [...unplaced, ...placed].flatMap((loss) => {
        const { atMs, cause, isDoubtful: _, ...task } = loss;
        return cause === 'unknown' ? [] : { ...task, cause, ageMs: nowMs - atMs, hasPlace: placed.has(loss) };
      });
      const keeps = this.keeps.isEnforced ? this.keeps.byClient.get(client) : undefined;
      const kept = [...(keeps ?? [])].map(({ agent, kind, offer, secured }) => ({
        agentId: agent.id,
        kind,
        secured,
        isOffered: offer !== undefined,
      }));
      const usedShare = tenant.usedShare(Resources.empty);
      return {
        role,
        isBatchWaiting: this.isBatchWaiting,
        usedShare,
        lost,
        kept,
        ...this.#turns.describe(client, nowMs),
      };
    });
  }

  onRecovered(frameworkId: string, nowMs: number): void {
    this.#nowMs = nowMs;
    const presumed = { name: '', agentId: '', cause: 'unknown', resources: Resources.empty, atMs: nowMs } as const;
    for (const client of isBuiltInFrameworkId(frameworkId) ? [] : this.#clientsOf(frameworkId))
      for (let count = 0; count < PRESUMED_LOSSES; count++) this.#lose(client, { ...presumed, isDoubtful: true });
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
    return keeps?.find(({ kind }) => kind !== 'place')?.secured ?? Resources.empty;
  }

  onTaskAdded(task: SharedTask, nowMs: number): void {
    const role = task.resources.allocationRole;
    if (role === undefined) return;
    const tenant = this.tenants.of(task.frameworkId, role);
    tenant.noteSize(task.resources);
    if (task.isService !== true) tenant.batchTasks++;
    // The built-in scheduler keeps its runs out of the places of its apps, so they neither use nor borrow one.
    if (isRun(task)) {
      this.#batch.countRun(task.agentId, task.resources, 1);
      return;
    }
    if (task.isReported === true) {
      tenant.losses.onReturned(task.name, task.agentId);
      return;
    }
    const agent = this.keeps.byAgent.size === 0 ? undefined : this.context.ledger.agentOfId.get(task.agentId);
    const placed = agent && this.#places.onTaskAdded(agent, tenant, task);
    const turn = agent && this.#turns.onTaskAdded(agent, tenant, task.resources);
    const isReplacement = tenant.losses.replace(placed, turn !== undefined, task.name);
    if (turn?.isAboveShare === true && !isReplacement) tenant.takeExtra(task.isService ? 'service' : 'other', nowMs);
  }

  onTaskEnded(task: SharedTask, { outcome, ranMs }: { outcome: TaskOutcome; ranMs: number }, nowMs: number): void {
    const { ledger } = this.context;
    const { agentId, frameworkId, name, resources } = task;
    const role = resources.allocationRole;
    this.#nowMs = nowMs;
    if (role !== undefined && isRun(task)) this.#batch.countRun(agentId, resources, -1);
    const framework = ledger.frameworks.get(frameworkId);
    if (role === undefined || framework === undefined) return;
    const tenant = this.tenants.of(frameworkId, role);
    const agent = ledger.agentOfId.get(agentId);
    if (task.isService !== true) tenant.batchTasks--;
    if (outcome === 'finished') framework.longestFinishedMs = Math.max(framework.longestFinishedMs, ranMs);
    const cause = this.#recordEnd(task, tenant, outcome, ranMs);
    const isDoubtful = cause === 'killed' || (cause === 'finished' && ranMs < HOLD_TIMEOUT.firstMs);
    const isBatchEnd = outcome === 'finished' && (cause === undefined || isDoubtful);
    if (isBatchEnd && agent !== undefined && this.#isShared && this.keeps.isEnforced) {
      this.#batch.onTaskFinished(agent, ranMs, nowMs);
      this.#turns.onTaskFinished(agent);
    }
    const client = framework.roles.has(role) ? ledger.findClient(frameworkId, role) : undefined;
    const loss = client &&
      cause && { name, agentId, cause, isDoubtful, resources: resources.unallocated(), atMs: nowMs };
    const hasPlace = agent !== undefined && loss !== undefined && (outcome === 'failed' || outcome === 'killed');
    if (agent !== undefined)
      this.#places.onTaskEnded(agent, tenant, task, hasPlace ? { loss, untilMs: nowMs + KEEP_MS[outcome] } : undefined);
    if (client === undefined) return;
    if (hasPlace) this.#turns.onLoss(client, loss);
    else if (loss !== undefined) this.#lose(client, loss);
    this.#turns.onTaskEnded(client, outcome === 'preempted' ? undefined : agent);
  }

  /** Records the end of a task in its tenant's history. Returns why the task counts as lost, or undefined if it does not. */
  #recordEnd(task: SharedTask, tenant: Tenant, outcome: TaskOutcome, ranMs: number): LossCause | undefined {
    if (outcome === 'failed') return this.context.ledger.agentOfId.get(task.agentId)?.active ? 'failed' : 'removed';
    if (outcome === 'removed' && !isRun(task)) return 'removed';
    // Batch work may arrive during a backoff. A kill has none, and must not delay the work that it makes room for.
    if (outcome === 'killed' && this.isBatchWaiting) return 'killed';
    const isUnusual = outcome === 'finished' && !isRun(task) && !tenant.losses.noteFinish(ranMs, this.#nowMs);
    const wasService = isUnusual && ranMs >= HOLD_TIMEOUT.firstMs;
    if (outcome === 'finished' && !wasService) tenant.longestTaskMs = Math.max(tenant.longestTaskMs, 2 * ranMs);
    tenant.isStream ||= outcome === 'finished' && !isUnusual;
    const isGivenBack = tenant.giveBack(ranMs, this.#nowMs);
    return isUnusual && !isGivenBack && this.isBatchWaiting ? 'finished' : undefined;
  }

  #lose(client: FrameworkRoleClient, loss: Loss): void {
    const tenant = this.tenants.of(client.frameworkId, client.role.path);
    tenant.losses.forgetOld(this.#nowMs);
    tenant.lose(loss, this.#nowMs);
    this.#turns.onLoss(client, loss);
    if (loss.cause !== 'removed' || client.isBuiltInScheduler) return;
    const create = () => new Displaced(this.context, this.keeps, this.#turns, client, tenant);
    getOrInsert(this.#displaced, client, create).add(loss);
  }

  // Events in the allocator.

  onRevived(client: FrameworkRoleClient): void {
    this.#turns.onRevived(client);
    this.keeps.onRevived(client);
  }

  onAgentDeactivated(agent: AgentState): void {
    this.#places.onAgentDeactivated(agent);
    this.keeps.touch(agent);
  }

  /** Ends what is kept for the framework in the roles that it no longer has. Call this before its clients are removed. */
  onRolesChanged(frameworkId: string, roles: ReadonlySet<string> | undefined): void {
    const isGone = (client: FrameworkRoleClient) => client.frameworkId === frameworkId && !roles?.has(client.role.path);
    for (const client of this.#withRuns) if (isGone(client)) this.#withRuns.delete(client);
    for (const client of this.#displaced.keys()) if (isGone(client)) this.#displaced.delete(client);
    for (const keeps of this.keeps.byAgent.values())
      for (const keep of keeps) if (isGone(keep.client)) this.#drop(keep);
    if (roles === undefined) this.tenants.remove(frameworkId);
  }

  onAgentRemoved(agent: AgentState): void {
    for (const keep of this.keeps.byAgent.get(agent) ?? []) this.#drop(keep);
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
    this.keeps.enforce(this.isBatchWaiting || this.#turns.hasPinned);
    this.#nowMs = nowMs;
    this.#turns.respond(nowMs);
    if (nowMs - this.#reviewedAtMs < REVIEW_MS) this.#mayNeedTurns ||= nowMs > this.#reviewedAtMs;
    else {
      this.#reviewedAtMs = nowMs;
      this.#places.review(nowMs);
      this.#mayNeedTurns = this.#turns.review();
    }
    return this.keeps.fill();
  }

  #clientsOf(frameworkId: string): FrameworkRoleClient[] {
    const { ledger } = this.context;
    return [...(ledger.frameworks.get(frameworkId)?.roles ?? [])].flatMap(
      (role) => ledger.findClient(frameworkId, role) ?? [],
    );
  }

  #drop(keep: Keep): void {
    this.#places.drop(keep);
    this.#turns.drop(keep);
  }
}

/** Whether the task is one of the built-in scheduler's batch runs. */
function isRun({ frameworkId, isService }: SharedTask): boolean {
  return isService !== true && isBuiltInFrameworkId(frameworkId);
}
