/** Implements `volume import`. */

import { once } from 'node:events';
import { createReadStream } from 'node:fs';
import type { Readable } from 'node:stream';
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { formatBytes, formatCountWithNoun } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { describeSystemError } from '../../../runtime/util/system-error.js';
import { sharedVolumeIn } from '../../../services/records/reservations.js';
import { instanceReference, type VolumeRow, volumeToJson } from '../../../views/fields/services/volume-rows.js';
import {
  type ArchivedVersion,
  hasWritesBeyond,
  TRANSFER_IDLE_TIMEOUT_MS,
  type VolumeImportResult,
} from '../../../wire/volume-transfer.js';
import { watchVersion } from './archive-version.js';
import { type ImportTarget, withImportTarget } from './import-target.js';
import { runTransfer } from './run-transfer.js';
import { type VolumeCatalog, type VolumeFlags, withVolumeCatalog } from './volume-catalog.js';
import { isCurrent } from './volume-reference.js';

interface ImportFlags extends VolumeFlags {
  readonly replace: boolean;
  readonly finish: boolean;
  readonly 'new-instance'?: boolean | undefined;
}

/** Reads `file`, or stdin for `-`. Returns the exit status. */
export async function importVolume(reference: string, file: string, flags: ImportFlags): Promise<number> {
  if (file === '-' && process.stdin.isTTY)
    throw new MesoError('BAD_INPUT', 'cannot read an archive from a terminal: name a file', {
      suggestions: [sh`mesoctl volume import ${reference} backup.tar`],
    });
  const input = file === '-' ? process.stdin : createReadStream(file);
  try {
    await requireData(input, file === '-' ? 'stdin' : file);
    return await withVolumeCatalog(flags, (catalog) => importStream(reference, input, flags, catalog));
  } finally {
    input.destroy();
  }
}

/** Waits for the first byte. In a pipe from `volume export`, nothing is therefore reserved unless the export has started. */
async function requireData(input: Readable, name: string): Promise<void> {
  const signal = AbortSignal.timeout(TRANSFER_IDLE_TIMEOUT_MS);
  // A later error surfaces when the stream is read.
  input.on('error', () => undefined);
  await Promise.race([once(input, 'readable', { signal }), once(input, 'end')]).catch((error: unknown) => {
    throw new MesoError(
      'BAD_INPUT',
      `cannot read ${name}: ${signal.aborted ? 'no data arrived' : describeSystemError(error)}`,
    );
  });
  if (input.readableLength === 0) throw new MesoError('BAD_INPUT', `${name} is empty: nothing was imported`);
}

function importStream(reference: string, input: Readable, flags: ImportFlags, catalog: VolumeCatalog): Promise<number> {
  return runTransfer(`Importing ${reference}`, catalog.cluster, async (transfer) => {
    const options = { ...flags, signal: transfer.signal };
    const { messages, result, row, summary } = await importArchive(reference, transfer.count(input), options, catalog);
    return {
      messages: [...summary, ...messages],
      json: flags.json ? { volume: volumeToJson(row), ...result } : undefined,
    };
  });
}

export async function importArchive(
  reference: string,
  archive: AsyncIterable<Buffer>,
  {
    agent,
    data,
    finish,
    'new-instance': isNewInstance,
    replace,
    signal,
  }: Pick<ImportFlags, 'agent' | 'finish' | 'new-instance' | 'replace'> & {
    readonly signal: AbortSignal;
    readonly data?: ArchivedVersion | undefined;
  },
  catalog: VolumeCatalog,
) {
  const { chunks, readVersion } = watchVersion(archive);
  const { result, target } = await withImportTarget(
    { reference, agent, isDestructive: replace, isNewInstance, signal },
    catalog,
    async (target) => ({
      target,
      result: await target.agent.import(target.row, chunks, { replace, signal }),
    }),
  );
  const version = data ?? (await readVersion());
  const { messages, row } = await handOverToApp(target, finish, version, catalog);
  return {
    messages,
    result,
    row,
    summary: [...describeImport(row, result), ...(replace ? warnOfOverwrite(target.row, version) : [])],
  };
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
  data: ArchivedVersion | undefined,
  catalog: VolumeCatalog,
): Promise<{ readonly row: VolumeRow; readonly messages: readonly string[] }> {
  const { appId, instanceId } = row;
  const isMove =
    row.state === 'importing' || row.state === 'outdated' || row.mayBeOutdated === true || source !== undefined;
  if (appId === undefined || instanceId === undefined) return { row, messages: [] };
  const request = { instanceId, insteadOf: source?.instanceId, volume: row.name, data };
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
  // The scheduler replaces the current copy of a shared volume, whichever copy the reference names.
  const shared = sharedVolumeIn(row);
  const copies = shared === undefined ? [] : await catalog.ofApp(appId);
  const replaced = source ?? copies.find((one) => isCurrent(one) && one.id !== row.id);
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
  const hasOrphan = all.some((one) => one.state === 'orphaned' && !one.isPartial && one.name === row.name);
  // An archive without a version is usually the export of that other copy, which is an orphan.
  if (((replaced ?? row).mayBeOutdated || hasOrphan) && data !== undefined)
    messages.push(
      'Warning: another copy may have newer data than this archive, as after a snapshot restore. See: mesoctl volume list',
    );
  // The orphan may be what an unfinished move has left, while the service continued on the old copy.
  else if (replaced?.mayBeOutdated)
    messages.push(
      `Warning: ${replaced.reference} on ${replaced.host} may have been used after this data was copied, if a move was unfinished at the snapshot restore. Check the data before you delete that copy.`,
    );
  const old = all.find(({ id }) => id === replaced?.id);
  if (old?.hasNewerWrites)
    messages.push(
      `Warning: ${describeNewerWrites(old, data)}, and has the only copy of those writes. To get them${old.state === 'lost' ? ' if its disk returns' : ''}, run: ${sh`mesoctl volume export ${old.reference} FILE`}`,
    );
  else if (replaced !== undefined && replaced.state !== 'lost')
    messages.push(
      `The old data stays on ${replaced.host} until you run: ${sh`mesoctl volume delete ${instanceReference(replaced)}`}`,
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
