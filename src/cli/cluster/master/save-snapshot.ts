/**
 * Implements `master snapshot save FILE`: downloads the registry from the leader. A temporary file replaces the target
 * only when it is complete, synced and verified, so a failure leaves the target unchanged.
 */
import { type FileHandle, link, lstat, open, rename, rm } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import type { Readable } from 'node:stream';
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { syncDirectory } from '../../../base/system/durable-file.js';
import { formatCount } from '../../../base/text/format.js';
import { verifySnapshot } from '../../../daemon/master/registry/sqlite/verify-snapshot.js';
import { InterruptSignalListener } from '../../shared/input/interrupts.js';
import { Progress } from '../../shared/output/progress.js';
import { withinTimeout } from '../../shared/sessions/session.js';
import type { MastersSession } from './masters-session.js';

export interface SaveSnapshotOptions {
  /** Overwrites an existing file. */
  readonly force: boolean;
  readonly json: boolean;
}

/** JSON output, specified by docs/schemas/master-snapshot-save.json. */
interface SaveResult {
  readonly file: string;
  readonly size_bytes: number;
  /** Index of the last log entry in the snapshot. */
  readonly index: number;
  readonly cluster_id: string;
}

/** The download fails if the leader sends no data for this long. */
const STALL_MS = 30_000;

/** Saves a snapshot to `file` and returns the exit status. */
export async function saveSnapshot(
  file: string,
  options: SaveSnapshotOptions,
  session: MastersSession,
): Promise<number> {
  const { console } = session;
  const path = resolve(file);
  await checkTarget(file, path, options);
  const part = join(dirname(path), `.${basename(path)}.${process.pid}.part`);
  const handle = await open(part, 'wx', 0o600).catch((error: unknown) => {
    throw writeError(file, error);
  });
  const interrupts = new InterruptSignalListener(1);
  try {
    await download(handle, interrupts.stage(0), session);
    // Verify all checksums, so that a saved snapshot is known to be restorable.
    const { index, sizeBytes, clusterId } = verifySnapshot(part);
    await publish(part, path, file, options);
    const result: SaveResult = { file, size_bytes: sizeBytes, index, cluster_id: clusterId };
    await console.print(options.json ? `${JSON.stringify(result, null, 2)}\n` : textOf(result));
    if (session.access?.authorities !== undefined)
      console.hint(
        'Also back up the file from "mesoctl security export": agents cannot rejoin a restored cluster without it',
      );
    console.hint('Copy the snapshot to another machine. To restore: mesoctl master snapshot restore FILE');
    return 0;
  } catch (error) {
    if (interrupts.first === undefined) throw error;
    console.printMessage('mesoctl: stopped; nothing was saved');
    return 128 + interrupts.first.signal;
  } finally {
    interrupts.close();
    await handle.close().catch(() => undefined);
    await rm(part, { force: true }).catch(() => undefined);
  }
}

function textOf({ file, size_bytes, index }: SaveResult): string {
  return `Saved the cluster state to ${file}: ${formatCount(size_bytes)} bytes, up to log index ${index}\n`;
}

/** Validates the target path before the cluster is contacted. Throws BAD_INPUT or REFUSED. */
async function checkTarget(file: string, path: string, { force }: SaveSnapshotOptions): Promise<void> {
  if (file === '-' || file === '')
    throw new MesoError('BAD_INPUT', 'a snapshot must be saved to a file, so that it can be verified', {
      suggestions: ['mesoctl master snapshot save registry.snapshot'],
    });
  const found = await lstat(path).catch(() => undefined);
  if (found === undefined) return;
  if (found.isDirectory()) throw new MesoError('BAD_INPUT', `${file} is a directory: specify a file`);
  if (!force)
    throw new MesoError('REFUSED', `${file} already exists`, {
      details: { file: path },
      suggestions: ['another name', '--force to replace it'],
    });
}

async function download(handle: FileHandle, stopped: AbortSignal, session: MastersSession): Promise<void> {
  const { client, console, timeoutMs, nowMs } = session;
  const progress = new Progress(console, 'Waiting for the leader to take the snapshot', nowMs);
  try {
    const coming = await withinTimeout(timeoutMs, 'the snapshot', (deadline) =>
      client.openSnapshot({ signal: AbortSignal.any([deadline, stopped]), timeoutMs }),
    );
    await receive(coming, handle, stopped, (bytes) =>
      progress.update(`Saving: ${formatCount(bytes)} of ${formatCount(coming.sizeBytes)} bytes`),
    );
  } finally {
    progress.end();
  }
}

/** Writes the whole body to the file and syncs it. Rejects with CONNECTION_LOST, DISK, or the reason of `stopped`. */
async function receive(
  { body, sizeBytes }: { readonly body: Readable; readonly sizeBytes: number },
  handle: FileHandle,
  stopped: AbortSignal,
  onBytes: (bytes: number) => void,
): Promise<void> {
  let bytes = 0;
  const stall = setTimeout(() => body.destroy(new Error(`no data received for ${STALL_MS / 1000}s`)), STALL_MS);
  const stop = () => body.destroy(new Error('stopped'));
  stopped.addEventListener('abort', stop, { once: true });
  try {
    for await (const chunk of readAll(body)) {
      stall.refresh();
      await writeAll(handle, chunk);
      bytes += chunk.length;
      onBytes(bytes);
    }
    if (bytes !== sizeBytes) throw truncatedError(bytes, sizeBytes);
    await handle.sync();
  } catch (error) {
    throw error instanceof MesoError ? error : writeError('the snapshot', error);
  } finally {
    clearTimeout(stall);
    stopped.removeEventListener('abort', stop);
    body.destroy();
  }
}

async function* readAll(body: Readable): AsyncGenerator<Buffer> {
  try {
    for await (const chunk of body as AsyncIterable<Buffer>) yield chunk;
  } catch (error) {
    throw new MesoError('CONNECTION_LOST', `the snapshot download was interrupted: ${getErrorMessage(error)}`, {
      cause: error,
      suggestions: ['retry the command; nothing was saved'],
    });
  }
}

async function writeAll(handle: FileHandle, chunk: Buffer): Promise<void> {
  for (let done = 0; done < chunk.length;) done += (await handle.write(chunk, done)).bytesWritten;
}

function truncatedError(bytes: number, sizeBytes: number): MesoError {
  return new MesoError(
    'CONNECTION_LOST',
    `the snapshot download was interrupted after ${bytes} of ${sizeBytes} bytes`,
    {
      suggestions: ['retry the command; nothing was saved'],
    },
  );
}

/** Moves the temporary file into place. Without `force` it uses link(), which fails instead of overwriting a file. */
async function publish(part: string, path: string, file: string, { force }: SaveSnapshotOptions): Promise<void> {
  try {
    if (force) await rename(part, path);
    else await link(part, path);
    await syncDirectory(dirname(path));
  } catch (error) {
    throw writeError(file, error);
  }
}

function writeError(file: string, error: unknown): MesoError {
  const { code } = error as NodeJS.ErrnoException;
  if (code === 'EEXIST')
    return new MesoError('REFUSED', `${file} already exists`, { suggestions: ['another name', '--force'] });
  const isForbidden = code === 'EACCES' || code === 'EPERM' || code === 'EROFS';
  return new MesoError(isForbidden ? 'NOT_ALLOWED' : 'DISK', `cannot write ${file}: ${getErrorMessage(error)}`, {
    cause: error,
    suggestions: ['a file in an existing directory with enough free space'],
  });
}
