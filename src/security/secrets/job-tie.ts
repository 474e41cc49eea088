/**
 * The rule for a secret that was created with `job` (docs/reference/secrets.md#secrets-of-a-job). Pure; the masters, the agents
 * and the services share it.
 */
import type { SecretInfo } from '../../wire/gen/mesoctl-secrets.js';

/**
 * The task label with the account whose tied secrets the task gets. Only the built-in scheduler can set it. Agents let
 * no other account enter such a task.
 */
export const SECRET_OWNER_LABEL = 'mesoctl.secret_owner';

export interface JobTie {
  /** The id of the job. */
  readonly job: string;
  /** The account that set the value. Undefined for an anonymous client; only the job then restricts the secret. */
  readonly owner: string | undefined;
}

/** A run that needs a secret. */
export interface SecretConsumer {
  /** The id of its job. */
  readonly job: string;
  /** The account that specified everything that the run executes, if a single one did. */
  readonly author: string | undefined;
}

/** Returns undefined for a secret without a job. */
export function jobTieOf({ job, versions }: Pick<SecretInfo, 'job' | 'versions'>): JobTie | undefined {
  if (job === undefined) return undefined;
  return { job: job.replace(/^\//, '').replaceAll('/', '.'), owner: versions?.[0]?.created_by };
}

/** Whether a tie leaves the secret to this account. */
export function tieAllowsAccount(tie: JobTie | undefined, account: string | undefined): boolean {
  return tie?.owner === undefined || tie.owner === account;
}

/** Whether a tie leaves the secret to this run. `run` is undefined for every other use, such as an app's. */
export function tieAllowsRun(tie: JobTie | undefined, run: SecretConsumer | undefined): boolean {
  return tie === undefined || (tie.job === run?.job && tieAllowsAccount(tie, run.author));
}

/** Returns the error clause for a use that `tieAllowsRun` refuses. */
export function describeJobTie(name: string, { job, owner }: JobTie): string {
  const author = owner === undefined ? '' : ` that ${owner} has defined, and that no other account has changed`;
  return `secret ${name} is only for the runs of job ${job}${author}`;
}
