/**
 * Tracks the *displaced* tasks, which a drain or the loss of an agent has ended. The master may preempt for them. It does
 * not for other lost tasks: a failed one has its place, and its framework may have meant a killed or finished one to end.
 */

import type { AgentState, FrameworkRoleClient } from '../allocator/allocator-state.js';
import { Piece } from '../claims/piece.js';
import { hasGuarantee } from '../precedence.js';
import { fromMilli } from '../resources/resource-value.js';
import { entryQuantityMilli, Resources } from '../resources/resources.js';
import { DISPLACED, WHOLE_TURNS } from '../timing.js';
import type { KeepContext, Keeps } from './keeps.js';
import type { Tenant } from './tenant.js';
import type { Turns } from './turns.js';
import type { DisplacedTasks, Loss } from './types.js';

export class Displaced implements DisplacedTasks {
  readonly #losses = new Set<Loss>();
  preemptionsLeft = 0;

  constructor(
    private readonly context: KeepContext,
    private readonly keeps: Keeps,
    private readonly turns: Turns,
    private readonly client: FrameworkRoleClient,
    private readonly tenant: Tenant,
  ) {}

  get frameworkId(): string {
    return this.client.frameworkId;
  }

  get role(): string {
    return this.client.role.path;
  }

  get pinnedAgentIds(): readonly string[] {
    return this.turns.listPinned(this.client).map(({ id }) => id);
  }

  /** Ignores a task that had a volume, which cannot move, or revocable resources, which no guarantee covers. */
  add(loss: Loss): void {
    if (!loss.resources.persistentVolumes().isEmpty || loss.resources.entries.some(({ kind }) => kind.revocable))
      return;
    this.#losses.add(loss);
    this.preemptionsLeft++;
  }

  /** Forgets the tasks that are replaced or too old. Returns whether any are left. */
  prune(nowMs: number): boolean {
    for (const loss of this.#losses) {
      const isReplaced = !this.tenant.losses.unplaced.has(loss);
      if (isReplaced) this.preemptionsLeft++;
      if (isReplaced || nowMs - loss.atMs >= DISPLACED.untilMs) this.#losses.delete(loss);
    }
    this.preemptionsLeft = Math.min(this.preemptionsLeft, this.#losses.size);
    return this.#losses.size > 0;
  }

  listDue(nowMs: number): readonly Loss[] {
    if (!hasGuarantee(this.client.role) || !this.turns.needsTurns(this.client)) return [];
    return this.#losses
      .values()
      .filter((loss) => this.isDue(loss, nowMs))
      .take(WHOLE_TURNS.max)
      .toArray()
      .sort((a, b) => b.resources.scalarMilli('cpus') - a.resources.scalarMilli('cpus'));
  }

  isDue(loss: Loss, nowMs: number): boolean {
    const isWanted = this.turns.needsTurns(this.client) && this.tenant.losses.unplaced.has(loss);
    return isWanted && nowMs - loss.atMs >= DISPLACED.afterMs;
  }

  pieceOf({ resources }: Loss): Resources {
    return Resources.sum(
      resources.entries.map((entry) =>
        Resources.of([
          { name: entry.kind.name, type: 'SCALAR', scalar: { value: fromMilli(entryQuantityMilli(entry)) } },
        ]),
      ),
    );
  }

  listLacking(agentId: string, size: Resources, freed: Resources): readonly string[] {
    const agent = this.context.ledger.agentOfId.get(agentId);
    if (agent === undefined || !this.turns.mayPin(this.client, agent)) return size.entries.map(({ kind }) => kind.name);
    const piece = new Piece(size, this.client);
    const unused = piece.measure(agent.total.subtract(this.#placesOn(agent)), agent.allocated, freed);
    return [...piece.missing(unused, 1).keys()];
  }

  pin(agentId: string, size: Resources, nowMs: number): boolean {
    const { ledger, setAside } = this.context;
    const agent = ledger.agentOfId.get(agentId);
    if (agent === undefined || !this.turns.mayPin(this.client, agent)) return false;
    const { secured } = this.turns.pin(this.client, agent, nowMs);
    const lacking = new Piece(size, this.client).take(agent.total.subtract(secured), 1, secured);
    if (setAside.withinQuota(this.client.role, lacking, { isPinned: true }).contains(lacking)) return false;
    this.turns.endUnpinned(this.client);
    return true;
  }

  #placesOn(agent: AgentState): Resources {
    const keeps = this.keeps.byAgent.get(agent) ?? [];
    return Resources.sum(keeps.filter(({ kind }) => kind === 'place').map(({ wanted }) => wanted));
  }
}
