/** Imports an archive into a volume, and tells the scheduler which data the volume now has. */

import { getErrorMessage, MesoError } from '../../../base/error.js';
import { formatBytes, formatCountWithNoun } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { sharedVolumeIn } from '../../../services/records/reservations.js';
import { type ArchivedVersion, hasWritesBeyond, type VolumeImportResult } from '../../../wire/volume-transfer.js';
import { instanceReference, type VolumeRow } from '../../fields/services/volume-rows.js';
import { type ImportTarget, withImportTarget } from './import-target.js';
import { type ArchiveOrigin, requireNewestArchive, warnOfNewerCopies } from './newer-copies.js';
import type { VolumeCatalog } from './volume-catalog.js';
import { isCurrent } from './volume-reference.js';

export interface ImportedArchive extends ArchiveOrigin {
  readonly result: VolumeImportResult;
}

interface ImportOptions {
  readonly agent?: string | undefined;
  /** Whether this is the last import of a move. */
  readonly finish: boolean;
  readonly isNewInstance?: boolean | undefined;
  /** Reads the archive's origin ahead of `fill`. Without it, a protected volume accepts an archive of any age. */
  readonly peekOrigin?: (() => Promise<ArchiveOrigin>) | undefined;
  readonly replace: boolean;
  readonly signal: AbortSignal;
}

/** Chooses or creates the volume, and calls `fill` to have its agent import the archive. */
export async function importArchive(
  reference: string,
  fill: (target: ImportTarget) => Promise<ImportedArchive>,
  { agent, finish, isNewInstance, peekOrigin, replace, signal }: ImportOptions,
  catalog: VolumeCatalog,
) {
  const { result, target, ...archive } = await withImportTarget(
    { reference, agent, isDestructive: replace, isNewInstance, signal },
    catalog,
    async (target) => {
      const { row } = target;
      if (peekOrigin !== undefined && row.protect && row.appId !== undefined) {
        const all = await catalog.ofApp(row.appId);
        requireNewestArchive(findReplacedCopy(target, all) ?? row, row, all, await peekOrigin());
      }
      return { target, ...(await fill(target)) };
    },
  );
  const { messages, row } = await handOverToApp(target, finish, archive, catalog);
  return {
    messages: [...messages, ...warnOfOtherMember(row, archive)],
    result,
    row,
    summary: [...describeImport(row, result), ...(replace ? warnOfOverwrite(target.row, archive.version) : [])],
  };
}

/** The scheduler replaces the current copy of a shared volume, whichever copy the reference names. */
function findReplacedCopy(
  { replaced, row }: Omit<ImportTarget, 'agent'>,
  all: readonly VolumeRow[],
): VolumeRow | undefined {
  return replaced ?? (sharedVolumeIn(row) ? all.find((one) => isCurrent(one) && one.id !== row.id) : undefined);
}

function warnOfOtherMember(
  { memberIndex: own, reference }: VolumeRow,
  { memberIndex }: ArchiveOrigin,
): readonly string[] {
  if (own === undefined || memberIndex === undefined || own === memberIndex) return [];
  return [
    `Warning: ${reference} now has the data of member ${memberIndex}. If that data includes the member's identity, import the archive of member ${own} before it starts.`,
  ];
}

function warnOfOverwrite(row: VolumeRow, archive: ArchivedVersion | undefined): readonly string[] {
  const isNewest = row.state === 'outdated' ? row.hasNewerWrites : row.state !== 'importing';
  if (!isNewest || !hasWritesBeyond(row.data, archive)) return [];
  return [`Warning: ${describeNewerWrites(row, archive)}. Any writes that the archive lacks were overwritten.`];
}

function describeNewerWrites({ data, host, reference }: VolumeRow, archive: ArchivedVersion | undefined): string {
  const use = archive?.isFinal ? 'was used after the export' : 'may have been used after the archive was made';
  return `${reference} on ${host} ${data?.id === archive?.id ? use : 'was used with other data than the archive has'}`;
}

