/** Finds the losses of a reservation's volumes that await an operator, and decides which of them hold launches. Pure. */

import {
  type KnownIdentity,
  type OpenLoss,
  type Reservation,
  sharedVolumeIn,
  type VolumeLoss,
} from '../../records/reservations.js';
import { projectNameOf } from '../../spec/project-spec.js';
import { splitSharedVolume } from '../../spec/shared-volumes.js';
import type { ServicesView } from '../model/view.js';
import type { RestoreRecord } from '../restore/record/restore-record.js';
import { lastBackupAt, lineageOf } from './backup-jobs.js';
import { protectionOf } from './protection.js';
import type { ReservationIndex } from './reservation-index.js';
import type { ReservationInventory } from './reservation-inventory.js';
import { hasUnfinishedImport, presenceOf } from './reservation-states.js';

interface LossSources extends Pick<ServicesView, 'apps' | 'projects' | 'versionsOf'> {
  readonly inventory: ReservationInventory;
  readonly reservations: ReservationIndex;
  readonly restoreRecord: RestoreRecord;
}

/** Returns the names of the reservation's volumes by persistence id, including those added since its last task. */
export function volumeNamesOf({ inventory }: Pick<LossSources, 'inventory'>, reservation: Reservation) {
  const names = new Map(reservation.place.volumes?.map(({ containerPath, id }) => [id, containerPath]));
  for (const { id, name } of reservation.networkVolumes ?? []) names.set(id, name);
  for (const [name, { disk }] of inventory.of(reservation)?.contents.volumes ?? [])
    if (disk?.persistence !== undefined) names.set(disk.persistence.id, name);
  return names;
}

/** Returns undefined if there is none. `mayMount` selects the volumes that a task can still get, by name. */
export function findOpenLosses(
  state: LossSources,
  reservation: Reservation,
  mayMount: (name: string) => boolean,
): readonly OpenLoss[] | undefined {
  if (!reservation.identities?.some(({ loss }) => loss !== undefined && !loss.isAccepted)) return undefined;
  const names = volumeNamesOf(state, reservation);
  const project = projectOf(state, reservation);
  const losses = reservation.identities.flatMap((identity): OpenLoss | readonly [] => {
    const { id, loss } = identity;
    const name = names.get(id);
    if (loss === undefined || loss.isAccepted || name === undefined || !mayMount(name)) return [];
    const protect = protectionOf(state, reservation, name);
    const isUnused = !loss.wasUsed && !wasUsedBeforeRestore(state, identity, loss);
    const isHeld = isUnused && (protect ?? (loss.kind === 'older' && project !== undefined));
    if (!isHeld && (loss.kind === 'emptied' || protect === false)) return [];
    const newer = findNewerData(state, reservation, { id, loss, name });
    return { id, name, kind: loss.kind, at: loss.at, foundGeneration: loss.foundGeneration, isHeld, project, ...newer };
  });
  return losses.length > 0 ? losses : undefined;
}

function projectOf({ projects }: LossSources, reservation: Reservation): string | undefined {
  const shared = sharedVolumeIn(reservation);
  if (shared !== undefined) return splitSharedVolume(shared).project;
  const name = projectNameOf(reservation.appId);
  return projects.get(name ?? '')?.[0].steps[reservation.appId] && name;
}

/** Whether the volume has moved on from a loss whose acceptance a snapshot restore may have forgotten. */
function wasUsedBeforeRestore({ restoreRecord }: LossSources, { generation }: KnownIdentity, loss: VolumeLoss) {
  const since = loss.kind === 'emptied' ? loss.lastGeneration + 1 : loss.at;
  return since < (restoreRecord.restoredAt ?? 0) && generation > since;
}

/** Returns the backup or the copy with the newest data that the volume lacks, as far as the scheduler knows one. */
function findNewerData(
  state: LossSources,
  reservation: Reservation,
  { id, loss, name }: Pick<OpenLoss, 'id' | 'name'> & { readonly loss: VolumeLoss },
): Pick<OpenLoss, 'newerBackupAt' | 'newerCopy'> {
  const isNewer = (at = 0) => at > (loss.foundGeneration ?? 0) && at <= loss.at;
  const [newerCopy] = state.reservations
    .of(reservation.appId)
    .filter((one) => one !== reservation && presenceOf(one) === 'created' && !hasUnfinishedImport(one))
    .filter((one) => lineageOf(one).id === lineageOf(reservation).id)
    .flatMap((one) => {
      const names = volumeNamesOf(state, one);
      const { loss: own, writtenAt = 0 } = one.identities?.find((known) => names.get(known.id) === name) ?? {};
      return own === undefined && isNewer(writtenAt)
        ? { instanceId: one.instanceId, host: one.place.host, writtenAt }
        : [];
    })
    .sort((a, b) => b.writtenAt - a.writtenAt);
  const newerBackupAt = lastBackupAt(reservation, id) ?? 0;
  return isNewer(newerBackupAt) && newerBackupAt >= (newerCopy?.writtenAt ?? 0) ? { newerBackupAt } : { newerCopy };
}
