/**
 * Row types for apps and jobs in the web UI and `top`, and the changes that both can request. This file contains only
 * types, because the browser code imports it too.
 *
 * Times are Unix seconds; memory is in MB.
 */

import type { TrafficHistory } from '../../../services/records/traffic-summary.js';
import type { DetailSection, Details } from '../details/details.js';
import type { Problem, Severity } from '../rows.js';
import type { WithTraffic } from './traffic.js';

/** The result of one poll of the scheduler. `overview` is undefined if the user sees neither apps nor jobs. */
export interface ServicesStatus {
  readonly overview?: ServicesOverview | undefined;
  /**
   * The number of problems that the scheduler reports. Views show these problems only if the leading master's list
   * lacks them.
   */
  readonly total: number;
  readonly first: readonly Problem[];
  /** Why the poll failed. The other fields are then from the last successful poll. */
  readonly error?: string;
}

/** The rows of `OverviewReport`, which documents their order. */
export interface ServicesOverview {
  readonly projects: OverviewList<ListedProject>;
  readonly apps: OverviewList<AppRow> & { readonly complete: number };
  readonly deployments: OverviewList<DeploymentRow>;
  readonly jobs: OverviewList<JobRow>;
  readonly routes: OverviewList<OverviewRouteRow>;
}

export interface OverviewList<Row> {
  /** The length of the whole list, of which `rows` is the beginning. */
  readonly total: number;
  readonly rows: readonly Row[];
}

export interface DeploymentRow {
  /** The app ID. */
  readonly key: string;
  readonly text: string;
  readonly done: number;
  readonly wanted: number;
}

export interface OverviewRouteRow {
  /** The route's URL. */
  readonly key: string;
  readonly app: string;
  readonly ready: number;
}

/** The output of `mesoctl why` for an app or job. */
export interface ServiceExplanation {
  readonly summary: string;
  readonly remedy: string;
  readonly commands: readonly string[];
  /** The reasons why agents do not fit, if there are several. */
  readonly reasons: readonly string[];
}

interface WorkloadDetail {
  /** Null if nothing needs attention, or until the cluster has responded. */
  readonly explanation: ServiceExplanation | null;
  readonly details: Details;
  /** The lines of the definition as YAML. */
  readonly definition: readonly string[];
}

/** A task whose log and usage are shown for its app. */
export interface AppLogTask {
  /** The task's row key. */
  readonly key: string;
  readonly label: string;
  readonly isLive: boolean;
}

export interface AppUsage {
  /** The usage of the busiest task at each time, oldest first. */
  readonly points: readonly { readonly at: number; readonly cpus: number | null; readonly memMb: number | null }[];
  /** The number of tasks that have a history. */
  readonly tasks: number;
  /** The CPUs that are allocated to the largest task. */
  readonly cpus: number;
  readonly memLimitMb: number;
  /** Why a task's history is missing. Empty if all requests succeeded. */
  readonly error: string;
}

export interface ListedProject extends Pick<AppRow, 'changedAt' | 'ready' | 'severity' | 'verdict' | 'wanted'> {
  /** The name, such as `shop`. */
  readonly key: string;
  readonly state: 'deploying' | 'failing' | 'down' | 'waiting' | 'stopped' | 'running';
  /** The number and state of the latest release, such as `4 rolled back`. */
  readonly release: string;
  readonly note: string;
  /** The actions that the user can take in the project's current state. */
  readonly changes: readonly ProjectChange[];
}

export interface ProjectDetail extends WorkloadDetail {
  readonly row: ListedProject;
  readonly title: string;
  readonly history: DetailSection;
  /** The release that runs after the latest one was rolled back. Undefined in every other state. */
  readonly restoredRelease: number | undefined;
  /** The releases that a rollback can restore, newest first. */
  readonly restorable: readonly number[];
  /** The names of the services, in the order of the rows of the section `Services`. */
  readonly services: readonly string[];
  readonly urls: readonly ProjectUrl[];
  /** The service that the explanation is about, with the key of the task that it names. */
  readonly cause: { readonly service: string; readonly task: string | undefined };
  readonly logTasks: readonly (AppLogTask & { readonly service: string })[];
}

