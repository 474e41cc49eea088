/** Jobs and their runs, as the scheduler stores and reports them. Times named `...At` are Unix milliseconds. */

import type { FailureCause } from '../../wire/failure-cause.js';
import type * as mesos from '../../wire/gen/mesos.js';
import type { RunUsage } from '../../wire/usage.js';
import type { ImageDigests } from '../spec/image-digests.js';
import type { JobSpec, RunCondition, RunSettings } from '../spec/job-spec.js';
import { projectNameOf } from '../spec/project-spec.js';
import type { EndCause, EndedTask, InstancePlacement } from './instances.js';

const INTERACTIVE_LEASE_SECONDS = 120;

export type RunState =
  'waiting' | 'starting' | 'running' | 'succeeded' | 'failed' | 'timed-out' | 'stopped' | 'missed' | 'skipped';

export interface Job {
  readonly spec: JobSpec;
  readonly version: string;
  /** The digest that new runs use. Releases before 0.3.0 ignore it and run the tag. */
  readonly imageDigests?: ImageDigests | undefined;
  /** Orders jobs by their creation, independently of the clock. Undefined if 0.2.0 stored the job. */
  readonly serial?: number | undefined;
  /** Next due time in Unix ms. Undefined if no schedule will be due again. */
  readonly nextDueAt?: number | undefined;
  /** Ranges of due times for which a run was already created, ascending. Releases before 0.3.0 do not update it. */
  readonly served?: readonly ServedRange[] | undefined;
  /** Ids of the parent jobs that have succeeded since the parents last triggered a run of this job. */
  readonly succeededParents?: readonly string[] | undefined;
  /** The account that last changed the job. Runs that a schedule or the parents start are charged to it. */
  readonly account?: string | undefined;
  /**
   * Distinguishes the holders of the name `account`: when the latest earlier holder was deleted, in Unix ms.
   * Undefined if there was none.
   */
  readonly accountEpoch?: number | undefined;
  /** The account that last changed what the job executes, if that is not `account`. Read it with `authorOf`. */
  readonly author?: string | undefined;
  /** True if the job is archived a day after its last run. A new definition clears it. Releases before 0.3.0 ignore it. */
  readonly isTemporary?: true | undefined;
  /**
   * Set if a request for a run created the job. Unlike `account`, it outlasts a change of priority. A new definition
   * clears it. Releases before 0.4.0 ignore it.
   */
  readonly submission?: Pick<Job, 'account' | 'accountEpoch'> | undefined;
  /** The job is deleted after this long without a renewal. Releases before 0.4.0 ignore it. */
  readonly leaseSeconds?: number | undefined;
}

/**
 * Returns the project for which `project run` has created the job. Other temporary jobs have names without a project.
 */
export function oneOffProjectOf({ isTemporary, spec }: Job): string | undefined {
  return isTemporary && projectNameOf(spec.id);
}

