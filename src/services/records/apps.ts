/** The versions, rollouts and events of apps, as the scheduler stores and reports them. Times named `...At` are Unix milliseconds. */

import type { AppSpec } from '../spec/app-spec.js';
import type { ImageDigests } from '../spec/image-digests.js';
import type { SecretVersions } from '../spec/secrets/secret-references.js';

/**
 * Identifies a configuration, which is the part of a definition that determines an app's tasks. It equals the `version`
 * of the change that created the configuration. Later versions, such as those of a scaling or a rollback, can share it.
 */
export type ConfigId = string;

export interface App {
  readonly spec: AppSpec;
  /** Timestamp of the latest accepted change. It strictly increases, even if the clock goes backwards. */
  readonly version: string;
  /** Counts the app's versions from 1. It may be absent, so read it through `withVersionNumbers`. */
  readonly number?: number | undefined;
  /** The version that created the app. Undefined if an older mesoctl release created the app. */
  readonly createdAt?: string | undefined;
  readonly lastScalingAt: string;
  /** Identifies the task configuration. Tasks started with another value are outdated. */
  readonly lastConfigChangeAt: ConfigId;
  /** True if the app has been deleted and its remaining instances are stopping. */
  readonly isDeleting: boolean;
  /** True if the deletion keeps the app's persistent volumes. */
  readonly keepsVolumes?: true | undefined;
  /**
   * True until this configuration has passed its stability period. Undefined in versions that an older mesoctl release
   * stored.
   */
  readonly isUnproven?: boolean | undefined;
  /**
   * True if the configuration is rolled back when it enters a crash loop before it was ever stable, and the definition
   * has no `on_failure`. Unset if Marathon's API, a project's release or a mesoctl release before 0.5.0 deployed it.
   */
  readonly rollsBackOnCrashLoop?: true | undefined;
  /** Why this version's deployment did not succeed. Set only after a newer version has replaced it. */
  readonly failure?: ChangeFailure | undefined;
  /** Author and reason of the change, shown in the app's history. */
  readonly by?: ChangeAuthorAndMessage | undefined;
  /**
   * The pinned secret versions, which are part of the configuration. Undefined if the app has no secrets, or until all
   * of them have been available. With `onSecretChange: 'none'`, they are used only to decide whether tasks must be
   * replaced when that setting is later changed to restart them.
   */
  readonly secretVersions?: SecretVersions | undefined;
  /** The digests that the tasks run, which are part of the configuration. Releases before 0.3.0 ignore them and run the tags. */
  readonly imageDigests?: ImageDigests | undefined;
  /** The last update of this configuration's secrets that was rolled back. It is not retried. */
  readonly failedSecretUpdate?: { readonly versions: SecretVersions; readonly reason: string } | undefined;
  /**
   * The unsuccessful rollout that was superseded when a secret update created this version. It is retained because a
   * client may still be waiting for its outcome.
   */
  readonly precedingRollout?: Rollout | undefined;
}

export interface ChangeAuthorAndMessage {
  readonly principal?: string | undefined;
  readonly message?: string | undefined;
}

export type RolloutState =
  'blocked' | 'rolling' | 'awaiting' | 'paused' | 'returning' | 'done' | 'failed' | 'returned' | 'cancelled';

/** The transition of one app from one configuration to another. */
export interface Rollout {
  readonly appId: string;
  readonly deploymentId: string;
  /** The configuration to return to, and to keep running while the rollout is held. Undefined for a new app. */
  readonly from?: ConfigId | undefined;
  readonly to: ConfigId;
  /** How many old instances run while the rollout is blocked or in its canary phase. */
  readonly instancesBefore: number;
  readonly state: RolloutState;
  /** False during the canary phase, and true once the canaries are promoted. Undefined without canaries. */
  readonly isPromoted?: boolean | undefined;
  /** The state that `resume` restores. */
  readonly pausedFrom?: 'rolling' | 'awaiting' | undefined;
  /** When the rollout began or a new instance last became ready, in Unix ms. */
  readonly progressAt: number;
  readonly reason?: string | undefined;
  /** Structured form of `reason`. Ignore it if `reason` is unset: releases before 0.3.0 neither set nor clear it. */
  readonly failure?: ChangeFailure | undefined;
}

/** Whether the rollout can still make progress. A blocked rollout with a `reason` cannot: its deployment has failed. */
export function isRolloutActive(rollout: Rollout | undefined): boolean {
  if (rollout?.state === 'blocked') return rollout.reason === undefined;
  return rollout !== undefined && ['rolling', 'awaiting', 'paused', 'returning'].includes(rollout.state);
}

export type AppEventType =
  /** A new version was accepted. */
  | 'changed'
  /** The scheduler changed the instance count to match the CPU usage. */
  | 'autoscaled'
  /** A rollout completed, and its version has stayed up for the stability period. */
  | 'deployed'
  /** A rollout was paused, resumed, cancelled or rolled back, or it failed. */
  | 'rollout'
  /** The scheduler stopped an instance as planned or requested. */
  | 'stopped'
  | 'check-failed'
  /** A task was killed because of a failure, such as a failed health check, or by a party other than the scheduler. */
  | 'killed'
  | 'exited'
  /** The leader name of an app with members moved, or leads to no member. */
  | 'leader'
  | 'unreachable';

export interface AppEvent {
  readonly type: AppEventType;
  /** Human-readable description. Programs should match on `type` instead. */
  readonly message: string;
  /** Time of the latest occurrence, in Unix ms. `taskId` and `host` belong to that occurrence. */
  readonly at: number;
  readonly taskId?: string | undefined;
  readonly host?: string | undefined;
  /** Set if the event has occurred more than once. */
  readonly repeats?: { readonly count: number; readonly firstAt: number } | undefined;
}

/** The number of instances that one configuration of an app should have now. */
export interface VersionTarget {
  /** The number of the newest app version with this configuration. Undefined if it has left the history. */
  readonly number: number | undefined;
  readonly target: number;
  readonly ready: number;
  /**
   * Why these instances run. Old ones stay to keep enough instances ready (`minimum`), or because the rollout is not
   * advancing (`held`).
   */
  readonly reason: 'current' | 'canary' | 'minimum' | 'held';
}

/** The verdict codes that a single task's failure can cause. `run-failed` means that the task is not restarted. */
export type TaskFailureCode = 'image-unavailable' | 'launch-failed' | 'crash-loop' | 'unhealthy' | 'run-failed';

/** Why an app change did not succeed. It is persisted because a rollback removes the failed tasks. */
export interface ChangeFailure {
  readonly code: TaskFailureCode | 'deadline-exceeded' | 'refused' | 'cancelled' | 'superseded';
  /** Why the scheduler ended the rollout. */
  readonly reason?: string | undefined;
  /** The last task that failed or did not become ready, and the cause. */
  readonly taskId?: string | undefined;
  readonly message?: string | undefined;
  readonly isRolledBack?: true | undefined;
  /** True if neither an operator nor `on_failure` asked for the rollback (`App.rollsBackOnCrashLoop`). */
  readonly isDefaultRollback?: true | undefined;
}

/** Where a project's service has written to host paths. */
export interface HostPathHomes {
  /** An agent for each instance, oldest first. Those beyond the app's number of instances await a scale-up. */
  readonly agents: readonly {
    readonly agentId: string;
    readonly host: string;
    /** The time of the latest snapshot restore after which a task was seen there, in Unix ms. */
    readonly seenAfter?: number | undefined;
  }[];
  /** The hosts between which an instance has moved without the operator's request. */
  readonly move?: { readonly from: string; readonly to: string; readonly at: number } | undefined;
}
