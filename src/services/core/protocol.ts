/**
 * What the services core is told, and what it asks for. The shell (`../shell`) performs the effects of a step in this order: all `persist` in
 * one write of the store, then `afterPersist`, in their order; `now` waits for nothing. A write that is refused ends the term of this process:
 * another one schedules, and nothing that waited for the write is done.
 */
import type * as mesos from '../../wire/gen/mesos.js';
import type { RunSpec } from '../jobs/job-spec.js';
import type { JobEffect, JobEvent, JobRecord } from '../jobs/protocol.js';
import type { AppSpec, HealthCheck, ReadinessCheck } from '../spec/app-spec.js';
import type { EndedTask } from './ended-tasks.js';
import type {
  App,
  ArchiveEntry,
  ChangeNote,
  Deployment,
  Group,
  Instance,
  Reservation,
  Rollout,
  TaskFailure,
} from './model.js';

/* ---------------------------------------------------------------- what is kept */

export type StoredRecord =
  | { readonly kind: 'framework'; readonly id: string }
  /** With its rollout, so that a takeover goes on with it. */
  | {
      readonly kind: 'app';
      readonly app: App;
      readonly rollout?: Rollout | undefined;
      readonly endedTasks?: readonly EndedTask[] | undefined;
      readonly lastFailure?: TaskFailure | undefined;
    }
  /** Newest first, without the one of today; at most 50, and those that tasks still have. */
  | {
      readonly kind: 'versions';
      readonly appId: string;
      readonly versions: readonly App[];
      /** Set in an entry of the archive, whose key is `appId`. */
      readonly archived?: Omit<ArchiveEntry, 'versions'> | undefined;
    }
  | { readonly kind: 'group'; readonly group: Group }
  /** Of an instance only what a takeover needs is stored: all but health, readiness and the task's facts. */
  | { readonly kind: 'instance'; readonly instance: Instance }
  | { readonly kind: 'reservation'; readonly reservation: Reservation }
  | { readonly kind: 'deployment'; readonly deployment: Deployment }
  | JobRecord;

export type RecordName =
  | { readonly kind: 'app' | 'versions' | 'group' | 'reservation' | 'deployment' | 'job' | 'runs'; readonly id: string }
  | { readonly kind: 'instance'; readonly appId: string; readonly id: string }
  | { readonly kind: 'run'; readonly jobId: string; readonly id: string };

/* ---------------------------------------------------------------- events */

export type ServicesEvent =
  /** First, in one or several parts: those with apps, then those with their versions, before all others. `hasMore`: another one follows. */
  | { readonly kind: 'loaded'; readonly records: readonly StoredRecord[]; readonly hasMore?: boolean | undefined }
  /** SUBSCRIBED. All offers of before are void. */
  | {
      readonly kind: 'connected';
      readonly frameworkId: string;
      /** Of the framework: what it reserves has to name it. */
      readonly principal?: string | undefined;
      /** Of the master: apps that name none stay there. */
      readonly region?: string | undefined;
    }
  | { readonly kind: 'disconnected' }
  | { readonly kind: 'offers'; readonly offers: readonly mesos.Offer[] }
  | { readonly kind: 'rescinded'; readonly offerId: string }
  | { readonly kind: 'inverse-offers'; readonly offers: readonly mesos.InverseOffer[] }
  | { readonly kind: 'status'; readonly status: mesos.TaskStatus }
  | { readonly kind: 'operation'; readonly status: mesos.OperationStatus }
  /** An ACCEPT did not reach the master (`refused`), or nobody knows whether it did. */
  | {
      readonly kind: 'not-accepted';
      readonly taskIds: readonly string[];
      readonly outcome: 'refused' | 'unknown';
      readonly reason: string;
    }
  | {
      readonly kind: 'agents';
      readonly changed: readonly AgentFacts[];
      readonly gone: readonly string[];
      readonly isWhole: boolean;
    }
  | { readonly kind: 'probed'; readonly results: readonly ProbeResult[] }
  | { readonly kind: 'request'; readonly id: number; readonly change: Change; readonly by: ChangeNote }
  | JobEvent
  | { readonly kind: 'tick' };

export interface AgentFacts {
  readonly id: string;
  readonly host: string;
  readonly isDraining: boolean;
  /** It is not connected with the master. */
  readonly isAway?: boolean | undefined;
  /** Of its next maintenance, Unix ms. */
  readonly unavailableAt?: number | undefined;
  readonly attributes: readonly mesos.Attribute[];
  /** It has containers of a Docker engine, too. */
  readonly hasEngine?: boolean | undefined;
  /** True for an agent of an earlier release, which runs every image with Mesos semantics. */
  readonly lacksDockerSemantics?: boolean | undefined;
  readonly region?: string | undefined;
  readonly zone?: string | undefined;
}

export interface ProbeResult {
  readonly instanceId: string;
  readonly incarnation: number;
  /** Place in `healthChecks`, or the readiness check. */
  readonly check: number | 'readiness';
  readonly isGood: boolean;
  readonly cause?: string | undefined;
  readonly status?: number | undefined;
  readonly contentType?: string | undefined;
  readonly body?: string | undefined;
}

/* ---------------------------------------------------------------- requests */

