/**
 * Serializes jobs, schedules and runs in Metronome's format. Its clients require times to end in +0000 rather than Z.
 * Pure.
 */
import { countRunOutcomes } from '../../jobs/history.js';
import type { Schedule } from '../../jobs/job-spec.js';
import type { Job, Run, RunState } from '../../jobs/protocol.js';
import { isRunFinished } from '../../jobs/run.js';
import { differsBetweenDialects } from '../../jobs/schedule/cron-dialect.js';
import { nextDue } from '../../jobs/schedule/next-due.js';
import { writeMetronomeJob } from '../../spec/jobs/write-job.js';

const STATUSES: Readonly<Record<RunState, string>> = {
  waiting: 'STARTING',
  starting: 'ACTIVE',
  running: 'ACTIVE',
  succeeded: 'SUCCESS',
  failed: 'FAILED',
  'timed-out': 'FAILED',
  stopped: 'FAILED',
  missed: 'FAILED',
  skipped: 'FAILED',
};

/** Reports a stopping run as stopped, because Metronome marks a run as failed while its task is still being killed. */
export function treatStoppingRunAsStopped(run: Run): Run {
  return run.ending === 'stopped' ? { ...run, state: 'stopped', endedAt: run.stoppedAt ?? run.dueAt } : run;
}

/** Serializes a job with the extra data that `embed` selects. */
export function writeJobInfo(job: Job, runs: readonly Run[], embed: ReadonlySet<string>, now: number): object {
  const active = runs.filter((run) => !isRunFinished(run));
  const history = embed.has('history') || embed.has('historySummary') ? historyOf(runs) : undefined;
  return {
    ...writeMetronomeJob(job.spec),
    schedules: writeSchedules(job, now),
    // Omit an empty `activeRuns`: in the job list, clients treat its presence as a running job.
    ...(embed.has('activeRuns') && active.length > 0 ? { activeRuns: active.map(writeJobRun) } : {}),
    ...(embed.has('history') ? { history: { ...history?.summary, ...history?.lists } } : {}),
    ...(embed.has('historySummary') ? { historySummary: history?.summary } : {}),
  };
}

export function writeSchedules(job: Job, now: number): object[] {
  return job.spec.schedules.map((schedule) => writeSchedule(job, schedule, now));
}

export function writeSchedule({ nextDueAt, spec }: Job, schedule: Schedule, now: number): object {
  // Reuse the stored due time where possible; computing it for thousands of jobs is slow.
  const isOnly = spec.schedules.length === 1 && schedule.enabled;
  const next = isOnly ? nextDueAt : nextDue(schedule, now);
  // The dialect is named only where Metronome would read the pattern differently.
  const dialect = schedule.dialect !== 'metronome' && differsBetweenDialects(schedule.cron) ? 'vixie' : undefined;
  return { ...schedule, dialect, start: undefined, nextRunAt: next === undefined ? undefined : time(next) };
}

export function writeJobRun(run: Run): object {
  const { earlierTasks = [], endedAt, startedAt, taskId } = run;
  const completedAt = endedAt === undefined ? null : time(endedAt);
  const task = { id: taskId, startedAt: time(startedAt ?? run.dueAt), completedAt, status: taskStateOf(run) };
  const earlier = earlierTasks
    .toReversed()
    .map(({ at, taskId: id }) => ({ ...task, id, completedAt: time(at), status: 'TASK_FAILED' }));
  return {
    id: run.id,
    jobId: run.jobId,
    status: STATUSES[run.state],
    createdAt: time(run.dueAt),
    completedAt,
    tasks: run.place === undefined ? earlier : [...earlier, task],
  };
}

function taskStateOf({ isSeen, state }: Run): string {
  if (state === 'running') return 'TASK_RUNNING';
  if (state === 'waiting' || state === 'starting') return isSeen === true ? 'TASK_STARTING' : 'TASK_STAGING';
  return state === 'succeeded' ? 'TASK_FINISHED' : 'TASK_FAILED';
}

function historyOf(runs: readonly Run[]): { readonly summary: object; readonly lists: object } {
  const ended = runs.filter(isRunFinished);
  const good = ended.filter(({ state }) => state === 'succeeded');
  const bad = ended.filter(({ state }) => state !== 'succeeded' && state !== 'skipped');
  const totals = countRunOutcomes(ended);
  return {
    summary: {
      successCount: totals.succeeded,
      failureCount: totals.failed,
      lastSuccessAt: lastOf(good),
      lastFailureAt: lastOf(bad),
    },
    lists: { successfulFinishedRuns: good.map(writeFinished), failedFinishedRuns: bad.map(writeFinished) },
  };
}

/** Returns the end time of the newest run, or null. The list must be sorted newest first. */
function lastOf([newest]: readonly Run[]): string | null {
  return newest === undefined ? null : time(newest.endedAt ?? newest.dueAt);
}

function writeFinished({ dueAt, earlierTasks = [], endedAt, id, spec, taskId }: Run): object {
  // An array has too many tasks to list, and none of its own.
  const tasks = spec.run.array === undefined ? [...earlierTasks.map((task) => task.taskId).reverse(), taskId] : [];
  return { id, createdAt: time(dueAt), finishedAt: time(endedAt ?? dueAt), tasks };
}

function time(unixMs: number): string {
  return new Date(unixMs).toISOString().replace('Z', '+0000');
}
