/** Projects and their releases, as the scheduler stores them. Times named `...At` are Unix milliseconds. */

import type { DataVersion } from '../../wire/volume-transfer.js';
import type { AppSpec } from '../spec/app-spec.js';
import type { ProjectSpec, ServiceSpec } from '../spec/project-spec.js';
import type { ChangeAuthorAndMessage, ConfigId } from './apps.js';
import type { Advice, VerdictCode } from './verdict.js';

export const RELEASE_ACTIONS = ['adopt', 'deploy', 'rollback', 'restart', 'stop', 'start'] as const;
export const ACTIVE_RELEASE_STATES = ['preparing', 'applying', 'stabilizing', 'rolling-back'] as const;
export const RELEASE_STATES = [...ACTIVE_RELEASE_STATES, 'succeeded', 'rolled-back', 'failed', 'superseded'] as const;
export const STEP_CHANGES = ['none', 'create', 'update', 'remove'] as const;
export const STEP_STATES = ['waiting', 'applying', 'applied', 'restoring', 'restored', 'kept'] as const;

/** The releases of a project, newest first. Only the first can be active. */
export type Project = readonly [Release, ...Release[]];

export interface Release {
  readonly project: string;
  /** Counts from 1. Release 0 describes the services that the project adopted. */
  readonly number: number;
  readonly plan: ReleasePlan;
  readonly state: (typeof RELEASE_STATES)[number];
  /** A step for every service of the project, by app or job id. Each comes after the steps of its dependencies. */
  readonly steps: Readonly<Record<string, ReleaseStep>>;
  /** For each volume, the images that last used it, in this release or an earlier one. */
  readonly writers?: readonly VolumeWriter[] | undefined;
  /** For each app, the volumes that it last wrote, by mount path. */
  readonly writtenMounts?: Readonly<Record<string, Readonly<Record<string, string>>>> | undefined;
  /** The volumes that services have left without consent, in this release or an earlier one. Some may have ended. */
  readonly abandonedVolumes?: readonly AbandonedVolume[] | undefined;
  readonly restore?: ProjectRestore | undefined;
  /** Why the release cannot advance. */
  readonly obstacle?: ReleaseFailure | undefined;
  /** Why the release did not succeed. If it is set on an active release, that release is rolling back. */
  readonly failure?: ReleaseFailure | undefined;
  /** Why the rollback of the failed release also failed. */
  readonly rollbackFailure?: ReleaseFailure | undefined;
  readonly endedAt?: number | undefined;
}

/** The project's state after the cluster's last snapshot restore. Each new release copies it from the previous one. */
export interface ProjectRestore {
  readonly at: number;
  /** The number of the project's latest release in the snapshot, or 0 if the project was created after the restore. */
  readonly release: number;
  /** Ids of the apps whose data may have been upgraded by a release made after the snapshot. */
  readonly unverified: readonly string[];
}

export interface VolumeName {
  readonly kind: 'shared volume' | 'own volume' | 'driver volume';
  /** The id of the app that mounts the volume. */
  readonly appId: string;
  /** The name as `Mount` has it. */
  readonly name: string;
}

/** A change that gives an app an empty or an earlier volume in place of the one that it last wrote. */
export interface AbandonedVolume {
  readonly left: VolumeName;
  readonly used: VolumeName;
  /** True if `used` was empty, and false if a service had written to it before. */
  readonly wasEmpty: boolean;
  /** True if the app has left `used` again. The record then only says that `used` has writes of its own. */
  readonly hasEnded?: true | undefined;
  readonly at: number;
}

export interface VolumeWriter {
  /** The id of the app. */
  readonly id: string;
  readonly volume: string;
  readonly images: readonly { readonly name: string; readonly digest?: string | undefined }[];
}

/** The part of a release that never changes. It is stored once. */
export interface ReleasePlan {
  readonly action: (typeof RELEASE_ACTIONS)[number];
  /** The number of the release that a rollback restores. */
  readonly restores?: number | undefined;
  readonly acceptsDataRisk?: true | undefined;
  readonly keepsSecrets?: true | undefined;
  readonly createdAt: number;
  readonly by: ChangeAuthorAndMessage;
  readonly spec: ProjectSpec;
  /**
   * True if the release stops the project: no instances run and schedules are disabled. `spec` keeps the instance
   * counts for a later start.
   */
  readonly isStopped?: true | undefined;
  /**
   * The services to restore if the release fails, by id. Null means that the service did not exist. Undefined in a
   * project's first release.
   */
  readonly before?: Readonly<Record<string, DeployedService | null>> | undefined;
}

/** A service as it was deployed. For an app, `configId` also identifies the versions of its secrets. */
export type DeployedService = ServiceSpec & { readonly configId?: ConfigId | undefined };

export interface ReleaseStep {
  readonly change: (typeof STEP_CHANGES)[number];
  /** The step's progress. `kept` means that a rollback leaves the service unchanged; `keptBecause` has the reason. */
  readonly state: (typeof STEP_STATES)[number];
  readonly keptBecause?: string | undefined;
  /**
   * The app configuration that this step deployed. For a rollback step that is still `waiting`, the configuration to
   * restore.
   */
  readonly configId?: ConfigId | undefined;
  /** True once a task of the new definition has run. */
  readonly hasStarted?: true | undefined;
  /** Whether the job's run is still due or has succeeded. Set only for a job that another service needs. */
  readonly migration?: 'due' | 'succeeded' | undefined;
  /** The data on which the migration has succeeded. Undefined if a scheduler before 0.4.0 recorded the success. */
  readonly migratedData?: readonly DataVersion[] | undefined;
  readonly runId?: string | undefined;
  /** For a job, the apps that need it and that the release moves off a volume that it mounts. */
  readonly switches?: readonly VolumeSwitch[] | undefined;
  /**
   * Set while the app is scaled to zero for such a job. `resumesWith` is its earlier count, and is undefined once an
   * irreversible job has started.
   */
  readonly stop?: { readonly resumesWith?: Pick<AppSpec, 'allAgents' | 'instances'> } | undefined;
  /** Number of consecutive failures that crash-loop detection ignores, because a dependency was not ready. */
  readonly excusedFailures?: number | undefined;
}

export interface VolumeSwitch {
  /** The id of the app that uses the volumes. */
  readonly from: string;
  /** The id of the app that runs without them afterwards. It differs from `from` if the service is renamed. */
  readonly to: string;
  /** The shared volumes and host paths, as the job mounts them. */
  readonly volumes: readonly string[];
}

export interface ReleaseFailure {
  readonly code: VerdictCode;
  /** The id of the app or job that is the cause. */
  readonly serviceId?: string | undefined;
  /** Full sentences that name the service and the cause. */
  readonly reason: string;
  readonly taskId?: string | undefined;
  /** What the operator should do if waiting will not resolve the problem. */
  readonly advice?: Advice | undefined;
}

export function isReleaseActive({ state }: Pick<Release, 'state'>): boolean {
  return (ACTIVE_RELEASE_STATES as readonly string[]).includes(state);
}
