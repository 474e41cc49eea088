/** Finds the volumes that have the only record of some writes. Each is a problem until it is exported, deleted or dismissed. Pure. */

import { hasOwnWrites, isDismissed, volumePathsOf, writtenAtOf } from '../../records/copies.js';
import { uuidOf } from '../../records/instance-id.js';
import type { Reservation, ReservationStatus } from '../../records/reservations.js';
import type { LeftBehindVolume, ServicesView } from '../model/view.js';
import { listInterimCopies } from './abandoned-volumes.js';
import { protectionOf } from './protection.js';
import { presenceOf } from './reservation-states.js';

/** A cheap test that most reservations fail. A lost copy does too, because nothing can be saved until its disk returns. */
export function mayBeLeftBehind(reservation: Reservation): boolean {
  return (reservation.hasNewerWrites ?? reservation.dismissals) !== undefined && presenceOf(reservation) === 'created';
}

export function listLeftBehindVolumes(
  state: Parameters<typeof protectionOf>[0],
  copy: ReservationStatus,
  hasWrites = hasOwnWrites,
): readonly LeftBehindVolume[] {
  if (copy.isMissing) return [];
  const paths = volumePathsOf(copy);
  const owner = `${copy.appId.slice(1)}/${uuidOf(copy.instanceId).slice(0, 8)}`;
  return [...paths]
    .filter(([id, path]) => hasWrites(copy, id) && !isDismissed(copy, id) && protectionOf(state, copy, path) !== false)
    .map(([id, path]) => ({
      copy,
      id,
      name: paths.size > 1 ? `${owner}:${path}` : owner,
      writtenAt: writtenAtOf(copy, id),
    }));
}

/** Lists the volumes that a service has used without consent, and has left again with the writes of that time. */
export function listInterimVolumes(
  view: Pick<ServicesView, 'allReservations' | 'apps' | 'orphans' | 'projects' | 'versionsOf'>,
): readonly LeftBehindVolume[] {
  // An orphan has a problem of its own.
  const isOrphan = ({ id }: LeftBehindVolume) =>
    view.orphans().some(({ volumes }) => volumes.some((one) => one.id === id));
  return [...view.projects.values()].flatMap((project) =>
    (project[0].abandonedVolumes ?? []).flatMap((record) => {
      const { kind, name } = record.used;
      const isUsed = (copy: ReservationStatus, id: string) =>
        kind === 'shared volume' || volumePathsOf(copy).get(id) === name;
      return listInterimCopies(view, project, record)
        .filter((copy) => presenceOf(copy) === 'created')
        .flatMap((copy) => listLeftBehindVolumes(view, copy, isUsed))
        .filter((one) => !isOrphan(one));
    }),
  );
}
