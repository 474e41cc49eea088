/**
 * Interface between the core and the job scheduler (`services/jobs`). Jobs run in the same step as apps, and share their
 * writes, placement passes and acknowledgements.
 */

import type { Instant } from '../../../base/clock.js';
import type { Teams } from '../../../security/rules/teams.js';
import type { TaskPriority } from '../../../wire/gen/mesoctl-claims.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { Use } from '../../placement/backfill/timeline.js';
import type { ClusterCapacity, OffersByRole } from '../../placement/capacity.js';
import type { PlacedTask, PlacementDemand, RoleClaim } from '../../placement/placement.js';
import type { ResourceProfile } from '../../placement/resource-profile.js';
import type { Deletion } from '../../records/deletions.js';
import type { InstancePlacement } from '../../records/instances.js';
import type { Run } from '../../records/jobs.js';
import type { OfferRejectionCount, QueuedRun, TaskSize, WaitReason } from '../../records/queues.js';
import type { TaskTemplate } from '../../spec/app-spec.js';
import type { JobSpec, RunSpec } from '../../spec/job-spec.js';
import type { RunLimitTable } from '../model/run-limits.js';
import type { SecretCatalogView } from '../model/secret-catalog.js';
import type { ArchivedJob } from './job-archive.js';
import type { JobChange, JobChangeResult, JobEvent, JobRecord, JobRecordId, JobsView } from './job-protocol.js';
import type { KillRequest, ServicesEffect, ServicesEvent, TaskToReconcile } from './protocol.js';

/** Core operations that the job scheduler may use during a call from the core. */
export interface JobSchedulerContext {
  readonly now: Instant;
  /** Age of the current master connection, or 0 while disconnected. */
  readonly connectedForMs: number;
  /** When the state was last restored from a snapshot, in Unix ms. Undefined if it never was. */
  readonly restoredAt: number | undefined;
  readonly launchTimeoutMs: number;
  readonly secrets: SecretCatalogView;
  readonly teams: Teams;
  /** Returns why the run cannot mount its shared volumes now, as text to embed in a message. Undefined if it can. */
  findVolumeObstacle(run: RunSpec): string | undefined;
  readonly capacity: ClusterCapacity;
  readonly claims: ClaimsView;
  readonly launches: LaunchHooks;
  readonly gpuFailures: GpuFailureHooks;
  readonly runLimits: RunLimitTable;
  /** Requests the masters' list of secrets. Until it arrives, every secret is unavailable. */
  watchSecrets(): void;
  /** Returns a refusal if the id is within a project of another role. */
  findOtherOwner(id: string, role: string): string | undefined;
  isInProject(spec: JobSpec): boolean;
  put(record: JobRecord): void;
  remove(name: JobRecordId): void;
  recordDeletion(deletion: Omit<Deletion, 'at'>): void;
  /** Queues a KILL, which is retried until the task terminates. */
  kill(kill: KillRequest): void;
  /** Stops retrying the KILL, because the task has terminated or will never launch. */
  killed(taskId: string): void;
  /** Notifies the core that the set of runs waiting for offers has changed. */
  demandChanged(): void;
  rolesInUse(): Iterable<string>;
  /** Adjusts the number of jobs that use `role`. The framework subscribes to every role in use. */
  countRole(role: string, change: 1 | -1): void;
  push(
    effect: Extract<
      ServicesEffect,
      { readonly kind: 'job-answer' | 'publish' | 'log' | 'reconcile' | 'record-change' }
    >,
  ): void;
}

/**
 * An app configuration or a job run, with the fields needed to attribute a failed launch to the workload or to the
 * agent.
 */
export interface LaunchedWork {
  readonly id: string;
  readonly spec: TaskTemplate;
  readonly nodes?: number | undefined;
  readonly hasStarted: boolean;
  /** The app's instances or the run's members. */
  readonly units: Iterable<{ readonly place?: InstancePlacement | undefined }>;
}

