/** Response types of the `/mesoctl/v1` API, used by `mesoctl app`, `mesoctl job`, `top` and the web UI. */

import type { ContainerNeed } from '../../security/rules/team-policy.js';
import type { BackupVolume } from '../../wire/backup-task.js';
import type { App, AppEvent, ChangeAuthorAndMessage, ConfigId, Rollout, VersionTarget } from '../records/apps.js';
import type { EndedTask, Instance, LeaderVacancy, RecentAgent, TaskFailure } from '../records/instances.js';
import type { Job, Run, RunMember } from '../records/jobs.js';
import type { AppState, ServiceProblem } from '../records/problems.js';
import type { LaunchQueueStatus, QueuedRun } from '../records/queues.js';
import type { OpenLoss, ReservationStatus, RestartBlocker } from '../records/reservations.js';
import type { RouteServing } from '../records/routes.js';
import type { SecretStatus, UnavailableSecret } from '../records/secrets.js';
import type { TrafficHistory, TrafficSummary } from '../records/traffic-summary.js';
import type { Verdict } from '../records/verdict.js';
import type { AppSpec } from '../spec/app-spec.js';
import type { RouteAddress } from '../spec/network/routes.js';
import type { ProjectSummary } from './projects.js';
import type { VolumeStorage } from './volume-storage.js';

interface VersionReport extends Pick<App, 'by' | 'failure' | 'isUnproven' | 'number' | 'version'> {
  /** True if the task definition is the same as in the previous version, as after scaling or a secret update. */
  readonly isContinuation?: true | undefined;
}

export interface InstanceReport extends Omit<Instance, 'configId'> {
  /** The instance's `configId`. */
  readonly version: ConfigId;
  readonly taskId: string;
  /** Externally reachable HOST:PORT of the instance's first port. Not reported by earlier releases. */
  readonly address?: string | undefined;
  /** True if its agent is not connected to the leading master. Earlier releases do not report it. */
  readonly isAgentAway?: true | undefined;
  /** The member's name in its scope, such as `db-0`. Set only if the app has members. */
  readonly member?: string | undefined;
}

/**
 * Response of GET /mesoctl/v1/apps/ID. GET /mesoctl/v1/apps returns `{apps: AppReport[]}`, omitting `instances` and
 * `reservations`.
 */
