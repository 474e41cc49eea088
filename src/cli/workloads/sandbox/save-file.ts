/**
 * Streams data into a temporary file and renames it when complete, so a failure leaves the destination unchanged.
 * Chunks of zeros become holes, which keeps sparse files sparse.
 */
import { type FileHandle, open, rename, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { getErrorMessage, MesoError } from '../../../base/error.js';

export interface SaveFileOptions {
  readonly isExecutable: boolean;
  /** Overwrites an existing file. */
  readonly force: boolean;
  /** Makes the file private to its owner, and syncs it before it gets its name. */
  readonly isBackup?: boolean;
}

export type ChunkWriter = (data: Buffer) => Promise<void>;

const ZEROS = Buffer.alloc(64 * 1024);
let parts = 0;

/** Saves what `fill` writes and returns its result. Throws REFUSED, NOT_ALLOWED, DISK or the error of `fill`. */
export async function saveFile<T>(
  path: string,
  { force, isBackup = false, isExecutable }: SaveFileOptions,
  fill: (write: ChunkWriter) => Promise<T>,
): Promise<T> {
  const found = await stat(path).catch(() => undefined);
  // A pipe or a device is written to, never replaced.
  if (found !== undefined && !found.isFile() && !found.isDirectory()) return writeInto(path, fill);
  if (found !== undefined && !force) throw fileExistsError(path);
  const part = join(dirname(path), `.mesoctl-${process.pid}-${parts++}.part`);
  const mode = (isExecutable ? 0o777 : 0o666) & (isBackup ? 0o700 : 0o777);
  const file = await orWriteError(path, open(part, 'wx', mode));
  try {
    const result = await fill(sparseWriter(file, path));
    if (isBackup) await orWriteError(path, file.sync());
    await file.close();
    if (!force) await reserve(path);
    await orWriteError(path, rename(part, path));
    return result;
  } finally {
    await file.close().catch(() => undefined);
    await rm(part, { force: true }).catch(() => undefined);
  }
}

async function writeInto<T>(path: string, fill: (write: ChunkWriter) => Promise<T>): Promise<T> {
  const file = await orWriteError(path, open(path, 'w'));
  try {
    return await fill((data) => orWriteError(path, file.writeFile(data)));
  } finally {
    await file.close();
  }
}

function sparseWriter(file: FileHandle, path: string): ChunkWriter {
  let at = 0;
  return async (data) => {
    const isHole = data.length <= ZEROS.length && data.equals(ZEROS.subarray(0, data.length));
    // Extend the file, so that its size is right even if it ends with a hole.
    if (isHole) await orWriteError(path, file.truncate(at + data.length));
    else
      for (let done = 0; done < data.length;)
        done += (await orWriteError(path, file.write(data, done, data.length - done, at + done))).bytesWritten;
    at += data.length;
  };
}

/** Claims the name with an exclusive create, because the following rename would overwrite an existing file. */
async function reserve(path: string): Promise<void> {
  await (await orWriteError(path, open(path, 'wx'))).close();
}

export function fileExistsError(path: string): MesoError {
  return new MesoError('REFUSED', `${path} already exists`, {
    details: { file: path },
    suggestions: ['-o with another name', '--force to replace it'],
  });
}

async function orWriteError<T>(path: string, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    throw toFileWriteError(path, error);
  }
}

export function toFileWriteError(path: string, error: unknown): MesoError {
  const { code = '' } = error as NodeJS.ErrnoException;
  if (code === 'EEXIST') return fileExistsError(path);
  // Strip the path from Node's message, because it names the temporary file.
  const reason = getErrorMessage(error).replace(/, \w+( '.*')?$/, '');
  const isForbidden = code === 'EACCES' || code === 'EPERM' || code === 'EROFS';
  return new MesoError(isForbidden ? 'NOT_ALLOWED' : 'DISK', `cannot write ${path}: ${reason}`, {
    cause: error,
    details: { file: path },
    suggestions: ['-o with an existing directory that has enough free space'],
  });
}
