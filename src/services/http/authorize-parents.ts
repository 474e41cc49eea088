/** Authorizes the references of a job or run to other jobs. A hidden job is reported exactly like one that does not exist. Pure. */

import type { Permissions } from '../auth/permissions.js';
import type { JobChange, JobsView } from '../core/protocol/job-protocol.js';
import { conditionsOfRetry, unknownParentRunMessage } from '../jobs/run-conditions.js';
import type { RequestedRunCondition } from '../spec/job-spec.js';
import { unknownParentMessage } from '../spec/rules/dependency-graph.js';
import { ErrorReply } from './reply.js';

/**
 * Returns an error if the caller may not depend on the change's new parent jobs or runs. `defined` has the jobs of the
 * same request, which are authorized separately.
 */
export function authorizeParents(
  permissions: Permissions,
  jobs: JobsView,
  change: JobChange,
  defined: ReadonlyMap<string, unknown> = new Map(),
): ErrorReply | undefined {
  for (const { jobId, runId } of newParentsOf(change, jobs)) {
    if (change.type === 'put-job' && defined.has(jobId)) continue;
    const parent = jobs.findJob(jobId)?.spec.run;
    if (parent === undefined || !permissions.maySee(parent)) return new ErrorReply(422, unknownParentMessage(jobId));
    if (runId !== undefined && !jobs.runsOf(jobId).some(({ id, spec }) => id === runId && permissions.maySee(spec.run)))
      return new ErrorReply(422, unknownParentRunMessage(runId));
    const reason = change.type === 'put-job' ? permissions.whyNotStop(parent) : undefined;
    if (reason !== undefined)
      return new ErrorReply(403, `Cannot depend on job "${jobId}", because that would prevent its deletion: ${reason}`);
  }
  return undefined;
}

/** Omits the parents that the job already has, which an account with more roles may have added. */
function newParentsOf(change: JobChange, jobs: JobsView): readonly Omit<RequestedRunCondition, 'on'>[] {
  if (change.type === 'run-job') return change.after ?? [];
  if (change.type === 'retry-run')
    return jobs
      .runsOf(change.jobId)
      .filter(({ id }) => id === change.runId)
      .flatMap(conditionsOfRetry);
  if (change.type !== 'put-job' || change.isDryRun) return [];
  const { dependencies = [], id } = change.spec;
  const known = [id, ...(jobs.jobs.get(id)?.spec.dependencies ?? [])];
  return dependencies.filter((parent) => !known.includes(parent)).map((jobId) => ({ jobId }));
}

/** Returns the message of a refusal without the ids of the jobs that the caller may not see. */
export function withoutHiddenJobs(
  permissions: Permissions,
  { jobs }: JobsView,
  { jobIds = [], message }: { readonly jobIds?: readonly string[] | undefined; readonly message: string },
): string {
  return message.replace(/"([^"]+)"/g, (quoted, id: string) => {
    const job = jobIds.includes(id) ? jobs.get(id) : undefined;
    return job === undefined || permissions.maySee(job.spec.run) ? quoted : '(a job that you may not see)';
  });
}
