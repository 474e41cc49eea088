/**
 * Where scheduled jobs hook into the core (`../jobs`). They live in the same step: their records are written, their tasks placed and their
 * statuses acknowledged together with those of apps.
 */
import type { Instant } from '../../base/clock.js';
import type * as mesos from '../../wire/gen/mesos.js';
import type { JobEvent, JobRecord, JobRecordName, JobsView } from '../jobs/protocol.js';
import type { Demand, PlacedTask } from '../placement/placement.js';
import type { Context } from './context.js';
import type { Kill } from './kills.js';
import type { ServicesEffect, ServicesEvent, TaskToReconcile } from './protocol.js';
import type { Reject } from './view.js';

/** What the jobs may ask of the core while they are called. */
export interface JobsHost {
  readonly now: Instant;
  /** How long the current connection to the master has lasted; 0 while there is none. */
  readonly connectedForMs: number;
  readonly launchTimeoutMs: number;
  put(record: JobRecord): void;
  remove(name: JobRecordName): void;
  /** Sent again until a status says that the task has ended; so many at once as the kills of apps allow. */
  kill(kill: Kill): void;
  /** Its task has ended, or will never be. */
  killed(taskId: string): void;
  /** `demands` has changed: a run waits, or none does any more. */
  demandChanged(): void;
  /** `change`: 1 for each job that comes to have it, -1 when it has it no more. The framework gets offers of its roles. */
  countRole(role: string, change: 1 | -1): void;
  push(effect: Extract<ServicesEffect, { readonly kind: 'job-answer' | 'tell' | 'log' | 'reconcile' }>): void;
}

export function jobsHostOf(context: Context): JobsHost {
  return {
    get now() {
      return context.now;
    },
    get connectedForMs() {
      return context.connectedForMs;
    },
    launchTimeoutMs: context.launchTimeoutMs,
    put: (record) => context.outbox.put(record),
    remove: (name) => context.outbox.remove(name),
    kill: (kill) => context.kills.order(kill),
    killed: (taskId) => context.kills.ended(context, taskId),
    demandChanged: () => context.placing.jobsChanged(context),
    countRole: (role, change) => context.books.countRole(role, change),
    push: (effect) => context.outbox.push(effect),
  };
}

export interface JobsPart {
  readonly view: JobsView;
  /** Before anything else, with all records of jobs and runs. */
  load(records: readonly JobRecord[], host: JobsHost): void;
  request(event: JobEvent, host: JobsHost): void;
  /** Whether the task is one of a run, live or not. Statuses of such tasks are not looked at by anybody else. */
  owns(taskId: string): boolean;
  /** Whether its run still waits for an offer: a pass takes its time. */
  isWaiting(taskId: string): boolean;
  /** Between ACCEPT and RUNNING. */
  readonly underWay: number;
  /** The core acknowledges it once what it changed is stored. */
  status(status: mesos.TaskStatus, host: JobsHost): void;
  /** An ACCEPT with tasks of runs did not reach the master, or nobody knows. */
  notAccepted(event: Extract<ServicesEvent, { readonly kind: 'not-accepted' }>, host: JobsHost): void;
  /** Runs that wait for an offer now. Asked in each pass. */
  demands(now: Instant): readonly Demand[];
  /** Their ACCEPT leaves after the records that are put here. */
  placed(tasks: readonly PlacedTask[], host: JobsHost): void;
  /** Why demands found no room, by their id. */
  rejected(rejects: ReadonlyMap<string, readonly Reject[]>): void;
  /** After a SUBSCRIBE: tasks that somebody has to answer for. */
  tasksToReconcile(): readonly TaskToReconcile[];
  /** Once in each step, after its events: what has come due. */
  run(host: JobsHost): void;
  /** Monotonic ms. */
  nextDeadlineMs(): number | undefined;
}
