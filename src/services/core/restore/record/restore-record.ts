/** What the scheduler knows about snapshot restores. It loads from the stored fields, and writes them back unchanged. */

import { appIdFromInstanceId } from '../../../records/instance-id.js';
import type { Reservation, RestoreHold, SeenCopy } from '../../../records/reservations.js';
import type { OrphanedReservation } from '../../model/view.js';
import type { ForgottenTask } from './sightings.js';

/** The fields of the stored framework record that concern restores. Versions before 0.3.0 store none of them. */
export interface FrameworkRestoreFields {
  /** The id of the cluster in which the state was last loaded. */
  readonly clusterId?: string | undefined;
  /** When a scheduler last detected a restore, by loading the state under a different cluster id, in Unix ms. */
  readonly restoredAt?: number | undefined;
  readonly seenOrphans?: readonly OrphanedReservation[];
  readonly forgottenTasks?: readonly ForgottenTask[];
}

/** The fields of a stored reservation that concern restores. */
export type ReservationRestoreFields = Pick<Reservation, 'restoreCount' | 'seenCopies'>;

export class RestoreRecord {
  /** The unverified reservations on which no task may start, by instance id. They are derived, and not stored. */
  holds: ReadonlyMap<string, RestoreHold> = new Map();
  /** The sightings of orphans that have data of projects. */
  orphans: readonly OrphanedReservation[] = [];
  /** The sightings of tasks that the snapshot does not know, oldest first. */
  tasks: readonly ForgottenTask[] = [];
  #origin: Pick<FrameworkRestoreFields, 'clusterId' | 'restoredAt'> = {};
  /** The number of restores in the cluster's history. Undefined if there were none. */
  #count: number | undefined;

  load({ clusterId, forgottenTasks = [], restoredAt, seenOrphans = [] }: FrameworkRestoreFields): void {
    this.#origin = { clusterId, restoredAt };
    this.orphans = seenOrphans;
    this.tasks = forgottenTasks;
  }

  toFrameworkFields(): FrameworkRestoreFields {
    return {
      ...this.#origin,
      ...(this.orphans.length > 0 && { seenOrphans: this.orphans }),
      ...(this.tasks.length > 0 && { forgottenTasks: this.tasks }),
    };
  }

  /** Detects a restore, which always gives the cluster a new id. Returns whether the framework's fields have changed. */
  observeClusterId(clusterId: string | undefined, unixMs: number): boolean {
    const known = this.#origin.clusterId;
    if (clusterId === undefined || clusterId === known) return false;
    this.#origin = { clusterId, restoredAt: known === undefined ? undefined : unixMs };
    return true;
  }

  /** Takes the number of restores that the Raft term shows. It also counts those of snapshots without a cluster id. */
  observeCount(count: number | undefined): void {
    this.#count = count || undefined;
  }

  /** When the last restore was detected by its cluster id, in Unix ms. Undefined if none was. */
  get restoredAt(): number | undefined {
    return this.#origin.restoredAt;
  }

  /** Whether the Raft term shows a restore. False until the scheduler has connected. */
  get hasCountedRestore(): boolean {
    return this.#count !== undefined;
  }

  /** Whether a time in Unix ms is after the last restore. False if none was detected. */
  precedes(unixMs: number): boolean {
    return unixMs > (this.restoredAt ?? Number.POSITIVE_INFINITY);
  }

  /** Whether the record comes from a snapshot, and nothing has shown since that its data is current. */
  isUnverified({ restoreCount = 0 }: ReservationRestoreFields): boolean {
    return restoreCount < (this.#count ?? 0);
  }

  /** Returns the fields of a reservation whose data is known to be current now. */
  toVerifiedFields(): ReservationRestoreFields {
    return { restoreCount: this.#count };
  }

  /** Returns the sightings of the copies that compete with the reservation. Those of an earlier restore do not count. */
  copiesSeenFor({ seenCopies }: Reservation): readonly SeenCopy[] {
    return seenCopies?.restoreCount === (this.#count ?? 0) ? seenCopies.copies : [];
  }

  /** Returns the fields in which a reservation stores those sightings. */
  toSeenCopyFields(copies: readonly SeenCopy[]): ReservationRestoreFields {
    return { seenCopies: { restoreCount: this.#count ?? 0, copies } };
  }

  tasksOf(appId: string): readonly ForgottenTask[] {
    return this.tasks.filter(({ instanceId }) => appIdFromInstanceId(instanceId) === appId);
  }
}
