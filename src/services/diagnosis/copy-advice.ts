/** Advises on the copies that compete for an instance or a shared volume after a snapshot restore. Pure. */

import { sh } from '../../base/text/shell-word.js';
import { findNewestCopy, lastWriteOf, sortByLastWrite } from '../records/copies.js';
import { uuidOf } from '../records/instance-id.js';
import type { ReservationStatus, RestoreHold } from '../records/reservations.js';
import type { Advice } from '../records/verdict.js';

/**
 * Returns the commands that give the reservation the newest available copy. They delete nothing, and save the copy
 * that they overwrite. If the newest is unknown, they export all copies and leave the choice of FILE to the operator.
 * `placed` has the container paths of the last task's volumes, if a command must name one.
 */
export function adviseOnCopies(
  reservation: ReservationStatus,
  placed: readonly string[] | undefined,
): Required<Advice> {
  const { appId, instanceId, isMissing, obstacle, place, restoreHold, state } = reservation;
  const isAbsent = state === 'lost' || obstacle === 'away' || obstacle === 'absent';
  const named = <Copy extends { readonly instanceId: string }>(copy: Copy) => {
    const id = uuidOf(copy.instanceId).slice(0, 8);
    return { ...copy, id, name: `${appId.slice(1)}/${id}` };
  };
  const own = named({
    instanceId,
    host: place.host,
    isAbsent,
    writtenAt: lastWriteOf(reservation),
    paths: reservation.volumes?.map(({ containerPath }) => containerPath),
  });
  const all = [...(isMissing ? [] : [own]), ...(restoreHold?.otherCopies ?? []).map(named)];
  const available = all.filter((one) => !one.isAbsent);
  const newest = findNewestCopy(available);
  const overwrites = available.includes(own) && obstacle === undefined;
  const flags = overwrites
    ? '--replace'
    : sh`--agent ${newest === undefined || newest === own ? 'AGENT' : newest.host}`;
  const [only] = place.volumes ?? [];
  // The app may have gained or lost volumes since the snapshot, so the copies need not have the same ones.
  const wanted = restoreHold?.paths ?? placed;
  const isPlain =
    placed === undefined && all.every(({ paths = [] }) => new Set([...paths, ...(wanted ?? [])]).size <= 1);
  const volumes = (isPlain ? undefined : wanted)?.map((path) => ({
    path,
    suffix: `:${path}`,
    ending: `-${path}.tar`,
  })) ?? [{ path: undefined, suffix: '', ending: only === undefined ? '.tar' : `-${only.containerPath}.tar` }];
  const has = ({ paths }: Pick<RestoreHold, 'paths'>, path: string | undefined) =>
    path === undefined || (paths?.includes(path) ?? true);
  const sourceOf = (path: string | undefined) => newest && sortByLastWrite(available).find((one) => has(one, path));
  const isExported = (copy: (typeof all)[number], path: string | undefined) =>
    has(copy, path) && (copy === (sourceOf(path) ?? copy) || (copy === own && overwrites));
  const exports = available.flatMap((copy) =>
    volumes
      .filter(({ path }) => isExported(copy, path))
      .map(({ ending, suffix }) => sh`mesoctl volume export ${copy.name + suffix} ${copy.id + ending}`),
  );
  const hasSeveral = volumes.length > 1 || (own.paths?.length ?? 0) > 1;
  const imports = volumes.map(({ ending, path, suffix }, index) => {
    const finish = hasSeveral && index === volumes.length - 1 ? ' --finish' : '';
    const source = sourceOf(path);
    return `${sh`mesoctl volume import ${own.name + suffix} ${source ? source.id + ending : 'FILE'}`} ${flags}${finish}`;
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
