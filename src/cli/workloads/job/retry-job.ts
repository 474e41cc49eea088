/** Implements `job retry`, which repeats finished runs. */

import { MesoError } from '../../../base/error.js';
import { workloadName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import type { Run } from '../../../services/records/jobs.js';
import { isRunActive, runToRetry } from '../../../views/fields/services/job.js';
import { isObjectError } from '../../shared/errors/join-failures.js';
import { send, withServicesSession } from '../../shared/sessions/services-session.js';
import { findRun } from './job-name.js';
import type { Jobs } from './labelled-runs.js';
import { resolveConcurrentJobs } from './resolve-job.js';
import { attachmentOf, followNewRun, type JobRunFlags } from './run-job.js';

/** Retries `target`: JOB/RUN, the last run of JOB, or the failed runs of a label. Returns the exit status. */
export function retryJob(target: string, flags: JobRunFlags): Promise<number> {
  return withServicesSession(flags, async (session) => {
    const { jobs, run } = await resolveConcurrentJobs(target, session);
    const runs = run === undefined ? listFailedRuns(target, jobs) : [findRun(jobs[0], run)];
    if (jobs.length > 1)
      session.console.printMessage(
        `mesoctl: retrying ${runs.length} of the ${jobs.length} runs of ${target}: ${runs.map(({ id }) => id).join(', ')}`,
      );
    const newest = runToRetry(jobs[0]);
    const starts = runs.map(({ id: name }, index) => {
      // The runs are followed in turn, and a later one must not wait for its reader.
      const attachment = attachmentOf({ ...flags, detach: flags.detach || index > 0 });
      const retry = { kind: 'run', name, action: 'retry', ...attachment } as const;
      return () =>
        send(session, (signal) => session.services.native.act(retry, signal)).catch((error: unknown) => {
          // Scripts for 0.4.0 expect only the newest run to be retried, so an older one must not fail the command.
          if (jobs.length === 1 || newest === undefined || name === newest.id || !isObjectError(error)) throw error;
          session.console.printMessage(`mesoctl: warning: ${error.message}`);
          return undefined;
        });
    });
    return followNewRun(session, flags, ...starts);
  });
}

/** Returns the oldest first, so that a skipped run waits for the retry of its parent. Throws REFUSED if there are none. */
function listFailedRuns(target: string, jobs: Jobs): readonly Run[] {
  const failed = jobs.flatMap((job) => runToRetry(job) ?? []).reverse();
  if (failed.length > 0) return failed;
  const name = jobs.length > 1 ? target : workloadName(jobs[0].spec.id);
  if (jobs.some(({ runs }) => runs.some(isRunActive)))
    throw new MesoError('REFUSED', `${name} still has an active run`, {
      suggestions: [sh`mesoctl job logs -f ${name}`, sh`mesoctl job stop ${name}`],
    });
  const why = jobs[0].runs.length === 0 ? `${name} has not run yet` : `the last run of ${name} has not failed`;
  throw new MesoError('REFUSED', `${why}: there is nothing to retry`, { suggestions: [sh`mesoctl job run ${name}`] });
}