/** Consecutive due times of a job, in Unix ms. Both ends are included. */
export interface ServedRange {
  readonly first: number;
  readonly last: number;
}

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
  /** The job's definition when the run was created. `imageDigests` dates from the same moment. */
  readonly spec: JobSpec;
  readonly imageDigests?: ImageDigests | undefined;
  /**
   * Which parts of `spec` were overridden for this run: the command, environment variables by name, settings, or the whole
   * definition. A retry reuses them.
   */
  readonly given?:
    | {
        readonly hasArgs: boolean;
        readonly variables: readonly string[];
        readonly settings?: RunSettings | undefined;
        readonly hasDefinition?: true | undefined;
        /** True if the command differs from the one that a schedule, dependency or release runs. Unset before 0.4.0. */
        readonly hasOtherCommand?: true | undefined;
      }
    | undefined;
  /**
   * The account that the run is charged to. Undefined for anonymous callers and for runs that an older mesoctl release
   * created.
   */
  readonly account?: string | undefined;
  readonly accountEpoch?: Job['accountEpoch'];
  /** The account that specified everything that the run executes, if that is not `account`. Read it with `authorOf`. */
  readonly author?: string | undefined;
  /**
   * The unmet conditions that block the run. Undefined if there are none, never empty. A blocked run keeps the state
   * `waiting`, because older clients treat any unknown state as finished.
   */
  readonly blockedBy?: readonly RunCondition[] | undefined;
  /** True if the success of the job's parents created the run. */
  readonly isTriggered?: true | undefined;
  /** True if the client that started the run reads its output. The run's tasks wait for that client. */
  readonly isAttached?: boolean | undefined;
  /** The run is stopped after this long without a renewal. Releases before 0.4.0 ignore it. */
  readonly leaseSeconds?: number | undefined;
  readonly hasLeaseExpired?: true | undefined;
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
  /** True if the task is unreachable, or if it ended because its agent was unreachable, gone or removed. */
  readonly isAgentLost?: true | undefined;
  /** The tasks of earlier attempts, newest first. */
  readonly earlierTasks?: readonly EndedTask[] | undefined;
  /** The task's placement. Stored before the task is launched. */
  readonly place?: InstancePlacement | undefined;
  /** The id of the task's container while it runs. Releases before 0.3.0 do not record it. */
  readonly containerId?: string | undefined;
  /** A waiting run may be placed between `notBefore` and `startBy`, in Unix ms. */
  readonly notBefore?: number | undefined;
  readonly startBy?: number | undefined;
  /** True if the run waits for the job's other runs to stop (concurrency policy REPLACE). */
  readonly isReplacing?: boolean | undefined;
  /** Set while the run may start no task. `since` is when its start deadline stopped. */
  readonly hold?:
    | { readonly since: number; readonly account?: string | undefined; readonly isAdmin?: boolean | undefined }
    | undefined;
  /** The maximums of the run limits that an administrator has let this run exceed. */
  readonly exemptions?: readonly RunMaximum[] | undefined;
  /** When the run was last requeued. It then ranks by this time instead of `dueAt`. */
  readonly requeuedAt?: number | undefined;
  /** How often the run or member was requeued at its time limit. */
  readonly requeues?: number | undefined;
  /** How often the run or member was requeued on request. */
  readonly requestedRequeues?: number | undefined;
  /** Why the run is being killed, if it is. */
  readonly ending?: 'timed-out' | 'stopped' | 'requeued' | undefined;
  /** When the stop was requested, in Unix ms. The task exits later. */
  readonly stoppedAt?: number | undefined;
  /** The account that stopped or requeued the run, killed its last task, or drained that task's agent. */
  readonly stoppedBy?: string | undefined;
  /** Cumulative counts of the job's finished runs, including this one. They survive the eviction of older runs. */
  readonly totals?: RunTotals | undefined;
  /** When the first attempt started, in Unix ms. */
  readonly startedAt?: number | undefined;
  /**
   * `spentMs` is how much of the time limit earlier attempts have used. If it is set, `resumedAt` is when the current
   * attempt started.
   */
  readonly spentMs?: number | undefined;
  readonly resumedAt?: number | undefined;
  /** The agent on which the last attempt failed. */
  readonly failedOn?: string | undefined;
  readonly endedAt?: number | undefined;
  readonly exitStatus?: number | undefined;
  readonly cause?: FailureCause | undefined;
  /** What ended the current task. Undefined if it succeeded, and before 0.4.0. */
  readonly endCause?: EndCause | undefined;
  /** True if the run missed its start deadline and could not have started even on an idle cluster. */
  readonly isUnschedulable?: true | undefined;
  /** True if the launch failed because of the image. */
  readonly isImageUnavailable?: true | undefined;
  /** The grace period that expired before the agent sent SIGKILL. */
  readonly killedAfterGraceSeconds?: number | undefined;
  /** The highest CPU time and the highest peak memory among the ended tasks of all attempts and members. */
  readonly usage?: RunUsage | undefined;
  readonly message?: string | undefined;
  /** How often the run or member was preempted or requeued. For a `preemptible` run, this includes drains and lost agents. */
  readonly preemptions?: number | undefined;
  /** Set for an array or gang. While such a run is active, only its members have tasks. */
  readonly members?: MemberCounts | undefined;
  /**
   * Array indexes that were stopped before they had a member record, such as "3,7-9". Each ends as stopped when the
   * array reaches it.
   */
  readonly stoppedIndexes?: string | undefined;
  /** The lowest failed index of a finished array, or the rank of a gang that failed first. */
  readonly failedIndex?: number | undefined;
  /** Set for a member: its array index or rank. */
  readonly index?: number | undefined;
  /** How a gang member's task terminated. The gang's next state is derived from this field of all its members. */
  readonly taskEnd?: TaskEnd | undefined;
  /** Set for the retry of an array: the size of the original, because tasks divide their work by MESOCTL_ARRAY_COUNT. */
  readonly arrayCount?: number | undefined;
}

