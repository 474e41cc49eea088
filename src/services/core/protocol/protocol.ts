/**
 * Input events and output effects of the services core. The shell (`services/shell`) writes all `persist` effects of a step
 * in one store write, then performs the `afterPersist` effects in order. `now` effects run immediately. A rejected
 * write ends this process's term as scheduler, and the effects that waited for it are dropped.
 */

import type { BoundRoles } from '../../../security/rules/shares.js';
import type { Teams } from '../../../security/rules/teams.js';
import type { ControllerCall, ControllerResult } from '../../../wire/csi-controller.js';
import type * as claims from '../../../wire/gen/mesoctl-claims.js';
import type { TaskDigest } from '../../../wire/gen/mesoctl-digests.js';
import type { ScopeID } from '../../../wire/gen/mesoctl-scopes.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { QuotaConfig } from '../../../wire/gen/quota.js';
import type { OfferBudget } from '../../../wire/offer-budget.js';
import type { OfferRequestReport, OfferRequestUpdate } from '../../../wire/offer-requests.js';
import type { ArchivedVersion } from '../../../wire/volume-transfer.js';
import type { EvacuationAction } from '../../api/reports.js';
import type { SchedulerAgent } from '../../placement/scheduler-agent.js';
import type { App, AppEvent, ChangeAuthorAndMessage, ConfigId, HostPathHomes, Rollout } from '../../records/apps.js';
import type { Deletion } from '../../records/deletions.js';
import type { EndedTask, Instance, RecentAgent, TaskFailure } from '../../records/instances.js';
import type { FailedRequestCheck, UnansweredRequestCheck } from '../../records/request-checks.js';
import type { Reservation } from '../../records/reservations.js';
import type { KnownIngress } from '../../records/routes.js';
import type { StorageClass } from '../../records/storage-classes.js';
import type { TrafficReport } from '../../records/traffic.js';
import type { UnreachableWriter } from '../../records/unreachable-writers.js';
import type { AppSpec, HealthCheck, LeaderCheck, ReadinessCheck } from '../../spec/app-spec.js';
import type { ImageDigests } from '../../spec/image-digests.js';
import type { JobSpec, RunSpec } from '../../spec/job-spec.js';
import type { FieldPath, SpecErrors } from '../../spec/spec-errors.js';
import type { AgentUpdate, ArchiveEntry, Deployment, Group } from '../model/records.js';
import type { ScopeAddresses } from '../model/scope-index.js';
import type { SecretListChange } from '../model/secret-catalog.js';
import type { WorkloadLoad } from '../model/view.js';
import type { FrameworkRestoreFields } from '../restore/record/restore-record.js';
import type { ArchivedJob } from './job-archive.js';
import type {
  ConditionalJobChange,
  JobChangeResult,
  JobEffect,
  JobEvent,
  JobRecord,
  JobRecordId,
} from './job-protocol.js';
import type { ProjectChange, ProjectChangeResult, ProjectRecord } from './project-protocol.js';

/* ---------------------------------------------------------------- what is kept */

export type StoredRecord =
  | ({ readonly kind: 'framework'; readonly id: string } & FrameworkRestoreFields)
  /** An app with its rollout, so that the next scheduler can continue the rollout. */
  | {
      readonly kind: 'app';
      readonly app: App;
      readonly rollout?: Rollout | undefined;
      readonly agentUpdate?: AgentUpdate | undefined;
      readonly scopeAddresses?: ScopeAddresses | undefined;
      readonly endedTasks?: readonly EndedTask[] | undefined;
      readonly recentAgents?: readonly RecentAgent[] | undefined;
      readonly homes?: HostPathHomes | undefined;
      readonly events?: readonly AppEvent[] | undefined;
      readonly lastFailure?: TaskFailure | undefined;
      readonly forcedAt?: number | undefined;
      readonly failedCheck?: FailedRequestCheck | undefined;
      readonly unansweredCheck?: UnansweredRequestCheck | undefined;
    }
  /** An app's previous versions, newest first: at most 50, plus those that tasks still use. */
  | {
      readonly kind: 'versions';
      readonly appId: string;
      readonly versions: readonly App[];
      /** Archive metadata. Set only for archive entries, where `appId` holds the archive key. */
      readonly archived?: Omit<ArchiveEntry, 'versions'> | undefined;
    }
  | { readonly kind: 'group'; readonly group: Group }
  /** An instance. Health results, readiness results and task status are not stored. */
  | { readonly kind: 'instance'; readonly instance: Instance }
  | { readonly kind: 'reservation'; readonly reservation: Reservation }
  | { readonly kind: 'deployment'; readonly deployment: Deployment }
  | { readonly kind: 'deletion'; readonly deletion: Deletion }
  | { readonly kind: 'writer'; readonly writer: UnreachableWriter }
  | { readonly kind: 'storage-class'; readonly storageClass: StorageClass }
  | ProjectRecord
  | JobRecord;

