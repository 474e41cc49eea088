/** Collects the inputs of a job's or a run's verdict, redacted so that any viewer of its role may read them. Pure. */

import { referenceTo } from '../../diagnosis/run-advice.js';
import type { JobFacts, RunFacts } from '../../diagnosis/run-verdict.js';
import { findDecidingRun, type Job, type Run } from '../../records/jobs.js';
import type { WaitReason } from '../../records/queues.js';
import { runIdFromTaskId } from '../../records/run-id.js';
import type { JobsView } from '../protocol/job-protocol.js';

export const HIDDEN_WORK = 'work that you may not see';

export function jobFactsOf(jobs: JobsView, { spec }: Job): JobFacts {
  // Ignore runs from a time when the job had a different role.
  const runs = jobs.runsOf(spec.id).filter((one) => one.spec.run.role === spec.run.role);
  const run = findDecidingRun(runs);
  return { spec, run: run && runFactsOf(jobs, run), reference: run && referenceTo(run, runs) };
}

/**
 * Returns the run with its queue entry. Other workloads are redacted from the wait reason, and the queue position is
 * not computed.
 */
export function runFactsOf(jobs: JobsView, run: Run): RunFacts {
  const queued = jobs.queue.findWithoutPosition(run.id);
  const stall = findStall(jobs, run);
  return { ...run, stall, queued: queued && { ...queued, reason: redactWaitReason(queued.reason, () => false) } };
}

/** Describes a launch of the run or of a member that has timed out, and whose task has not terminated yet. */
export function findStall(jobs: JobsView, { id, members }: Run): string | undefined {
  if (members === undefined || jobs.stalls.size === 0) return jobs.stalls.get(id);
  const stalled = [...jobs.activeMembersOf(id).values()].find((member) => jobs.stalls.has(member.id));
  return stalled && jobs.stalls.get(stalled.id);
}

/**
 * Removes the apps, runs and tasks that the caller may not see from a wait reason. `maySee` receives an app or run id.
 */
export function redactWaitReason(reason: WaitReason, maySee: (id: string) => boolean): WaitReason {
  if (reason.type === 'behind' && !maySee(reason.ahead)) return { ...reason, ahead: HIDDEN_WORK };
  if (reason.type !== 'claim') return reason;
  const awaited = reason.awaited.map((agent) => ({
    ...agent,
    taskIds: agent.taskIds.filter((id) => maySee(runIdFromTaskId(id) ?? '')),
  }));
  // Keep the message only if it has a `cause`: the leader then uses a fixed text that names no workload.
  return { ...reason, awaited, message: reason.cause && reason.message };
}
