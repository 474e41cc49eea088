/** Extracts a zip archive from an open file. No entry is extracted beyond its declared size. */
import { closeSync } from 'node:fs';
import { pipeline } from 'node:stream';
import { setImmediate as yieldToEventLoop } from 'node:timers/promises';
import { crc32, createInflateRaw, inflateRawSync } from 'node:zlib';
import type { ByteStream } from '../archive/byte-reader.js';
import { type Compression, decompress, isZlibError } from '../archive/compression.js';
import { rethrowForEntry } from '../archive/entry-path.js';
import { decodeRawFileName } from '../archive/raw-name.js';
import { FetchFailure } from './fetch-failure.js';
import { readFileRange } from './fetch-source.js';
import { type SandboxTreeWriter, setModificationTime } from './sandbox-tree.js';
import { findZipEntryDataOffset, readExactFileRange, readZipDirectory, type ZipEntry } from './zip-directory.js';

const KIND = 0o170000;
const LINK = 0o120000;
/** The FIFO file type, which Info-ZIP also assigns to a regular file read from a pipe. */
const FIFO = 0o010000;
const PLAIN_KINDS: readonly number[] = [0, 0o100000, 0o040000, LINK, FIFO];
const COMPRESSION_BY_METHOD: Readonly<Record<number, Compression>> = { 12: 'bzip2', 93: 'zstd', 95: 'xz' };
const LZMA_METHOD = 14;
const LZMA_HEADER_BYTES = 9;
const MAX_LINK_BYTES = 4096;
const SMALL_BYTES = 1 << 20;
/**
 * Entries to extract between yields to the event loop. Small files never yield, and the worker must notice if the agent
 * exits.
 */
const ENTRIES_PER_TICK = 64;

export async function unpackZip(file: number, fileSize: number, tree: SandboxTreeWriter): Promise<void> {
  let count = 0;
  for (const entry of readZipDirectory(file, fileSize)) {
    if (++count % ENTRIES_PER_TICK === 0) await yieldToEventLoop();
    await unpackEntry(file, fileSize, entry, tree).catch((error: unknown) => rethrowForEntry(entry.path, error));
  }
}

async function unpackEntry(file: number, fileSize: number, entry: ZipEntry, tree: SandboxTreeWriter): Promise<void> {
  const name = JSON.stringify(entry.path);
  if (entry.isEncrypted) throw new FetchFailure(`${name} is encrypted`);
  if (!PLAIN_KINDS.includes(entry.mode & KIND))
    throw new FetchFailure(`${name} is a device or another special file, which is not allowed in a sandbox`);
  if (entry.isDirectory) tree.makeDirectory(entry.path, entry.mode || 0o755);
  else if ((entry.mode & KIND) === LINK) tree.makeLink(entry.path, await readLinkTarget(file, fileSize, entry));
  else await unpackFile(file, fileSize, entry, tree);
}

async function unpackFile(file: number, fileSize: number, entry: ZipEntry, tree: SandboxTreeWriter): Promise<void> {
  const made = tree.createFile(entry.path, entry.mode & 0o777 || 0o644);
  try {
    let position = 0;
    for await (const chunk of contentOf(file, fileSize, entry)) {
      tree.write(made, chunk, position);
      position += chunk.length;
    }
    setModificationTime(made, entry.mtimeSecs);
  } finally {
    closeSync(made);
  }
}

async function readLinkTarget(file: number, fileSize: number, entry: ZipEntry): Promise<string> {
  if (entry.size > MAX_LINK_BYTES)
    throw new FetchFailure(`the target of the symbolic link ${JSON.stringify(entry.path)} is too long`);
  const chunks: Buffer[] = [];
  for await (const chunk of contentOf(file, fileSize, entry)) chunks.push(chunk);
  return decodeRawFileName(Buffer.concat(chunks));
}

/** Streams an entry's content and verifies its size and CRC against the central directory. */
async function* contentOf(file: number, fileSize: number, entry: ZipEntry): AsyncGenerator<Buffer> {
  let size = 0;
  let crc = 0;
  try {
    for await (const chunk of inflated(file, fileSize, entry)) {
      size += chunk.length;
      if (size > entry.size) break;
      crc = crc32(chunk, crc);
      yield chunk;
    }
  } catch (error) {
    throw isZlibError(error) ? new FetchFailure(mismatchMessage(entry), error) : error;
  }
  if (size !== entry.size || crc !== entry.crc) throw new FetchFailure(mismatchMessage(entry));
}

function mismatchMessage({ path }: ZipEntry): string {
  return `${JSON.stringify(path)} does not match its size or checksum in the zip archive`;
}

function inflated(file: number, fileSize: number, entry: ZipEntry): ByteStream {
  const start = findZipEntryDataOffset(file, fileSize, entry);
  if (entry.compressedSize === 0) return emptyBytes();
  if (entry.method === 8 && Math.max(entry.compressedSize, entry.size) <= SMALL_BYTES)
    return inflateSmall(readExactFileRange(file, start, entry.compressedSize), entry);
  const compressed = readFileRange(file, start, start + entry.compressedSize);
  if (entry.method === 0) return compressed;
  if (entry.method === LZMA_METHOD) return decompress(asLzmaFile(file, start, entry), 'xz');
  if (entry.method in COMPRESSION_BY_METHOD) return decompress(compressed, COMPRESSION_BY_METHOD[entry.method]);
  if (entry.method !== 8)
    throw new FetchFailure(
      `${JSON.stringify(entry.path)} uses the unsupported zip compression method ${entry.method}: pack it with deflate`,
    );
  // Pipeline errors surface through the returned stream.
  return pipeline(compressed, createInflateRaw(), () => undefined);
}

/** Converts an entry to the .lzma format, which xz reads: five bytes of properties, the size or -1, and the data. */
async function* asLzmaFile(file: number, start: number, entry: ZipEntry): AsyncGenerator<Buffer> {
  const size = Buffer.alloc(8);
  size.writeBigInt64LE(BigInt(entry.hasEndMarker ? -1 : entry.size));
  yield Buffer.concat([readExactFileRange(file, start, LZMA_HEADER_BYTES).subarray(-5), size]);
  yield* readFileRange(file, start + LZMA_HEADER_BYTES, start + entry.compressedSize);
}

/** Inflates a small entry synchronously, because a stream would cost more than the data. */
async function* inflateSmall(compressed: Buffer, entry: ZipEntry): AsyncGenerator<Buffer> {
  try {
    yield inflateRawSync(compressed, { maxOutputLength: entry.size + 1 });
  } catch (error) {
    throw new FetchFailure(mismatchMessage(entry), error);
  }
}

async function* emptyBytes(): AsyncGenerator<Buffer> {}
