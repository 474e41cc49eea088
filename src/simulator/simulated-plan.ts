/**
 * A model of the built-in scheduler's plan (src/services/placement/backfill/DESIGN.md) for one moment. Waiting work gets
 * slots in queue order, and later work may use whatever delays none of them.
 */
import type { TimedUse } from '../offers/claims/expected-release.js';
import type { ClaimedAgent } from '../offers/claims/types.js';
import type { Resources } from '../offers/resources/resources.js';

/** The planned resources, in the order in which packing compares them. */
const NAMES = ['gpus', 'cpus', 'mem', 'disk'];

/** Thousandths, in the order of `NAMES`. */
type Amounts = readonly number[];

/** One task, or one gang. */
export interface PlannedWork {
  readonly resources: Resources;
  readonly nodes: number;
  readonly durationMs: number;
}

/** An agent or a quota limit, with its running tasks in launch order. */
interface Capacity {
  readonly totalMilli: (name: string) => number;
  readonly uses: readonly (TimedUse & { readonly isLongRunning: boolean | undefined })[];
}

export class SimulatedPlan {
  readonly #agents: ReadonlyMap<string, FreeResources>;
  readonly #limits: readonly FreeResources[];

  constructor(
    agents: readonly (readonly [string, Capacity])[],
    limits: readonly Capacity[],
    private readonly nowMs: number,
  ) {
    this.#agents = new Map(agents.map(([id, agent]) => [id, new FreeResources(agent, nowMs)]));
    this.#limits = limits.map((limit) => new FreeResources(limit, nowMs));
  }

  /** Whether the work can start on the agent now without delaying a slot. */
  allows(work: PlannedWork, agentId: string): boolean {
    const startMs = this.#agents.get(agentId)?.earliest(amountsOf(work), work.durationMs, this.nowMs);
    return startMs === this.nowMs && this.#withinLimitsFrom(work, startMs) === startMs;
  }

  /** Reserves the `count` earliest slots that wait for no task without a timeout. Returns an agent id for each task. */
  addSlots(work: PlannedWork, count: number, excludedIds: readonly string[] = []): readonly string[] {
    const { durationMs, nodes } = work;
    const need = amountsOf(work);
    const lanes = Array.from(this.#agents, ([id, free]) => ({
      id,
      free,
      at: excludedIds.includes(id) ? Infinity : -1,
    }));
    const planned: string[] = [];
    for (let fromMs = this.nowMs; fromMs < Infinity && planned.length < count * nodes;) {
      for (const lane of lanes) if (lane.at <= fromMs) lane.at = lane.free.earliest(need, durationMs, fromMs);
      lanes.sort((a, b) => a.at - b.at || a.free.compareFullness(b.free));
      const startMs = this.#withinLimitsFrom(work, lanes[nodes - 1]?.at ?? Infinity);
      if (startMs === fromMs) {
        planned.push(...lanes.slice(0, nodes).map(({ id }) => id));
        this.reserve(work, planned.slice(-nodes), startMs);
      }
      fromMs = startMs;
    }
    return planned;
  }

  /**
   * Reserves the claimed agents of work that waits for tasks without a timeout. Those may end at any time, so a slot
   * begins as soon as the tasks with timeouts leave room.
   */
  addUnknownSlots(work: PlannedWork, claimed: readonly ClaimedAgent[]): void {
    const starts = claimed.map(({ agentId }) => this.#agents.get(agentId)?.soonestFor(amountsOf(work)) ?? 0);
    if (work.nodes > 1) starts.fill(Math.max(...starts));
    for (const [i, { agentId, pieces }] of claimed.entries())
      this.#agents.get(agentId)?.takeUnreleased(amountsOf(work, pieces), starts[i] ?? 0);
  }

  reserve(work: PlannedWork, agentIds: readonly string[], startMs = this.nowMs): void {
    const endMs = startMs + work.durationMs;
    for (const id of agentIds) this.#agents.get(id)?.take(amountsOf(work), startMs, endMs);
    for (const limit of this.#limits) limit.take(amountsOf(work, work.nodes), startMs, endMs);
  }

  #withinLimitsFrom(work: PlannedWork, fromMs: number): number {
    return this.#limits.reduce((at, limit) => limit.earliest(amountsOf(work, work.nodes), work.durationMs, at), fromMs);
  }
}

