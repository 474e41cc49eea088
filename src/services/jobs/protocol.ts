/** What the jobs add to events, effects and records of the services core. */

import type { FailureCause } from '../../wire/failure-cause.js';
import type { EndedTask } from '../core/ended-tasks.js';
import type { Place } from '../core/model.js';
import type { SpecErrors } from '../spec/spec-errors.js';
import type { JobSpec } from './job-spec.js';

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
  /** Unix ms; undefined: never again, or no schedule. */
  readonly nextDueAt?: number | undefined;
}

export interface Run {
  /** Made of job and due time, so that nothing makes it twice; by hand: random. */
  readonly id: string;
  readonly jobId: string;
  readonly dueAt: number;
  /** As the job was then. */
  readonly spec: JobSpec;
  /** What of `spec` it was given by hand: its command, and variables by name. A retry gets the same. */
  readonly given?: { readonly hasArgs: boolean; readonly variables: readonly string[] } | undefined;
  /** The client that started the run reads its output, and the run's tasks wait for that client. */
  readonly isAttached?: boolean | undefined;
  readonly state: RunState;
  /** From 1. */
  readonly attempt: number;
  /** Of the attempt, also before it is placed. No two tasks have the same, whatever became of the first. */
  readonly taskId: string;
  /** Its agent has told of the task: the command may have begun. */
  readonly isSeen?: boolean | undefined;
  /** The agent has reported download progress for the current task, which has not started yet. `message` has the last report. */
  readonly isDownloading?: boolean | undefined;
  /** The tasks of earlier attempts, newest first. */
  readonly earlierTasks?: readonly EndedTask[] | undefined;
  /** Stored before its task leaves for the agent. */
  readonly place?: Place | undefined;
  /** Unix ms. Of a run that waits: it may be placed from then on, and until then. */
  readonly notBefore?: number | undefined;
  readonly startBy?: number | undefined;
  /** Others of the job end first. */
  readonly isReplacing?: boolean | undefined;
  /** It is being ended, for that. */
  readonly ending?: 'timed-out' | 'stopped' | undefined;
  /** When the stop was requested, in Unix ms. The task exits later. */
  readonly stoppedAt?: number | undefined;
  /** The counts of the job's ended runs up to and including this one. They outlast the eviction of older runs. */
  readonly totals?: RunTotals | undefined;
  /** Of the first attempt. */
  readonly startedAt?: number | undefined;
  readonly endedAt?: number | undefined;
  readonly exitStatus?: number | undefined;
  readonly cause?: FailureCause | undefined;
  /** The grace period that expired before the agent sent SIGKILL. */
  readonly killedAfterGraceSeconds?: number | undefined;
  readonly message?: string | undefined;
}

export interface RunTotals {
  readonly succeeded: number;
  readonly failed: number;
}

export type JobRecord =
  | { readonly kind: 'job'; readonly job: Job }
  | { readonly kind: 'run'; readonly run: Run }
  /** Ended ones, newest first. */
  | { readonly kind: 'runs'; readonly jobId: string; readonly runs: readonly Run[] };

export type JobRecordName =
  | { readonly kind: 'job' | 'runs'; readonly id: string }
  | { readonly kind: 'run'; readonly jobId: string; readonly id: string };

export type JobChange =
  | {
      readonly type: 'put-job';
      readonly spec: JobSpec;
      readonly isNew?: boolean | undefined;
      /** Changes nothing. The answer is `done` unless the change would be refused. */
      readonly isDryRun?: boolean | undefined;
    }
  | { readonly type: 'delete-job'; readonly jobId: string; readonly stopsRuns: boolean }
  | {
      readonly type: 'run-job';
      readonly jobId: string;
      /** Beside those of the job. */
      readonly env?: Readonly<Record<string, string>> | undefined;
      /** In place of its command. */
      readonly args?: readonly string[] | undefined;
      readonly isAttached?: boolean | undefined;
    }
  | { readonly type: 'stop-run'; readonly jobId: string; readonly runId: string }
  /** A new run in place of one that is over. */
  | {
      readonly type: 'retry-run';
      readonly jobId: string;
      readonly runId: string;
      readonly isAttached?: boolean | undefined;
    }
  /** All its schedules. */
  | { readonly type: 'switch-job'; readonly jobId: string; readonly isEnabled: boolean };

export type JobAnswer =
  | { readonly type: 'job'; readonly job: Job }
  | { readonly type: 'run'; readonly run: Run }
  | { readonly type: 'done' }
  | { readonly type: 'unknown'; readonly what: string }
  | { readonly type: 'refused'; readonly status: 409 | 422; readonly message: string; readonly errors?: SpecErrors };

export type JobEvent = { readonly kind: 'job-request'; readonly id: number; readonly change: JobChange };
export type JobEffect = {
  readonly type: 'afterPersist';
  readonly kind: 'job-answer';
  readonly id: number;
  readonly answer: JobAnswer;
};

/** What others may read between steps. */
export interface JobsView {
  readonly jobs: ReadonlyMap<string, Job>;
  /** Live ones, then ended ones, newest first. */
  runsOf(jobId: string): readonly Run[];
}
