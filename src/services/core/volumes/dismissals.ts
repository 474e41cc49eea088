/** Records which writes of a copy need no more attention, because an operator has exported or dismissed them. */

import { lastWriteOf, toDismissal, volumePathsOf } from '../../records/copies.js';
import type { Dismissal, Reservation } from '../../records/reservations.js';
import type { AppChangeResult, ServicesChange } from '../protocol/protocol.js';
import { updateDetails } from '../reservations/transitions.js';
import type { ServicesContext } from '../step/context.js';

export function dismissVolume(
  context: ServicesContext,
  { instanceId, volumeId }: Extract<ServicesChange, { readonly type: 'dismiss-volume' }>,
): AppChangeResult {
  const [reservation, copy] = [context.state.reservations.get(instanceId), findStatus(context, instanceId)];
  if (reservation === undefined || copy === undefined || !volumePathsOf(copy).has(volumeId))
    return { type: 'unknown', what: `${instanceId} has no volume ${volumeId}` };
  const others = reservation.dismissals?.filter(({ id }) => id !== volumeId) ?? [];
  updateDetails(context, reservation, { dismissals: [...others, toDismissal(copy, volumeId)] });
  return { type: 'done' };
}

/**
 * Returns the dismissals of a copy that an archive without a version replaces. Such an archive counts as having all known
 * writes. If the copy's agent is not connected, it may report later ones, which these dismissals then reveal.
 */
export function dismissKnownWrites(
  context: ServicesContext,
  { instanceId }: Reservation,
): readonly Dismissal[] | undefined {
  const copy = findStatus(context, instanceId);
  if (copy?.obstacle !== 'away' && copy?.obstacle !== 'absent') return undefined;
  return Array.from(volumePathsOf(copy).keys(), (id) => toDismissal(copy, id));
}

/** Whether the copy was written after a time in Unix ms. False if either time is unknown. */
export function isWrittenAfter(
  context: ServicesContext,
  { instanceId }: Reservation,
  unixMs: number | undefined,
): boolean {
  const copy = findStatus(context, instanceId);
  return unixMs !== undefined && ((copy && lastWriteOf(copy)) ?? 0) > unixMs;
}

/**
 * Marks the copies that compete with `held` after a snapshot restore, and may have writes that the imported archive
 * lacks. An orphan has no record to mark, and is a problem anyway.
 */
export function markNewerCopies(
  context: ServicesContext,
  held: Reservation,
  imported: Pick<Extract<ServicesChange, { readonly type: 'finish-import' }>, 'instanceId' | 'volume' | 'writtenAt'>,
): void {
  const { reservations, restoreRecord } = context.state;
  for (const { instanceId, writtenAt } of restoreRecord.holds.get(held.instanceId)?.otherCopies ?? []) {
    const copy = instanceId === imported.instanceId ? undefined : reservations.get(instanceId);
    const volume = findStatus(context, instanceId)?.volumes?.find((one) => one.containerPath === imported.volume);
    if (copy !== undefined && ((volume ? volume.writtenAt : writtenAt) ?? 0) > (imported.writtenAt ?? 0))
      updateDetails(context, copy, { hasNewerWrites: true });
  }
}

function findStatus({ state }: ServicesContext, instanceId: string) {
  return state.allReservations().find((one) => one.instanceId === instanceId);
}