/** Orders free resources for packing, the fullest agent first. */
export function compareFullness(a: Resources, b: Resources): number {
  return NAMES.reduce((order, name) => order || a.scalarMilli(name) - b.scalarMilli(name), 0);
}

/** Whether the offer suffices as far as the plan can tell, which ignores ports and custom resources. */
export function seemsToFit(offered: Resources, task: Resources): boolean {
  return NAMES.every((name) => task.scalarMilli(name) <= offered.scalarMilli(name));
}

/** The free resources of an agent or a limit over time. */
class FreeResources {
  /** Each step begins where the previous one ends. The last never ends. */
  readonly #steps: { readonly untilMs: number; free: Amounts }[];

  constructor(
    private readonly capacity: Capacity,
    private readonly nowMs: number,
  ) {
    let free: Amounts = NAMES.map(capacity.totalMilli);
    this.#steps = [{ untilMs: Infinity, free }];
    for (const use of capacity.uses.toSorted((a, b) => b.endsAtMs - a.endsAtMs || 0)) {
      free = subtract(free, amountsOf(use));
      if (this.#steps.at(-1)?.untilMs === use.endsAtMs) this.#steps.pop();
      this.#steps.push({ untilMs: use.endsAtMs, free });
    }
    this.#steps.reverse();
  }

  compareFullness(other: FreeResources): number {
    return subtract(this.#steps[0]?.free ?? [], other.#steps[0]?.free ?? []).find((order) => order !== 0) ?? 0;
  }

  earliest(need: Amounts, durationMs: number, fromMs: number): number {
    let startMs = fromMs;
    for (const { free, untilMs } of this.#steps) {
      if (untilMs <= startMs) continue;
      if (need.some((milli, i) => milli > 0 && milli > (free[i] ?? 0))) startMs = untilMs;
      else if (untilMs >= startMs + durationMs) break;
    }
    return startMs;
  }

  take(need: Amounts, startMs: number, endMs: number): void {
    for (const untilMs of [startMs, endMs]) {
      const index = this.#steps.findIndex((step) => step.untilMs >= untilMs);
      const step = this.#steps[index];
      if (step !== undefined && step.untilMs > untilMs && untilMs > this.nowMs)
        this.#steps.splice(index, 0, { untilMs, free: step.free });
    }
    for (const step of this.#steps)
      if (step.untilMs > startMs && step.untilMs <= endMs) step.free = subtract(step.free, need);
  }

  /** Returns when the running tasks with timeouts leave room for `need`. */
  soonestFor(need: Amounts): number {
    const uses = this.capacity.uses.filter(({ endsAtMs }) => endsAtMs < Infinity);
    return new FreeResources({ ...this.capacity, uses }, this.nowMs).earliest(need, 0, this.nowMs);
  }

  /** Takes the part of `need` that does not have to come from the oldest tasks without a timeout. */
  takeUnreleased(need: Amounts, startMs: number): void {
    let rest = need;
    for (const use of this.capacity.uses)
      if (use.endsAtMs === Infinity && !use.isLongRunning && this.earliest(rest, Infinity, startMs) === Infinity)
        rest = subtract(rest, amountsOf(use)).map((milli) => Math.max(0, milli));
    this.take(rest, startMs, Infinity);
  }
}

function amountsOf({ resources }: { readonly resources: Resources }, count = 1): Amounts {
  return NAMES.map((name) => count * resources.scalarMilli(name));
}

function subtract(a: Amounts, b: Amounts): Amounts {
  return a.map((milli, i) => milli - (b[i] ?? 0));
}
