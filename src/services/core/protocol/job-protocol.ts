/** Job-specific events, effects and records of the services core. */

import type { BoundRoles } from '../../../security/rules/shares.js';
import type { Job, Run, RunMember } from '../../records/jobs.js';
import type { QueuedRun } from '../../records/queues.js';
import type { ImageDigests } from '../../spec/image-digests.js';
import type { JobSpec, RequestedRunCondition, RunSettings } from '../../spec/job-spec.js';
import type { SpecErrors } from '../../spec/spec-errors.js';
import type { ArchivedJob, JobArchiveView, OutcomePage } from './job-archive.js';

/** The usage of accounts at the time `at`, largest first (account-usage.ts). */
export interface UsageRecord {
  readonly kind: 'usage';
  readonly at: number;
  readonly accounts: readonly {
    readonly role: string;
    readonly account?: string | undefined;
    readonly usage: number;
  }[];
}

export type JobRecord =
  | UsageRecord
  | { readonly kind: 'job'; readonly job: Job }
  | { readonly kind: 'run'; readonly run: Run }
  /** A member of a run. `spec` is omitted, because the run's record contains it. */
  | { readonly kind: 'member'; readonly member: Omit<Run, 'spec'> }
  | { readonly kind: 'outcomes'; readonly page: OutcomePage }
  | { readonly kind: 'archived-job'; readonly entry: ArchivedJob }
  /** A job's finished runs, newest first. */
  | { readonly kind: 'runs'; readonly jobId: string; readonly runs: readonly Run[] };

export type JobRecordId =
  | { readonly kind: 'job' | 'runs' | 'member' | 'outcomes'; readonly id: string }
  | { readonly kind: 'archived-job'; readonly id: string; readonly dataBytes: number }
  | { readonly kind: 'run'; readonly jobId: string; readonly id: string };

/** A change, with the account that requests it and the roles that the account is bound to. */
export type JobChange = JobOperation & {
  readonly account?: string | undefined;
  readonly boundRoles?: BoundRoles;
  /** True if the caller is an administrator. Set only for `change-run` and `set-priority`. */
  readonly isAdmin?: boolean | undefined;
  /** True if the scheduler itself has built this change, for a job of the backup program. */
  readonly isOwn?: true;
};

/**
 * A job change within an atomic request. The request fails as `stale` unless the job's version equals `basedOn`; null
 * requires that the job does not exist.
 */
export type ConditionalJobChange = { readonly change: JobChange; readonly basedOn: string | null };

