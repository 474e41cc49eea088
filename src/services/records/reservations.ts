/** The reserved resources and persistent volumes of instances, as the scheduler stores and reports them. */

import { FRAMEWORK_LABEL } from '../../wire/app-reservations.js';
import type * as mesos from '../../wire/gen/mesos.js';
import type { VolumeIdentity } from '../../wire/volume-identity.js';
import type { ArchivedVersion, DataVersion } from '../../wire/volume-transfer.js';
import { uuidOf } from './instance-id.js';
import type { InstancePlacement } from './instances.js';
import { findNetworkHold, type MoveObstacle, type NetworkVolume, type ReservationMove } from './network-volumes.js';

export type ReservationState =
  /** Stored, but the agent has not confirmed that it created the volumes. */
  | 'creating'
  | 'created'
  /** The volumes were never created, and any reserved resources are to be unreserved. */
  | 'failed'
  /** The agent is gone. If its disk reappears under another agent id, the reservation is recovered. */
  | 'lost'
  /** Wiped, or its app was deleted. The volumes are to be destroyed. */
  | 'released';

/**
 * The reserved resources and persistent volumes of one instance. This record outlives the instance, so a task exit
 * never loses data; the next instance with the same id reuses it.
 */
export interface Reservation {
  readonly instanceId: string;
  /** The id of an app, or one such as "/shop:pgdata" for a copy of a shared volume. */
  readonly appId: string;
  readonly role: string;
  readonly state: ReservationState;
  /** True if the reservation is unused after a scale-down and retained for a later scale-up. */
  readonly isSpare?: boolean | undefined;
  /**
   * When the reservation last became spare or received an import, in Unix ms. The most recent spare is reused first.
   */
  readonly usedUntil?: number | undefined;
  readonly createdAt: number;
  /** Shared volumes only: the reserved size in MB. */
  readonly size?: number | undefined;
  /** Shared volumes only: the size in MB that was requested outside a release. A larger declared size overrides it. */
  readonly wantedSize?: number | undefined;
  /** True if only the data is retained, because the app was deleted or has no volumes of its own. */
  readonly isKept?: true | undefined;
  /** For data that outlives its app: the host users of the workloads that last mounted it (`hostUsersOf`). */
  readonly hostUsers?: readonly string[] | undefined;
  /**
   * Pods only: total reserved CPUs, used to check whether an offer holds the whole reservation. An offer may hold only
   * a part, because the tasks and the executor exit separately.
   */
  readonly cpus?: number | undefined;
  /** For an app with members: the index of the member whose data this is. */
  readonly memberIndex?: number | undefined;
  /** The version of the volumes' content. Read it with `dataVersionOf`. */
  readonly data?: DataVersion | undefined;
  /** What the agent has reported about each volume. A volume of an agent before 0.5.0 has no entry. */
  readonly identities?: readonly KnownIdentity[] | undefined;
  /** The volumes that are on network storage. Never empty. */
  readonly networkVolumes?: readonly NetworkVolume[] | undefined;
  /** Set while the reservation moves with its network volumes, or with those of its shared volume set. */
  readonly move?: ReservationMove | undefined;
  /** The generations that an import has skipped. The content lacks what was written between them. */
  readonly gap?: { readonly after: number; readonly before: number } | undefined;
  /** True for an outdated copy, or a spare that was lost while in use, with writes that its replacement may lack. */
  readonly hasNewerWrites?: true | undefined;
  /** The writes that need no more attention, with at most one entry for each volume. */
  readonly dismissals?: readonly Dismissal[] | undefined;
  /** True for a lost reservation for which its instance waits, instead of starting on empty volumes. */
  readonly isAwaited?: true | undefined;
  /** When the data took its place among the app's instances, in Unix ms. Defaults to `createdAt`. */
  readonly joinedAt?: number | undefined;
  /** True until a task is seen on new volumes, or an import fills one. They rank below all others in a scale-down. */
  readonly isBlank?: true | undefined;
  /** Names of the volumes that an unfinished restore has yet to fill. No task starts on the reservation meanwhile. */
  readonly unrestoredVolumes?: readonly string[] | undefined;
  /** The last successful backup: its start in Unix ms, and the persistence ids and the version that it saved. */
  readonly lastBackup?:
    | { readonly at: number; readonly volumes: readonly string[]; readonly data: ArchivedVersion }
    | undefined;
  /** True while an import is unfinished. No task starts on the reservation meanwhile. */
  readonly isImporting?: true | undefined;
  /** The instance whose data an unfinished import is moving here. */
  readonly insteadOf?: string | undefined;
  /** Names of the volumes that an unfinished import has filled so far. */
  readonly importedVolumes?: readonly string[] | undefined;
  /** True once the data has moved to another reservation. No task starts here until an import replaces it. */
  readonly isOutdated?: true | undefined;
  /** The id that this copy shares with those that it replaced, and when it did so, in Unix ms. See `lineageOf`. */
  readonly lineage?: { readonly id: string; readonly since: number } | undefined;
  /** The cluster's number of snapshot restores when the data was last known to be current. Undefined means 0. */
  readonly restoreCount?: number | undefined;
  /** Names of the volumes that earlier tasks mounted, but the last did not. The inventory shows whether they still exist. */
  readonly formerVolumes?: readonly string[] | undefined;
  /** The copies with possibly newer data that were seen after this snapshot restore. Their agents may have left since. */
  readonly seenCopies?: { readonly restoreCount: number; readonly copies: readonly SeenCopy[] } | undefined;
  /**
   * True for an orphaned reservation that an operator has deleted, or that had no volumes. Only the volumes in `place`
   * are destroyed, and only on that agent.
   */
  readonly wasOrphan?: true | undefined;
  /**
   * True if the reservation may have been grown or partly freed. A successful UNRESERVE may then cover only part of it,
   * so only the agent's inventory of reservations can confirm that nothing is left.
   */
  readonly mayBeSplit?: true | undefined;
  /** The container paths of orphaned volumes that an operator has deleted, until they are destroyed. */
  readonly releasedVolumes?: readonly string[] | undefined;
  /** Incarnation and placement of the last task that used the reservation. */
  readonly incarnation: number;
  readonly place: InstancePlacement;
  /** Error message of the failed RESERVE or CREATE. */
  readonly reason?: string | undefined;
  /** When the record of a failed or released reservation expires, in Unix ms. */
  readonly until?: number | undefined;
}

