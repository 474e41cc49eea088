/** What others may read of the core between its steps. Everything is a record of `model.ts`: kept, compared by `===`, never changed. */
import type * as mesos from '../../wire/gen/mesos.js';
import type { EndedTask } from './ended-tasks.js';
import type { App, ArchiveEntry, Deployment, Group, Instance, Reservation, Rollout, TaskFailure } from './model.js';

export interface ServicesView {
  /** False until the store is read: nothing below says anything. */
  readonly isLoaded: boolean;
  readonly framework: { readonly id?: string | undefined; readonly isConnected: boolean };
  /** True while the guard against mass kills holds back the kills for failed health checks. */
  readonly areHealthKillsHeld: boolean;
  /** True if most health checks fail at once and no single agent explains it, so the likely cause is the scheduler's network. */
  readonly isProberCutOff: boolean;
  /** By id. */
  readonly apps: ReadonlyMap<string, App>;
  readonly groups: ReadonlyMap<string, Group>;
  /** Deleted apps and earlier settings of groups, by their keys in the store. */
  readonly archive: ReadonlyMap<string, ArchiveEntry>;
  /** The archive knows nothing of the changes before this version, because an earlier release made them. Undefined if it knows all. */
  readonly archiveStart?: string | undefined;
  readonly deployments: ReadonlyMap<string, Deployment>;
  /** By instance id, in the order in which they were made. */
  instancesOf(appId: string): ReadonlyMap<string, Instance>;
  /** Counts only instances that a status update has confirmed and whose agent is not going into maintenance. */
  hasReadyInstance(appId: string): boolean;
  /** When this scheduler learned that the agent is not connected to the leading master, in Unix ms. Undefined if it is connected or unknown. */
  awaySinceOf(agentId: string): number | undefined;
  /** Newest first, today's included. */
  versionsOf(appId: string): readonly App[];
  /** Of an app that changes, or whose last change failed. */
  rolloutOf(appId: string): Rollout | undefined;
  lastFailureOf(appId: string): TaskFailure | undefined;
  /** The most recently ended tasks, newest first. */
  endedTasksOf(appId: string): readonly EndedTask[];
  /** Of an app with persistent volumes; also those that no instance has. */
  reservationsOf(appId: string): readonly SeenReservation[];
  /** undefined: none of its instances waits. */
  waitOf(appId: string): Wait | undefined;
  /** Some of those that the last pass found no use for. */
  unusedOffersOf(appId: string): readonly UnusedOffer[];
  /** Grows with each change of anything that belongs to the app: what was made of it may be kept until then. */
  revisionOf(appId: string): number;
}

export interface SeenReservation extends Reservation {
  /** Why no task can start on its agent now. */
  readonly obstacle?: 'absent' | 'away' | 'draining' | 'maintenance' | undefined;
}

export interface Wait {
  readonly count: number;
  readonly since: number;
  /** Of the back-off; 0: nothing but offers is missing. */
  readonly delayLeftMs: number;
  readonly offers: {
    readonly processed: number;
    readonly unused: number;
    readonly lastUnusedAt?: number | undefined;
    readonly lastUsedAt?: number | undefined;
    /** Of the last pass over all offers, in Marathon's order; names and numbers are its own. */
    readonly rejects: readonly Reject[];
  };
}

export type RejectReason =
  | 'UnfulfilledRole'
  | 'UnfulfilledConstraint'
  | 'NoCorrespondingReservationFound'
  | 'AgentMaintenance'
  | 'InsufficientCpus'
  | 'InsufficientMemory'
  | 'InsufficientDisk'
  | 'InsufficientGpus'
  | 'InsufficientPorts'
  | 'DeclinedScarceResources';

export interface UnusedOffer {
  readonly offer: mesos.Offer;
  readonly reason: RejectReason;
  readonly at: number;
}

export interface Reject {
  readonly reason: RejectReason;
  readonly declined: number;
  readonly processed: number;
}
