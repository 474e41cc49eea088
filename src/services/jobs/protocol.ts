/** Job-specific events, effects and records of the services core. */

import type { BoundRoles } from '../../security/rules/shares.js';
import type { FailureCause } from '../../wire/failure-cause.js';
import type * as mesos from '../../wire/gen/mesos.js';
import type { EndedTask } from '../core/instances/ended-tasks.js';
import type { InstancePlacement } from '../core/model.js';
import type { SpecErrors } from '../spec/spec-errors.js';
import type { JobSpec, RunSettings } from './job-spec.js';
import type { QueueView } from './queue-view.js';

export type RunState =
  | 'waiting'
  | 'starting'
  | 'running'
  | 'succeeded'
  | 'failed'
  | 'timed-out'
  | 'stopped'
  | 'missed'
  | 'skipped';

export interface Job {
  readonly spec: JobSpec;
  readonly version: string;
  /** Orders jobs by their creation, independently of the clock. Undefined if 0.2.0 stored the job. */
  readonly serial?: number | undefined;
  /** Next due time in Unix ms. Undefined if no schedule will be due again. */
  readonly nextDueAt?: number | undefined;
  /** The due times that have had their run, in ascending order. Releases before 0.3.0 do not update it. */
  readonly served?: readonly ServedRange[] | undefined;
  /** The parents that have succeeded since they last started the job. */
  readonly succeededParents?: readonly string[] | undefined;
  /** The account that last changed the job. Runs that a schedule or the parents start are charged to it. */
  readonly account?: string | undefined;
}

/** Consecutive due times of a job, in Unix ms. Both ends are included. */
export interface ServedRange {
  readonly first: number;
  readonly last: number;
}

/** A condition on the outcome of another run. Every outcome other than `succeeded` is a failure. */
export interface RunCondition {
  readonly jobId: string;
  readonly runId: string;
  readonly on: 'success' | 'failure' | 'any';
}

/** Without `runId`, the condition refers to the job's newest run. */
export type RequestedRunCondition = Omit<RunCondition, 'runId'> & { readonly runId?: string | undefined };

/**
 * A run of a job. The indexes of an array and the ranks of a gang are the run's members. A member has this type too, so
 * that one state machine (run.ts) serves every task.
 */
export interface Run {
  /**
   * Derived from the job id and due time, so a scheduled run is never created twice. Manual runs have a random suffix.
   */
  readonly id: string;
  readonly jobId: string;
  readonly dueAt: number;
  /** The job definition when the run was created. */
  readonly spec: JobSpec;
  /**
   * Which parts of `spec` were overridden for this run: the command, environment variables by name, and settings. A
   * retry reuses them.
   */
  readonly given?:
    | { readonly hasArgs: boolean; readonly variables: readonly string[]; readonly settings?: RunSettings | undefined }
    | undefined;
  /** The account that the run is charged to. Undefined for anonymous callers and for runs of earlier releases. */
  readonly account?: string | undefined;
  /**
   * The conditions that are not met yet. Never empty. A blocked run keeps the state `waiting`, because released clients
   * take any unknown state for a finished one.
   */
  readonly blockedBy?: readonly RunCondition[] | undefined;
  /** True if the success of the job's parents created the run. */
  readonly isTriggered?: true | undefined;
  /** True if the client that started the run reads its output. The run's tasks wait for that client. */
  readonly isAttached?: boolean | undefined;
  readonly state: RunState;
  /** Attempt number, starting at 1. */
  readonly attempt: number;
  /** Task id of the current attempt, assigned before placement. It is never reused. */
  readonly taskId: string;
  /** True once the agent has reported the task, so the command may have started. */
  readonly isSeen?: boolean | undefined;
  /**
   * True if the agent has reported download progress and the task has not started yet. `message` holds the latest
   * report.
   */
  readonly isDownloading?: boolean | undefined;
  /** True while the task is unreachable, and if it ended because its agent was unreachable, gone or removed. */
  readonly isAgentLost?: true | undefined;
  /** The tasks of earlier attempts, newest first. */
  readonly earlierTasks?: readonly EndedTask[] | undefined;
  /** The task's placement. Stored before the task is launched. */
  readonly place?: InstancePlacement | undefined;
  /** A waiting run may be placed between `notBefore` and `startBy`, in Unix ms. */
  readonly notBefore?: number | undefined;
  readonly startBy?: number | undefined;
  /** True if the run waits for the job's other runs to stop (concurrency policy REPLACE). */
  readonly isReplacing?: boolean | undefined;
  /** Why the run is being killed, if it is. */
  readonly ending?: 'timed-out' | 'stopped' | undefined;
  /** When the stop was requested, in Unix ms. The task exits later. */
  readonly stoppedAt?: number | undefined;
  /** Cumulative counts of the job's finished runs, including this one. They survive the eviction of older runs. */
  readonly totals?: RunTotals | undefined;
  /** When the first attempt started, in Unix ms. */
  readonly startedAt?: number | undefined;
  readonly endedAt?: number | undefined;
  readonly exitStatus?: number | undefined;
  readonly cause?: FailureCause | undefined;
  /** The grace period that expired before the agent sent SIGKILL. */
  readonly killedAfterGraceSeconds?: number | undefined;
  readonly message?: string | undefined;
  /** How often the run or member was preempted. */
  readonly preemptions?: number | undefined;
  /** Set for an array or gang. While such a run is active, only its members have tasks. */
  readonly members?: MemberCounts | undefined;
  /** The lowest failed index of a finished array, or the rank of a gang that failed first. */
  readonly failedIndex?: number | undefined;
  /** Set for a member: its array index or rank. */
  readonly index?: number | undefined;
  /** Set for an ended gang member. The gang's next state depends on how all its tasks ended. */
  readonly taskEnd?: TaskEnd | undefined;
  /** Set for the retry of an array: the size of the original, because tasks divide their work by MESOCTL_ARRAY_COUNT. */
  readonly arrayCount?: number | undefined;
}

