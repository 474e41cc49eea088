/**
 * Records the names of deleted jobs and runs that a command could take for something else. Recording all of them would
 * fill the log, because unnamed jobs and runs come and go by the thousand.
 */

import { labelOfJob } from '../../wire/job-label.js';
import type { JobSchedulerContext } from '../core/protocol/job-hooks.js';
import type { Job, Run } from '../records/jobs.js';
import { hostUsersOf } from '../spec/app-traits.js';

/**
 * A label can also be the name of another job, and a name with several segments can also be JOB/RUN. The client of a
 * leased job needs the cause of the deletion, because it may create the job again only after an expiry.
 */
export function recordDeletedJob(job: Job, host: JobSchedulerContext, hasLeaseExpired?: true): void {
  const { isTemporary, leaseSeconds, spec, submission } = job;
  const owner = { role: spec.run.role, users: hostUsersOf(spec.run) };
  const label = labelOfJob(spec);
  if (label !== undefined && submission !== undefined)
    host.recordDeletion({ kind: 'label', name: label, account: submission.account, ...owner });
  if (leaseSeconds !== undefined || (isTemporary !== true && spec.id.includes('.')))
    host.recordDeletion({ kind: 'job', name: spec.id, ...owner, ...(hasLeaseExpired && { hasLeaseExpired }) });
}

/** The id of a scheduled run is a prefix of the ids of manual runs from the same second. */
export function recordEvictedRun({ id, spec }: Run, activeIds: Iterable<string>, host: JobSchedulerContext): void {
  if (id.endsWith('Z') && [...activeIds].some((other) => other.startsWith(`${id}-`)))
    host.recordDeletion({ kind: 'run', name: id, role: spec.run.role, users: hostUsersOf(spec.run) });
}
