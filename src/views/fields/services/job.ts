/** Severity, sort order and schedule text of jobs and runs, shared by lists and detail pages. Pure. */

import { formatCount, workloadName } from '../../../base/text/format.js';
import { canNeverStart, describeWaitReason } from '../../../services/api/messages/queue-messages.js';
import type { JobReport } from '../../../services/api/reports.js';
import { usesJobCommand } from '../../../services/records/jobs.js';
import type { Severity } from '../rows.js';

type Run = JobReport['runs'][number];

const BAD: ReadonlySet<Run['state']> = new Set(['failed', 'timed-out', 'missed']);
const LIVE: ReadonlySet<Run['state']> = new Set(['waiting', 'starting', 'running']);

export function severityOfRun(run: Pick<Run, 'queued' | 'state'> | undefined): Severity {
  if (run === undefined) return 'normal';
  if (BAD.has(run.state) || (run.queued && canNeverStart(run.queued))) return 'bad';
  return isRunActive(run) ? 'waiting' : 'normal';
}

/** A list reports only each job's newest run, so the verdict decides if that run has another command. */
export function severityOfJob({ runs: [last], verdict }: Pick<JobReport, 'runs' | 'verdict'>): Severity {
  if (last === undefined || usesJobCommand(last)) return severityOfRun(last);
  return verdict.state === 'failed' && verdict.code !== 'cancelled' ? 'bad' : 'normal';
}

export function isRunActive({ state }: Pick<Run, 'state'>): boolean {
  return LIVE.has(state);
}

/** Returns the state of a run or member for display. `blocked`, `suspended` and `unreachable` are not stored as states. */
export function runStateLabel({
  blockedBy,
  hold,
  isAgentLost,
  state,
}: Pick<Run, 'blockedBy' | 'hold' | 'isAgentLost' | 'state'>): string {
  if (isAgentLost === true && LIVE.has(state)) return 'unreachable';
  if (state === 'waiting' && hold !== undefined) return 'suspended';
  return state === 'waiting' && blockedBy !== undefined ? 'blocked' : state;
}

/** Returns the name of a member of the run, which is also the flag of `job logs` that selects one. */
export function memberNoun({ spec }: Pick<Run, 'spec'>): 'index' | 'rank' {
  return spec.run.nodes === undefined ? 'index' : 'rank';
}

/** Returns the number of indexes that the retry of an array omits because they have already succeeded. */
export function earlierSuccessCount({ arrayCount, members }: Omit<Run, 'verdict'>): number {
  return arrayCount === undefined || members === undefined ? 0 : arrayCount - members.total;
}

/** Formats the counts of an array or gang, such as "7 of 10 succeeded, 1 failed, 2 running". Empty for other runs. */
export function memberCountsText(run: Omit<Run, 'verdict'>): string {
  if (run.members === undefined) return '';
  const { active, failed, stopped, succeeded, total, waiting } = run.members;
  const others = { failed, stopped, running: active, [isRunActive(run) ? 'waiting' : 'not started']: waiting };
  const texts = Object.entries(others).flatMap(([state, count]) => (count > 0 ? `${formatCount(count)} ${state}` : []));
  const counts = [`${formatCount(succeeded)} of ${formatCount(total)} succeeded`, ...texts].join(', ');
  const earlier = earlierSuccessCount(run);
  return earlier > 0 ? `${counts}; ${formatCount(earlier)} more succeeded before the retry` : counts;
}

/** Describes how far an array or gang has come, and why a run waits. Empty if neither applies. */
export function runProgressText(run: Run): string {
  const { members, queued, state } = run;
  const counts = members?.waiting === members?.total ? '' : memberCountsText(run);
  // The indexes of a running array usually wait for each other, which needs no explanation.
  const isExplained = queued !== undefined && (state === 'waiting' || members?.active === 0 || run.hold !== undefined);
  return [counts, isExplained && describeWaitReason(queued)].filter(Boolean).join('; ');
}

/** Whether a task is placed. Until it ends, any recorded exit status or failure is that of the previous task. */
export function hasLiveTask({ state }: Pick<Run, 'state'>): boolean {
  return state === 'starting' || state === 'running';
}

/** Returns the exit status of a run or member, or undefined once its next task is placed. */
export function currentExitStatus(run: Pick<Run, 'exitStatus' | 'state'>): number | undefined {
  return hasLiveTask(run) ? undefined : run.exitStatus;
}

/** Returns the message of a run or member, with a label if it describes the previous task. */
export function runMessageText(
  run: Pick<Run, 'isDownloading' | 'members' | 'message' | 'state' | 'stoppedBy'>,
): string {
  const { members, message = '', state, stoppedBy } = run;
  // An active array names the account that stopped some of its indexes.
  const isStopped = isRunActive(run) ? state === 'waiting' && members === undefined : state !== 'succeeded';
  if (isStopped && stoppedBy !== undefined) return `stopped by ${stoppedBy}${message && `: ${message}`}`;
  return hasLiveTask(run) && message !== '' && run.isDownloading !== true ? `previous task: ${message}` : message;
}

/** Whether the job's schedules or dependencies are all disabled. */
export function isSuspended({ spec: { schedules, suspended } }: JobReport): boolean {
  return suspended === true || (schedules.length > 0 && !schedules.some(({ enabled }) => enabled));
}

/**
 * Returns the latest run if it finished unsuccessfully. Ignores skipped due times, which do not reflect the job's health.
 */
export function runToRetry({ runs }: JobReport): Run | undefined {
  const last = runs.find(({ blockedBy, state }) => state !== 'skipped' || blockedBy !== undefined);
  return last === undefined || isRunActive(last) || last.state === 'succeeded' ? undefined : last;
}

/** Sorts jobs whose last run failed first, then by name. */
export function compareJobs(a: JobReport, b: JobReport): number {
  const isBad = (job: JobReport) => Number(severityOfJob(job) === 'bad');
  return isBad(b) - isBad(a) || (a.spec.id < b.spec.id ? -1 : Number(a.spec.id !== b.spec.id));
}

/** Formats what starts a job, such as `0 3 * * * Europe/Berlin` or `after extract`. Empty if it runs only on demand. */
export function scheduleText({ dependencies, schedules, suspended }: JobReport['spec'], nameOf = workloadName): string {
  if (dependencies !== undefined) return `after ${dependencies.map(nameOf).join(', ')}${suspended ? ' (off)' : ''}`;
  return schedules
    .map(
      ({ cron, dialect, enabled, timezone }) =>
        `${cron} ${timezone}${dialect === 'metronome' ? ' (Metronome)' : ''}${enabled ? '' : ' (off)'}`,
    )
    .join('; ');
}

/** Phrases for terminal run states, which follow the name of a job or run. */
export const RUN_OUTCOME_PHRASES: Readonly<Partial<Record<Run['state'], string>>> = {
  succeeded: 'succeeded',
  failed: 'failed',
  'timed-out': 'timed out',
  stopped: 'was stopped',
  missed: 'was missed',
  skipped: 'was skipped',
};

/** Returns the account that started the newest run, or otherwise the account that last changed the job. */
export function ownerOfJob({ account, runs }: JobReport): string | undefined {
  return runs[0]?.account ?? account;
}