/** Lets the job scheduler report launch results and look up the agents that a run avoids. See `LaunchFailures`. */
interface LaunchHooks {
  failed(work: LaunchedWork, place: InstancePlacement, status: mesos.TaskStatus): boolean;
  started(runId: string, agentId: string): void;
  avoidedBy(runId: string): ReadonlySet<string> | undefined;
  describe(runId: string): string | undefined;
}

/** See `GpuFailures`. `LaunchHooks` includes the agents that a run avoids because of these failures. */
interface GpuFailureHooks {
  record(member: Run, status: mesos.TaskStatus, members: ReadonlyMap<unknown, Run>): void;
  placed(runId: string, agentId: string): void;
  delete(runId: string): void;
  dueForTrial(runId: string): readonly string[];
}

export interface JobSchedulerHooks {
  readonly view: JobsView;
  readonly queue: JobQueueHooks;
  /** Loads all job and run records. Called before any other method. */
  load(records: readonly JobRecord[], host: JobSchedulerContext): void;
  /** Adds the stored entries of the job archive, which arrive after the other records. */
  loadArchive(entries: readonly ArchivedJob[], host: JobSchedulerContext): void;
  /** Deletes archived jobs, so that a new project does not inherit those of a deleted one with its name. */
  purgeArchive(matches: (entry: ArchivedJob) => boolean, host: JobSchedulerContext): void;
  /** Called when the teams have changed, and when they first arrive after a takeover. `before` is then empty. */
  teamsChanged(before: Teams, host: JobSchedulerContext): void;
  request(event: JobEvent, host: JobSchedulerContext): void;
  /**
   * Validates the definitions and new runs in `changes` without applying them. Returns a refusal, or undefined if all
   * are valid.
   */
  checkAll(changes: readonly JobChange[], host: JobSchedulerContext): JobChangeResult | undefined;
  /** Applies the changes that `checkAll` has just accepted. */
  applyAll(changes: readonly JobChange[], host: JobSchedulerContext): readonly JobChangeResult[];
  /** Whether the task belongs to a job run, active or not. Only the job scheduler handles its status updates. */
  owns(taskId: string): boolean;
  /** Whether the task's run still needs an offer. That can change during a placement pass. */
  isWaiting(taskId: string): boolean;
  /** Number of job tasks that are launching (between ACCEPT and TASK_RUNNING). */
  readonly launching: number;
  /** Handles a status update. The core acknowledges it once its effects are stored. */
  status(status: mesos.TaskStatus, host: JobSchedulerContext): void;
  /** Handles an ACCEPT that failed or whose outcome is unknown. */
  notAccepted(event: Extract<ServicesEvent, { readonly kind: 'not-accepted' }>, host: JobSchedulerContext): void;
  /** Re-evaluates the waiting runs after the list of secrets has changed. */
  secretsChanged(host: JobSchedulerContext): void;
  /** Re-evaluates the active runs after the run limits have changed. */
  limitsChanged(host: JobSchedulerContext): void;
  /** Re-evaluates the waiting runs after a shared volume has changed. */
  volumesChanged(host: JobSchedulerContext): void;
  /** Re-evaluates a run after the agents that it avoids have changed. Ignores other ids. */
  avoidanceChanged(runId: string, host: JobSchedulerContext): void;
  /**
   * Records the outcome of a run's resource claim: it was abandoned (`isRefused`), or it holds agents. Ignores ids that
   * are not run ids.
   */
  claimDecided(runId: string, isRefused: boolean): void;
  /** Records the placement of job tasks. Their ACCEPT is sent after these records are stored. */
  placed(tasks: readonly PlacedTask[], host: JobSchedulerContext): void;
  /** Returns the tasks to reconcile after a SUBSCRIBE. */
  tasksToReconcile(): readonly TaskToReconcile[];
  /** Processes due schedules and timers. Called once per step, after its events. */
  run(host: JobSchedulerContext): void;
  /** Returns when `run` next has work, in monotonic ms. */
  nextDeadlineMs(): number | undefined;
}