export interface AppReport {
  readonly id: string;
  /** The name of the project that the app belongs to, if any. */
  readonly project?: string | undefined;
  readonly state: AppState;
  /** The app's current verdict. `ServicesClient` adds it if the scheduler predates 0.3.0. */
  readonly verdict: Verdict;
  readonly spec: AppSpec;
  readonly imageDigests?: App['imageDigests'];
  readonly version: string;
  readonly versions: readonly VersionReport[];
  readonly wanted: number;
  /** Why an autoscaled app wants that many instances, in full sentences. */
  readonly autoscaling?: string | undefined;
  /** Number of ready or completed instances. An instance in a crash loop is not ready, even while its task runs. */
  readonly ready: number;
  /** The number of instances that run an earlier definition and that no deployment replaces. Earlier releases do not report it. */
  readonly outdated?: number | undefined;
  /** Total measured usage of the app's tasks. Undefined if no task has been measured. */
  readonly used?: { readonly cpus: number; readonly memMb: number; readonly workingSetMb?: number } | undefined;
  /** The requests of the last minute, over all routes. Undefined if no ingress has reported any for 30 minutes. */
  readonly traffic?: TrafficSummary | undefined;
  /** Present only together with `instances` and `traffic`. */
  readonly trafficHistory?: TrafficHistory | undefined;
  readonly problem?: ServiceProblem | undefined;
  readonly by?: ChangeAuthorAndMessage | undefined;
  /** HOST:PORT of the ready instances' first port, at most 20. */
  readonly addresses: readonly string[];
  /** The names and the virtual address at which the tasks of its scope reach the app. */
  readonly scope?: { readonly name: string; readonly names: readonly string[]; readonly address: string } | undefined;
  readonly deployments: readonly string[];
  readonly rollout?: Rollout | undefined;
  /** Why the update of an `instances: all` app cannot continue. */
  readonly updateBlocker?: string | undefined;
  /**
   * The target instance count of each configuration, current configuration first. Reported since 0.3.0, and only
   * together with `instances`.
   */
  readonly targets?: readonly VersionTarget[] | undefined;
  /**
   * An instance whose replacement is postponed because the new task could not start. Present only together with
   * `instances`.
   */
  readonly heldInstance?: RestartBlocker | undefined;
  /** The unsuccessful rollout that a secret update has replaced. */
  readonly precedingRollout?: Rollout | undefined;
  readonly lastFailure?: TaskFailure | undefined;
  /** True if the current version became stable without having answered a request, although an ingress judges releases. */
  readonly isUnchecked?: true | undefined;
  readonly leaderVacancy?: LeaderVacancy | undefined;
  readonly wait?: LaunchQueueStatus | undefined;
  /** Undefined if the definition names no secret. */
  readonly secrets?: readonly SecretStatus[] | undefined;
  /** The secret for which instances or a rollout are waiting. */
  readonly awaitedSecret?: UnavailableSecret | undefined;
  readonly instances?: readonly InstanceReport[] | undefined;
  /** Recent events, newest first. Present together with `instances`, except from earlier releases. */
  readonly events?: readonly AppEvent[] | undefined;
  /** The most recently ended tasks, newest first. Present together with `instances`. */
  readonly endedTasks?: readonly EndedTask[] | undefined;
  /** The agents of ended tasks, newest first. Present together with `instances`, since 0.3.0. */
  readonly recentAgents?: readonly RecentAgent[] | undefined;
  /**
   * True while the mass-kill guard suppresses kills for failed health checks. Present only together with `instances`.
   */
  readonly areHealthKillsHeld?: true | undefined;
  /** The routes, each with its number of backends. Present only together with `instances`, and if the app has routes. */
  readonly routes?: readonly (RouteServing & { readonly key: string; readonly ready: number })[] | undefined;
  readonly reservations?: readonly ReservationStatus[] | undefined;
  /** The shared volumes with a class that the app mounts. Present only together with `instances`, and if there are any. */
  readonly sharedNetworkVolumes?: readonly ReservationStatus[] | undefined;
  /** The hosts on which the app has data in host paths, and whose agents are not connected. Present only together with `instances`. */
  readonly disconnectedHomes?: readonly string[] | undefined;
}

/**
 * Response of GET /mesoctl/v1/apps?first=100&text=shop: the first apps that match `text`, problems first
 * (app-order.ts). The counts are not limited by `first`.
 */
export interface AppListPage {
  readonly apps: readonly AppReport[];
  readonly total: number;
  /** Number of apps with all desired instances ready. `fitting` is the number that match the filter. */
  readonly complete: number;
  readonly fitting: number;
}

/** GET /mesoctl/v1/problems: the apps and jobs that need attention, most urgent first. `total` also counts those beyond the limit of the list. */
export interface ProblemsReport {
  readonly total: number;
  readonly problems: readonly ServiceProblem[];
  /** Present if the query has `overview`, except from earlier releases. */
  readonly overview?: OverviewReport | undefined;
}

/** The first rows of a list, and the length of the whole list. */
export interface ListHead<Row> {
  readonly total: number;
  readonly rows: readonly Row[];
}

