/** Converts the batch flags of `job run` and `job schedule` into the keys of a request. */

import { MesoError } from '../../../base/error.js';
import { invalidFlagError } from '../../../base/flags/bad-flag.js';
import { withoutUndefined } from '../../../base/json-object.js';
import { workloadName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import type { RunRequest } from '../../../services/api/changes.js';
import { readRunRequest } from '../../../services/formats/metronome/batch-settings.js';
import type { JobDocument } from '../../../services/formats/native/document-schema.js';
import { DURATION } from '../../../services/formats/native/units.js';
import type { Run } from '../../../services/records/jobs.js';
import { type BatchSettings, MAX_PARENTS, type RunCondition } from '../../../services/spec/job-spec.js';
import { isSpecErrors } from '../../../services/spec/spec-errors.js';
import { isRunActive } from '../../../views/fields/services/job.js';
import type { ServicesSession } from '../../shared/sessions/services-session.js';
import { findRun } from './job-name.js';
import type { Jobs } from './labelled-runs.js';
import { requireFeature } from './require-feature.js';
import { resolveConcurrentJobs } from './resolve-job.js';

const OUTCOMES = [
  ['after', 'success'],
  ['after-any', 'any'],
  ['after-failure', 'failure'],
] as const;

export type RunConditionFlags = { readonly [Flag in (typeof OUTCOMES)[number][0]]?: readonly string[] | undefined };

export interface BatchFlags extends Omit<BatchSettings, 'maxFailures'> {
  readonly 'max-failures'?: number | undefined;
  readonly 'max-wait'?: string | undefined;
}

type Condition = NonNullable<RunRequest['after']>[number];

type BatchKeys = Pick<
  JobDocument,
  'array' | 'max_failures' | 'nodes' | 'preemptible' | 'priority' | 'requeue' | 'wait'
>;

/** Returns the keys that the flags set. Throws BAD_INPUT that names the flag. */
export function parseBatchFlags(flags: BatchFlags): BatchKeys {
  const { array, 'max-failures': max_failures, 'max-wait': wait, nodes, preemptible, priority, requeue } = flags;
  const keys = { array, max_failures, nodes, preemptible, priority, requeue, wait };
  const read = readRunRequest(keys);
  if (!isSpecErrors(read)) {
    const seconds = read.settings?.maxLaunchDelaySeconds;
    return withoutUndefined({ ...keys, wait: seconds === undefined ? undefined : DURATION.format(seconds) });
  }
  const [error = { at: [], why: read.message }] = read.errors;
  const key = String(error.at.at(-1));
  throw invalidFlagError(key === 'wait' ? '--max-wait' : `--${key.replace('_', '-')}`, error.why);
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

/** Looks up the runs that the flags name, so that a wrong name is reported before a job is created. Throws NOT_FOUND or REFUSED. */
export async function resolveRunConditions(
  flags: RunConditionFlags,
  session: ServicesSession,
): Promise<RunRequest['after']> {
  const conditions: Condition[] = [];
  for (const [flag, on] of OUTCOMES)
    for (const target of flags[flag] ?? []) {
      rejectJobList(flag, target);
      const { jobs, run } = await resolveConcurrentJobs(target, session);
      const job = jobs[0].spec.id;
      const suggestions = [sh`mesoctl job run ${workloadName(job)} --detach`];
      if (jobs[0].runs.length === 0)
        throw new MesoError('NOT_FOUND', `--${flag}: ${workloadName(job)} has no run to wait for`, { suggestions });
      if (jobs.length === 1) {
        conditions.push({ job, run: run && findRun(jobs[0], run).id, on });
        continue;
      }
      // Like an array, the runs of a label have failed if one of them has.
      const group = on === 'failure' ? conditions.length : undefined;
      if (group !== undefined) await requireFeature('condition-groups', `--${flag} for several runs`, session);
      conditions.push(...selectAwaitedRuns(jobs, on).map(({ id, jobId }) => ({ job: jobId, run: id, on, group })));
      session.console.printMessage(`mesoctl: --${flag} ${target} applies to ${jobs.length} runs with that label`);
    }
  if (conditions.length > MAX_PARENTS)
    throw new MesoError(
      'REFUSED',
      `cannot wait for ${conditions.length} runs: the limit is ${MAX_PARENTS}. Submit them as one array, with --array`,
    );
  return conditions.length === 0 ? undefined : conditions;
}

/**
 * Returns the last run of each job. If they exceed the limit, it omits those that need no condition: they have already
 * met it, or another of them waits for them. A chain of runs with one label can therefore have any length.
 */
function selectAwaitedRuns(jobs: Jobs, on: RunCondition['on']): readonly Run[] {
  const runs = jobs.flatMap((job) => job.runs.slice(0, 1));
  if (runs.length <= MAX_PARENTS || on === 'failure') return runs;
  const awaited = runs.filter(isRunActive).flatMap(({ blockedBy = [] }) => blockedBy);
  const implied = new Set(awaited.flatMap((condition) => (condition.on === on ? condition.runId : [])));
  const hasMet = (run: Run) => (on === 'any' ? !isRunActive(run) : run.state === 'succeeded');
  return runs.filter((run) => !implied.has(run.id) && !hasMet(run));
}