/** The identity that a volume has now. If its generation has ever fallen, `loss` has the higher one. */
export interface KnownIdentity extends Omit<VolumeIdentity, 'role'> {
  /** The volume's latest loss. An import or the return of the newer disk clears it. */
  readonly loss?: VolumeLoss | undefined;
}

/** The fact that a volume lacks data which it had before. */
export interface VolumeLoss {
  /** `older`: the agent has reported a lower generation than the known one. `emptied`: all its files have vanished. */
  readonly kind: 'older' | 'emptied';
  /** When the scheduler learned of the loss, in Unix ms. */
  readonly at: number;
  /** The highest generation that is known to have had the data. A backup with a higher one was made after the loss. */
  readonly lastGeneration: number;
  /** Older disks only: the generation with which the disk has returned. */
  readonly foundGeneration?: number | undefined;
  /** True once a task has been allowed to use the remaining data. A hold would then prevent nothing. */
  readonly wasUsed?: true | undefined;
  /** True once an operator has accepted the remaining data with `--accept-data-risk`. */
  readonly isAccepted?: true | undefined;
}

/** A loss that an operator has yet to repair or accept. */
export interface OpenLoss extends Pick<VolumeLoss, 'at' | 'foundGeneration' | 'kind'> {
  /** The persistence id. */
  readonly id: string;
  /** The volume's name in the definition. */
  readonly name: string;
  /** Whether no task may start on the volume. */
  readonly isHeld: boolean;
  /** The project whose services use the volume, if any. */
  readonly project?: string | undefined;
  /** The start of a backup with data that the volume lacks, in Unix ms. Undefined if `newerCopy` is newer still. */
  readonly newerBackupAt?: number | undefined;
  readonly newerCopy?: { readonly instanceId: string; readonly host: string; readonly writtenAt: number } | undefined;
}

