/**
 * How the scheduler asks an agent to run its backup program as a task. See src/runtime/volumes/backup/DESIGN.md. Pure.
 */

import type * as mesos from './gen/mesos.js';
import type { ArchivedVersion } from './volume-transfer.js';

/** The environment variable that holds the `BackupPlan` as JSON. */
export const BACKUP_PLAN_VARIABLE = 'MESOCTL_BACKUP_PLAN';
/** The environment variable that holds restic's settings, in the format of an environment file. */
export const BACKUP_SECRET_VARIABLE = 'MESOCTL_BACKUP_SECRET';
/** The environment variable that lets a run create the restic repository. Only `volume backup --init` sets it. */
export const BACKUP_INIT_VARIABLE = 'MESOCTL_BACKUP_INIT';
/** The environment variable with which `volume backup --accept-shrink` accepts the losses of the volumes. */
export const BACKUP_SHRINK_VARIABLE = 'MESOCTL_BACKUP_ACCEPT_SHRINK';
/** The exit status of a backup that was saved, but of a volume that has lost data. Its run succeeds. */
export const BACKUP_AFTER_LOSS_STATUS = 65;

/** The environment variable that holds a `BackupRead` as JSON. The task then reads the repository, and saves nothing. */
export const BACKUP_READ_VARIABLE = 'MESOCTL_BACKUP_READ';
/**
 * Replaces `BACKUP_SECRET_VARIABLE` in a task that reads. An agent that predates reads would start a backup instead, and
 * must therefore find no repository.
 */
export const BACKUP_READ_SECRET_VARIABLE = 'MESOCTL_BACKUP_READ_SECRET';
/** The file in the sandbox to which a task writes its `SnapshotListing` as JSON. */
export const SNAPSHOT_LISTING_FILE = 'snapshots.json';

export interface BackupRead {
  /** The id of the snapshot whose archive the task offers for an import. Without it, the task lists the snapshots. */
  readonly snapshotId?: string | undefined;
}

/** With a volume's mount path appended, the task label that holds the shell command which copies that volume. */
export const BACKUP_COMMAND_LABEL_PREFIX = 'mesoctl.backup-command:';
/** The environment variable that names the directory which a backup command fills. */
export const BACKUP_DIR_VARIABLE = 'MESOCTL_BACKUP_DIR';

export const KEEP_PERIODS = ['last', 'hourly', 'daily', 'weekly', 'monthly', 'yearly'] as const;

export interface BackupVolume {
  /** The persistence id. */
  readonly id: string;
  /** An app such as `shop/db`, or a shared volume such as `shop:pgdata`. */
  readonly app: string;
  /** The short id of the app's instance, or of the shared volume's copy. */
  readonly instance: string;
  readonly name: string;
  /** An id that all copies of the same data share. A move changes `instance`, but not this id. */
  readonly lineage?: string | undefined;
  /** The version when the job was last built. Unless it is final, a task may have raised the generation since. */
  readonly data?: ArchivedVersion | undefined;
  /** When this copy became the current one of its lineage, in Unix ms. */
  readonly since?: number | undefined;
  /** True if the volume has `protect: false`, so that no loss of its data is reported. */
  readonly isCache?: true | undefined;
  /** The latest loss that the scheduler knows of. */
  readonly loss?:
    | {
        readonly kind: 'emptied' | 'older';
        /** The highest generation that is known to have had the data. */
        readonly lastGeneration: number;
        readonly isAccepted?: true | undefined;
        /** The `emptiedAt` that the scheduler knows. An acceptance does not cover a higher one. */
        readonly emptiedAt?: number | undefined;
      }
    | undefined;
  /** The user of the volume's tasks, for mapping file owners. An empty name stands for the framework's user. */
  readonly user?: { readonly name: string; readonly isContainerRoot: boolean } | undefined;
}

export interface BackupPlan {
  /** The volumes that are cloned together. */
  readonly volumes: readonly BackupVolume[];
  /** The lineages that these volumes may have replaced. Undefined if they are unknown, as in a rebuilt cluster. */
  readonly predecessors?: readonly string[] | undefined;
  /** The framework id of the cluster's scheduler. */
  readonly cluster?: string | undefined;
  /** The position of an app's instance in the order in which the instances start, from 0. */
  readonly rank?: number | undefined;
  /** The writable mounts of the app or project that no backup covers, as `SERVICE:PATH`. */
  readonly uncovered?: readonly string[] | undefined;
  readonly maxPauseMs: number;
  /** The number of backups to keep for each period in `KEEP_PERIODS`. */
  readonly keep?: Readonly<Record<string, number | undefined>> | undefined;
}

/**
 * Whether this is a backup task, for which the agent runs its built-in backup program. The task must have no checks,
 * executor, URIs or container settings other than networks, because these could supply code or files.
 */
export function isBackupTask(
  task: Pick<mesos.TaskInfo, 'check' | 'command' | 'container' | 'executor' | 'health_check'>,
): boolean {
  const { check, command, container, executor, health_check } = task;
  if (!command?.environment?.variables?.some(({ name }) => name === BACKUP_PLAN_VARIABLE)) return false;
  const { network_infos: _, type = 'MESOS', ...settings } = container ?? {};
  const extras = [check, executor, health_check, command.uris, ...Object.values(settings)];
  return type === 'MESOS' && extras.flat().every((extra) => extra === undefined);
}