export type RunFilter = (run: RunSpec) => boolean;

export interface JobQueueHooks {
  /** The roles in which runs wait for offers. */
  readonly roles: readonly string[];
  /** Increases whenever an offer that was declined may have become useful. */
  readonly demandVersion: number;
  /** Whether a run that may borrow unused quota guarantees waits for offers in the role. */
  hasBorrowers(role: string): boolean;
  /** Whether the run waits for offers. */
  isReady(runId: string): boolean;
  /** Returns the number of the role's placed tasks, and their resources. */
  liveIn(role: string): TaskSize & { readonly tasks: number };
  /** Returns the current priorities of the role's placed tasks, which may differ from those in the tasks' labels. */
  listTaskPriorities(role: string): readonly TaskPriority[];
  /**
   * Returns the placement demands of waiting runs, in order. `dueIn` returns the number of planned task starts that are
   * due in a role, by run id. `admits` selects the groups of runs by their keys.
   */
  demands(
    offersOf: OffersByRole,
    claims: ReadonlyMap<string, RoleClaim>,
    dueIn: (role: string) => ReadonlyMap<string, number> | undefined,
    admits?: (role: string, key: string) => boolean,
  ): readonly PlacementDemand[];
  /** Records why offers did not match, by demand id. */
  rejected(rejects: ReadonlyMap<string, readonly OfferRejectionCount[]>): void;
  /** Visits each ready task or gang of the role, in order. */
  visit(role: string, decide: (candidate: ClaimCandidate) => 'next' | 'skip-group' | 'stop'): void;
  /** Returns the oldest run of the group with this key, if it still waits. */
  candidateOf(role: string, key: string): ClaimCandidate | undefined;
  countGroups(role: string): { readonly all: number; readonly gangs: number };
  /** Returns the tasks of all roles' runs on an agent. */
  usesOn(agentId: string, isOmitted?: RunFilter): readonly Use[];
  /** Returns the resource usage of the runs' tasks on all agents, for the roles that `includes` accepts. */
  usesIn(includes: (role: string) => boolean, isOmitted?: RunFilter): readonly Use[];
}

/** Waiting work that one resource claim can serve: an app configuration, or a group of runs that differ only in age. */
export interface ClaimCandidate {
  /** The id of the app or of the oldest run. */
  readonly id: string;
  /** The `claimKey` of this candidate's placement demands. */
  readonly key: string;
  readonly spec: TaskTemplate;
  readonly profile: ResourceProfile;
  readonly priority: number;
  /** The time since which the candidate has been continuously ready to launch, in Unix ms. */
  readonly since: number;
  readonly isApp?: boolean | undefined;
  /** True for an app whose tasks keep failing. Preempting other tasks for it would be wasted. */
  readonly mustNotPreempt?: boolean | undefined;
  /** For a gang, the number of tasks that must be placed together. */
  readonly nodes?: number | undefined;
  /** The maximum lifetime of a task: its time limit plus its grace period. */
  readonly limitMs?: number | undefined;
  /** The number of the candidate's tasks that are already placed. */
  readonly live: number;
  countWaiting(): number;
  buildDemand(): PlacementDemand;
}

/** The planner's forecast for a waiting run. */
export interface RunOutlook extends Pick<QueuedRun, 'estimatedStartAt' | 'plan'> {
  /** The first app or run that is planned ahead of this run and competes with it for agents or quota. */
  readonly ahead?: ClaimCandidate | undefined;
}

export interface ClaimsView {
  outlookOf(run: ClaimCandidate): RunOutlook;
  /** Returns the wait reason from the leading master's response to this run's resource claim, if any. */
  reasonOf(run: Pick<ClaimCandidate, 'id' | 'key' | 'nodes'> & { readonly role: string }): WaitReason | undefined;
}