export type StoredRecordId =
  | { readonly kind: 'app' | 'versions' | 'group' | 'reservation' | 'deployment' | 'deletion'; readonly id: string }
  | { readonly kind: 'writer' | 'storage-class'; readonly id: string }
  | { readonly kind: 'instance'; readonly appId: string; readonly id: string }
  | Pick<ProjectRecord, 'id' | 'kind'>
  | JobRecordId;

/* ---------------------------------------------------------------- events */

export type ServicesEvent =
  /** The masters' complete list of run limits. */
  | {
      readonly kind: 'run-limits';
      readonly limits: readonly claims.RunLimits[];
      readonly deletedAccounts?: readonly string[];
    }
  | { readonly kind: 'quotas'; readonly quotas: readonly QuotaConfig[] }
  /**
   * Stored records, delivered before any other event, in one or more batches: apps first, then versions, then the rest.
   * `hasMore` means that another batch follows.
   */
  | {
      readonly kind: 'loaded';
      readonly records: readonly StoredRecord[];
      readonly hasMore?: boolean | undefined;
      readonly clusterId?: string | undefined;
    }
  /** The master sent SUBSCRIBED. All earlier offers are invalid. */
  | {
      readonly kind: 'connected';
      readonly frameworkId: string;
      /** Whether the master answers implicit reconciliation with `digest` events. */
      readonly hasDigests?: boolean | undefined;
      /** Whether the master serves offer requests. */
      readonly hasRequests?: boolean | undefined;
      /** The number of snapshot restores in the cluster's history. Undefined means 0. */
      readonly snapshotRestores?: number | undefined;
      /** The framework's principal, which its reservations must carry. */
      readonly principal?: string | undefined;
      /** The master's region. Apps without a region constraint run only there. */
      readonly region?: string | undefined;
    }
  | { readonly kind: 'disconnected' }
  | { readonly kind: 'offers'; readonly offers: readonly mesos.Offer[] }
  /** The answer to a `request-offers` effect. It follows the offers that the update has caused. */
  | { readonly kind: 'offer-report'; readonly report: OfferRequestReport }
  | { readonly kind: 'rescinded'; readonly offerId: string }
  | { readonly kind: 'inverse-offers'; readonly offers: readonly mesos.InverseOffer[] }
  | { readonly kind: 'status'; readonly status: mesos.TaskStatus }
  | { readonly kind: 'digest'; readonly digest: TaskDigest }
  | { readonly kind: 'operation'; readonly status: mesos.OperationStatus }
  /** An ACCEPT was not applied (`refused`), or its outcome is unknown. */
  | {
      readonly kind: 'not-accepted';
      /** True if the call had all members of its gangs. */
      readonly isBatch?: boolean | undefined;
      readonly taskIds: readonly string[];
      readonly outcome: 'refused' | 'unknown';
      readonly reason: string;
    }
  | {
      readonly kind: 'agents';
      readonly changed: readonly SchedulerAgent[];
      readonly gone: readonly string[];
      readonly isWhole: boolean;
    }
  | ({ readonly kind: 'secrets' } & SecretListChange)
  | { readonly kind: 'teams'; readonly teams: Teams }
  /** Resource usage by app or job id. Arrives once per report interval, and is empty if the leader did not respond. */
  | { readonly kind: 'usage'; readonly usage: ReadonlyMap<string, WorkloadLoad> }
  /** The part of an ingress's report that its account, `principal`, was authorized to send. */
  | { readonly kind: 'traffic'; readonly report: TrafficReport; readonly principal?: string | undefined }
  | { readonly kind: 'ingresses'; readonly ingresses: readonly KnownIngress[] }
  /** The ingress serves a route table that is at least as new as this `IngressWaits.routeRevision`. */
  | { readonly kind: 'routes-acknowledged'; readonly ingressId: string; readonly revision: number }
  | { readonly kind: 'probed'; readonly results: readonly ProbeResult[] }
  | {
      readonly kind: 'request';
      readonly id: number;
      readonly change: ServicesChange;
      readonly by: ChangeAuthorAndMessage;
    }
  /** The outcome of a `claim` effect. Each effect has exactly one. */
  | { readonly kind: 'claim-result'; readonly role: string; readonly id: number; readonly result: ClaimResult }
  /** The outcome of a `pull-image` effect. Each effect has exactly one, unless the term ends first. */
  | {
      readonly kind: 'image-pulled';
      readonly id: string;
      /** Why an agent could not pull the image in time. Agents that are disconnected or too old to pull ahead are skipped. */
      readonly failure?: string | undefined;
    }
  /** The outcome of a `call-controller` effect. Each effect has exactly one, unless the term ends first. */
  | { readonly kind: 'controller-result'; readonly id: string; readonly result: ControllerResult }
  | { readonly kind: 'job-archive'; readonly entries: readonly ArchivedJob[] }
  | JobEvent
  | { readonly kind: 'tick' };

