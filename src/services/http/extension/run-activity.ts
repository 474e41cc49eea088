/** Describes the placed tasks of a run for lists. Pure. */

import type { RunActivity } from '../../api/reports.js';
import type { ServicesView } from '../../core/model/view.js';
import type { JobsView } from '../../core/protocol/job-protocol.js';
import { limitOf, usedMsOf } from '../../jobs/run-clock.js';
import { isRunFinished, type Run } from '../../records/jobs.js';

/** Returns undefined if the run has no starting or running task. `now` is in Unix ms. */
export function describeActivity(
  run: Run,
  jobs: Pick<JobsView, 'activeMembersOf'>,
  view: Pick<ServicesView, 'agents' | 'usage'>,
  now: number,
): RunActivity | undefined {
  if (isRunFinished(run)) return undefined;
  const units = run.members === undefined ? [run] : [...jobs.activeMembersOf(run.id).values()];
  const placed = units.filter(({ state }) => state === 'starting' || state === 'running');
  if (placed.length === 0) return undefined;
  // A gang ends with its first member, and an array with its last.
  const deadlineAt = (run.spec.run.nodes === undefined ? Math.max : Math.min)(...placed.map(limitOf));
  const load = view.usage.get(run.jobId);
  const measured = placed.flatMap(({ taskId }) => load?.gpuUtilization?.get(taskId) ?? []);
  return {
    tasks: placed.length,
    hosts: [...new Set(placed.flatMap(({ place }) => place?.host ?? []))],
    deadlineAt: Number.isFinite(deadlineAt) ? deadlineAt : undefined,
    gpuUtilization: measured.length === 0 ? undefined : measured.reduce((a, b) => a + b) / measured.length,
    maintenance: findMaintenance(placed, view.agents, now),
  };
}

/** Returns how much of its time limit a single run or a member has left, or Infinity. */
export function limitLeftMsOf(unit: Run, now: number): number {
  return Math.max(0, (unit.spec.run.timeoutSeconds ?? Infinity) * 1000 - usedMsOf(unit, now));
}

/** Returns the earliest maintenance window that begins before the time limit of a task on its machine. */
function findMaintenance(
  placed: readonly Run[],
  agents: ServicesView['agents'],
  now: number,
): RunActivity['maintenance'] {
  let first: RunActivity['maintenance'];
  for (const unit of placed) {
    const { host, unavailableAt: at } = agents.get(unit.place?.agentId ?? '') ?? {};
    if (host !== undefined && at !== undefined && at < Math.min(now + limitLeftMsOf(unit, now), first?.at ?? Infinity))
      first = { host, at };
  }
  return first;
}
