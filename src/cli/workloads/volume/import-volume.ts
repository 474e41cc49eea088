/** Implements `volume import`. */

import { once } from 'node:events';
import { createReadStream } from 'node:fs';
import type { Readable } from 'node:stream';
import { MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import { describeSystemError } from '../../../runtime/util/system-error.js';
import { volumeToJson } from '../../../views/fields/services/volume-rows.js';
import type { AgentImportOptions } from '../../../views/operations/volumes/agent-volumes.js';
import { type ImportedArchive, importArchive } from '../../../views/operations/volumes/import-archive.js';
import type { ImportTarget } from '../../../views/operations/volumes/import-target.js';
import { TRANSFER_IDLE_TIMEOUT_MS } from '../../../wire/volume-transfer.js';
import { readAhead, watchVersion } from './archive-version.js';
import { runTransfer } from './run-transfer.js';
import { type CliVolumeCatalog, type VolumeFlags, withVolumeCatalog } from './volume-catalog.js';

interface ImportFlags extends VolumeFlags {
  readonly replace: boolean;
  readonly finish: boolean;
  readonly 'accept-data-risk'?: boolean | undefined;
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

/** Ends `read` by destroying the input, if the command is interrupted or the input stalls. */
async function readWithin<T>(input: Readable, interruption: AbortSignal, read: () => Promise<T>): Promise<T> {
  interruption.throwIfAborted();
  const stop = () => input.destroy(new MesoError('BAD_INPUT', 'cannot read the archive: no more data arrived'));
  const timer = setTimeout(stop, TRANSFER_IDLE_TIMEOUT_MS);
  interruption.addEventListener('abort', stop);
  try {
    return await read();
  } finally {
    clearTimeout(timer);
    interruption.removeEventListener('abort', stop);
  }
}

function importStream(
  reference: string,
  input: Readable,
  flags: ImportFlags,
  catalog: CliVolumeCatalog,
): Promise<number> {
  return runTransfer(`Importing ${reference}`, catalog.cluster, async (transfer) => {
    const warn = (message: string) => catalog.cluster.console.printMessage(message);
    const archive = readAhead(transfer.count(input));
    const peekOrigin = flags['accept-data-risk']
      ? undefined
      : () => readWithin(input, transfer.signal, archive.peekOrigin);
    const options = { ...flags, isNewInstance: flags['new-instance'], peekOrigin, signal: transfer.signal, warn };
    const fill = (target: ImportTarget) => uploadArchive(target, archive.chunks, options);
    const { messages, result, row, summary } = await importArchive(reference, fill, options, catalog);
    return {
      messages: [...summary, ...messages],
      json: flags.json ? { volume: volumeToJson(row), ...result } : undefined,
    };
  });
}

export async function uploadArchive(
  { agent, row }: ImportTarget,
  archive: AsyncIterable<Buffer>,
  options: AgentImportOptions,
): Promise<ImportedArchive> {
  const { chunks, readOrigin } = watchVersion(archive);
  const result = await agent.import(row, chunks, options);
  return { result, ...(await readOrigin()) };
}
