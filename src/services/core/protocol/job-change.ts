/** Accessors for the changes of jobs. Pure. */

import type { JobSpec } from '../../spec/job-spec.js';
import type { JobChange } from './job-protocol.js';

export function jobIdInChange(change: JobChange): string {
  return change.type === 'put-job' ? change.spec.id : change.jobId;
}

/** Returns the definitions that the changes store, by job id. */
export function specsInChanges(changes: readonly JobChange[]): ReadonlyMap<string, JobSpec> {
  return new Map(changes.flatMap((change) => (change.type === 'put-job' ? [[change.spec.id, change.spec]] : [])));
}