export type ClaimRequest = Omit<claims.Claim, 'framework_id' | 'role' | 'id' | 'epoch'> & { readonly count: number };

export type ClaimResult =
  | { readonly type: 'status'; readonly status: claims.ClaimStatus }
  | { readonly type: 'released' }
  /** `unsupported`: the leader is of an earlier release or runs with --no-claims. */
  | { readonly type: 'unsupported' | 'failed'; readonly message: string };

export interface ProbeResult {
  readonly instanceId: string;
  readonly incarnation: number;
  /** Index into `healthChecks`, or the kind of another check. */
  readonly check: number | 'readiness' | 'leader';
  /** Set for a leader check: the target of the `probe-leader` effect that the result belongs to. */
  readonly target?: ProbeTarget | undefined;
  readonly isGood: boolean;
  /** True if the host did not respond at all. A refused connection or any HTTP status counts as a response. */
  readonly isSilent?: true | undefined;
  /** True if neither the task's port nor its agent's responded to an attempt to connect. See `ProbeTarget.checksAgent`. */
  readonly isAgentSilent?: true | undefined;
  readonly cause?: string | undefined;
  readonly status?: number | undefined;
  readonly contentType?: string | undefined;
  readonly body?: string | undefined;
}

/* ---------------------------------------------------------------- requests */

/**
 * A change of one app. `spec` is complete and valid, with 0 for service ports to be assigned; null deletes the app.
 * `basedOn` is the version that the change was computed from, or null for a new app. If the version differs by now, the
 * result is `stale` and the caller recomputes the change.
 */
export interface AppChange {
  /** Position of the definition in a group update, which prefixes the paths of its errors. */
  readonly at?: FieldPath | undefined;
  readonly id: string;
  readonly spec: AppSpec | null;
  readonly basedOn: string | null;
  /**
   * Replaces the app's pinned image digests; a changed digest replaces its tasks. Entries for other images are ignored.
   * If undefined, an unchanged or restored configuration keeps its digests, and a new one inherits those of images that
   * are not always pulled.
   */
  readonly imageDigests?: ImageDigests | undefined;
  /** Replaces all tasks even if the spec is unchanged. */
  readonly restarts?: boolean | undefined;
  /**
   * The configuration that this change restores. Needed because after a restart two configurations have the same
   * `spec`.
   */
  readonly restores?: ConfigId | undefined;
  /** True if `spec` comes from the app's history. It may then name smaller or fewer volumes than exist. `restores` implies it. */
  readonly isRollback?: boolean | undefined;
  /** Omits the warning that a rollback risks the data of a project's service. A release makes its own check. */
  readonly acceptsDataRisk?: boolean | undefined;
  /**
   * Allows the app to add and drop volumes, and retains the data when a volume is dropped or the app is deleted. A
   * later app with the same id and role reuses the volumes. Set by releases, which validate the volumes of the whole
   * project.
   */
  readonly keepsVolumes?: boolean | undefined;
}

export type GroupChange = Omit<Group, 'version'> | { readonly id: string; readonly isGone: true };

/**
 * A change, with the roles that the caller is bound to. The roles determine the caller's share of the cluster's limits.
 */
export type ServicesChange = ServicesOperation & {
  readonly boundRoles?: BoundRoles;
  /** With the start of a project or the restart of an app: accepts the data of its volumes despite their known losses. */
  readonly acceptsLosses?: boolean | undefined;
};

/** Any change except that of a project, whose apps and jobs must first be derived from a release. */
export type DefinitionChange = Exclude<ServicesChange, { readonly type: 'project' }>;