/**
 * `spec`: whole and valid, service ports 0 where any will do; null: the app is to go. `basedOn`: the version that the request was worked out
 * from, null: there was none. Where it is another by now the answer is `stale`, and whoever asks works it out again.
 */
export interface AppChange {
  readonly id: string;
  readonly spec: AppSpec | null;
  readonly basedOn: string | null;
  /** New tasks although nothing else changes. */
  readonly restarts?: boolean | undefined;
  /** The configuration that this change goes back to. After a restart, `spec` alone matches two of them. */
  readonly restores?: string | undefined;
}

export type GroupChange = Omit<Group, 'version'> | { readonly id: string; readonly isGone: true };

export type Change =
  /** One deployment. */
  | {
      readonly type: 'apps';
      readonly apps: readonly AppChange[];
      readonly groups?: readonly GroupChange[] | undefined;
      /** Ends deployments that are in the way. */
      readonly force: boolean;
      /** Changes nothing. The answer is `planned` unless the change would be refused. */
      readonly isDryRun?: boolean | undefined;
      /** Makes a dry run succeed although deployments are in the way. It has no effect on a real change. */
      readonly ignoresLocks?: boolean | undefined;
    }
  /** `scale`: and want as many fewer, by a deployment. `wipe`: with their volumes. Else they start again. */
  | {
      readonly type: 'kill';
      readonly instances: readonly string[];
      readonly scale: boolean;
      readonly wipe: boolean;
      readonly force: boolean;
    }
  /** Back to what was; `force`: just stop. */
  | { readonly type: 'cancel'; readonly deploymentId: string; readonly force: boolean }
  | { readonly type: 'reset-delay'; readonly appId: string }
  | { readonly type: 'rollout'; readonly appId: string; readonly action: 'promote' | 'pause' | 'resume' | 'abort' };

export type Answer =
  | { readonly type: 'deployed'; readonly deploymentId: string; readonly version: string }
  | { readonly type: 'done' }
  /** The result of a dry run. */
  | { readonly type: 'planned'; readonly steps: Deployment['steps'] }
  | { readonly type: 'stale' }
  /** By these deployments. */
  | { readonly type: 'locked'; readonly deployments: readonly string[] }
  | { readonly type: 'unknown'; readonly what: string }
  /** A rule is broken that only the core can judge: service ports used up, a circle of dependencies, too many deployments. */
  | { readonly type: 'refused'; readonly status: 403 | 409 | 422; readonly message: string };

/* ---------------------------------------------------------------- effects */

export type ServicesEffect =
  | { readonly type: 'persist'; readonly kind: 'put'; readonly record: StoredRecord }
  | { readonly type: 'persist'; readonly kind: 'remove'; readonly name: RecordName }
  | {
      readonly type: 'afterPersist';
      readonly kind: 'accept';
      readonly offerIds: readonly string[];
      readonly operations: readonly mesos.Offer_Operation[];
      readonly taskIds: readonly string[];
    }
  | {
      readonly type: 'afterPersist';
      readonly kind: 'kill';
      readonly taskId: string;
      readonly agentId?: string | undefined;
      readonly graceSeconds?: number | undefined;
    }
  /** Each status, once what it changed is safe. */
  | { readonly type: 'afterPersist'; readonly kind: 'acknowledge'; readonly status: mesos.TaskStatus }
  | { readonly type: 'afterPersist'; readonly kind: 'acknowledge-operation'; readonly status: mesos.OperationStatus }
  | { readonly type: 'afterPersist'; readonly kind: 'answer'; readonly id: number; readonly answer: Answer }
  | { readonly type: 'afterPersist'; readonly kind: 'tell'; readonly event: Told }
  | {
      readonly type: 'now';
      readonly kind: 'decline';
      readonly offerIds: readonly string[];
      readonly refuseSeconds: number;
    }
  | { readonly type: 'now'; readonly kind: 'accept-inverse'; readonly offerIds: readonly string[] }
  | { readonly type: 'now'; readonly kind: 'revive' | 'suppress'; readonly roles: readonly string[] }
  /** Roles of the framework: those of its apps. */
  | { readonly type: 'now'; readonly kind: 'roles'; readonly roles: readonly string[] }
  /** None: of all tasks that the master knows. */
  | { readonly type: 'now'; readonly kind: 'reconcile'; readonly tasks: readonly TaskToReconcile[] }
  | {
      readonly type: 'now';
      readonly kind: 'reconcile-operations';
      readonly operations: readonly OperationToReconcile[];
    }
  /** All probes of an instance from now on; none: it is left alone. */
  | { readonly type: 'now'; readonly kind: 'probe'; readonly target: ProbeTarget }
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
  readonly checks: readonly {
    readonly check: number | 'readiness';
    readonly host: string;
    readonly port: number;
    /** Set if `host` identifies the task only on its agent's machine. */
    readonly isAgentLocal?: true | undefined;
    readonly how: HealthCheck | ReadinessCheck;
  }[];
}

/** For event streams: one of Marathon's events, with `eventType` and `timestamp` as it writes them, or one of ours. */
export interface Told {
  readonly isOurs: boolean;
  readonly type: string;
  readonly at: number;
  readonly body: Readonly<Record<string, unknown>>;
  /** The apps or jobs that the event describes. A reader must be allowed to see all of them. Undefined restricts it to readers who see everything. */
  readonly subjects?: readonly (AppSpec | RunSpec)[] | undefined;
}
