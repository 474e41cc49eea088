/**
 * Converts `--after`, `--after-any` and `--after-failure` into the conditions of a run. A label never makes a submission
 * fail: the run always waits for the label's newest run, and a warning reports the others that it cannot wait for.
 */

import { MesoError } from '../../../base/error.js';
import { workloadName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import type { RunRequest } from '../../../services/api/changes.js';
import type { Run } from '../../../services/records/jobs.js';
import { MAX_PARENTS, type RunCondition } from '../../../services/spec/job-spec.js';
import { isRunActive } from '../../../views/fields/services/job.js';
import type { ServicesSession } from '../../shared/sessions/services-session.js';
import { findRun } from './job-name.js';
import { hasFeature } from './require-feature.js';
import { resolveConcurrentJobs } from './resolve-job.js';

const OUTCOMES = [
  ['after', 'success'],
  ['after-any', 'any'],
  ['after-failure', 'failure'],
] as const;

export type RunConditionFlags = { readonly [Flag in (typeof OUTCOMES)[number][0]]?: readonly string[] | undefined };

type Condition = NonNullable<RunRequest['after']>[number];

/** One occurrence of a flag. */
interface Dependency {
  /** The flag and its value, for messages. */
  readonly text: string;
  /** The condition on the job, or on the newest run of the label. */
  readonly first: Condition;
  /** Undefined unless the flag applies to several runs. */
  readonly older?: OlderRuns;
}

/** The runs of a label other than the newest. */
interface OlderRuns {
  readonly count: number;
  /** Those that can affect the condition, in the order in which they get one. */
  readonly candidates: readonly Run[];
  /** How many of the first candidates need a condition. The rest only matter after a stop or a retry. */
  readonly required: number;
}

/** Throws NOT_FOUND for a comma-separated list, or Slurm's TYPE:JOB list, in a flag that names one job. */
export function rejectJobList(flag: string, job: string): void {
  if (/^after[a-z]*:/.test(job))
    throw new MesoError(
      'NOT_FOUND',
      `--${flag}: job "${job}" not found. Specify only the job's name, without Slurm's dependency type`,
    );
  if (job.includes(','))
    throw new MesoError('NOT_FOUND', `--${flag}: job "${job}" not found. Repeat --${flag} for each job`);
}

/** Looks up the runs that the flags name, so that a wrong name is reported before a job is created. Throws NOT_FOUND. */
export async function resolveRunConditions(
  flags: RunConditionFlags,
  session: ServicesSession,
): Promise<RunRequest['after']> {
  const dependencies: Dependency[] = [];
  for (const [flag, on] of OUTCOMES)
    for (const target of flags[flag] ?? []) dependencies.push(await resolveDependency(flag, target, on, session));
  if (dependencies.length === 0) return undefined;
  let free = Math.max(0, MAX_PARENTS - dependencies.length);
  const conditions: Condition[] = [];
  // The smallest labels come first, so that the larger ones share what those leave of the limit.
  dependencies.sort((a, b) => (a.older?.candidates.length ?? 0) - (b.older?.candidates.length ?? 0));
  for (const [index, { first, older, text }] of dependencies.entries()) {
    const awaited = older?.candidates.slice(0, Math.floor(free / (dependencies.length - index))) ?? [];
    free -= awaited.length;
    // Like an array, the runs of a label have failed if one of them has.
    const group = first.on === 'failure' && awaited.length > 0 ? index : undefined;
    conditions.push({ ...first, group }, ...awaited.map(({ id, jobId }) => ({ ...first, job: jobId, run: id, group })));
    if (older === undefined) continue;
    session.console.printMessage(
      awaited.length >= older.required
        ? `mesoctl: ${text} applies to ${older.count + 1} runs with that label`
        : `mesoctl: warning: ${text} applies only to ${awaited.length + 1} of the ${older.count + 1} runs with that label, and ignores the oldest. A run can wait for at most ${MAX_PARENTS} others. To wait for all, submit them as one array, with --array`,
    );
  }
  return conditions;
}

async function resolveDependency(
  flag: string,
  target: string,
  on: RunCondition['on'],
  session: ServicesSession,
): Promise<Dependency> {
  rejectJobList(flag, target);
  const text = `--${flag} ${target}`;
  const { jobs, run } = await resolveConcurrentJobs(target, session);
  const job = jobs[0].spec.id;
  const [newest] = jobs[0].runs;
  const suggestions = [sh`mesoctl job run ${workloadName(job)} --detach`];
  if (newest === undefined)
    throw new MesoError('NOT_FOUND', `--${flag}: ${workloadName(job)} has no run to wait for`, { suggestions });
  if (jobs.length === 1) return { text, first: { job, run: run && findRun(jobs[0], run).id, on } };
  const first = { job, run: newest.id, on };
  if (on === 'failure' && !(await hasFeature('condition-groups', session))) {
    session.console.printMessage(
      `mesoctl: warning: ${text} applies only to ${newest.id}, the newest of ${jobs.length} runs with that label. To cover all, upgrade every master to 0.5.0 or later, and start or remove any that is down`,
    );
    return { text, first };
  }
  const older = jobs.slice(1).flatMap(({ runs }) => runs.slice(0, 1));
  return { text, first, older: rankOlderRuns(newest, older, on) };
}

/**
 * Requires one failed run, and then the active runs, newest first. A run that another waits for in the same way is not
 * required, so a chain of runs with one label can have any length.
 */
function rankOlderRuns(newest: Run, older: readonly Run[], on: RunCondition['on']): OlderRuns {
  const active = older.filter(isRunActive);
  const failed = older.filter((run) => on !== 'any' && !isRunActive(run) && run.state !== 'succeeded');
  const awaited = [newest, ...older].filter(isRunActive).flatMap(({ blockedBy = [] }) => blockedBy);
  const implied = new Set(awaited.flatMap((one) => (one.on === on && on !== 'failure' ? one.runId : [])));
  const required = [...failed.slice(0, 1), ...active.filter(({ id }) => !implied.has(id))];
  const candidates = [...new Set([...required, ...failed, ...active])];
  return { count: older.length, candidates, required: required.length };
}
