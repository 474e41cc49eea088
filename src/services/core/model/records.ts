/**
 * The core's internal record types. Those of API reports are in `services/records`. HTTP handlers read both kinds
 * (`view.ts`), and the store persists the durable ones. Records are immutable, so a reader may keep one and compare it
 * with `===`.
 *
 * Times named `...At` are Unix milliseconds. A version is the time of a change in Marathon's format:
 * 2026-01-02T10:00:00.000Z.
 */

import type { App, ConfigId, HostPathHomes } from '../../records/apps.js';
import type { Instance } from '../../records/instances.js';

/**
 * Settings for all apps below a group: start order and role enforcement. A group without a record is only an id prefix.
 */
export interface Group {
  readonly id: string;
  readonly dependencies: readonly string[];
  readonly enforceRole: boolean;
  /** The roles of the account that created the group. Undefined if that account was not bound to roles. */
  readonly roles?: readonly string[] | undefined;
  readonly version: string;
  /** The version that created this record. Undefined if an earlier release created it. */
  readonly createdAt?: string | undefined;
}

/**
 * An archive record of a deleted app (`versions`) or of a group's previous settings (`group`). An entry with neither
 * marks a gap: the history of group `id` up to `until` was evicted.
 */
export interface ArchiveEntry {
  readonly id: string;
  /** The version that deleted the app or replaced the settings. */
  readonly until: string;
  /** The last versions of a deleted app, newest first. */
  readonly versions: readonly App[];
  /** The deleted app's home agents, to which a successor returns. */
  readonly homes?: HostPathHomes | undefined;
  readonly group?: Group | undefined;
}

/** The one agent on which an `instances: all` app is replacing its instance. */
export interface AgentUpdate {
  readonly agentId: string;
  /**
   * The id of the configuration to run on the agent (not an app version, despite the name). The update no longer
   * applies once the app's configuration changes.
   */
  readonly version: ConfigId;
  /**
   * Whether the update has stopped a task on the agent. If not, a failure to place the new instance is not attributed
   * to the update.
   */
  readonly replacesTask: boolean;
}

export type DeploymentAction = 'StartApplication' | 'StopApplication' | 'ScaleApplication' | 'RestartApplication';

/**
 * The app changes of one request, divided into sequential steps as in Marathon. A finished deployment is deleted, and
 * only events report its outcome.
 */
export interface Deployment {
  readonly id: string;
  readonly version: string;
  readonly affectedApps: readonly string[];
  readonly steps: readonly (readonly { readonly action: DeploymentAction; readonly app: string }[])[];
  /** Zero-based index of the current step. */
  readonly step: number;
  /** The apps before the request, by id, for rollback; null if the app did not exist. */
  readonly original: Readonly<Record<string, App | null>>;
  /** The groups whose settings the request changed, by id. Undefined if there are none. */
  readonly originalGroups?: Readonly<Record<string, GroupBeforeDeployment>> | undefined;
}

export interface GroupBeforeDeployment {
  /** The group before the deployment. Undefined if the request created it. */
  readonly before?: Group | undefined;
  readonly isDeleted: boolean;
}

export type KillReason = 'deleted' | 'surplus' | 'rollout' | 'maintenance';

export interface ReconcileDecision {
  /** The instances to launch. `agentId` is set if they must run on a specific agent. */
  readonly launch: readonly {
    readonly configId: string;
    readonly count: number;
    readonly agentId?: string | undefined;
  }[];
  readonly end: readonly { readonly instance: Instance; readonly why: KillReason }[];
}

/** How long before a maintenance window instances start to move off the agent. */
export const MAINTENANCE_LEAD_MS = 600_000;
