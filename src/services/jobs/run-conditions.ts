/** Resolves and evaluates the conditions with which a run waits for other runs (`--after`). Pure. */

import type { JobsView } from '../core/protocol/job-protocol.js';
import { isRunFinished, type Run } from '../records/jobs.js';
import type { RequestedRunCondition, RunCondition } from '../spec/job-spec.js';
import { unknownParentMessage } from '../spec/rules/dependency-graph.js';
import { finishRun } from './run.js';

/** Returns the run that was created last. A due time that was skipped because of an active run does not count. */
export function findNewestRun(runs: readonly Run[], now: number): Run | undefined {
  // Treat runs that ended in the future as the oldest. They predate a clock correction, and would otherwise hide newer
  // runs.
  const createdAt = ({ dueAt, endedAt = now }: Run) => (endedAt > now ? 0 : Math.min(dueAt, endedAt));
  let newest: Run | undefined;
  for (const run of runs) {
    if (run.state === 'skipped' && run.blockedBy === undefined) continue;
    if (newest === undefined || createdAt(run) > createdAt(newest)) newest = run;
  }
  return newest;
}

/** Blocks a new run, and at once applies the outcomes of runs that have already ended. A string is a validation error. */
export function withConditions(run: Run, conditions: readonly RequestedRunCondition[], jobs: JobsView): Run | string {
  if (conditions.length === 0) return run;
  const blockedBy: RunCondition[] = [];
  const parents: Run[] = [];
  for (const condition of conditions) {
    const parent = findParentRun(condition, jobs, run.dueAt);
    if (typeof parent === 'string') return parent;
    parents.push(parent);
    blockedBy.push({ ...condition, runId: parent.id });
  }
  let blocked: Run = { ...run, blockedBy, startBy: undefined };
  for (const parent of parents.filter(isRunFinished)) blocked = applyParentOutcome(blocked, parent, run.dueAt);
  return blocked;
}

function findParentRun({ jobId, runId }: RequestedRunCondition, jobs: JobsView, now: number): Run | string {
  if (jobs.findJob(jobId) === undefined) return unknownParentMessage(jobId);
  const runs = jobs.runsOf(jobId);
  if (runId === undefined)
    return findNewestRun(runs, now) ?? `cannot wait for job "${jobId}": it has no run. Start it first`;
  return runs.find(({ id }) => id === runId) ?? unknownParentRunMessage(runId);
}

export function unknownParentRunMessage(runId: string): string {
  return `cannot wait for run ${runId}: it does not exist, or is no longer in the job's history`;
}

/** Removes the conditions that the finished run `parent` meets, or skips the run. A skipped run keeps its unmet conditions, the failed one first. */
export function applyParentOutcome(run: Run, parent: Run, now: number): Run {
  if (run.blockedBy === undefined || isRunFinished(run)) return run;
  const outcome = parent.state === 'succeeded' ? 'success' : 'failure';
  const blockedBy = resolveGroups(run.blockedBy, parent).filter(
    ({ on, runId }) => runId !== parent.id || (on !== 'any' && on !== outcome),
  );
  if (blockedBy.length === 0)
    return { ...run, blockedBy: undefined, notBefore: now, startBy: now + run.spec.run.maxLaunchDelaySeconds * 1000 };
  const unmet = blockedBy.find(({ runId }) => runId === parent.id);
  if (unmet === undefined) return { ...run, blockedBy };
  const message = `it needed the ${unmet.on} of ${parent.id}, which ended as ${parent.state}`;
  const others = blockedBy.filter((condition) => condition !== unmet);
  return finishRun({ ...run, blockedBy: [unmet, ...others], message }, 'skipped', now);
}

/**
 * Applies the outcome of `parent` to its groups of conditions on failure. After a failure, the group's other runs only
 * have to end. A success leaves the group, unless it is the last of it.
 */
function resolveGroups(conditions: readonly RunCondition[], parent: Run): readonly RunCondition[] {
  return conditions.flatMap((condition) => {
    const { group, jobId, on, runId } = condition;
    if (group === undefined || on !== 'failure') return condition;
    const members = conditions.filter((one) => one.group === group && one.on === on);
    if (!members.some((one) => one.runId === parent.id)) return condition;
    if (parent.state !== 'succeeded') return { jobId, runId, on: 'any' };
    return runId === parent.id && members.some((one) => one.runId !== runId) ? [] : condition;
  });
}

/**
 * Returns the conditions for the retry of a run that ended while it was blocked. They refer to the newest run of each
 * other job, because the user has usually retried that job first.
 */
export function conditionsOfRetry({ blockedBy = [], jobId: ownId }: Run): readonly RequestedRunCondition[] {
  return blockedBy.filter(({ jobId }) => jobId !== ownId).map(({ runId: _, ...condition }) => condition);
}