export interface ProjectUrl {
  readonly service: string;
  /** The address at which an ingress serves a route, or else the route itself. */
  readonly url: string;
  /** Why the route is not served properly, and the remedy. Empty if it is. */
  readonly problem: string;
}

export interface AppRow extends WithTraffic {
  /** The app ID, such as `/shop/web`. */
  readonly key: string;
  readonly severity: Severity;
  /** The app's state, such as `running`, `waiting` or `deploying`. */
  readonly state: string;
  /** The code of the app's verdict, such as `ready` or `crash-loop`. */
  readonly verdict: string;
  /** The cause of the verdict, or the problem of an app whose verdict is ok. Empty if there is nothing to report. */
  readonly note: string;
  readonly wanted: number;
  readonly ready: number;
  /** CPUs per instance. */
  readonly cpus: number;
  readonly memMb: number;
  /** Set if the app has persistent volumes. */
  readonly hasData?: true | undefined;
  /** When the app's definition last changed. */
  readonly changedAt: number;
  readonly failure: AppFailure | null;
  /** The total measured usage of the app's tasks. Undefined if no task is measured. */
  readonly used?: { readonly cpus: number; readonly memMb: number; readonly workingSetMb?: number } | undefined;
}

/** The most recent unexpected termination of one of an app's tasks. */
export interface AppFailure {
  readonly at: number;
  /** The cause and the host, such as `out of memory on node-09`. */
  readonly text: string;
  readonly taskId: string;
}

export interface AppDetail<Row = AppRow> extends WorkloadDetail {
  readonly row: Row;
  /** The rollout that is in progress or has failed. Null if there is none. */
  readonly rollout: AppRollout | null;
  readonly trafficHistory: TrafficHistory | null;
  /** Whether a deployment is in progress. If so, another change is rejected unless it is forced. */
  readonly isLocked: boolean;
  /** The app's versions, newest first, including the current one. */
  readonly versions: readonly AppVersion[];
  readonly logTasks: readonly AppLogTask[];
  /** The app's instances, problems first. */
  readonly rows: readonly InstanceRow[];
}

export interface AppRollout {
  /** The rollout's state, such as `rolling`, `awaiting` or `paused`. */
  readonly state: string;
  /** A sentence that describes the state. */
  readonly text: string;
  /** Number of ready instances of the new version. */
  readonly done: number;
  /** The actions that are allowed in the current state. */
  readonly steps: readonly RolloutControlAction[];
}

export type RolloutControlAction = 'promote' | 'pause' | 'resume' | 'abort';

export interface AppVersion {
  /** The version identifier, in the form that a rollback request takes. */
  readonly version: string;
  readonly at: number;
  readonly by: string;
  readonly message: string;
  readonly number: number;
  /** A one-line summary of `diff`, such as `mem 64 -> 128`. */
  readonly change: string;
  /** The unified diff from the preceding version to this one. */
  readonly diff: readonly string[];
  /** The unified diff that a rollback to this version would apply. */
  readonly rollbackDiff: readonly string[];
  /** Set if a rollback without a version restores this one. */
  readonly isRollbackTarget?: true | undefined;
}

export interface InstanceRow {
  readonly key: string;
  /** The member's name, such as `db-0`. Undefined unless the app has members. */
  readonly member?: string | undefined;
  readonly isLeader?: true | undefined;
  readonly severity: Severity;
  /** The state's display label, such as `Ready` or `Starting`. */
  readonly state: string;
  readonly note: string;
  /** Whether the instance still runs an old version during a rollout. */
  readonly isOld: boolean;
  /** Row key of the instance's task. Empty if it has no task yet. */
  readonly task: string;
  readonly agentId: string;
  readonly host: string;
  /** The instance's address, such as `10.0.0.17:31021`. Empty if it has none. */
  readonly address: string;
  readonly since: number;
}

