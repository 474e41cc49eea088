/**
 * The part of the web UI protocol (`protocol.ts`) for the backups of volumes. Types only.
 *
 * `volume` is the `reference` of a volume's row, or any other argument of `mesoctl volume backup`.
 */
import type { VolumeUser } from '../fields/services/backup-commands.js';

export interface BackupRow {
  /** The backup ID. Volumes that were saved together share it. */
  readonly id: string;
  /** Unix time in ms. */
  readonly at: number;
  /** An app such as `shop/db`, or a shared volume such as `shop:pgdata`. */
  readonly app: string;
  readonly instance: string;
  readonly volume: string;
  readonly bytes: number;
  /** Set if the volume had lost data before this backup, such as "was emptied after backup 1a2b3c4d". */
  readonly loss?: string | undefined;
}

export interface BackupList {
  /** Newest first, and at most 1,000. */
  readonly backups: readonly BackupRow[];
  /**
   * Set if restic found no repository, and has its message. The first backup then needs `init`. restic before 0.17
   * reports a wrong password or an unreachable server in the same way, so the page shows the message.
   */
  readonly missingRepository?: string | undefined;
  readonly command: string;
}

export interface RestorePlan {
  /** The question of the confirmation. */
  readonly text: string;
  /** A line for each volume that is overwritten. They do not change when its users stop. */
  readonly items: readonly string[];
  /** The name that the user types to confirm. */
  readonly name: string;
  readonly warnings: readonly string[];
  /** A volume of each existing instance or shared volume that is replaced. */
  readonly targets: readonly { readonly reference: string; readonly host: string }[];
  readonly mustStop: readonly VolumeUser[];
  /** The users that the previous restore has stopped, and that are still stopped. */
  readonly leftStopped: readonly VolumeUser[];
  /** True if the volume's agent is lost, unreachable or not active, so that the restore needs another `agent`. */
  readonly needsAgent: boolean;
  readonly command: string;
}

/** A backup or restore that was started from a browser. It continues if the page closes. */
export interface VolumeOperation {
  readonly id: string;
  readonly kind: 'backup' | 'restore';
  readonly state: 'running' | 'succeeded' | 'failed';
  /** Unix time in ms. */
  readonly startedAt: number;
  /** What the command would have printed so far, including its warnings. */
  readonly lines: readonly string[];
  /** The current step while it runs, such as `Restoring shop:pgdata: 12 MB of 80 MB`. */
  readonly progress?: string | undefined;
  /** The cause of a failure. */
  readonly error?: string | undefined;
  /** The users that were stopped for a restore, and have not been started since. */
  readonly stopped?: readonly VolumeUser[] | undefined;
  /** The users that the restore has started again. */
  readonly started?: readonly VolumeUser[] | undefined;
  readonly command: string;
}

interface RestoreChoice {
  readonly volume: string;
  /** The backup ID. */
  readonly backup: string;
  /** The ID or hostname of the agent that gets the data, if not the volume's own. */
  readonly agent?: string | undefined;
}

/** What the user has confirmed. */
interface RestoreConsent {
  /** The items of the plan. The request fails if they have changed since. */
  readonly items: readonly string[];
  /** The names of the users that may be stopped. The request fails if another one uses the volumes. */
  readonly stop?: readonly string[];
  /** The names of the users to start after a success, or after a failure that has changed no volume. */
  readonly start?: readonly string[];
}

export type BackupRequest =
  /** Runs a job on an agent, and takes a few seconds. Send it when the user asks or a backup ends, and do not poll it. */
  | { readonly ask: 'listBackups'; readonly volume: string }
  /** `init` creates the repository first. `acceptShrink` accepts that the volume has lost data. */
  | { readonly ask: 'backUpVolume'; readonly volume: string; readonly init?: boolean; readonly acceptShrink?: boolean }
  /** Changes nothing. It also runs a job. */
  | ({ readonly ask: 'planRestore' } & RestoreChoice)
  /** Stops the volume's users, replaces its files, and starts the users again. */
  | ({ readonly ask: 'restoreBackup' } & RestoreChoice & RestoreConsent)
  /** Starts the users that the latest restore has left stopped. */
  | { readonly ask: 'startVolumeUsers'; readonly volume: string }
  /** Cheap enough to poll every second. */
  | { readonly ask: 'volumeOperation'; readonly volume: string };

export interface BackupResponses {
  readonly listBackups: BackupList;
  /** Arrives once the operation has passed its guards and has begun, as does the response to `restoreBackup`. */
  readonly backUpVolume: VolumeOperation;
  readonly planRestore: RestorePlan;
  readonly restoreBackup: VolumeOperation;
  readonly startVolumeUsers: { readonly started: readonly VolumeUser[] };
  /** The latest operation on the volume's app or shared volume that this master remembers, for up to an hour. */
  readonly volumeOperation: { readonly operation?: VolumeOperation | undefined };
}
