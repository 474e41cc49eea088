/**
 * Tracks the due times for which a job has already run ("served" times), and resumes its schedule after the clock was
 * set back. The run history is not enough, because it is trimmed. Neither is a single high-water mark: one run while
 * the clock is a week ahead would suppress that week's runs. Pure.
 */

import type { Job, Run, ServedRange } from '../records/jobs.js';
import { scheduledRunId, taskNumberOf } from '../records/run-id.js';
import { maxLatenessMs, type NextDueTimeFn, nextJobDueTime } from '../spec/schedule/job-due-time.js';

/**
 * Maximum number of ranges of served due times for a job; the earliest is evicted beyond it. Downtime, a suspension or
 * a clock step starts a new range.
 */
const MAX_RANGES = 10;

export function isServed(job: Job, at: number): boolean {
  return findRange(job, at) !== undefined;
}

/**
 * Marks the due time `at` as served. A skipped time may extend an existing range but never starts one, so a job that
 * often overruns keeps a single range.
 */
export function withServedTime(job: Job, at: number, isSkipped: boolean, nextDue: NextDueTimeFn): Job {
  const { served = [], spec } = job;
  if (isServed(job, at)) return job;
  const index = served.findLastIndex(({ last }) => last < at);
  const previous = served[index];
  if (previous !== undefined && nextJobDueTime(spec, previous.last, nextDue) === at)
    return { ...job, served: served.with(index, { ...previous, last: at }) };
  if (isSkipped) return job;
  return { ...job, served: served.toSpliced(index + 1, 0, { first: at, last: at }).slice(-MAX_RANGES) };
}

/** Sets the job's next due time to `at`. If `at` has been served, uses the first later due time that has not. */
export function withNextDueTime(job: Job, at: number | undefined, nextDue: NextDueTimeFn): Job {
  const range = at === undefined ? undefined : findRange(job, at);
  return range === undefined
    ? { ...job, nextDueAt: at }
    : withNextDueTime(job, nextJobDueTime(job.spec, range.last, nextDue), nextDue);
}

/** Whether a scheduled job or its runs have timestamps after `now`, which means that the clock was set back. */
export function hasFutureTimes({ served = [], spec, version }: Job, runs: readonly Run[], now: number): boolean {
  return (
    spec.schedules.length > 0 &&
    (Date.parse(version) > now ||
      served.some(({ last }) => last > now) ||
      runs.some(({ dueAt, endedAt = dueAt }) => Math.max(dueAt, endedAt) > now))
  );
}

/**
 * Recomputes the next due time after the clock was set back. `retracted` has the missed and skipped runs that may still
 * start. They must leave the history, because their ids will be used again.
 */
export function resumeSchedule(
  before: Job,
  runs: readonly Run[],
  now: number,
  nextDue: NextDueTimeFn,
): { readonly job: Job; readonly retracted: ReadonlySet<Run> } {
  const scheduled = runs.filter(({ dueAt, id, jobId }) => id === scheduledRunId(jobId, dueAt));
  // Releases before 0.3.0 store no ranges, so their runs are known only from the history.
  const started = scheduled.filter((run) => !hasHadNoTask(run)).map(({ dueAt }) => dueAt);
  const job = started.sort((a, b) => a - b).reduce((known, at) => withServedTime(known, at, false, nextDue), before);
  const retracted = scheduled.filter((run) => {
    const { dueAt, endedAt = 0, startBy = dueAt } = run;
    return hasHadNoTask(run) && Math.min(endedAt, startBy) > now && !isServed(job, dueAt);
  });
  // Look back by the allowed lateness, so that a run that became due while the clock was wrong can still start.
  const lateSince = now - Math.max(...job.spec.schedules.map(maxLatenessMs));
  const after = Math.min(now, Math.max(lateSince, Date.parse(job.version), ...started.filter((at) => at <= now)));
  const times = [job.nextDueAt, nextJobDueTime(job.spec, after, nextDue)].filter((at) => at !== undefined);
  const next = times.length === 0 ? undefined : Math.min(...times);
  return { job: withNextDueTime(job, next, nextDue), retracted: new Set(retracted) };
}

function hasHadNoTask({ state, taskId }: Run): boolean {
  return (state === 'missed' || state === 'skipped') && taskNumberOf(taskId) === 1;
}

function findRange({ served = [] }: Job, at: number): ServedRange | undefined {
  return served.find(({ first, last }) => first <= at && at <= last);
}