/** A summary of the apps and jobs that the caller may see. Its size does not depend on their number. */
export interface OverviewReport {
  /** The projects, problems first. Absent from earlier releases. */
  readonly projects?: ListHead<ProjectSummary> | undefined;
  /** The apps, problems first. `complete` counts those with all desired instances ready. */
  readonly apps: ListHead<AppReport> & { readonly complete: number };
  /** The rollouts in progress. `done` counts the ready instances of the new version. */
  readonly deployments: ListHead<{ readonly rollout: Rollout; readonly done: number; readonly wanted: number }>;
  /** The jobs with problems, then the others in the order of their next runs. */
  readonly jobs: ListHead<JobReport>;
  /** The routes, in the order of their apps. `ready` counts the app's ready instances. */
  readonly routes: ListHead<{ readonly key: string; readonly app: string; readonly ready: number }>;
}

/** Response of GET /mesoctl/v1/features/used: the features of stored definitions that earlier releases lack. */
export interface UsedFeaturesReport {
  readonly features: readonly string[];
  /** Ids of a few apps and jobs that use them and that the caller may see. */
  readonly examples: readonly string[];
  /** States of existing volumes that earlier releases do not know. Absent if there are none. */
  readonly volumeStates?: readonly ('importing' | 'orphaned' | 'outdated')[] | undefined;
  /** Set while the store has a journal of instance changes. */
  readonly hasJournal?: true | undefined;
}

/** Response of GET /mesoctl/v1/evacuations/AGENT_ID: the instances and job runs on that agent. */
export interface EvacuationReport {
  readonly tasks: readonly EvacuatedTask[];
}

/** `id` is that of the app, job or shared volume. It is undefined if the caller may not see it. */
export type EvacuatedTask = {
  readonly id?: string | undefined;
  /** Set if the drain leaves an app of several instances with fewer ready ones than an update would. */
  readonly shortfall?: { readonly ready: number; readonly wanted: number } | undefined;
  /** Set for an instance that stops and moves with its network volumes, and for such a volume without an instance. */
  readonly networkMove?: 'instance' | 'volume' | undefined;
} /** `run` is undefined if the caller may not see it, and before 0.5.0. */ & (
  | { readonly state: 'job'; readonly run?: EvacuatedRun | undefined }
  /** The action `move` stops a member instead of replacing it, but no member of the agent while one has a `missingMember`. */
  | { readonly state: 'movable'; readonly isMember?: true | undefined; readonly missingMember?: string | undefined }
  /** `cause` explains why no replacement is ready yet, or what a `networkMove` is waiting for. */
  | { readonly state: 'moving'; readonly cause?: string | undefined }
  /** The instance has left service discovery. `killInMs` is negative once its KILL is due. */
  | { readonly state: 'stopping'; readonly killInMs: number }
  | { readonly state: 'staying'; readonly reason: StayReason }
);

/** The run of a task on an agent. */
export interface EvacuatedRun {
  readonly id: string;
  readonly label?: string | undefined;
  readonly account?: string | undefined;
  /** What the task has left of its time limit. Undefined if it has no limit, and 0 if it is being stopped. */
  readonly limitInMs?: number | undefined;
  readonly isPreemptible?: true | undefined;
}

/** Response of GET /mesoctl/v1/histories/ID: the app's versions, newest first. */
export interface AppHistory {
  readonly versions: readonly App[];
}

/**
 * Response of GET and PUT /mesoctl/v1/jobs/ID, with all retained runs. GET /mesoctl/v1/jobs returns `{jobs:
 * JobReport[]}` with only each job's newest run. `?run=ID` selects one run, except in earlier releases.
 */
export interface JobReport extends Job {
  /** True if `submission` has the caller's account. */
  readonly isOwnSubmission?: true | undefined;
  /** True for an unnamed job whose last run ended more than a day ago. Lists omit it. */
  readonly isArchived?: true | undefined;
  readonly project?: AppReport['project'];
  readonly verdict: Verdict;
  readonly runs: readonly RunReport[];
  readonly used?: AppReport['used'];
  /** Undefined if the definition names no secret. */
  readonly secrets?: readonly SecretStatus[] | undefined;
  /** The earlier stage of a pipeline that keeps the job from running. Lists omit it. */
  readonly failedStage?: { readonly jobId: string; readonly message: string } | undefined;
  /** The secret for which a run is waiting. */
  readonly awaitedSecret?: UnavailableSecret | undefined;
}

