/** Implements `volume export`. A file gets its name only when the archive is complete and on disk. */

import { addAbortSignal } from 'node:stream';
import { gzipSync } from 'node:zlib';
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { unwrapParsedFlag } from '../../../base/flags/bad-flag.js';
import { formatBytes } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { type VolumeRow, volumeToJson } from '../../../views/fields/services/volume-rows.js';
import { NON_DESTRUCTIVE } from '../../../views/operations/deleted-names.js';
import { AgentVolumes } from '../../../views/operations/volumes/agent-volumes.js';
import { chooseVolume } from '../../../views/operations/volumes/volume-reference.js';
import { parseMaxPause } from '../../../wire/volume-transfer.js';
import { type ChunkWriter, saveFile } from '../sandbox/save-file.js';
import { withVersion } from './archive-version.js';
import { copyArchive } from './copy-archive.js';
import { runTransfer } from './run-transfer.js';
import { type VolumeFlags, withVolumeCatalog } from './volume-catalog.js';

const GZIP_NAME = /\.t?gz$/;

/** Writes to `file`, or to stdout for `-`. Returns the exit status. */
export function exportVolume(
  reference: string,
  file: string,
  flags: VolumeFlags & { readonly force: boolean; readonly live?: boolean; readonly 'max-pause'?: string | undefined },
): Promise<number> {
  if (file === '-' && (flags.json || process.stdout.isTTY))
    throw new MesoError(
      'BAD_INPUT',
      `cannot write an archive to ${flags.json ? 'stdout with --json' : 'a terminal'}: name a file`,
      {
        suggestions: [sh`mesoctl volume export ${reference} backup.tar`],
      },
    );
  const maxPauseMs = flags.live ? unwrapParsedFlag('--max-pause', parseMaxPause(flags['max-pause'])) : undefined;
  return withVolumeCatalog(flags, async (catalog) => {
    const { cluster } = catalog;
    const row = chooseVolume(await catalog.find(reference, { ...NON_DESTRUCTIVE, agent: flags.agent }), reference);
    const agent = await AgentVolumes.of(row, catalog);
    return runTransfer(`Exporting ${row.reference}`, cluster, async (transfer) => {
      const { appId, data, instanceId, state } = row;
      const version = data && { ...data, isFinal: state !== 'in-use' || maxPauseMs === undefined || undefined };
      if (maxPauseMs !== undefined && appId !== undefined && state === 'in-use')
        await catalog
          .callServices((services, signal) => services.expectPause(appId, maxPauseMs, signal))
          .catch((error: unknown) =>
            transfer.report(`Warning: health checks may fail during the pause: ${getErrorMessage(error)}`),
          );
      // A task that was cut off from the masters may still be writing, and a live export then lacks its last writes.
      const endsProblem = row.isLeftBehind && !(flags.live && (await agent.describe(row)).used_by);
      const copy = async (write: ChunkWriter) => {
        const body = addAbortSignal(transfer.signal, await agent.openExport(row, transfer.signal, maxPauseMs));
        return copyArchive(transfer.count(withVersion(body, version, row.writtenAt, row.memberIndex)), write).catch(
          (error: unknown) => {
            throw error instanceof MesoError ? error : incompleteExportError(row, error);
          },
        );
      };
      const bytes = await (file === '-'
        ? copy((chunk) => cluster.console.print(chunk))
        : saveArchive(file, flags.force, copy));
      if (endsProblem && instanceId !== undefined)
        await catalog
          .callServices((services, signal) => services.dismissVolume(instanceId, row.id, 'exports', signal))
          .catch((error: unknown) =>
            transfer.report(
              `Warning: the scheduler has not recorded the export, so the volume's problem remains: ${getErrorMessage(error)}. To end it, run: ${sh`mesoctl volume dismiss ${row.reference}`}`,
            ),
          );
      return {
        messages: [`Exported ${row.reference} from ${row.host}: ${formatBytes(bytes)}.`],
        json: flags.json ? { volume: volumeToJson(row), file, bytes } : undefined,
      };
    });
  });
}

async function saveArchive(
  file: string,
  force: boolean,
  copy: (write: ChunkWriter) => Promise<number>,
): Promise<number> {
  try {
    // A gzip file may consist of any number of members (RFC 1952, section 2.2).
    return await saveFile(file, { force, isExecutable: false, isBackup: true }, (write) =>
      copy(GZIP_NAME.test(file) ? (chunk) => write(gzipSync(chunk)) : write),
    );
  } catch (error) {
    if (!(error instanceof MesoError) || error.details.file === undefined) throw error;
    // The suggestions of `saveFile` name the flag -o, which this command does not have.
    const suggestions = error.code === 'REFUSED' ? ['--force to replace it'] : [];
    throw new MesoError(error.code, error.message, { cause: error, details: error.details, suggestions });
  }
}

function incompleteExportError({ host, reference }: VolumeRow, cause: unknown): MesoError {
  const message = `the export of ${reference} is incomplete (${getErrorMessage(cause)}): the connection was lost, or the agent failed to read the volume`;
  return new MesoError('CONNECTION_LOST', message, { cause, suggestions: [sh`mesoctl agent logs ${host}`] });
}