/** After a move, lets the app use the imported volumes. Returns the volume's new state and the user's next steps. */
async function handOverToApp(
  { replaced: source, row }: ImportTarget,
  finish: boolean,
  archive: ArchiveOrigin,
  catalog: VolumeCatalog,
): Promise<{ readonly row: VolumeRow; readonly messages: readonly string[] }> {
  const { appId, instanceId } = row;
  const { memberIndex, version: data, writtenAt } = archive;
  const isMove =
    row.state === 'importing' || row.state === 'outdated' || row.mayBeOutdated === true || source !== undefined;
  if (appId === undefined || instanceId === undefined) return { row, messages: [] };
  const request = { instanceId, insteadOf: source?.instanceId, volume: row.name, data, writtenAt, memberIndex };
  const record = (isPartial: boolean) =>
    catalog.callServices((services, signal) => services.finishImport(appId, { ...request, isPartial }, signal));
  if (!isMove) {
    try {
      if (row.isUnrestored || (row.data && data && !row.isKept)) await record(true);
      return { row, messages: [] };
    } catch (error) {
      const message = `the scheduler has not recorded the import into ${row.reference}, so repeat it: ${getErrorMessage(error)}`;
      if (row.isUnrestored) throw new MesoError('CONNECTION_LOST', message, { cause: error });
      return { row, messages: [`Warning: ${message}`] };
    }
  }
  const readRows = async () =>
    (await catalog.ofApp(appId)).filter((one) => one.instanceId === instanceId && one.state !== 'orphaned');
  const others = (await readRows()).filter(({ id }) => id !== row.id).map(({ path }) => path);
  const isPartial = others.length > 0 && !finish;
  const shared = sharedVolumeIn(row);
  const replaced = findReplacedCopy({ replaced: source, row }, shared === undefined ? [] : await catalog.ofApp(appId));
  await record(isPartial);
  if (isPartial)
    return {
      row,
      messages: [
        `The move is not finished: the instance also has ${others.join(', ')}. Add --finish to the last import.`,
      ],
    };
  const messages = [
    shared === undefined
      ? `The instance is now ${instanceReference(row)}, and starts on ${row.host} with this data.`
      : `${shared} is now on ${row.host}. Its services start there once all their volumes are on that agent.`,
  ];
  if (replaced?.obstacle === 'away' || replaced?.obstacle === 'absent')
    messages.push(
      `Warning: ${replaced.host} is not connected, so a task may still run on the old copy. Make sure that the machine is off.`,
    );
  const all = await catalog.ofApp(appId);
  const old = all.find(({ id }) => id === replaced?.id);
  // The index of a member now names the new copy.
  const previous =
    old?.isNamedByIndex === false && replaced ? { ...replaced, reference: old.reference } : (replaced ?? row);
  messages.push(...warnOfNewerCopies(previous, row, all, archive));
  if (old?.hasNewerWrites)
    messages.push(
      `Warning: ${describeNewerWrites(old, data)}, and has the only copy of those writes. To get them${old.state === 'lost' ? ' if its disk returns' : ''}, run: ${sh`mesoctl volume export ${old.reference} FILE`}`,
    );
  else if (replaced !== undefined && replaced.state !== 'lost')
    messages.push(
      `The old data stays ${replaced.storage ? 'at the provider' : `on ${replaced.host}`} until you run: ${sh`mesoctl volume delete ${instanceReference(replaced)}`}`,
    );
  return { row: (await readRows()).find(({ id }) => id === row.id) ?? row, messages };
}

function describeImport(
  { host, reference }: VolumeRow,
  { bytes, cleared_setuid, skipped_devices }: VolumeImportResult,
): readonly string[] {
  const lines = [`Imported ${formatBytes(bytes)} into ${reference} on ${host}.`];
  if (skipped_devices > 0) lines.push(`Warning: skipped ${formatCountWithNoun(skipped_devices, 'device file')}.`);
  if (cleared_setuid > 0)
    lines.push(
      `Warning: cleared the setuid and setgid bits of ${formatCountWithNoun(cleared_setuid, 'file')}, because you may not run tasks as root.`,
    );
  return lines;
}
