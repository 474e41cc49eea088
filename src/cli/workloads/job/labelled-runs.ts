/** Decides which runs a label selects. A label is reused over weeks, and also shared by runs that belong together. */

import { formatCount } from '../../../base/text/format.js';
import type { JobReport } from '../../../services/api/reports.js';
import type { Run } from '../../../services/records/jobs.js';
import { isRunActive } from '../../../views/fields/services/job.js';
import { labelOfJob } from '../../../wire/job-label.js';
import type { ServicesSession } from '../../shared/sessions/services-session.js';

export type Jobs = readonly [JobReport, ...JobReport[]];

const MAX_NAMED_RUNS = 10;

/**
 * Returns the job with the newest run, and the jobs that were still active when that run was submitted. A command thus
 * has the same result before and after one of them ends. A run that its own account stopped in favour of the
 * newest is omitted.
 */
export function selectConcurrentJobs([newest, ...older]: Jobs): Jobs {
  const [last] = newest.runs;
  const isConcurrent = (run: Run) =>
    (isRunActive(run) || (run.endedAt ?? 0) > (last?.dueAt ?? 0)) && (!isWithdrawn(run) || isStopped(last));
  return [newest, ...older.filter(({ runs }) => runs.some(isConcurrent))];
}

function isStopped(run: Run | undefined): boolean {
  return run?.state === 'stopped' || run?.ending === 'stopped';
}

/** Whether the run's own account has stopped it. A cluster without accounts records neither of the two accounts. */
function isWithdrawn(run: Run): boolean {
  return isStopped(run) && run.hasLeaseExpired !== true && run.stoppedBy === run.account;
}

/** Tells the user which runs of the label a command leaves out because it uses only the job `used`. */
export function printOtherRuns(jobs: Jobs, used: JobReport, { console }: ServicesSession): void {
  const others = selectConcurrentJobs(jobs).flatMap(({ runs, spec }) =>
    spec.id === used.spec.id ? [] : runs.slice(0, 1),
  );
  if (others.length === 0) return;
  const named = others.slice(0, MAX_NAMED_RUNS).map(({ id, state }) => `${id} (${state})`);
  const more = others.length > named.length ? ` and ${formatCount(others.length - named.length)} more` : '';
  console.printMessage(
    `mesoctl: using ${used.spec.id}. The label ${labelOfJob(used.spec)} also names ${named.join(', ')}${more}`,
  );
}