/** The state of a volume when an operator exported or dismissed it. It does not cover later writes. */
export interface Dismissal {
  /** The persistence id. */
  readonly id: string;
  /** The generation of the reservation's `DataVersion`. */
  readonly generation: number;
  readonly writtenAt?: number | undefined;
}

/** Why an agent cannot start tasks. `draining` also covers an agent that is deactivated or full. */
export type AgentObstacle = 'absent' | 'away' | 'draining' | 'maintenance';

export interface ReservationStatus extends Reservation {
  /** Why no task can currently start on the reservation's agent. */
  readonly obstacle?: AgentObstacle | undefined;
  /** The exhausted host resource, if that is why the agent is deactivated. */
  readonly full?: string | undefined;
  /**
   * The volumes that exist on the agent. After a rollback they can be larger or more numerous than the app defines.
   * Undefined if the master does not report them.
   */
  readonly volumes?: readonly ReservedVolume[] | undefined;
  /** Set while no task may start on the reservation, because its record comes from a snapshot. */
  readonly restoreHold?: RestoreHold | undefined;
  /** True if the agent does not have the reservation: the record comes from a snapshot, or `hasVanished`. */
  readonly isMissing?: true | undefined;
  /** True if the agent no longer has volumes that it has reported, as on a disk from before their creation. */
  readonly hasVanished?: true | undefined;
  /** Undefined if there is none. */
  readonly losses?: readonly OpenLoss[] | undefined;
  /** True if the agent is unreachable or gone, and may still have one of the network volumes mounted. */
  readonly isStranded?: true | undefined;
  /** True if it is stranded, and leaves that agent without an operator. */
  readonly failsOver?: true | undefined;
  /** True if the reservation moves with network volumes, and has no data on its agent. */
  readonly isMovable?: true | undefined;
  /** Set while the reservation has to move, and has nowhere to go. */
  readonly moveObstacle?: MoveObstacle | undefined;
  /** Set while the reservation is too small for its app. */
  readonly resize?: ResizeStatus | undefined;
}

export interface SharedVolumeStatus {
  /** The project and the volume's name, such as "shop:pgdata". */
  readonly volume: string;
  /** The copy with the current data, which may be lost or not yet created. */
  readonly current?: ReservationStatus | undefined;
  /** Another copy that may have data, set if there is no current copy. */
  readonly otherCopy?: Omit<OrphanedCopy, 'paths'> | undefined;
  /** True if there is no current copy, and the release in effect does not ask for one. */
  readonly isUndeclared?: boolean | undefined;
  /** Why the volume could not be created or grown with the last offer, as a clause. */
  readonly shortage?: string | undefined;
  /** Set if the volume and its services would exceed a quota limit. Offers are then too small on every agent. */
  readonly quotaLimit?: string | undefined;
}

export interface OrphanedCopy {
  /** How commands refer to the copy. */
  readonly name: string;
  readonly host: string;
  /** True if the copy cannot be exported, because its agent has left the cluster or is unreachable. */
  readonly isAbsent?: true | undefined;
  /** The container paths of its volumes. */
  readonly paths: readonly string[];
  /** When the copy was last written, in Unix ms, if that is known. */
  readonly writtenAt?: number | undefined;
  /** The further copies of the same app or shared volume. None of them is known to be newer. */
  readonly others?: readonly Pick<OrphanedCopy, 'host' | 'name' | 'writtenAt'>[] | undefined;
}

/** Returns the shared volume of which the reservation is a copy, if any. */
export function sharedVolumeIn({ appId = '' }: { readonly appId?: string | undefined }): string | undefined {
  return appId.includes(':') ? appId.slice(1) : undefined;
}

/** Returns the version of the reservation's content. A record that stores none is at generation 0. */
export function dataVersionOf({ appId, data, instanceId, lineage }: Reservation): DataVersion {
  // The lineage of a shared volume is its name, which a recreated volume also has.
  return data ?? { id: (sharedVolumeIn({ appId }) ? undefined : lineage?.id) ?? uuidOf(instanceId), generation: 0 };
}