export type ArchivedJobsQuery = {
  /** Selects among the caller's own jobs. */
  readonly label?: string;
  /** Omits the selected jobs that had ended before the last one to end was submitted. */
  readonly latest?: 'true';
  /** The `next` of the previous page. */
  readonly after?: string;
};

export interface ArchivedJobsPage {
  readonly items: readonly JobReport[];
  readonly next?: string | undefined;
}

export interface RunReport extends Run {
  readonly verdict: Verdict;
  /** Present while a task of the run waits, except from earlier releases. */
  readonly queued?: QueuedRun | undefined;
  /** Present while a task of the run is placed, except from releases before 0.4.0. */
  readonly activity?: RunActivity | undefined;
  /** Describes a launch that has timed out, while its agent has not completed the kill. */
  readonly stall?: string | undefined;
}

/** The starting and running tasks of a run. */
export interface RunActivity {
  readonly tasks: number;
  readonly hosts: readonly string[];
  /** When the time limit ends these tasks, in Unix ms. */
  readonly deadlineAt?: number | undefined;
  /** The mean of the measured tasks over ten minutes, from 0 to 1. Undefined if none was measured. */
  readonly gpuUtilization?: number | undefined;
  /** The first maintenance window that begins before the time limit of a task on its machine. `at` is in Unix ms. */
  readonly maintenance?: { readonly host: string; readonly at: number } | undefined;
}

/**
 * A row of GET /mesoctl/v1/queue. If no task of the run waits, it has no `reason`, `needs` counts the placed tasks,
 * and `since` is the run's start. Releases before 0.4.0 report none of the fields below.
 */
export interface QueueEntry extends Omit<QueuedRun, 'reason'> {
  readonly reason?: QueuedRun['reason'] | undefined;
  readonly label?: string | undefined;
  readonly state?: Run['state'] | undefined;
  readonly activity?: RunActivity | undefined;
}

export interface QueueReport extends ListHead<QueueEntry> {
  /** True if the rows include the runs without a waiting task. */
  readonly all?: boolean | undefined;
}

/**
 * Response of GET /mesoctl/v1/jobs/ID/runs/RUN/members?from=0&first=100&state=failed: the indexes of an array or the
 * ranks of a gang that have had a task, in ascending order.
 */
export interface RunMembersPage {
  readonly members: readonly RunMember[];
  /** The `from` of the next page. A page may be short or empty although more follow. */
  readonly next?: number | undefined;
}

/** What an app or job needs its team's policy to allow. GET /mesoctl/v1/needs returns these as `workloads`. */
export interface WorkloadNeeds {
  /** The kind and the id, such as `app /shop/web`. */
  readonly name: string;
  readonly role: string;
  readonly needs: readonly ContainerNeed[];
  readonly routes: readonly RouteAddress[];
}

/** One secret of one app or job. GET /mesoctl/v1/secret-uses returns `{uses: SecretUse[]}`; `?name=` selects one secret. */
export interface SecretUse extends SecretStatus {
  readonly kind: 'app' | 'job';
  readonly id: string;
  readonly role: string;
  /** True if a new version replaces instances: `onChange` is `restart`, and the app is not scaled to zero. */
  readonly restarts: boolean;
}

/** Response of GET /mesoctl/v1/volumes. */
export interface VolumesReport {
  readonly frameworkId?: string | undefined;
  readonly volumes: readonly VolumeReport[];
  /** Whether the caller may use `POST power-offs/AGENT`. Undefined from a scheduler without that route. */
  readonly mayPowerOff?: boolean | undefined;
}

