/** Projects and their releases, as the scheduler stores them. Times named `...At` are Unix milliseconds. */

import type { ProjectSpec, ServiceSpec } from '../../spec/project-spec.js';
import type { VerdictCode } from '../verdict.js';
import type { ChangeAuthorAndMessage, ConfigId } from './apps.js';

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
  /** The step of each service that the plan has or removes. */
  readonly steps: Readonly<Record<string, ReleaseStep>>;
  /** Why the release did not succeed. An active release that has one is rolling back. */
  readonly failure?: ReleaseFailure | undefined;
  /** Why its rollback did not succeed either. */
  readonly rollbackFailure?: ReleaseFailure | undefined;
  readonly endedAt?: number | undefined;
}

/** The part of a release that never changes. It is stored once. */
export interface ReleasePlan {
  readonly action: (typeof RELEASE_ACTIONS)[number];
  /** The number of the release that a rollback restores. */
  readonly restores?: number | undefined;
  readonly createdAt: number;
  readonly by: ChangeAuthorAndMessage;
  readonly spec: ProjectSpec;
  /** True if no instance may run and no schedule is due. `spec` has the counts for a later start. */
  readonly isStopped?: true | undefined;
  /** The services that the project keeps although `spec` does not have them. */
  readonly others: readonly string[];
  /** What a failure restores, for each service that the release changes and that existed. Undefined in a first release. */
  readonly before?: Readonly<Record<string, DeployedService>> | undefined;
}

/** The configuration identifies the versions of an app's secrets. */
export type DeployedService = ServiceSpec & { readonly configId?: ConfigId | undefined };

export interface ReleaseStep {
  readonly change: (typeof STEP_CHANGES)[number];
  /** `kept` means that a rollback leaves the service as it is, for `keptBecause`. */
  readonly state: (typeof STEP_STATES)[number];
  readonly keptBecause?: string | undefined;
  /** The configuration that the release has given an app. */
  readonly configId?: ConfigId | undefined;
  /** True once a task of the new definition may have started. */
  readonly hasStarted?: true | undefined;
  /** Set for a job that another service needs. */
  readonly migration?: 'due' | 'succeeded' | undefined;
  readonly runId?: string | undefined;
  /** The consecutive failures that the service had while one of its dependencies was not ready. */
  readonly excusedFailures?: number | undefined;
}

export interface ReleaseFailure {
  readonly code: VerdictCode;
  readonly service?: string | undefined;
  /** The cause, as a clause. */
  readonly reason: string;
  readonly taskId?: string | undefined;
}

export function isReleaseActive({ state }: Pick<Release, 'state'>): boolean {
  return (ACTIVE_RELEASE_STATES as readonly string[]).includes(state);
}