/**
 * Returns why the reservation's volumes may not hold the data that their service last wrote. No task starts on them
 * unless this is undefined. See src/services/core/volumes/DESIGN.md.
 */
export function dataHoldOf(reservation: ReservationStatus) {
  if (reservation.restoreHold !== undefined) return 'unverified';
  const networkHold = findNetworkHold(reservation);
  if (networkHold !== undefined) return networkHold;
  if (reservation.isMissing) return 'missing';
  if (reservation.isOutdated) return 'outdated';
  if (reservation.state === 'lost') return 'lost';
  if (reservation.isImporting) return 'importing';
  if (reservation.unrestoredVolumes?.length) return 'unrestored';
  return reservation.losses?.find(({ isHeld }) => isHeld)?.kind;
}

/** Returns the agent that has the reservation, or to which it is moving. */
export function targetAgentIdOf({ move, place }: Reservation): string {
  return (move ?? place).agentId;
}

/** Whether the reservation is retained even if no app has its `appId`. */
export function outlivesApp(reservation: Partial<Pick<Reservation, 'appId' | 'isKept'>>): boolean {
  return reservation.isKept === true || sharedVolumeIn(reservation) !== undefined;
}

export interface SeenCopy {
  readonly instanceId: string;
  readonly agentId: string;
  readonly host: string;
  /** When the copy was last written, in Unix ms, if that is known. */
  readonly writtenAt?: number | undefined;
}

export interface RestoreHold {
  /** Other copies of the app's volumes that may have newer data. If empty, the hold waits for agents to reregister. */
  readonly otherCopies: readonly (Omit<SeenCopy, 'agentId'> & {
    readonly isAbsent?: true;
    /** The container paths of the copy's volumes, if its agent has reported them. */
    readonly paths?: readonly string[] | undefined;
  })[];
  /** The container paths of the volumes that an import must fill. Undefined unless the app has its own volumes. */
  readonly paths?: readonly string[] | undefined;
}

export interface ReservedVolume {
  readonly id: string;
  readonly containerPath: string;
  /** The size in MB. */
  readonly size: number;
  /** When the volume was last written, in Unix ms. Undefined if its agent does not report that. */
  readonly writtenAt?: number | undefined;
}

export interface ResizeStatus {
  /** The resources to add. Undefined once they are reserved. */
  readonly needed?: ResourceShortage | undefined;
  /** The part of `needed` that the agent's last offer lacked. Undefined if there was no such offer. */
  readonly missing?: ResourceShortage | undefined;
  readonly obstacle?: ResizeObstacle | undefined;
  /** The error message of the last failed operation. */
  readonly failure?: string | undefined;
}

/** Amounts of resources. `mem` and `disk` are in MB, and a port of 0 stands for any port. */
export interface ResourceShortage {
  readonly cpus: number;
  readonly mem: number;
  readonly disk: number;
  readonly gpus: number;
  readonly ports: readonly number[];
}

/** A reason why a resize cannot finish, however much capacity the agent has. */
export interface ResizeObstacle {
  readonly kind: 'mount-disk' | 'other-principal' | 'volume-missing' | 'unlisted' | 'growth-failed';
  /** The container path of the affected volume. */
  readonly volume?: string | undefined;
}

/** Why an instance could not restart if stopped: the only agent that it can use would not start the new task. */
export interface RestartBlocker {
  readonly instanceId: string;
  readonly host: string;
  /** `unsupported` means that the agent lacks a feature that the definition needs. */
  readonly obstacle: AgentObstacle | 'unsupported';
  /** The exhausted host resource, if that is why the agent is deactivated. */
  readonly full?: string | undefined;
}

/** Reads a reservation label, in either the legacy or the refined reservation format. */
export function labelOf({ reservation, reservations }: mesos.Resource, name: string): string | undefined {
  return (reservations?.at(-1) ?? reservation)?.labels?.labels?.find(({ key }) => key === name)?.value;
}

/** Returns the id of the framework that reserved the resource for an instance, if any. */
export function reservingFrameworkOf(resource: mesos.Resource): string | undefined {
  return labelOf(resource, FRAMEWORK_LABEL);
}
