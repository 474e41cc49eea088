/** Describes when the copies of some data were last written. Pure. */

import { findNewestCopy } from '../../records/copies.js';
import type { OrphanedCopy } from '../../records/reservations.js';

type NamedCopy = Pick<OrphanedCopy, 'host' | 'name' | 'writtenAt'>;

/** Returns a phrase such as `last written at 2027-01-05T11:45:19Z`. `writtenAt` is in Unix ms. */
export function describeLastWrite(writtenAt: number | undefined): string {
  return `last written at ${writtenAt === undefined ? 'an unknown time' : formatUtc(writtenAt)}`;
}

/** Returns a phrase such as `shop:data/7f3a01b2 on n3 (last written at 2027-01-05T11:45:19Z)`. */
export function describeCopy(copy: NamedCopy): string {
  return `${copy.name} on ${copy.host} (${describeLastWrite(copy.writtenAt)})`;
}

/** Describes the copy that the advice names, and how it compares with the others. */
export function describeNewestCopy({ others = [], ...copy }: Omit<OrphanedCopy, 'paths'>): string {
  if (others.length === 0) return describeCopy(copy);
  const relation = findNewestCopy([copy, ...others]) ? 'is newer than' : 'may be older or newer than';
  return `${describeCopy(copy)}, which ${relation} ${others.map(describeCopy).join(', ')}`;
}

export function formatUtc(unixMs: number): string {
  return `${new Date(unixMs).toISOString().slice(0, 19)}Z`;
}