export type TaskEnd = Pick<mesos.TaskStatus, 'reason' | 'state'>;

export interface MemberCounts extends OutcomeCounts {
  readonly total: number;
  /** Members that wait for a task. In a finished run, those that never had one. */
  readonly waiting: number;
  /** Members whose task is starting or running. */
  readonly active: number;
}

export interface OutcomeCounts {
  readonly succeeded: number;
  /** Members that failed or timed out. */
  readonly failed: number;
  readonly stopped: number;
}

/** The state or outcome of an array index or gang rank. */
export interface RunMember
  extends Pick<
    Run,
    'state' | 'attempt' | 'taskId' | 'preemptions' | 'exitStatus' | 'cause' | 'message' | 'isAgentLost'
  > {
  readonly index: number;
  readonly agentId?: string | undefined;
  readonly host?: string | undefined;
}

/** The outcomes of up to 1,000 consecutive members of a run. */
export interface OutcomePage {
  readonly runId: string;
  readonly number: number;
  readonly counts: OutcomeCounts;
  /** The outcomes in the format of outcome-pages.ts. */
  readonly text: string;
}

export interface RunTotals {
  readonly succeeded: number;
  readonly failed: number;
}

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
  /** A member is stored without the definition, which its run has. */
  | { readonly kind: 'member'; readonly member: Omit<Run, 'spec'> }
  | { readonly kind: 'outcomes'; readonly page: OutcomePage }
  /** A job's finished runs, newest first. */
  | { readonly kind: 'runs'; readonly jobId: string; readonly runs: readonly Run[] };

export type JobRecordId =
  | { readonly kind: 'job' | 'runs' | 'member' | 'outcomes'; readonly id: string }
  | { readonly kind: 'run'; readonly jobId: string; readonly id: string };

/** A change, with the account that requests it and the roles that the account is bound to. */
export type JobChange = JobOperation & { readonly account?: string | undefined; readonly boundRoles?: BoundRoles };

type JobOperation =
  | {
      readonly type: 'put-job';
      readonly spec: JobSpec;
      readonly isNew?: boolean | undefined;
      /** If set, the change is rejected unless the job has this version. */
      readonly basedOn?: string | undefined;
      /** Validates the change without applying it. Parents are not looked up, because the same file may define them. */
      readonly isDryRun?: boolean | undefined;
    }
  | { readonly type: 'delete-job'; readonly jobId: string; readonly stopsRuns: boolean }
  | {
      readonly type: 'run-job';
      readonly jobId: string;
      /** Environment variables added to the job's own. */
      readonly env?: Readonly<Record<string, string>> | undefined;
      /** Replaces the job's command for this run. */
      readonly args?: readonly string[] | undefined;
      readonly settings?: RunSettings | undefined;
      readonly after?: readonly RequestedRunCondition[] | undefined;
      readonly isAttached?: boolean | undefined;
    }
  | { readonly type: 'stop-run'; readonly jobId: string; readonly runId: string }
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
      /** Other jobs that the message may name, in quotes. */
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
  readonly jobs: ReadonlyMap<string, Job>;
  /** Returns the active runs, then the finished ones, newest first. */
  runsOf(jobId: string): readonly Run[];
  /** Returns the members that have had a task, in ascending order from `fromIndex`. Outcomes expire after 7 days. */
  membersOf(runId: string, fromIndex?: number): Iterable<RunMember>;
  /** Returns the members that have a task or wait for a retry, by index. */
  activeMembersOf(runId: string): ReadonlyMap<number, Run>;
}
