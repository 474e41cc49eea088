/** A volume's snapshot in a restic repository, and how snapshots relate. See src/runtime/volumes/backup/DESIGN.md. Pure. */
import type { BackupPlan, BackupVolume } from './backup-task.js';

/** The copy and the data that a backup comes from. Releases before 0.4.0 record no `cluster`, `data` or `rank`. */
export type BackupOrigin = Pick<BackupVolume, 'data' | 'instance' | 'lineage' | 'since'> &
  Pick<BackupPlan, 'cluster' | 'rank'>;

/** A restic snapshot, which holds the archive of one volume. */
export interface Snapshot extends BackupOrigin, Pick<BackupVolume, 'app' | 'name'> {
  readonly snapshotId: string;
  /** The backup id, shared by the snapshots of all volumes that were cloned together. */
  readonly backup: string;
  readonly role: string;
  readonly timeMs: number;
  readonly bytes: number;
  /** True if the clone's volumes have been empty at each of their backups. */
  readonly isBlank?: boolean;
  /** The generation that the clone gave the volume's identity. Releases before 0.5.0 record none. */
  readonly diskGeneration?: number | undefined;
  /** Set if the volume had lost data, which no operator had accepted or restored. */
  readonly loss?: BackupLoss | undefined;
  /** Whether the repository has every volume of the clone. */
  readonly isComplete: boolean;
}

export interface BackupLoss {
  /** The kind of the latest loss. Undefined if 0.4.0 has suspected it from the volume's size. */
  readonly kind: 'emptied' | 'older' | undefined;
  /** The id of the last backup before the first loss, and after further losses also that before the latest one. */
  readonly retained: readonly string[];
}

export interface SnapshotListing {
  /** The snapshots of the task's role, newest first. */
  readonly snapshots: readonly Snapshot[];
  /** The ids of the snapshots that restic has skipped. */
  readonly unreadable: readonly string[];
  /** restic's error, if it may mean that the repository does not exist. */
  readonly missingRepository?: string | undefined;
}

const LOSS_PHRASES = { emptied: 'was emptied', older: 'went back to an older disk', shrunk: 'shrank' };

/** Returns text such as "was emptied after backup 1a2b3c4d". */
export function describeBackupLoss({ kind, retained: [first, latest] }: BackupLoss): string {
  const phrase = LOSS_PHRASES[kind ?? 'shrunk'];
  return latest
    ? `lost data after backup ${first}, and ${phrase} after backup ${latest}`
    : `${phrase} after backup ${first}`;
}

/** Whether the operator has accepted a loss of the backup's volume that happened after the backup. */
export function isBeforeAcceptedLoss({ diskGeneration = 0 }: Snapshot, loss: BackupVolume['loss']): boolean {
  return loss?.isAccepted === true && diskGeneration <= loss.lastGeneration;
}

/** Whether both values are known, and differ. */
export function differ<T>(a: T | undefined, b: T | undefined): boolean {
  return a !== undefined && b !== undefined && a !== b;
}

/** Whether both come from one copy, or from copies that have replaced each other within a cluster. */
export function isSameLineage(a: BackupOrigin, b: BackupOrigin): boolean {
  return a.instance === b.instance || (Boolean(a.lineage) && a.lineage === b.lineage && !differ(a.cluster, b.cluster));
}

/** Whether both are stages of the same data in one lineage. */
export function isSameHistory(a: BackupOrigin, b: BackupOrigin): boolean {
  return isSameLineage(a, b) && !differ(a.data?.id, b.data?.id);
}

/** Returns the newest backup of a copy that has replaced the given one. `all` must be newest first. */
export function findSuccessor(
  all: readonly Snapshot[],
  copy: BackupOrigin & Pick<Snapshot, 'role'>,
): Snapshot | undefined {
  const related = all.filter((one) => one.isComplete && one.role === copy.role && isSameHistory(one, copy));
  return related.find((one) => one.instance !== copy.instance && (one.since ?? 0) > (copy.since ?? 0));
}
