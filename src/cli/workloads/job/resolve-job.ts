/** Resolves the argument of a job command. The caller's own labels take precedence over the names of jobs. */

import { MesoError } from '../../../base/error.js';
import { workloadName } from '../../../base/text/format.js';
import type { JobReport } from '../../../services/api/reports.js';
import { jobIdOfName } from '../../../services/spec/app-id.js';
import { isRunActive } from '../../../views/fields/services/job.js';
import {
  deletedNameError,
  firstSegmentOf,
  type NameUse,
  NON_DESTRUCTIVE,
} from '../../../views/operations/deleted-names.js';
import { isJobLabel, labelOfJob } from '../../../wire/job-label.js';
import { type ServicesSession, send } from '../../shared/sessions/services-session.js';
import { withinTimeout } from '../../shared/sessions/session.js';
import { fetchArchivedJobs } from './archived-jobs.js';
import { findJob, findRun, matchRuns, parseJobRunReference } from './job-name.js';
import { type Jobs, printOtherRuns, selectConcurrentJobs } from './labelled-runs.js';

const MAX_NAMED_JOBS = 3;

export interface ResolvedJobs {
  /** One job, or all jobs of a label with the newest run first. A report may have only one run, preferably an active one. */
  readonly jobs: Jobs;
  /** The RUN of JOB/RUN or LABEL/RUN. There is then only one job. */
  readonly run: string | undefined;
}

/**
 * Resolves JOB, LABEL, JOB/RUN, LABEL/RUN or a run's id. A leading slash marks a job's name, so no label applies.
 * Throws NOT_FOUND, AMBIGUOUS or BAD_INPUT.
 */
export async function resolveJobs(reference: string, session: ServicesSession, use: NameUse): Promise<ResolvedJobs> {
  const found = await matchJobs(reference, session, use);
  if (use.isDestructive) await refuseDeletedName(reference, found, session);
  return found;
}

/**
 * Like `resolveJobs`, for a command that depends on the outcome of runs. It omits the jobs of a label that had ended
 * before its newest run was submitted, and fetches each of the others with all its runs.
 */
export async function resolveConcurrentJobs(reference: string, session: ServicesSession): Promise<ResolvedJobs> {
  const { jobs, run } = await matchJobs(reference, session, NON_DESTRUCTIVE);
  // The runs of a label that were submitted together can end, and so be archived, on different days.
  const mayLackJobs = selectByLabel(jobs, reference).length > 0 && jobs[0].isArchived !== true;
  const archived = mayLackJobs ? await fetchArchivedJobs(session, { label: reference, latest: 'true' }) : [];
  // A job can move into the archive between the requests.
  const ids = new Set(jobs.map(({ spec }) => spec.id));
  const all: [JobReport, ...JobReport[]] = [...jobs, ...archived.filter(({ spec }) => !ids.has(spec.id))];
  const [newest, ...older] = selectConcurrentJobs(all.sort(compareSubmissions));
  const reports: [JobReport, ...JobReport[]] = [await fetchJob(newest.spec.id, session)];
  for (const { spec } of older) reports.push(await fetchJob(spec.id, session));
  return { jobs: reports, run };
}