export type RunMaximum = 'max_priority' | 'max_timeout';

export interface TaskEnd extends Pick<mesos.TaskStatus, 'reason' | 'state'> {
  /** True if the launch failed and the failure is attributed to the agent rather than the job. */
  readonly isExcused?: true | undefined;
}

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
    | 'state'
    | 'attempt'
    | 'taskId'
    | 'containerId'
    | 'preemptions'
    | 'exitStatus'
    | 'cause'
    | 'endCause'
    | 'message'
    | 'stoppedBy'
    | 'isAgentLost'
    | 'isDownloading'
  > {
  readonly index: number;
  readonly agentId?: string | undefined;
  readonly host?: string | undefined;
}

export interface RunTotals {
  readonly succeeded: number;
  readonly failed: number;
}

/**
 * Returns the account that specified what a job or run executes. Undefined if an anonymous client or several accounts
 * did, which is stored as an empty `author`.
 */
export function authorOf({ account, author = account }: Pick<Job | Run, 'account' | 'author'>): string | undefined {
  return author || undefined;
}

export function isRunFinished({ state }: Pick<Run, 'state'>): boolean {
  return state !== 'waiting' && state !== 'starting' && state !== 'running';
}

/** Whether the run or index is being killed, and then returns to the queue. A gang returns only as a whole. */
export function isBeingRequeued({ ending, index, requeues = 0, spec: { run } }: Run): boolean {
  if (index !== undefined && run.nodes !== undefined) return false;
  return ending === 'requeued' || (ending === 'timed-out' && requeues < (run.requeue ?? 0));
}

/** Whether the run or member is being killed, and then finishes. */
export function isStopping(run: Run): boolean {
  return run.ending !== undefined && !isBeingRequeued(run);
}

/** Returns the time by which the run ranks in the queue. */
export function queuedAtOf({ dueAt, requeuedAt }: Run): number {
  return requeuedAt ?? dueAt;
}

/** Returns the duration of the run's lease. Undefined if it has none, or is stopping or finished. */
export function leaseSecondsOf(run: Run): number | undefined {
  if (isRunFinished(run) || isStopping(run)) return undefined;
  return run.leaseSeconds ?? (run.spec.run.interactive && INTERACTIVE_LEASE_SECONDS);
}

/** Whether the run waits for other runs. It then has no place in the queue and no start deadline. */
export function isRunBlocked({ blockedBy, state }: Run): boolean {
  return state === 'waiting' && blockedBy !== undefined;
}

/** Whether the run waits, or is an active array with indexes that wait. */
export function hasWaitingTask(run: Run): boolean {
  const { ending, members, state } = run;
  return state === 'waiting' || ((members?.waiting ?? 0) > 0 && ending === undefined && !isRunFinished(run));
}

/** Whether the run executes its job's command. Any other run only borrows the definition, and does not affect the job's health. */
export function usesJobCommand({ given }: Run): boolean {
  return given?.hasOtherCommand !== true;
}

/**
 * Returns the run that determines the job's verdict: among the runs of its own command, the first that was not skipped,
 * or else the first. `runs` must list active runs before finished runs, newest first.
 */
export function findDecidingRun<One extends Run>(runs: readonly One[]): One | undefined {
  return runs.find((run) => usesJobCommand(run) && run.state !== 'skipped') ?? runs.find(usesJobCommand);
}

/** Returns whether the run's current task has a log. A task that was never placed, or whose launch failed, has none. */
export function hasLog({ cause, place, startedAt }: Run): boolean {
  const hasFailedLaunch = cause === 'launch' || (cause === 'docker-engine' && startedAt === undefined);
  return place !== undefined && !hasFailedLaunch;
}
