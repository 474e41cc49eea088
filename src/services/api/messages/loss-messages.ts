/** Describes a volume that lacks data which it had before, and the ways out. Pure. */

import { sh } from '../../../base/text/shell-word.js';
import { uuidOf } from '../../records/instance-id.js';
import { type OpenLoss, type ReservationStatus, sharedVolumeIn } from '../../records/reservations.js';
import type { Advice } from '../../records/verdict.js';
import { formatUtc } from './copy-messages.js';

/** Returns the loss to explain first: one that holds launches, if there is one. */
export function firstLossOf({ losses = [] }: Pick<ReservationStatus, 'losses'>): OpenLoss | undefined {
  return losses.find(({ isHeld }) => isHeld) ?? losses[0];
}

/** Returns a clause, such as `its volume data on n1 was found empty, although it had files before`. */
export function describeLoss(reservation: ReservationStatus, loss: OpenLoss): string {
  const { foundGeneration = 0, kind, name, newerBackupAt, newerCopy } = loss;
  const volume = `its volume ${sharedVolumeIn(reservation) ?? name} on ${reservation.place.host}`;
  const fact =
    kind === 'emptied'
      ? `${volume} was found empty, although it had files before`
      : `${volume} has returned to an older disk, and lacks what was written after ${formatUtc(foundGeneration)}`;
  if (newerBackupAt !== undefined) return `${fact}. The backup of ${formatUtc(newerBackupAt)} has newer data`;
  if (newerCopy === undefined) return fact;
  const { host, instanceId, writtenAt } = newerCopy;
  return `${fact}. The copy ${uuidOf(instanceId).slice(0, 8)} on ${host}, last written ${formatUtc(writtenAt)}, has newer data`;
}

/** `instances` is the number to which an app outside a project is scaled after the restore. */
export function adviseOnLoss(reservation: ReservationStatus, loss: OpenLoss, instances = 0): Required<Advice> {
  const { isHeld, kind, newerBackupAt, newerCopy, project } = loss;
  const owner = reservation.appId.slice(1);
  const hasSeveral = (reservation.volumes ?? reservation.place.volumes ?? []).length > 1;
  const referenceTo = ({ instanceId }: { readonly instanceId: string }, isSingle = hasSeveral) =>
    `${owner}/${uuidOf(instanceId).slice(0, 8)}${isSingle ? `:${loss.name}` : ''}`;
  const accept = `${project === undefined ? sh`mesoctl app restart ${owner}` : sh`mesoctl project start ${project}`} --accept-data-risk`;
  const acceptance = `To ${isHeld ? 'start on' : 'keep'} the data as it is, run "${accept}".`;
  const disk = kind === 'older' && isHeld ? 'If the newer disk still exists, start the agent with it. ' : '';
  const target = referenceTo(reservation);
  if (newerBackupAt === undefined && newerCopy === undefined)
    return {
      text: `${disk}The scheduler knows of no backup or copy with newer data. If you have one, restore or import it into ${target} with --replace. ${acceptance}`,
      commands: [accept],
    };
  // The volumes of an instance are restored together, so that they are from the same time.
  const refill =
    newerCopy === undefined
      ? [sh`mesoctl volume restore ${sharedVolumeIn(reservation) ?? referenceTo(reservation, false)} --replace`]
      : [sh`mesoctl volume export ${referenceTo(newerCopy)} FILE`, sh`mesoctl volume import ${target} FILE --replace`];
  const scale = (count: number) => (instances > 0 ? [sh`mesoctl app scale ${owner} ${String(count)}`] : []);
  const overwrite = isHeld ? '' : ', which overwrites what was written since the loss';
  return {
    text: `${disk}${disk ? 'Otherwise, get' : 'Get'} the data back from that ${newerCopy ? 'copy' : 'backup'}${overwrite}. ${acceptance}`,
    commands:
      project === undefined
        ? [...scale(0), ...refill, ...scale(instances)]
        : [sh`mesoctl project stop ${project}`, ...refill, sh`mesoctl project start ${project}`],
  };
}