type ServicesOperation =
  /** Changes apps and groups in one deployment. */
  | {
      readonly type: 'apps';
      readonly apps: readonly AppChange[];
      readonly groups?: readonly GroupChange[] | undefined;
      /** Changes of jobs that take effect together with those of the apps, or not at all. */
      readonly jobs?: readonly ConditionalJobChange[] | undefined;
      /** Cancels conflicting deployments. */
      readonly force: boolean;
      /** True if the caller did not ask for `force`, which only supersedes a failing deployment. */
      readonly isForceImplied?: boolean | undefined;
      /** Sets `App.rollsBackOnCrashLoop` for the configurations that the change deploys. */
      readonly rollsBackOnCrashLoop?: true | undefined;
      /** Validates the change without applying it. The result is `planned` unless the change would be rejected. */
      readonly isDryRun?: boolean | undefined;
      /** Makes a dry run ignore deployment locks. Has no effect on a real change. */
      readonly ignoresLocks?: boolean | undefined;
      /** True in the dry run of a release, whose storage has been checked together with that of its shared volumes. */
      readonly isStorageChecked?: true | undefined;
    }
  /**
   * Kills instances. They restart unless `scale` is set, which lowers the instance count through a deployment. `wipe`
   * also destroys their volumes.
   */
  | {
      readonly type: 'kill';
      readonly instances: readonly string[];
      readonly scale: boolean;
      readonly wipe: boolean;
      readonly force: boolean;
    }
  /** Rolls a deployment back. With `force`, only stops it. */
  | { readonly type: 'cancel'; readonly deploymentId: string; readonly force: boolean }
  /** Deletes an orphaned reservation, or the orphaned volumes of a known one. `volumeIds` selects among the latter. */
  | {
      readonly type: 'delete-orphan';
      readonly instanceId: string;
      readonly agentId: string;
      readonly volumeIds?: readonly string[] | undefined;
    }
  /** Creates empty volumes for an import, without a task. Constraints do not count the reservation `insteadOf`. */
  | {
      readonly type: 'create-reservation';
      readonly appId: string;
      readonly agentId: string;
      readonly insteadOf?: string | undefined;
      /** The member whose volumes these become, if `insteadOf` does not decide that. */
      readonly memberIndex?: number | undefined;
    }
  /** Ends an import. Its reservation takes the place of `insteadOf`, which defaults to that of `create-reservation`. */
  | {
      readonly type: 'finish-import';
      readonly appId: string;
      readonly instanceId: string;
      readonly insteadOf?: string | undefined;
      /** Name of the volume that was filled. Undefined declares that all volumes are complete. */
      readonly volume?: string | undefined;
      /** If true, only records `volume`, because more volumes follow. */
      readonly isPartial?: boolean | undefined;
      /** The version of the archive, if it has one. */
      readonly data?: ArchivedVersion | undefined;
      /** When the exported volume was last written, in Unix ms, if the archive says so. */
      readonly writtenAt?: number | undefined;
      /** The member whose data the archive has, if it says so. */
      readonly memberIndex?: number | undefined;
    }
  /** Marks all targets of a restore until each is imported, or withdraws the marks. */
  | {
      readonly type: 'mark-restore';
      readonly volumes: readonly { readonly appId: string; readonly instanceId: string; readonly name: string }[];
      readonly isUnrestored: boolean;
    }
  /** Records that the writes which only this volume has were exported, or are not needed. */
  | { readonly type: 'dismiss-volume'; readonly appId: string; readonly instanceId: string; readonly volumeId: string }
  /** Enlarges a shared volume to `size` MB, without a release. */
  | { readonly type: 'grow-volume'; readonly appId: string; readonly size: number }
  /** Stores a class, or deletes it if `storageClass` is null. */
  | {
      readonly type: 'storage-class';
      readonly name: string;
      readonly storageClass: StorageClass | null;
      /** The class that the change was computed from, or null for none. If that differs by now, the result is `stale`. */
      readonly basedOn?: StorageClass | null | undefined;
    }
  /** Attaches the scratch volume of `storage test` to a second agent, before and after detaching it from its holder. */
  | { readonly type: 'storage-test'; readonly instanceId: string; readonly action: 'detach'; readonly agentId: string }
  /** Stores the result of that test in the volume's class. */
  | { readonly type: 'storage-test'; readonly instanceId: string; readonly action: 'record'; readonly fences: boolean }
  /** Records the operator's word that a machine is switched off, which releases its network volumes. */
  | { readonly type: 'power-off'; readonly agentId: string }
  /** Replaces the network volume `name` of a stopped service by one that exists at the provider. The former one stays there. */
  | {
      readonly type: 'adopt-volume';
      readonly appId: string;
      readonly instanceId: string;
      readonly name: string;
      readonly providerId: string;
      readonly context?: Readonly<Record<string, string>> | undefined;
    }
  /** Announces that a live volume export may pause the tasks of an app or shared volume for up to `maxPauseMs`. */
  | { readonly type: 'expect-pause'; readonly appId: string; readonly maxPauseMs: number }
  | { readonly type: 'evacuate'; readonly agentId: string; readonly action: EvacuationAction }
  | ProjectChange
  | { readonly type: 'reset-delay'; readonly appId: string }
  | { readonly type: 'rollout'; readonly appId: string; readonly action: 'promote' | 'pause' | 'resume' | 'abort' };