export interface JobRow {
  readonly key: string;
  readonly severity: Severity;
  /** The code of the job's verdict. */
  readonly verdict: string;
  readonly last: RunRow | null;
  readonly label?: string | undefined;
  readonly owner?: string | undefined;
  /** Time of the next scheduled run. Null if none is scheduled. */
  readonly nextAt: number | null;
  /** The job's schedules or parents, such as `0 3 * * * Europe/Berlin`. Empty if it has none. */
  readonly schedule: string;
  /** Whether all of the job's schedules are disabled. */
  readonly isSuspended: boolean;
  readonly used?: AppRow['used'];
}

export interface RunRow {
  readonly key: string;
  /** Set if the row is a member of an array or gang, such as `index 17`. A member has no times of its own. */
  readonly member?: string;
  readonly severity: Severity;
  readonly state: string;
  /** The progress, the exit status, or the reason why the run has not started. */
  readonly note: string;
  /** The run's finish time, falling back to its start time and then to its due time. */
  readonly at: number;
  /** Null if the run has not started. */
  readonly startedAt: number | null;
  readonly endedAt: number | null;
  /** Row key of the run's latest task. Empty if it never had a task. */
  readonly task: string;
  readonly host: string;
  /** The action that is currently available for this run, if any. */
  readonly step: 'stop' | 'retry' | null;
}

export interface JobDetail<Row = JobRow> extends WorkloadDetail {
  readonly row: Row;
  /** The job's runs: active ones first, then finished ones, newest first. */
  readonly rows: readonly RunRow[];
  /** The first run's ranks, or its first failed and active indexes. */
  readonly members: readonly RunRow[];
  /** The progress of the first run. Null unless it is an array or gang. */
  readonly progress: { readonly text: string; readonly done: number; readonly total: number } | null;
}

export interface QueueRow {
  /** The run ID. */
  readonly key: string;
  readonly severity: Severity;
  /** The run as JOB/RUN. */
  readonly name: string;
  readonly job: string;
  /** 0-based index in the scheduler's order: by role, then by position. */
  readonly index: number;
  readonly role: string;
  /** Position within the role. Null if the run waits for something other than resources. */
  readonly position: number | null;
  readonly account: string;
  readonly priority: number;
  readonly needs: string;
  readonly since: number;
  readonly startsBy: number | null;
  /** The account's share of the role's recent usage, in percent. */
  readonly usagePercent: number | null;
  /** The reason for the wait. Empty if no task waits. */
  readonly note: string;
  readonly label: string;
  readonly state: string;
  /** The number of GPUs that the run holds. */
  readonly gpus: number;
  /** The mean over ten minutes, from 0 to 1. Null if it is unknown. */
  readonly gpuUtilization: number | null;
  readonly hosts: string;
  readonly endsBy: number | null;
}

// ---- changes

/** A change to an app. `force` cancels a deployment in progress, which would otherwise block the change. */
export type AppChange =
  | { readonly action: 'scale'; readonly instances: number; readonly force: boolean }
  | { readonly action: 'restart'; readonly force: boolean }
  /** Rolls back to `version`. Rejected if the app's current version is no longer `from`. */
  | { readonly action: 'rollback'; readonly version: string; readonly from: string; readonly force: boolean }
  | { readonly action: RolloutControlAction }
  | { readonly action: 'delete' };

/**
 * An action on a project. It is rejected unless `from` is still the number of the latest release. With `force`, the
 * action replaces that release even if it is in progress.
 */
export type ProjectChange = { readonly from: number } & (
  | { readonly action: 'promote' | 'abort' }
  | { readonly action: 'restart' | 'stop' | 'start'; readonly force: boolean }
  | {
      readonly action: 'rollback';
      readonly release: number;
      readonly accept_data_risk: boolean;
      readonly keep_secrets?: true | undefined;
    }
);

export type ProjectRollback = Extract<ProjectChange, { readonly action: 'rollback' }>;

export type JobChange =
  | { readonly action: 'run' | 'suspend' | 'resume' | 'delete' }
  | { readonly action: 'stop' | 'retry'; readonly run: string };
