/** Advises on the copies that compete for an instance or a shared volume after a snapshot restore. Pure. */

import { sh } from '../../base/text/shell-word.js';
import { findNewestCopy, lastWriteOf } from '../records/copies.js';
import { uuidOf } from '../records/instance-id.js';
import type { ReservationStatus } from '../records/reservations.js';
import type { Advice } from '../records/verdict.js';

/**
 * Returns the commands that give the reservation the newest available copy. They delete nothing, and save the copy
 * that they overwrite. If the newest is unknown, they export all copies and leave the choice of FILE to the operator.
 * `paths` has the container paths of the volumes, if a command must name one.
 */
export function adviseOnCopies(reservation: ReservationStatus, paths: readonly string[] | undefined): Required<Advice> {
  const { appId, instanceId, isMissing, obstacle, place, restoreHold, state } = reservation;
  const isAbsent = state === 'lost' || obstacle === 'away' || obstacle === 'absent';
  const named = <Copy extends { readonly instanceId: string }>(copy: Copy) => {
    const id = uuidOf(copy.instanceId).slice(0, 8);
    return { ...copy, id, name: `${appId.slice(1)}/${id}` };
  };
  const own = named({ instanceId, host: place.host, isAbsent, writtenAt: lastWriteOf(reservation) });
  const all = [...(isMissing ? [] : [own]), ...(restoreHold?.otherCopies ?? []).map(named)];
  const available = all.filter((one) => !one.isAbsent);
  const newest = findNewestCopy(available);
  const overwrites = available.includes(own) && obstacle === undefined;
  const exported = available.filter((one) => one === (newest ?? one) || (one === own && overwrites));
  const flags = overwrites
    ? '--replace'
    : sh`--agent ${newest === undefined || newest === own ? 'AGENT' : newest.host}`;
  const [only] = place.volumes ?? [];
  const volumes = paths?.map((path) => ({ suffix: `:${path}`, ending: `-${path}.tar` })) ?? [
    { suffix: '', ending: only === undefined ? '.tar' : `-${only.containerPath}.tar` },
  ];
  const exports = exported.flatMap(({ id, name }) =>
    volumes.map(({ ending, suffix }) => sh`mesoctl volume export ${name + suffix} ${id + ending}`),
  );
  const imports = volumes.map(({ ending, suffix }, index) => {
    const finish = index > 0 && index === volumes.length - 1 ? ' --finish' : '';
    return `${sh`mesoctl volume import ${own.name + suffix} ${newest ? newest.id + ending : 'FILE'}`} ${flags}${finish}`;
  });
  const missed = all.find((one) => one.isAbsent && (one.writtenAt ?? Infinity) > (newest?.writtenAt ?? 0));
  const other = available.find((one) => one !== own);
  const sentences = [
    missed && `${missed.name} may have newer data: if you can, start an agent with the disks of ${missed.host} first.`,
    newest === undefined
      ? 'The newest copy is unknown, because an agent does not report the time of the last write. Export all copies, and import the one that has the data you need.'
      : `The newest ${available.length < all.length ? 'available ' : ''}copy is ${newest.name} on ${newest.host}. Export it and import it.`,
    other &&
      `When you have checked the data, keep the files and delete the other copies, for example with "${sh`mesoctl volume delete ${other.name}`}".`,
  ];
  return { text: sentences.filter(Boolean).join(' '), commands: [...exports, ...imports] };
}

/** Whether the reservation waits for a choice between copies, of which at least one other can be exported. */
export function hasCompetingCopy({ restoreHold }: ReservationStatus): boolean {
  return restoreHold?.otherCopies.some(({ isAbsent }) => !isAbsent) === true;
}
