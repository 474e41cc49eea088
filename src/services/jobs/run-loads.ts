/** Tracks the placed runs and members of each agent, and when the planner can expect their resources to be free. */

import { addToCount } from '../../base/group-by.js';
import { topLevelRole } from '../../wire/validation/roles.js';
import type { RunFilter } from '../core/protocol/job-hooks.js';
import type { Use } from '../placement/backfill/timeline.js';
import { resourceProfileOf } from '../placement/resource-profile.js';
import { LAUNCH_MS, UNLIMITED_MS } from '../placement/scheduling-policy.js';
import type { Run } from '../records/jobs.js';
import { attemptStartOf } from './run.js';
import { limitMsOf } from './run-clock.js';
import { taskTemplateOf } from './run-demand.js';

/** How much longer a task that has outlasted its limit is assumed to take. */
const OVERDUE_MS = 1_000;

export class RunLoads {
  readonly #agentOf = new Map<string, string>();
  readonly #byAgent = new Map<string, Map<string, Run>>();
  /** The number of preemptible units of each top-level role that has any. */
  readonly #preemptible = new Map<string, number>();

  /** Records a change of a single run or a member. */
  track(unit: Run): void {
    const { id, place, state } = unit;
    const agentId = state === 'starting' || state === 'running' ? place?.agentId : undefined;
    const before = this.#agentOf.get(id);
    this.#countPreemptible(this.#byAgent.get(before ?? '')?.get(id), -1);
    if (before !== undefined && before !== agentId) {
      this.#agentOf.delete(id);
      this.#byAgent.get(before)?.delete(id);
      if (this.#byAgent.get(before)?.size === 0) this.#byAgent.delete(before);
    }
    if (agentId === undefined) return;
    this.#agentOf.set(id, agentId);
    this.#byAgent.set(agentId, (this.#byAgent.get(agentId) ?? new Map<string, Run>()).set(id, unit));
    this.#countPreemptible(unit, 1);
  }

  /** Whether preemptible runs are placed outside the role's top-level role. */
  hasPreemptibleOutside(role: string): boolean {
    return this.#preemptible.size > Number(this.#preemptible.has(topLevelRole(role)));
  }

  #countPreemptible(unit: Run | undefined, change: 1 | -1): void {
    if (unit?.spec.run.preemptible === true) addToCount(this.#preemptible, topLevelRole(unit.spec.run.role), change);
  }

  usesOn(agentId: string, now: number, isOmitted?: RunFilter): readonly Use[] {
    const units = [...(this.#byAgent.get(agentId)?.values() ?? [])];
    return toUses(isOmitted === undefined ? units : units.filter(({ spec }) => !isOmitted(spec.run)), now);
  }

  usesIn(includes: (role: string) => boolean, now: number, isOmitted?: RunFilter): readonly Use[] {
    const units = [...this.#byAgent.values()].flatMap((byId) => [...byId.values()]);
    return toUses(
      units.filter(({ spec }) => includes(spec.run.role) && isOmitted?.(spec.run) !== true),
      now,
    );
  }
}

function toUses(units: readonly Run[], now: number): readonly Use[] {
  return units.map((unit, index) => {
    const { amounts, sparesGpus } = resourceProfileOf(taskTemplateOf(unit.spec));
    const limitMs = limitMsOf(unit) ?? UNLIMITED_MS;
    // The end of a starting task must not slip into the slots behind it. Its own slot allows for this much time.
    const expectedStart = Math.max(now, (unit.place?.launchedAt ?? 0) + LAUNCH_MS / 2);
    // Add `index` to give tasks without a time limit distinct end times, so that a planned start waits for only as many
    // of them as it needs.
    const startedAt =
      limitMs >= UNLIMITED_MS
        ? (unit.place?.launchedAt ?? now) + index
        : (attemptStartOf(unit) ?? expectedStart) - (unit.spentMs ?? 0);
    return { amounts, sparesGpus, endsAt: Math.max(now + OVERDUE_MS, startedAt + Math.min(limitMs, UNLIMITED_MS)) };
  });
}