export interface VolumeReport
  extends Pick<
    ReservationStatus,
    'appId' | 'instanceId' | 'role' | 'obstacle' | 'reason' | 'insteadOf' | 'isKept' | 'hasNewerWrites'
  > {
  /** Shared volumes only: the apps that mount the volume, with an entry for each path. */
  readonly mounts?: readonly { readonly appId: string; readonly path: string }[] | undefined;
  /** Shared volumes only: the user settings of the services. Exports and imports use them to map file owners. */
  readonly owner?: Pick<AppSpec, 'hostUser' | 'imageSemantics' | 'user'> | undefined;
  /**
   * True if the volume dates from before a restored snapshot, and another copy may be newer. An import clears the flag.
   */
  readonly mayBeOutdated?: true | undefined;
  /** For a volume that was moved or imported, the id that its backups share with those of its earlier copies. */
  readonly lineage?: string | undefined;
  /** The version of the content. Undefined for an orphan, and from a scheduler before 0.4.0. */
  readonly data?: ReservationStatus['data'];
  /** When a task or an import could last write the volume, in Unix ms. Undefined if its agent does not report that. */
  readonly writtenAt?: number | undefined;
  /** True while the volume is a problem because it has the only record of some writes. */
  readonly isLeftBehind?: true | undefined;
  /** The index of the member whose data this is. */
  readonly memberIndex?: number | undefined;
  /** Set only for an app with members: whether `APP/INDEX` names this copy, rather than another with the same index. */
  readonly isNamedByIndex?: boolean | undefined;
  /** True if an unfinished restore has yet to fill the volume. */
  readonly isUnrestored?: true | undefined;
  /** Set for a spare on which its app would not start again: whether it is older than a copy that the app would use. */
  readonly surplus?: 'older' | 'newer' | undefined;
  /** The volume's `protect` key. */
  readonly protect?: boolean | undefined;
  /** The volume's latest loss, and whether an operator has accepted it. */
  readonly loss?: BackupVolume['loss'];
  /** The job that backs the volume up, and the start of the last run that saved it, in Unix ms. */
  readonly backup?: { readonly jobId: string; readonly lastAt?: number | undefined } | undefined;
  /** Set while a loss of the volume's data awaits an operator. `reason` describes it. */
  readonly openLoss?: Pick<OpenLoss, 'isHeld' | 'kind'> | undefined;
  /** Set for a volume on network storage. `agentId` and `host` then name its holder. */
  readonly storage?: VolumeStorage | undefined;
  /** The persistence id. */
  readonly id: string;
  readonly agentId: string;
  readonly host: string;
  /** The volume's name in the definition. */
  readonly name: string;
  /** The mount point in the image, or the name. */
  readonly path: string;
  /** Size in MB, if known. */
  readonly size?: number | undefined;
  readonly state:
    | 'in-use'
    | 'waiting'
    | 'spare'
    | 'creating'
    | 'importing'
    | 'outdated'
    | 'failed'
    | 'lost'
    | 'deleting'
    | 'orphaned';
  /** True for an orphaned volume whose instance still has other volumes. */
  readonly isPartial?: boolean | undefined;
}

/** Why an instance stays on its agent until the drain. */
export type StayReason =
  | 'all-agents'
  | 'persistent-volumes'
  /** Its replacement must not run at the same time, so it starts after the drain. */
  | 'stops-first'
  | 'no-other-agent';

/**
 * The steps that precede draining a deactivated agent. `move` replaces its movable instances with new ones on other
 * agents, and stops all its members or none. `withdraw` gracefully stops the remaining ready instances of apps that have a drain time, if an instance on
 * another agent can take their traffic.
 */
export type EvacuationAction = 'move' | 'withdraw';

/** An app or job that names an image of `cluster.internal`. */
export interface ClusterImageUse {
  readonly image: string;
  readonly id: string;
  /** False if the image is referenced only by an earlier version, a release or a finished run. */
  readonly isCurrent: boolean;
  /** True if an instance, an unfinished deployment or a rollback to the default target can start this earlier image. */
  readonly isNeeded?: true;
  /** True if only the history of a deleted app names the image. */
  readonly isDeleted?: true;
}
