/** Describes why a reservation cannot be used or resized. The problem list and `why app` share these texts. Pure. */

import { formatCountWithNoun, formatMegabytes } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { lastWriteOf } from '../../records/copies.js';
import { uuidOf } from '../../records/instance-id.js';
import {
  type ReservationStatus,
  type ResizeStatus,
  type ResourceShortage,
  type RestartBlocker,
  sharedVolumeIn,
} from '../../records/reservations.js';
import { describeAgentObstacle } from './agent-obstacles.js';
import { describeCopy, describeLastWrite } from './copy-messages.js';
import { describeLoss, firstLossOf } from './loss-messages.js';
import { explainNetworkWait, localHoldOf } from './network-volume-messages.js';

/** Returns a clause that says why a task is not replaced. */
export function describeRestartBlocker({ full, host, obstacle }: RestartBlocker): string {
  return `its task could not start again on ${host}, which ${describeAgentObstacle(obstacle, full)}`;
}

/** Returns a clause that explains why the reservation's data or agent lets no task start. Undefined if neither does. */
export function describeVolumeWait(reservation: ReservationStatus): string | undefined {
  const ofNetwork = explainNetworkWait(reservation);
  if (ofNetwork !== undefined) return ofNetwork.cause;
  const { full, place } = reservation;
  const hold = localHoldOf(reservation);
  const shared = sharedVolumeIn(reservation);
  if (reservation.hasVanished)
    return `${place.host} no longer has ${shared ? `its volume ${shared}` : 'its volumes'}, as after a return to an older disk`;
  if (hold === 'unverified' || hold === 'missing') return describeSnapshotHold(reservation);
  if (hold === 'outdated') return `its volumes on ${place.host} are the outdated copy of a move`;
  const obstacle = hold === 'lost' ? 'absent' : reservation.obstacle;
  if (obstacle !== undefined)
    return `${shared ? `its volume ${shared} is` : 'its volumes are'} on ${place.host}, which ${describeAgentObstacle(obstacle, full)}`;
  if (hold === 'importing') return `an import into its volumes on ${place.host} has not finished`;
  const loss = firstLossOf(reservation);
  if (loss !== undefined && hold === loss.kind) return describeLoss(reservation, loss);
  return (
    hold && `a restore has not finished: it has yet to fill ${shared ?? reservation.unrestoredVolumes?.join(', ')}`
  );
}

/** Runs continue after `project stop`, and keep a shared volume in use. */
export const ADVICE_TO_STOP_RUNS = 'Stop any run that mounts it ("mesoctl job queue --all" lists runs)';

/** Returns a sentence with the command that stops the tasks on a reservation. */
export function adviseToStop({ appId }: Pick<ReservationStatus, 'appId'>): string {
  const project = sharedVolumeIn({ appId })?.split(':')[0];
  return project === undefined
    ? `Stop its app first: ${sh`mesoctl app scale ${appId.slice(1)} 0`}`
    : `${ADVICE_TO_STOP_RUNS}, and its project: ${sh`mesoctl project stop ${project}`}`;
}

function describeSnapshotHold(reservation: ReservationStatus): string {
  const { isMissing, place, restoreHold } = reservation;
  const copies = restoreHold?.otherCopies.map((one) =>
    describeCopy({ ...one, name: uuidOf(one.instanceId).slice(0, 8) }),
  );
  const written = copies?.length && !isMissing ? ` (${describeLastWrite(lastWriteOf(reservation))})` : '';
  const own = `its volumes on ${place.host}${written} ${isMissing === true ? 'were deleted after' : 'date from before'} the restored snapshot`;
  if (copies !== undefined && copies.length > 0) return `${own}, and newer data may be in ${copies.join(', ')}`;
  if (copies !== undefined) return `${own}, and an agent that has not returned yet may have newer data`;
  return own;
}

/** Formats resources as a list, such as `2 cpus, 1G mem, port 5432`. */
export function formatShortage({ cpus, disk, gpus, mem, ports }: ResourceShortage): string {
  const dynamic = ports.filter((port) => port === 0).length;
  return [
    cpus > 0 && `${cpus} cpus`,
    mem > 0 && `${formatMegabytes(mem)} mem`,
    disk > 0 && `${formatMegabytes(disk)} disk`,
    gpus > 0 && `${gpus} gpus`,
    ...ports.map((port) => port > 0 && `port ${port}`),
    dynamic > 0 && formatCountWithNoun(dynamic, 'port'),
  ]
    .filter(Boolean)
    .join(', ');
}

/** Returns a clause that says what a resize is waiting for, and on which agent. */
export function describeResize(
  reservation: ReservationStatus,
  { failure, missing, needed, obstacle }: ResizeStatus,
): string {
  const { host } = reservation.place;
  if (reservation.obstacle !== undefined)
    return `its reservation must grow on ${host}, which ${describeAgentObstacle(reservation.obstacle, reservation.full)}`;
  switch (obstacle?.kind) {
    case 'mount-disk':
      return `its volume ${obstacle.volume} on ${host} is a whole MOUNT disk and cannot grow`;
    case 'other-principal':
      return `its volume ${obstacle.volume} on ${host} was reserved under another principal and cannot grow`;
    case 'volume-missing':
      return `its volume ${obstacle.volume} no longer exists on ${host}`;
    case 'unlisted':
      return `the master does not report its reservation on ${host}`;
    default:
  }
  if (failure !== undefined && missing === undefined)
    return `its reservation on ${host} could not be resized: ${failure}`;
  if (needed === undefined) return `its volumes on ${host} are being enlarged`;
  const offered = missing === undefined ? 'has offered nothing' : `lacks ${formatShortage(missing)}`;
  return `${describeGrowth(needed, host)}, which ${offered}`;
}

/** Returns a clause that says by how much a reservation must grow. */
export function describeGrowth(needed: NonNullable<ResizeStatus['needed']>, host: string): string {
  return `its reservation must grow by ${formatShortage(needed)} on ${host}`;
}
