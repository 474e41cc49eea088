/** The runs that may be placed now, oldest first. */
import type { JobSchedulerContext } from '../core/job-hooks.js';
import type { OfferRejectionCount } from '../core/view.js';
import type { PlacementDemand } from '../placement/placement.js';
import type { Run } from './protocol.js';
import type { RunHold } from './queue-view.js';
import { describeOfferRejections } from './why-waiting.js';

/** Maximum number of tasks per placement pass. More could not launch anyway. */
const MAX_TASKS = 1_000;

export class RunQueue {
  readonly #ready = new Map<string, { run: Run; rejects?: readonly OfferRejectionCount[] }>();
  hasNewDemand = false;

  update(
    run: Run,
    { ready }: { ready: number; live: number; hold?: RunHold | undefined },
    _: JobSchedulerContext,
  ): void {
    if (ready === 0) this.delete(run.id);
    else {
      this.#ready.set(run.id, { ...this.#ready.get(run.id), run });
      this.hasNewDemand = true;
    }
  }

  delete(runId: string): void {
    if (this.#ready.delete(runId)) this.hasNewDemand = true;
  }

  isReady(runId: string): boolean {
    return this.#ready.has(runId);
  }

  rejected(runId: string, rejects: readonly OfferRejectionCount[]): void {
    const entry = this.#ready.get(runId);
    if (entry !== undefined) entry.rejects = rejects;
  }

  describeRejections(runId: string): string | undefined {
    const entry = this.#ready.get(runId);
    return entry && describeOfferRejections(entry.rejects ?? [], entry.run.spec.run);
  }

  *demands(demandOf: (run: Run, limit: number) => PlacementDemand): Iterable<PlacementDemand> {
    let left = MAX_TASKS;
    for (const { run } of [...this.#ready.values()].sort((a, b) => a.run.dueAt - b.run.dueAt)) {
      const demand = demandOf(run, left);
      yield demand;
      left -= demand.waiting.length;
      if (left <= 0) return;
    }
  }
}
