/**
 * Decides when the allocator runs (src/DESIGN.md#when-resources-are-offered). An urgent run starts immediately,
 * but at least `OFFER_COALESCING_WINDOW_MS` after the previous one, so an idle cluster responds at once and a busy one
 * batches. Ordinary requests share one run over all agents at the next multiple of the allocation interval. Without
 * requests there is no run. The owner (the master core or the simulator) calls the allocator.
 */
import type { Timers } from '../../base/timers.js';

/** Minimum interval between urgent runs. Resources freed within it are offered in one run. */
export const OFFER_COALESCING_WINDOW_MS = 2;

/** A run over this many pairs of an agent and a framework costs about as much as the request that caused it. */
const MAX_PAIRS_OF_CHEAP_RUN = 100;

/** The agents that a scheduled run covers. Undefined `agentIds` means all. */
export interface ScheduledAllocation {
  readonly agentIds: ReadonlySet<string> | undefined;
}

type RequestedAgents = Set<string> | 'all' | undefined;

export class AllocationSchedule {
  readonly #timers: Timers<() => void>;
  readonly #intervalMs: number;
  /** Agents with an urgent request that is waiting for the coalescing interval. */
  #urgent: RequestedAgents;
  #urgentTimerArmed = false;
  #lastUrgentMs = Number.NEGATIVE_INFINITY;
  /** Agents whose run is due once the current run finishes. */
  #due: RequestedAgents;
  #dueMs: number | undefined;
  #current: ScheduledAllocation | undefined;
  #currentDueMs: number | undefined;
  readonly #armedTicks = new Set<number>();

  constructor(timers: Timers<() => void>, intervalMs: number) {
    this.#timers = timers;
    this.#intervalMs = intervalMs;
  }

  get isIdle(): boolean {
    return this.#current === undefined && this.#due === undefined;
  }

  /** Time at which the most recently started run became due. */
  get currentDueMs(): number | undefined {
    return this.#currentDueMs;
  }

  /** Requests an urgent run for one agent, or for all agents. */
  requestNow(nowMs: number, agentId: string | 'all'): void {
    this.#urgent = merged(this.#urgent, agentId);
    if (this.#urgentTimerArmed) return;
    const atMs = this.#lastUrgentMs + OFFER_COALESCING_WINDOW_MS;
    if (atMs <= nowMs) {
      this.#makeUrgentDue(nowMs);
      return;
    }
    this.#urgentTimerArmed = true;
    this.#timers.arm(atMs, () => {
      this.#urgentTimerArmed = false;
      this.#makeUrgentDue(atMs);
    });
  }

  /**
   * Requests an urgent run for a framework that has revived. `pairs` is the number of agents times that of frameworks.
   * A revive frees no resources that could be merged into one offer, so waiting is only worthwhile if runs are expensive.
   */
  requestAfterRevive(nowMs: number, pairs: number): void {
    if (pairs > MAX_PAIRS_OF_CHEAP_RUN) {
      this.requestNow(nowMs, 'all');
      return;
    }
    this.#urgent = 'all';
    this.#makeUrgentDue(nowMs);
  }

  /** Requests a run without agents and without delay, in which the allocator searches for requested offers. */
  requestSearch(nowMs: number): void {
    this.#due ??= new Set();
    this.#dueMs ??= nowMs;
  }

  /**
   * Requests a run over all agents at the first interval boundary after `nowMs` and not before `notBeforeMs`, such as a
   * filter's expiry.
   */
  requestAtInterval(nowMs: number, notBeforeMs = nowMs): void {
    const boundary = Math.ceil(notBeforeMs / this.#intervalMs);
    const tick = boundary * this.#intervalMs > nowMs ? boundary : boundary + 1;
    if (this.#armedTicks.has(tick)) return;
    this.#armedTicks.add(tick);
    this.#timers.arm(tick * this.#intervalMs, () => {
      this.#armedTicks.delete(tick);
      this.#due = 'all';
      this.#dueMs ??= tick * this.#intervalMs;
    });
  }

  /** Returns the run in progress, or starts one that is due. Undefined if there is neither. */
  currentRun(): ScheduledAllocation | undefined {
    if (this.#current === undefined && this.#due !== undefined) {
      this.#current = { agentIds: this.#due === 'all' ? undefined : this.#due };
      this.#due = undefined;
      this.#currentDueMs = this.#dueMs;
      this.#dueMs = undefined;
    }
    return this.#current;
  }

  endRun(): void {
    this.#current = undefined;
  }

  #makeUrgentDue(nowMs: number): void {
    this.#lastUrgentMs = nowMs;
    const urgent = this.#urgent;
    this.#urgent = undefined;
    if (urgent === undefined || this.#due === 'all') return;
    this.#dueMs ??= nowMs;
    if (urgent === 'all' || this.#due === undefined) this.#due = urgent;
    else for (const agentId of urgent) this.#due.add(agentId);
  }
}

function merged(wanted: RequestedAgents, agentId: string | 'all'): RequestedAgents {
  if (wanted === 'all' || agentId === 'all') return 'all';
  return (wanted ?? new Set<string>()).add(agentId);
}