export type AppChangeResult =
  /** The change created a deployment. `jobs` has one result for each job change in the request. */
  | {
      readonly type: 'deployed';
      readonly deploymentId: string;
      readonly version: string;
      readonly jobs?: readonly JobChangeResult[];
      readonly warnings?: readonly string[];
    }
  | { readonly type: 'done'; readonly jobs?: readonly JobChangeResult[]; readonly warnings?: readonly string[] }
  /** The result of `create-reservation`. The reservation's state shows when its volumes exist. */
  | { readonly type: 'reserved'; readonly instanceId: string }
  /** The result of a dry run. */
  | { readonly type: 'planned'; readonly steps: Deployment['steps'] }
  | ProjectChangeResult
  | { readonly type: 'stale' }
  /** The apps are locked by the listed deployments. */
  | { readonly type: 'locked'; readonly deployments: readonly string[] }
  | { readonly type: 'unknown'; readonly what: string }
  /** A validation that needs the core's state failed, such as exhausted service ports or a dependency cycle. */
  | {
      readonly type: 'refused';
      readonly status: 403 | 409 | 422;
      readonly message: string;
      /** The invalid fields, if the cause is in a definition. */
      readonly errors?: SpecErrors | undefined;
      /** Ids of other jobs that `message` may quote. They are redacted for callers who may not see those jobs. */
      readonly jobIds?: readonly string[] | undefined;
    };

/* ---------------------------------------------------------------- effects */

export type ServicesEffect =
  | { readonly type: 'persist'; readonly kind: 'put'; readonly record: StoredRecord }
  | { readonly type: 'persist'; readonly kind: 'remove'; readonly name: StoredRecordId }
  | AcceptEffect
  | ({ readonly type: 'afterPersist'; readonly kind: 'kill' } & KillRequest)
  /** Applies DESTROY and UNRESERVE through the operator API, which needs no offer. The inventory shows the outcome. */
  | {
      readonly type: 'afterPersist';
      readonly kind: 'free-resources';
      readonly agentId: string;
      readonly operations: readonly mesos.Offer_Operation[];
    }
  /** Acknowledges a status update once its effects are stored. */
  | { readonly type: 'afterPersist'; readonly kind: 'acknowledge'; readonly status: mesos.TaskStatus }
  | { readonly type: 'afterPersist'; readonly kind: 'acknowledge-operation'; readonly status: mesos.OperationStatus }
  | { readonly type: 'afterPersist'; readonly kind: 'answer'; readonly id: number; readonly answer: AppChangeResult }
  /** Sends CLAIM or, without a request, RELEASE_CLAIM. It waits for the store in order to follow earlier ACCEPTs. */
  | {
      readonly type: 'afterPersist';
      readonly kind: 'claim';
      readonly role: string;
      readonly id: number;
      readonly request: ClaimRequest | undefined;
    }
  /** Makes agents pull the images of a definition. `id` is repeated in the `image-pulled` event. */
  | {
      readonly type: 'afterPersist';
      readonly kind: 'pull-image';
      readonly id: string;
      readonly agentIds: readonly string[];
      readonly spec: AppSpec;
      readonly imageDigests: ImageDigests | undefined;
    }
  /** Calls the controller service of a CSI plugin. `id` is repeated in the `controller-result` event. */
  | {
      readonly type: 'afterPersist';
      readonly kind: 'call-controller';
      readonly id: string;
      readonly call: ControllerCall;
    }
  /** The names, ports or backends of these scopes may have changed. It precedes the step's `accept` effects. */
  | { readonly type: 'afterPersist'; readonly kind: 'scopes-changed'; readonly ids: readonly ScopeID[] }
  | { readonly type: 'afterPersist'; readonly kind: 'record-change'; readonly change: WorkloadChange }
  | { readonly type: 'afterPersist'; readonly kind: 'publish'; readonly event: PublishedEvent }
  | {
      readonly type: 'now';
      readonly kind: 'decline';
      readonly offerIds: readonly string[];
      readonly refuseSeconds: number;
    }
  | { readonly type: 'now'; readonly kind: 'accept-inverse'; readonly offerIds: readonly string[] }
  | { readonly type: 'now'; readonly kind: 'suppress'; readonly roles: readonly string[] }
  | {
      readonly type: 'now';
      readonly kind: 'revive';
      readonly roles: readonly string[];
      /** The offer budgets to set before the REVIVE is sent. */
      readonly budgets: readonly OfferBudget[];
    }
  | {
      readonly type: 'now';
      readonly kind: 'request-offers';
      readonly update: OfferRequestUpdate;
    }
  /** Updates the roles that the framework subscribes to. */
  | { readonly type: 'now'; readonly kind: 'roles'; readonly roles: readonly string[] }
  /** Requests `secrets` events for the rest of the term. Sent once, when the first app or job needs them. */
  | { readonly type: 'now'; readonly kind: 'watch-secrets' }
  /** Sends RECONCILE. An empty list requests implicit reconciliation of all tasks. */
  | { readonly type: 'now'; readonly kind: 'reconcile'; readonly tasks: readonly TaskToReconcile[] }
  | {
      readonly type: 'now';
      readonly kind: 'reconcile-operations';
      readonly operations: readonly OperationToReconcile[];
    }
  /** Replaces all probes of an instance. An empty list of checks stops probing. */
  | { readonly type: 'now'; readonly kind: 'probe'; readonly target: ProbeTarget }
  /** Like `probe`, for the leader check of a member. Neither effect replaces the probes of the other. */
  | { readonly type: 'now'; readonly kind: 'probe-leader'; readonly target: ProbeTarget }
  | {
      readonly type: 'now';
      readonly kind: 'log';
      readonly level: 'info' | 'warn';
      readonly fields: Readonly<Record<string, unknown>>;
      readonly message: string;
    }
  | JobEffect;

