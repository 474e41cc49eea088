/** Records where batch work runs and finishes, so that a turn goes to an agent on which it can collect something. */
import type { AgentState } from '../allocator/allocator-state.js';
import type { Ledger } from '../allocator/ledger.js';
import { addScalars, Quantities } from '../allocator/quantities.js';
import type { ClaimTable } from '../claims/claim-table.js';
import type { Resources } from '../resources/resources.js';
import { DRAIN_FACTOR } from '../timing.js';
import { STANDARD_SCALARS } from './tenant.js';

/** The most agents with finishing tasks, and the most claimed agents, that one review considers. */
const MAX_CANDIDATES = 64;

export class BatchAgents {
  /** The runs of the built-in scheduler, by agent id. A task may be reported before its agent is added. */
  readonly #runs = new Map<string, { count: number; readonly used: Quantities }>();
  /** The agents on which tasks have lately finished, the latest last. */
  readonly #finishing = new Map<AgentState, { readonly atMs: number; readonly drainMs: number }>();
  #nextHold = 0;

  constructor(
    private readonly ledger: Ledger,
    private readonly claims: ClaimTable,
  ) {}

  countRun(agentId: string, resources: Resources, sign: 1 | -1): void {
    const runs = this.#runs.get(agentId) ?? { count: 0, used: new Quantities() };
    runs.count += sign;
    addScalars(runs.used, this.ledger.names, resources, sign);
    if (runs.count > 0) this.#runs.set(agentId, runs);
    else this.#runs.delete(agentId);
  }

  hasRuns({ id }: AgentState): boolean {
    return this.#runs.has(id);
  }

  /** Returns the amount of a standard scalar that would be unused without the agent's runs, in thousandths. */
  roomOn({ allocated, id, total }: AgentState, index: number): number {
    const name = STANDARD_SCALARS[index] ?? '';
    return total.scalarMilli(name) - allocated.scalarMilli(name) + (this.#runs.get(id)?.used.get(index) ?? 0);
  }

  /** Whether a task of this size would fit on the agent without its runs. */
  hasRoomFor(agent: AgentState, size: Resources): boolean {
    return STANDARD_SCALARS.every((name, index) => size.scalarMilli(name) <= this.roomOn(agent, index));
  }

  onTaskFinished(agent: AgentState, ranMs: number, nowMs: number): void {
    const drainMs = Math.max(DRAIN_FACTOR * ranMs, this.#leftMs(agent, nowMs));
    this.#finishing.delete(agent);
    this.#finishing.set(agent, { atMs: nowMs, drainMs });
    const [oldest] = this.#finishing.size > MAX_CANDIDATES ? this.#finishing.keys() : [];
    if (oldest !== undefined) this.#finishing.delete(oldest);
  }

  /** Returns how long the agent's tasks should take to finish, or 0 if none has finished for that long. */
  drainMsOf(agent: AgentState, nowMs: number): number {
    return this.#leftMs(agent, nowMs) > 0 ? (this.#finishing.get(agent)?.drainMs ?? 0) : 0;
  }

  /** Returns agents that batch work is using or holding. Successive calls see different claimed agents. */
  listCandidates(nowMs: number): readonly AgentState[] {
    const hasUnusedCpus = ({ occupied, total }: AgentState) => total.scalarMilli('cpus') > occupied.scalarMilli('cpus');
    const claimed = [...this.claims.holds.values()]
      .filter(({ agent, isPaused, pinned }) => !isPaused && pinned === 0 && hasUnusedCpus(agent))
      .map(({ agent }) => agent);
    this.#nextHold = this.#nextHold + MAX_CANDIDATES < claimed.length ? this.#nextHold + MAX_CANDIDATES : 0;
    const finishing = [...this.#finishing.keys()].filter((agent) => this.#leftMs(agent, nowMs) > 0);
    return [...new Set([...claimed.slice(this.#nextHold, this.#nextHold + MAX_CANDIDATES), ...finishing])];
  }

  #leftMs(agent: AgentState, nowMs: number): number {
    const { atMs = 0, drainMs = 0 } = this.#finishing.get(agent) ?? {};
    return atMs + drainMs - nowMs;
  }
}
