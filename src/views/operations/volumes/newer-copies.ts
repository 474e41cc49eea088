/** Finds the copies that an import leaves unused although they are, or may be, newer than its archive. Pure. */

import { MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import { describeCopy, describeLastWrite } from '../../../services/api/messages/copy-messages.js';
import { sortByLastWrite } from '../../../services/records/copies.js';
import { type ArchivedVersion, hasWritesBeyond } from '../../../wire/volume-transfer.js';
import type { VolumeRow } from '../../fields/services/volume-rows.js';

export interface ArchiveOrigin {
  /** The version of the archive's data, if it is known. The export of an orphan has none. */
  readonly version: ArchivedVersion | undefined;
  /** When the exported volume was last written, in Unix ms, if the archive says so. */
  readonly writtenAt?: number | undefined;
  /** The member whose data the archive has, if it says so. */
  readonly memberIndex?: number | undefined;
}

/**
 * Compares the archive with the orphans of the volume, and with the other copies that a restored snapshot may have
 * misjudged. `previous` is the copy that the import has overwritten or replaced, as it was before. `all` has the
 * volumes of its app.
 */
export function warnOfNewerCopies(
  previous: VolumeRow,
  filled: VolumeRow,
  all: readonly VolumeRow[],
  { version, writtenAt }: ArchiveOrigin,
): readonly string[] {
  const others = listCompetingCopies(previous, filled, all);
  const mayBeNewer = (row: VolumeRow) => (row.writtenAt ?? Number.POSITIVE_INFINITY) > (writtenAt ?? 0);
  // An archive that says nothing about itself is usually the export of the only orphan.
  const isOwnSource = version === undefined && writtenAt === undefined && others.length === 1;
  const copies = sortByLastWrite(isOwnSource ? [] : others.filter(mayBeNewer));
  const [newest] = copies;
  const warnings: string[] = [];
  if (newest !== undefined) warnings.push(describeNewerCopies(newest, copies, writtenAt));
  // A copy that has left with its agent is no longer listed.
  else if (previous.mayBeOutdated && others.length === 0 && version !== undefined)
    warnings.push('Warning: another copy may have newer data than this archive, as after a snapshot restore.');
  // The orphan may be what an unfinished move has left, while the service continued on the old copy.
  if (previous.mayBeOutdated && previous.id !== filled.id && version === undefined && mayBeNewer(previous))
    warnings.push(
      `Warning: ${previous.reference} on ${previous.host} may have been used after this data was copied. It was ${describeLastWrite(previous.writtenAt)}. Check the data before you delete that copy.`,
    );
  return warnings;
}

/**
 * Throws REFUSED if a connected agent has a copy that was written after the archive's data, and that the import would
 * leave unused. The parameters are those of `warnOfNewerCopies`, but from before the import.
 */
export function requireNewestArchive(
  previous: VolumeRow,
  filled: VolumeRow,
  all: readonly VolumeRow[],
  { version, writtenAt }: ArchiveOrigin,
): void {
  if (writtenAt === undefined) return;
  // The version decides for the replaced copy, because an export can overtake the report of its last write.
  const isReplaced = previous.id !== filled.id && (version === undefined || hasWritesBeyond(previous.data, version));
  // The time of an unfinished import says nothing about the age of its data.
  const copies = [...listCompetingCopies(previous, filled, all), ...(isReplaced ? [previous] : [])].filter(
    ({ obstacle, state }) => !['importing', 'lost'].includes(state) && obstacle !== 'away' && obstacle !== 'absent',
  );
  const [newest] = sortByLastWrite(copies);
  if (newest === undefined || (newest.writtenAt ?? 0) <= writtenAt) return;
  const copy = describeCopy({ ...newest, name: newest.reference });
  throw new MesoError(
    'REFUSED',
    `cannot import into the protected volume ${previous.reference}: ${copy} is newer than the archive (${describeLastWrite(writtenAt)}). Export that copy, and import its file`,
    { suggestions: [sh`mesoctl volume export ${newest.reference} FILE`, '--accept-data-risk to use the older data'] },
  );
}

function listCompetingCopies(previous: VolumeRow, filled: VolumeRow, all: readonly VolumeRow[]): readonly VolumeRow[] {
  const competes = ({ isPartial, state }: VolumeRow) =>
    state === 'orphaned' ? !isPartial : previous.mayBeOutdated && (state === 'outdated' || state === 'importing');
  return all.filter(
    (one) => one.name === filled.name && one.id !== filled.id && one.id !== previous.id && competes(one),
  );
}

function describeNewerCopies(newest: VolumeRow, all: readonly VolumeRow[], writtenAt: number | undefined): string {
  const archive = writtenAt === undefined ? 'this archive' : `this archive (${describeLastWrite(writtenAt)})`;
  const copies = all.map((one) => describeCopy({ ...one, name: one.reference })).join(', ');
  const remedy =
    newest.obstacle === 'absent'
      ? `start an agent with the disks of ${newest.host}, export that copy`
      : `run "${sh`mesoctl volume export ${newest.reference} FILE`}"`;
  return `Warning: another copy may have newer data than ${archive}: ${copies}. To get its writes, ${remedy}, and import the file.`;
}