export interface TaskToReconcile {
  readonly taskId: string;
  readonly agentId?: string | undefined;
}

export interface OperationToReconcile {
  readonly id: string;
  readonly agentId: string;
}

export interface ProbeTarget {
  readonly instanceId: string;
  readonly incarnation: number;
  readonly agentId?: string | undefined;
  /** If set, each probe that follows a failed one also connects to the agent, to tell a hung task from a silent machine. */
  readonly checksAgent?: true | undefined;
  readonly checks: readonly {
    readonly check: ProbeResult['check'];
    readonly host: string;
    readonly port: number;
    /** Set if `host` identifies the task only on its agent's machine. */
    readonly isAgentLocal?: true | undefined;
    readonly definition: HealthCheck | ReadinessCheck | (LeaderCheck & { readonly timeoutSeconds: number });
  }[];
}

/**
 * An event for the event streams: a Marathon event, with `eventType` and `timestamp` in its format, or a mesoctl event
 * (`isExtension`).
 */
export interface PublishedEvent {
  readonly isExtension: boolean;
  readonly type: string;
  readonly at: number;
  readonly body: Readonly<Record<string, unknown>>;
  /** The apps or jobs that the event describes. A reader must be allowed to see all of them. Undefined restricts it to readers who see everything. */
  readonly subjects?: readonly (AppSpec | RunSpec)[] | undefined;
}

export interface KillRequest {
  readonly taskId: string;
  readonly agentId?: string | undefined;
  readonly graceSeconds?: number | undefined;
  /** For the log of a job's task. It follows "the task". */
  readonly cause?: string | undefined;
}

/** An entry for the cluster's history. `text` must contain no value of the definition and no output of a task. */
export interface WorkloadChange {
  readonly at: number;
  readonly spec: AppSpec | JobSpec | StorageClass;
  readonly text: string;
  readonly author?: string | undefined;
  readonly isScaling?: boolean;
  /** True if the entry is about the stop of a run. */
  readonly isKill?: boolean;
}

export interface AcceptEffect {
  readonly type: 'afterPersist';
  readonly kind: 'accept';
  readonly offerIds: readonly string[];
  readonly operations: readonly mesos.Offer_Operation[];
  readonly taskIds: readonly string[];
  /** For gangs, the same launches divided by agent. The master should get all or none of them. */
  readonly parts?: readonly AcceptEffect[] | undefined;
}
