/** Handles requests that change jobs and runs. */
import type { Random } from '../../base/random.js';
import type { JobsHost } from '../core/jobs-part.js';
import { dnsLabelOf } from '../spec/dns-label.js';
import { isSpecErrors } from '../spec/spec-errors.js';
import { type NextDue, nextDueOf } from './due-times.js';
import type { JobBook } from './job-book.js';
import type { JobSpec, RunSpec, Schedule } from './job-spec.js';
import type { Job, JobAnswer, JobChange, Run } from './protocol.js';
import { isOver, newRun } from './run.js';
import { runIdByHand } from './run-id.js';
import type { RunKeeper } from './run-keeper.js';
import { readSchedules } from './schedule/read-schedules.js';

export interface JobsDesk {
  readonly book: JobBook;
  readonly keeper: RunKeeper;
  readonly host: JobsHost;
  readonly nextDue: NextDue;
  readonly random: Random;
}

/** Per-run overrides: a replacement command and additional environment variables. */
type Given = Pick<RunSpec, 'args'> & { readonly env?: RunSpec['env'] | undefined };

type PutJob = Extract<JobChange, { readonly type: 'put-job' }>;
type RetryRun = Extract<JobChange, { readonly type: 'retry-run' }>;

/** Maximum number of active runs per job. */
export const MOST_LIVE = 1_000;

export function answerToJobs(change: JobChange, desk: JobsDesk): JobAnswer {
  if (change.type === 'put-job') return putJob(change, desk);
  const job = desk.book.jobs.get(change.jobId);
  if (job === undefined) return { type: 'unknown', what: `Job '${change.jobId}'` };
  switch (change.type) {
    case 'delete-job':
      return deleteJob(job, change.stopsRuns, desk);
    case 'run-job':
      return runJob(job, change, desk);
    case 'stop-run':
      return stopRun(job, change.runId, desk);
    case 'retry-run':
      return retryRun(job, change, desk);
    case 'switch-job':
      return switchJob(job, change.isEnabled, desk);
  }
}

function putJob({ isDryRun = false, isNew = false, spec }: PutJob, { book, host, nextDue }: JobsDesk): JobAnswer {
  const now = host.now.unixMs;
  const before = book.jobs.get(spec.id);
  if (before !== undefined && isNew) return refuse(409, `a job with id "${spec.id}" already exists`);
  if (before === undefined && book.hasDnsLabel(dnsLabelOf(spec))) {
    const name = `${dnsLabelOf(spec)}.marathon.mesos`;
    return refuse(
      422,
      `cannot create job "${spec.id}": its DNS name ${name} belongs to another job. Choose another id`,
    );
  }
  const schedules = readSchedules(spec.schedules, now, before?.spec.schedules);
  if (isSpecErrors(schedules))
    return {
      type: 'refused',
      status: 422,
      message: schedules.faults.map(({ why }) => why).join('; '),
      errors: schedules,
    };
  if (isDryRun) return { type: 'done' };
  const kept = { ...spec, schedules };
  // Keep the due time if the schedules are unchanged, so that an unrelated edit does not skip a run that is just due.
  const isSame = before !== undefined && timesOf(before.spec.schedules) === timesOf(schedules);
  const nextDueAt = isSame ? before.nextDueAt : nextDueOf(kept, now, nextDue);
  const changedAt = Math.max(now, before === undefined ? 0 : Date.parse(before.version) + 1);
  const job: Job = { spec: kept, version: new Date(changedAt).toISOString(), nextDueAt };
  if (before !== undefined) host.countRole(before.spec.run.role, -1);
  host.countRole(spec.run.role, 1);
  book.putJob(job, host);
  return { type: 'job', job };
}

function timesOf(schedules: readonly Schedule[]): string {
  return JSON.stringify(schedules.map(({ cron, dialect, enabled, timezone }) => [cron, dialect, timezone, enabled]));
}

/** Enables or disables all schedules of a job. Runs that were due while it was disabled are not made up. */
function switchJob(job: Job, isEnabled: boolean, desk: JobsDesk): JobAnswer {
  const { spec } = job;
  if (spec.schedules.length === 0) return refuse(409, `job "${spec.id}" has no schedule: it runs only when asked to`);
  if (spec.schedules.every(({ enabled }) => enabled === isEnabled)) return { type: 'job', job };
  const schedules = spec.schedules.map((schedule) => ({ ...schedule, enabled: isEnabled }));
  return putJob({ type: 'put-job', spec: { ...spec, schedules } }, desk);
}

function deleteJob({ spec }: Job, stopsRuns: boolean, { book, host, keeper }: JobsDesk): JobAnswer {
  const live = [...book.liveOf(spec.id).values()];
  if (!stopsRuns && live.some(({ ending }) => ending !== 'stopped'))
    return refuse(409, `job "${spec.id}" has ${live.length === 1 ? 'a run' : `${live.length} runs`} under way`);
  for (const run of live) keeper.drop(run, host);
  host.countRole(spec.run.role, -1);
  book.remove(spec.id, host);
  return { type: 'done' };
}

function runJob(
  { spec }: Job,
  { args, env, isAttached }: Given & Pick<Run, 'isAttached'>,
  { book, host, keeper, random }: JobsDesk,
): JobAnswer {
  if (book.liveOf(spec.id).size >= MOST_LIVE)
    return refuse(409, `job "${spec.id}" has ${MOST_LIVE} runs under way: stop some, or wait`);
  const now = host.now.unixMs;
  const own = {
    ...spec.run,
    env: { ...spec.run.env, ...env },
    ...(args === undefined ? {} : { cmd: undefined, args }),
  };
  const isAsIs = args === undefined && env === undefined;
  const run = newRun({
    id: runIdByHand(spec.id, now, random),
    spec: isAsIs ? spec : { ...spec, run: own },
    given: isAsIs ? undefined : { hasArgs: args !== undefined, variables: Object.keys(env ?? {}) },
    ...(isAttached === true ? { isAttached } : {}),
    dueAt: now,
    startBy: now + spec.run.maxLaunchDelaySeconds * 1000,
  });
  keeper.put(run, host);
  return { type: 'run', run };
}

function stopRun({ spec }: Job, runId: string, { book, host, keeper }: JobsDesk): JobAnswer {
  const run = book.liveOf(spec.id).get(runId);
  if (run !== undefined) keeper.stop(run, host);
  else if (!book.runsOf(spec.id).some(({ id }) => id === runId)) return unknownRun(spec, runId);
  return { type: 'done' };
}

/** Repeats a run with the job's current definition, because users often fix the job before retrying. */
function retryRun(job: Job, { isAttached, runId }: RetryRun, desk: JobsDesk): JobAnswer {
  const run = desk.book.runsOf(job.spec.id).find(({ id }) => id === runId);
  if (run === undefined) return unknownRun(job.spec, runId);
  if (!isOver(run)) return refuse(409, `${runId} is not over: wait for it, or stop it`);
  return runJob(job, { ...givenTo(run), isAttached }, desk);
}

function givenTo({ given, spec: { run } }: Run): Given {
  if (given === undefined) return {};
  const variables = new Set(given.variables);
  const env = Object.fromEntries(Object.entries(run.env).filter(([name]) => variables.has(name)));
  return { args: given.hasArgs ? run.args : undefined, env };
}

function unknownRun({ id }: JobSpec, runId: string): JobAnswer {
  return { type: 'unknown', what: `Run '${runId}' of job '${id}'` };
}

function refuse(status: 409 | 422, message: string): JobAnswer {
  return { type: 'refused', status, message };
}