/** Applies the rule of `deleted-names.ts`, in the order of precedence: a label, a job's name, a run's id, a part of that id. */
async function refuseDeletedName(reference: string, { jobs: [job], run }: ResolvedJobs, session: ServicesSession) {
  const target = reference.replace(/^\//, '');
  // The part that names the job: all of the reference, or JOB of JOB/RUN.
  const owner = run === undefined || run === target ? reference : reference.slice(0, -run.length - 1);
  const isByLabel = selectByLabel([job], owner).length > 0;
  if (isByLabel && run === undefined) return;
  const { id } = job.spec;
  const text = firstSegmentOf(run === target ? id : target);
  const deleted = (await send(session, (signal) => session.services.deletions(text, signal))).find(({ kind, name }) => {
    if (kind === 'label') return !isByLabel && name === owner;
    if (kind === 'job') return !isByLabel && run !== undefined && name === jobIdOfName(target);
    return kind === 'run' && run !== undefined && (name === run || name === `${id}.${run}`);
  });
  if (deleted === undefined) return;
  const { at, kind, name } = deleted;
  const near = run === undefined ? `/${workloadName(id)}` : findRun(await fetchJob(id, session), run).id;
  if (near === run || near === `${id}.${run}`) return;
  const what = kind === 'label' ? `your job with the label ${name}` : `the ${kind} ${name}`;
  throw deletedNameError({ noun: 'job', reference, deleted: what, at, near });
}

async function matchJobs(reference: string, session: ServicesSession, use: NameUse): Promise<ResolvedJobs> {
  const found = await findJobs(reference, session);
  if (found !== undefined) return found;
  const archived = await findArchivedJobs(reference, session);
  if (archived !== undefined && !use.isDestructive) return archived;
  // Otherwise a repeated command would select the earlier jobs of the label.
  if (archived !== undefined)
    throw new MesoError(
      'NOT_FOUND',
      `job "${reference}" not found: your runs with that label ended more than a day ago. Use the job's name, such as ${archived.jobs[0].spec.id}`,
      { suggestions: ['mesoctl job list --all --mine'] },
    );
  // The list of all jobs can be large, and only the suggestion of a similar name needs it.
  const candidates = await fetchJobsNamed([], session);
  const { job, run } = parseJobRunReference(reference.replace(/^\//, ''), []);
  rejectOthersLabel(candidates, job);
  return { jobs: [findJob(candidates, job)], run };
}

/** Like `resolveJobs` for a command that destroys nothing, but returns undefined if no job matches. */
export async function findJobs(reference: string, session: ServicesSession): Promise<ResolvedJobs | undefined> {
  const target = reference.replace(/^\//, '');
  const parent = target.split('/').slice(0, -1).join('/');
  const known = await fetchJobsNamed([parseJobRunReference(target, []).job, parent].filter(Boolean), session);
  const labelled = target === reference ? known : [];
  const [newest, ...older] = selectByLabel(labelled, target);
  if (newest !== undefined) return { jobs: [newest, ...older], run: undefined };
  const ofRun = await findLabelledRun(selectByLabel(labelled, parent), target.slice(parent.length + 1), session);
  if (ofRun !== undefined) return ofRun;
  const ids = known.map(({ spec }) => spec.id);
  const { job, run } = parseJobRunReference(target, ids);
  return ids.includes(jobIdOfName(job)) ? { jobs: [findJob(known, job)], run } : undefined;
}

/** Resolves LABEL or LABEL/RUN among the caller's archived jobs. */
async function findArchivedJobs(reference: string, session: ServicesSession): Promise<ResolvedJobs | undefined> {
  const [label = '', run, ...rest] = reference.split('/');
  if (!isJobLabel(label) || rest.length > 0) return undefined;
  if (run !== undefined) return findLabelledRun(await fetchArchivedJobs(session, { label }), run, session);
  const [newest, ...older] = selectByLabel(await fetchArchivedJobs(session, { label, latest: 'true' }), label);
  return newest && { jobs: [newest, ...older], run };
}

/** Throws NOT_FOUND if only other accounts use the label. Lists show it, so the error gives the names of their jobs. */
function rejectOthersLabel(jobs: readonly JobReport[], label: string): void {
  const isActive = ({ runs }: JobReport) => Number(runs.some(isRunActive));
  const named = jobs
    .filter(({ isOwnSubmission, spec }) => isOwnSubmission !== true && labelOfJob(spec) === label)
    .sort((a, b) => isActive(b) - isActive(a) || compareSubmissions(a, b))
    .slice(0, MAX_NAMED_JOBS)
    .map(({ spec, submission }) => `${spec.id} of ${submission?.account ?? 'another user'}`);
  if (named.length > 0)
    throw new MesoError(
      'NOT_FOUND',
      `job "${label}" not found: a label selects only your own runs. Use the job's name, such as ${named.join(' or ')}`,
      { suggestions: ['mesoctl job queue --all'] },
    );
}

/** Like `resolveJobs`, for a command that applies to whole jobs. Throws NOT_FOUND if `name` selects a run. */
export async function resolveWholeJobs(
  name: string,
  session: ServicesSession,
  use: NameUse,
): Promise<ResolvedJobs['jobs']> {
  const found = await matchJobs(name, session, use);
  if (found.run !== undefined) return [findJob(await fetchJobsNamed([], session), name)];
  if (use.isDestructive) await refuseDeletedName(name, found, session);
  return found.jobs;
}

/** Returns the jobs of the label, of which the first is to run again, or else the job with this name, if there is one. */
export async function findJobsToRun(name: string, session: ServicesSession): Promise<readonly JobReport[]> {
  const known = await fetchJobsNamed([name], session);
  const [newest, ...older] = selectByLabel(known, name);
  if (newest === undefined) return known.filter(({ spec }) => spec.id === jobIdOfName(name));
  printOtherRuns([newest, ...older], newest, session);
  return [newest, ...older];
}

/** Fetches at least the jobs that have one of these names or, among the caller's own, labels. Without names, it fetches all. */
export function fetchJobsNamed(
  names: readonly string[],
  { cluster, services }: ServicesSession,
): Promise<readonly JobReport[]> {
  return withinTimeout(cluster.timeoutMs, 'the job', (signal) => services.jobs(signal, names));
}

/** Returns the caller's jobs with this label, with the newest run first. */
function selectByLabel(jobs: readonly JobReport[], label: string): readonly JobReport[] {
  return jobs
    .filter(({ isOwnSubmission, spec }) => isOwnSubmission === true && labelOfJob(spec) === label)
    .sort(compareSubmissions);
}

/** Sorts the job with the newest run first. */
function compareSubmissions(a: JobReport, b: JobReport): number {
  return (b.runs[0]?.dueAt ?? 0) - (a.runs[0]?.dueAt ?? 0) || (b.serial ?? 0) - (a.serial ?? 0);
}

/** Fetches the job with this id, and all its runs. Throws NOT_FOUND. */
export async function fetchJob(id: string, { cluster, services }: ServicesSession): Promise<JobReport> {
  const report = await withinTimeout(cluster.timeoutMs, 'the job', (signal) => services.job(id, signal));
  if (report === undefined) throw new MesoError('NOT_FOUND', `job "${workloadName(id)}" no longer exists`);
  return report;
}

/** False only for an archived job with a single run, so that thousands of those are not fetched one by one. */
function hasEarlierRuns({ isArchived, runs: [last] }: JobReport): boolean {
  return isArchived !== true || (last?.totals?.succeeded ?? 0) + (last?.totals?.failed ?? 0) !== 1;
}

async function findLabelledRun(
  jobs: readonly JobReport[],
  run: string,
  session: ServicesSession,
): Promise<ResolvedJobs | undefined> {
  const hasRun = (job: JobReport) => matchRuns(job, run).length > 0;
  const matches = jobs.filter(hasRun);
  // A list omits the earlier runs of a job that was retried.
  if (matches.length === 0)
    for (const { spec } of jobs.filter(hasEarlierRuns))
      matches.push(...[await fetchJob(spec.id, session)].filter(hasRun));
  const [job] = matches;
  if (matches.length <= 1) return job && { jobs: [job], run };
  throw new MesoError('AMBIGUOUS', `runs of ${matches.length} jobs match "${run}"`, {
    suggestions: ['mesoctl job list --mine'],
  });
}
