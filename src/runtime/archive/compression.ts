/**
 * Detects compression by magic bytes, because file names and media types are unreliable, and decompresses. Formats that
 * Node lacks are piped through an external program, which sees only the byte stream.
 */
import { pipeline } from 'node:stream';
import { pipeline as feed } from 'node:stream/promises';
import { createGunzip, createZstdDecompress } from 'node:zlib';
import { startProcess } from '../process/start-process.js';
import { describeSystemError } from '../util/system-error.js';
import { ArchiveFailure } from './archive-failure.js';
import type { ByteStream } from './byte-reader.js';
import { splitZstdFrames } from './zstd-frames.js';

export type Compression = 'gzip' | 'bzip2' | 'xz' | 'zstd';

/** Number of leading bytes needed to detect the compression format. */
export const COMPRESSION_MAGIC_LENGTH = 10;
const MAGIC: readonly (readonly [hex: RegExp, compression: Compression])[] = [
  [/^1f8b/, 'gzip'],
  // "BZh" alone could be the first file name of a tar archive, so the magic number of the first block is included.
  [/^425a683[1-9](314159265359|177245385090)/, 'bzip2'],
  [/^fd377a585a00/, 'xz'],
  // The second form is a skippable frame.
  [/^(28b52ffd|5.2a4d18)/, 'zstd'],
];
/** Decompressor options. The buffer holds two chunks, so that one is decompressed while the other is processed. */
const STREAM_OPTIONS = { chunkSize: 1 << 20, highWaterMark: 2 << 20 };
/** Memory limit for xz, which would otherwise allocate as much as an archive requests. */
const XZ_DEFAULTS = '--memlimit-decompress=256MiB';

/** Thrown when the required decompression program is not installed. */
export class MissingProgram extends ArchiveFailure {}

/** Returns the compression format, or undefined for uncompressed data. */
export function detectCompression(head: Buffer): Compression | undefined {
  const hex = head.toString('hex', 0, COMPRESSION_MAGIC_LENGTH);
  return MAGIC.find(([magic]) => magic.test(hex))?.[1];
}

/** Whether one of Node's decompressors rejected its input. Their codes start with `Z_` or `ZSTD_`. */
export function isZlibError(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code?.startsWith('Z') === true;
}

/**
 * Decompresses `source`. Throws MissingProgram before the first byte, ArchiveFailure or a zlib error for invalid data,
 * and any error of `source`.
 */
export function decompress(source: ByteStream, compression: Compression | undefined): ByteStream {
  if (compression === undefined) return source;
  // Pipeline errors surface through the returned stream.
  if (compression === 'gzip') return pipeline(source, createGunzip(STREAM_OPTIONS), () => undefined);
  if (compression === 'zstd')
    return pipeline(splitZstdFrames(source), createZstdDecompress(STREAM_OPTIONS), () => undefined);
  return decompressWith(compression, source);
}

async function* decompressWith(program: string, source: ByteStream): AsyncGenerator<Buffer> {
  const environment = { PATH: process.env.PATH ?? '/usr/bin:/bin', XZ_DEFAULTS };
  const child = startProcess(program, ['-dc'], { stdio: ['pipe', 'pipe', 'ignore'], environment });
  const ended = new Promise<ArchiveFailure | undefined>((resolve) => {
    child.once('error', (error: NodeJS.ErrnoException) => {
      const Failure = error.code === 'ENOENT' ? MissingProgram : ArchiveFailure;
      resolve(new Failure(`cannot run ${program} to decompress the archive: ${describeSystemError(error)}`));
    });
    child.once('close', (status) =>
      resolve(status === 0 ? undefined : new ArchiveFailure(`${program} failed to decompress the archive`)),
    );
  });
  if (child.stdin === null || child.stdout === null) return;
  let sourceError: Error | undefined;
  const fed = feed(
    watched(source, (error) => (sourceError = error)),
    child.stdin,
  ).catch(() => child.kill('SIGKILL'));
  try {
    yield* child.stdout as ByteStream;
    await fed;
    if (sourceError !== undefined) throw sourceError;
    const failure = await ended;
    if (failure !== undefined) throw failure;
  } finally {
    child.kill('SIGKILL');
  }
}

/** Reports errors of the source itself, to distinguish them from a pipe that broke because its reader exited. */
async function* watched(source: ByteStream, onFailure: (error: Error) => void): AsyncGenerator<Buffer> {
  try {
    yield* source;
  } catch (error) {
    onFailure(error as Error);
    throw error;
  }
}
