/** One placement pass of a simulated queue, over the offers of one event. */
import type { ClaimedAgent } from '../offers/claims/types.js';
import { Resources } from '../offers/resources/resources.js';
import type { SimulatedJob } from './job.js';
import { compareFullness, type PlannedWork, type SimulatedPlan, seemsToFit } from './simulated-plan.js';
import { selectTaskResources } from './take-task.js';

/** The number of tasks or gangs that get a slot. */
const PLAN_DEPTH = 100;

export interface WaitingJob extends PlannedWork {
  readonly job: SimulatedJob;
  readonly isGang: boolean;
}

/** Returns how many tasks or gangs of the job could start now, up to the depth of the plan. */
export function countSlots({ isGang, job }: WaitingJob): number {
  return isGang ? 1 : Math.min(PLAN_DEPTH, job.wanted - job.running);
}

export class SimulatedPass {
  /** The work that the plan lacks. Planning is slow, so it is put off until a later job fits an offer. */
  readonly #unplanned: { work: WaitingJob; count: number; claimed: readonly ClaimedAgent[] }[] = [];
  #slotsLeft = PLAN_DEPTH;
  #plan: SimulatedPlan | undefined;

  /** `offered` has the unused resources by agent id. The pass subtracts what it places. */
  constructor(
    private readonly offered: Map<string, Resources>,
    private readonly createPlan: () => SimulatedPlan,
  ) {}

  /** Yields the resources of each task or gang by agent id, on the fullest offers. The caller launches each at once. */
  *place(work: WaitingJob): Generator<ReadonlyMap<string, Resources>, void> {
    const { offered } = this;
    const fitting = [...offered].filter(([, rest]) => selectTaskResources(rest, work.resources));
    if (fitting.length < work.nodes) return;
    this.#updatePlan();
    let uses = new Map<string, Resources>();
    for (const [id] of fitting.sort(([, a], [, b]) => compareFullness(a, b)))
      while (work.job.canStart && !uses.has(id) && this.#plan?.allows(work, id) !== false) {
        const taken = selectTaskResources(this.#restOn(id), work.resources);
        if (taken === undefined || uses.set(id, taken).size < work.nodes) break;
        for (const [agentId, used] of uses) offered.set(agentId, this.#restOn(agentId).subtract(used));
        this.#plan?.reserve(work, [...uses.keys()]);
        yield uses;
        uses = new Map();
      }
  }

  /** Gives slots to the job's waiting tasks. If their start is unknown, they wait on the `claimed` agents. */
  addSlots(work: WaitingJob, claimed: readonly ClaimedAgent[] = []): void {
    const count = Math.min(this.#slotsLeft, countSlots(work));
    this.#slotsLeft -= count;
    if (count > 0) this.#unplanned.push({ work, count, claimed });
  }

  #restOn(agentId: string): Resources {
    return this.offered.get(agentId) ?? Resources.empty;
  }

  #updatePlan(): void {
    for (const { claimed, count, work } of this.#unplanned.splice(0)) {
      this.#plan ??= this.createPlan();
      const rejected = [...this.offered].flatMap(([id, rest]) =>
        seemsToFit(rest, work.resources) && !selectTaskResources(rest, work.resources) ? id : [],
      );
      if (this.#plan.addSlots(work, count, rejected).length === 0) this.#plan.addUnknownSlots(work, claimed);
    }
  }
}