type JobOperation =
  | {
      readonly type: 'put-job';
      readonly spec: JobSpec;
      /** Replaces the job's pinned image digests. If undefined, an unchanged image keeps its digest. */
      readonly imageDigests?: ImageDigests | undefined;
      readonly isNew?: boolean | undefined;
      readonly isTemporary?: true | undefined;
      readonly submission?: Job['submission'];
      /** Gives a new job a lease. Only a project can then replace its definition. */
      readonly leaseSeconds?: number | undefined;
      /** If set, the change is rejected unless the job has this version. */
      readonly basedOn?: string | undefined;
      /** Validates the change without applying it. Parents are not looked up, because the same file may define them. */
      readonly isDryRun?: boolean | undefined;
    }
  | {
      readonly type: 'delete-job';
      readonly jobId: string;
      readonly stopsRuns: boolean;
      readonly hasLeaseExpired?: true;
    }
  | {
      readonly type: 'run-job';
      readonly jobId: string;
      /**
       * Replaces the job's definition for this run. The request must also contain this spec in a dry-run `put-job`,
       * through which it is authorized and validated.
       */
      readonly spec?: JobSpec | undefined;
      /** Environment variables added to the job's own. */
      readonly env?: Readonly<Record<string, string>> | undefined;
      /** Replaces the job's command for this run. */
      readonly args?: readonly string[] | undefined;
      readonly settings?: RunSettings | undefined;
      readonly after?: readonly RequestedRunCondition[] | undefined;
      readonly isAttached?: boolean | undefined;
      readonly leaseSeconds?: number | undefined;
      /** Creates the run with a hold of its own account. */
      readonly isSuspended?: boolean | undefined;
    }
  /** Stops a run or, with `indexes`, only those members of an array run. */
  | { readonly type: 'stop-run'; readonly jobId: string; readonly runId: string; readonly indexes?: string | undefined }
  | ({ readonly type: 'change-run'; readonly jobId: string; readonly runId: string } & (
      | { readonly action: 'pause' | 'resume' | 'requeue' }
      | { readonly action: 'throttle'; readonly maxActive: number }
      /** `extendedTaskIds` are the tasks whose agents have stored the new limit. */
      | { readonly action: 'set'; readonly timeoutSeconds: number; readonly extendedTaskIds?: readonly string[] }
    ))
  | { readonly type: 'renew-job'; readonly jobId: string }
  | { readonly type: 'renew-run'; readonly jobId: string; readonly runId: string }
  /** Starts a new run that repeats a finished one. */
  | {
      readonly type: 'retry-run';
      readonly jobId: string;
      readonly runId: string;
      readonly isAttached?: boolean | undefined;
    }
  /** Sets the priority of a job and of its active runs. */
  | { readonly type: 'set-priority'; readonly jobId: string; readonly priority: number }
  /** Enables or disables all schedules of a job, or its dependencies. */
  | { readonly type: 'switch-job'; readonly jobId: string; readonly isEnabled: boolean };

export type JobChangeResult =
  | { readonly type: 'job'; readonly job: Job }
  | { readonly type: 'run'; readonly run: Run }
  | { readonly type: 'done' }
  | { readonly type: 'unknown'; readonly what: string }
  | {
      readonly type: 'refused';
      readonly status: 409 | 422;
      readonly message: string;
      readonly errors?: SpecErrors;
      /** Ids of other jobs that `message` may quote. They are redacted for callers who may not see those jobs. */
      readonly jobIds?: readonly string[];
    };

export type JobEvent = { readonly kind: 'job-request'; readonly id: number; readonly change: JobChange };
export type JobEffect = {
  readonly type: 'afterPersist';
  readonly kind: 'job-answer';
  readonly id: number;
  readonly answer: JobChangeResult;
};

/** Read-only view of jobs and runs, consistent between core steps. */
export interface JobsView {
  readonly queue: QueueView;
  /** The jobs that are not archived. The methods that take an id also find archived jobs and their runs. */
  readonly jobs: ReadonlyMap<string, Job>;
  readonly archive: JobArchiveView;
  findJob(jobId: string): Job | undefined;
  /** The runs and members whose task is being killed because its launch timed out, each with a description. */
  readonly stalls: ReadonlyMap<string, string>;
  /** Returns the active runs, then the finished ones, newest first. */
  runsOf(jobId: string): readonly Run[];
  /** Returns an active or finished run. */
  findRun(runId: string): Run | undefined;
  /** Returns the members that have had a task, in ascending order from `fromIndex`. Outcomes expire after 30 days. */
  membersOf(runId: string, fromIndex?: number): Iterable<RunMember>;
  /** Returns the members that have a task or wait for a retry, by index. */
  activeMembersOf(runId: string): ReadonlyMap<number, Run>;
}

export function outcomePageId({ number, runId }: OutcomePage): string {
  return `${runId}/${number}`;
}

export interface QueueView {
  /** Returns the waiting runs, grouped by role. Runs with a queue position come first, ordered by position. */
  list(role?: string): readonly QueuedRun[];
  /** Returns the run's queue entry, or undefined if none of its tasks is waiting. */
  find(runId: string): QueuedRun | undefined;
  /** Like `find`, but omits the position and the work ahead, which require ordering the role's whole queue. */
  findWithoutPosition(runId: string): QueuedRun | undefined;
}
