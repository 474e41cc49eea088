/**
 * Serializes jobs, schedules and runs in Metronome's format. Its clients require times to end in +0000 rather than Z.
 * Pure.
 */

import type { JobsView } from '../../core/protocol/job-protocol.js';
import { writeMetronomeJob } from '../../formats/metronome/write-job.js';
import { countRunOutcomes } from '../../jobs/history.js';
import { unitsOf } from '../../jobs/run.js';
import { isRunFinished, type Job, type Run, type RunMember, type RunState } from '../../records/jobs.js';
import type { Schedule } from '../../spec/job-spec.js';
import { differsBetweenDialects } from '../../spec/schedule/cron-dialect.js';
import { nextDue } from '../../spec/schedule/next-due.js';

type ListedTask = Pick<Run, 'isSeen' | 'startedAt' | 'state' | 'taskId'>;

/** A finished array or gang lists its tasks only up to this size, because a job's history has many runs. */
const MAX_LISTED_MEMBERS = 100;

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

export function writeJobDefinition(job: Job, now: number): object {
  return { ...writeMetronomeJob(job.spec), schedules: writeSchedules(job, now) };
}

/** Serializes a job with the extra data that `embed` selects. */
export function writeJobInfo(
  job: Job,
  runs: readonly Run[],
  { embed, jobs, now }: { readonly embed: ReadonlySet<string>; readonly jobs: JobsView; readonly now: number },
): object {
  const active = runs.filter((run) => !isRunFinished(run));
  const history = embed.has('history') || embed.has('historySummary') ? historyOf(runs) : undefined;
  return {
    ...writeJobDefinition(job, now),
    // Omit an empty `activeRuns`: in the job list, clients treat its presence as a running job.
    ...(embed.has('activeRuns') && active.length > 0
      ? { activeRuns: active.map((run) => writeJobRun(run, jobs)) }
      : {}),
    ...(embed.has('history') ? { history: { ...history?.summary, ...history?.writeLists(jobs) } } : {}),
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

export function writeJobRun(run: Run, jobs: JobsView): object {
  const { earlierTasks = [], endedAt, startedAt = run.dueAt } = run;
  const completedAt = endedAt === undefined ? null : time(endedAt);
  const earlier = earlierTasks
    .toReversed()
    .map(({ at, taskId: id }) => ({ id, startedAt: time(startedAt), completedAt: time(at), status: 'TASK_FAILED' }));
  const tasks: readonly ListedTask[] =
    listEndedMembers(run, jobs) ??
    (isRunFinished(run) ? [run] : unitsOf(run, jobs)).filter(({ place }) => place !== undefined);
  const latest = tasks.map((task) => ({
    id: task.taskId,
    startedAt: time(task.startedAt ?? startedAt),
    completedAt,
    status: taskStateOf(task),
  }));
  return {
    id: run.id,
    jobId: run.jobId,
    status: STATUSES[run.state],
    createdAt: time(run.dueAt),
    completedAt,
    tasks: [...earlier, ...latest],
  };
}

/** Returns the members of a finished array or gang that had a task. Undefined if they are too many or have expired. */
function listEndedMembers(run: Run, jobs: JobsView): readonly RunMember[] | undefined {
  if (run.members === undefined || run.members.total > MAX_LISTED_MEMBERS || !isRunFinished(run)) return undefined;
  const members = [...jobs.membersOf(run.id)].filter(({ agentId }) => agentId !== undefined);
  return members.length > 0 ? members : undefined;
}

function taskStateOf({ isSeen, state }: ListedTask): string {
  if (state === 'running') return 'TASK_RUNNING';
  if (state === 'waiting' || state === 'starting') return isSeen === true ? 'TASK_STARTING' : 'TASK_STAGING';
  return state === 'succeeded' ? 'TASK_FINISHED' : 'TASK_FAILED';
}

function historyOf(runs: readonly Run[]): { readonly summary: object; writeLists(jobs: JobsView): object } {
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
    writeLists: (jobs) => ({
      successfulFinishedRuns: good.map((run) => writeFinished(run, jobs)),
      failedFinishedRuns: bad.map((run) => writeFinished(run, jobs)),
    }),
  };
}

/** Returns the end time of the newest run, or null. The list must be sorted newest first. */
function lastOf([newest]: readonly Run[]): string | null {
  return newest === undefined ? null : time(newest.endedAt ?? newest.dueAt);
}

function writeFinished(run: Run, jobs: JobsView): object {
  const { dueAt, earlierTasks = [], endedAt, id, spec } = run;
  // An array has no task of its own.
  const latest = listEndedMembers(run, jobs) ?? (spec.run.array === undefined ? [run] : []);
  const tasks = [...earlierTasks.toReversed(), ...latest].map(({ taskId }) => taskId);
  return { id, createdAt: time(dueAt), finishedAt: time(endedAt ?? dueAt), tasks };
}

function time(unixMs: number): string {
  return new Date(unixMs).toISOString().replace('Z', '+0000');
}
