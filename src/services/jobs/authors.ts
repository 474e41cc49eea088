/**
 * Records which account has specified what a job or run executes, because a tied secret goes only to the runs that its
 * owner has specified. The account that is charged does not show that: it changes when a colleague resumes a job or
 * starts it as it is. Pure.
 */
import { authorOf, type Job, type Run } from '../records/jobs.js';
import { isDeepEqual } from '../spec/configuration.js';
import type { JobSpec, RunSettings, RunSpec } from '../spec/job-spec.js';

/** Per-run overrides: a replacement definition or command, additional environment variables, and settings. */
export type RunOverrides = Pick<RunSpec, 'args'> & {
  readonly spec?: JobSpec | undefined;
  readonly env?: RunSpec['env'] | undefined;
  readonly settings?: RunSettings | undefined;
};

/** Returns the field `author` of a job or run that is charged to `account`. */
export function authorField(author: string | undefined, account: string | undefined): Pick<Job | Run, 'author'> {
  return author === account ? {} : { author: author ?? '' };
}

/** Returns the author of a job after `account` has stored `run` in it. Schedules and the priority do not count. */
export function authorOfDefinition(
  before: Job | undefined,
  run: RunSpec,
  account: string | undefined,
): string | undefined {
  const isSame = before !== undefined && isDeepEqual({ ...before.spec.run, priority: 0 }, { ...run, priority: 0 });
  return isSame ? authorOf(before) : account;
}

/** Returns the author of a run of a job by `jobAuthor`, whose overrides come from `requester`. */
export function authorOfRun(
  { args, env = {}, settings, spec }: RunOverrides,
  jobAuthor: string | undefined,
  requester: string | undefined,
): string | undefined {
  if (spec !== undefined) return requester;
  const changesProgram = args !== undefined || Object.keys(env).length > 0 || settings?.interactive !== undefined;
  return changesProgram && requester !== jobAuthor ? undefined : jobAuthor;
}
