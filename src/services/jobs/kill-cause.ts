/** The cause that accompanies the KILL of a job's task, and that the agent writes to the task's log. Pure. */

import type { Run } from '../records/jobs.js';
import { isGang } from './run.js';

/** Returns why the scheduler kills the task of `unit`, as a phrase that follows "the task". `run` is the unit or its run. */
export function describeKillCause(unit: Run, run: Run): string {
  const { ending, hasLeaseExpired, spec, stoppedBy } = run.ending === undefined ? unit : run;
  if (ending === undefined) return 'was stopped because its launch timed out';
  if (ending === 'timed-out') return `reached its time limit of ${spec.run.timeoutSeconds}s`;
  if (hasLeaseExpired) return 'was stopped because its lease expired';
  if (stoppedBy !== undefined) return `was ${ending} by ${stoppedBy}`;
  const isOfGang = isGang(run) && run.ending === undefined && run.failedIndex !== undefined;
  return isOfGang ? `was stopped because rank ${run.failedIndex} had ended` : `was ${ending}`;
}
