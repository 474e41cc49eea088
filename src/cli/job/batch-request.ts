/** Converts the batch flags of `job run` and `job schedule` into the keys of a request. */

import { MesoError } from '../../base/error.js';
import { sh } from '../../base/text/shell-word.js';
import { readRunRequest } from '../../services/api/definition-formats.js';
import { type BatchSettings, isSpecErrors, type RequestedRunCondition } from '../../services/api/definitions.js';
import { invalidFlagError } from '../args/bad-flag.js';
import type { ServicesSession } from '../services/services-session.js';
import { findRun, parseJobRunReference } from './job-name.js';
import { fetchJob } from './show-job.js';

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

/** Returns the keys that the flags set. Throws BAD_INPUT that names the flag. */
export function parseBatchFlags(flags: BatchFlags): object {
  const { array, 'max-failures': max_failures, 'max-wait': wait, nodes, preemptible, priority } = flags;
  const keys = { array, max_failures, nodes, preemptible, priority, wait };
  const read = readRunRequest(keys);
  const [error] = isSpecErrors(read) ? read.errors : [];
  if (error === undefined) return Object.fromEntries(Object.entries(keys).filter(([, value]) => value !== undefined));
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

/** Looks up the runs that the flags name, so that a wrong name is reported before a job is created. Throws NOT_FOUND. */
export async function resolveRunConditions(
  flags: RunConditionFlags,
  session: ServicesSession,
): Promise<readonly RequestedRunCondition[] | undefined> {
  const conditions: RequestedRunCondition[] = [];
  for (const [flag, on] of OUTCOMES)
    for (const { job, run } of (flags[flag] ?? []).map(parseJobRunReference)) {
      rejectJobList(flag, job);
      const report = await fetchJob(job, session);
      if (report.runs.length === 0)
        throw new MesoError('NOT_FOUND', `--${flag}: ${job} has no run to wait for`, {
          suggestions: [sh`mesoctl job run ${job} --detach`],
        });
      conditions.push({ jobId: job, runId: run && findRun(report, run).id, on });
    }
  return conditions.length === 0 ? undefined : conditions;
}
