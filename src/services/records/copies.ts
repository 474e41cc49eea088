/** When the copies of some data were last written, and which of them have writes that no other copy has. Pure. */

import { type Dismissal, dataVersionOf, type ReservationStatus } from './reservations.js';

interface Written {
  /** When a task or an import could last write the data, in Unix ms. Undefined if no agent has reported it. */
  readonly writtenAt?: number | undefined;
}

/** Returns the container paths of the reservation's volumes by persistence id, without those that are being deleted. */
export function volumePathsOf({
  place,
  releasedVolumes,
  volumes = [],
}: ReservationStatus): ReadonlyMap<string, string> {
  // Merge both lists, because `place.volumes` lacks the volumes that were added since the last task started.
  const all = [...(place.volumes ?? []), ...volumes].filter((one) => !releasedVolumes?.includes(one.containerPath));
  return new Map(all.map(({ containerPath, id }) => [id, containerPath]));
}

/** Returns when one volume was last written, in Unix ms. The agent's current report takes precedence over the record. */
export function writtenAtOf({ identities, volumes }: ReservationStatus, volumeId: string): number | undefined {
  const isNamed = ({ id }: { readonly id: string }) => id === volumeId;
  return volumes?.find(isNamed)?.writtenAt ?? identities?.find(isNamed)?.writtenAt;
}

/** Returns when any volume of the reservation was last written, in Unix ms. */
export function lastWriteOf(copy: ReservationStatus): number | undefined {
  return latestWriteOf(Array.from(volumePathsOf(copy).keys(), (id) => ({ writtenAt: writtenAtOf(copy, id) })));
}

export function latestWriteOf(volumes: readonly Written[]): number | undefined {
  return sortByLastWrite(volumes)[0]?.writtenAt;
}

/** Returns the copies with the newest first. Those without a time come last, in their given order. */
export function sortByLastWrite<Copy extends Written>(copies: readonly Copy[]): readonly Copy[] {
  return copies.toSorted((a, b) => (b.writtenAt ?? 0) - (a.writtenAt ?? 0));
}

/** Returns the newest copy. Undefined if there are several and one of them has no time, because it could be any. */
export function findNewestCopy<Copy extends Written>(copies: readonly Copy[]): Copy | undefined {
  const isKnown = copies.length === 1 || copies.every(({ writtenAt }) => writtenAt !== undefined);
  return isKnown ? sortByLastWrite(copies)[0] : undefined;
}

/** Returns the field `writtenAt` of parsed JSON, or undefined unless it is a valid time in Unix ms. */
export function readWrittenAt(json: unknown): number | undefined {
  const { writtenAt } = (json ?? {}) as Record<string, unknown>;
  return typeof writtenAt === 'number' && new Date(writtenAt).getTime() >= 0 ? writtenAt : undefined;
}

/** Returns a dismissal of all writes to the volume that are known now. */
export function toDismissal(copy: ReservationStatus, id: string): Dismissal {
  return { id, generation: dataVersionOf(copy).generation, writtenAt: writtenAtOf(copy, id) };
}

/** Whether the volume has a dismissal, and has been neither launched on nor written since. */
export function isDismissed(copy: ReservationStatus, volumeId: string): boolean {
  const dismissal = copy.dismissals?.find(({ id }) => id === volumeId);
  const { generation, writtenAt = 0 } = toDismissal(copy, volumeId);
  return dismissal !== undefined && generation <= dismissal.generation && writtenAt <= (dismissal.writtenAt ?? 0);
}

/** Whether a service has continued without some writes of this volume, whether or not they are dismissed. */
export function hasOwnWrites(copy: ReservationStatus, volumeId: string): boolean {
  if (copy.hasNewerWrites) return (copy.isOutdated ?? copy.isSpare) === true;
  // No task is launched on an outdated copy, so later writes are those of a task that was cut off from the masters.
  const hasDismissal = copy.dismissals?.some(({ id }) => id === volumeId) === true;
  return copy.isOutdated === true && hasDismissal && !isDismissed(copy, volumeId);
}
