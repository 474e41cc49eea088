/** Extracts a tar stream, which may be compressed, into the staging directory of an import. No link is followed. */

import { constants, statSync } from 'node:fs';
import { BYTES_PER_MB } from '../../../base/byte-units.js';
import { formatBytes } from '../../../base/text/format.js';
import type { VolumeImportResult } from '../../../wire/volume-transfer.js';
import { ArchiveFailure } from '../../archive/archive-failure.js';
import type { ByteStream } from '../../archive/byte-reader.js';
import { COMPRESSION_MAGIC_LENGTH, decompress, detectCompression } from '../../archive/compression.js';
import { quoteTruncatedPath, splitEntryPath } from '../../archive/entry-path.js';
import { type TarEntry, TarReader } from '../../archive/tar-reader.js';
import { hintGarbageCollection } from '../../fetcher/gc-hint.js';
import { type InodeMetadata, LayerTreeWriter } from '../../provision/layers/layer-tree.js';
import { DeviceNodeMaker } from '../../provision/layers/node-maker.js';
import { inodeMetadataOf, unpackFile } from '../../provision/layers/unpack-layer.js';
import { MIN_FREE_FRACTION } from '../network-disk.js';
import { STAGING_NAME } from './import-staging.js';
import { importMapping, type VolumeUser } from './owner-mapping.js';

export interface UnpackOptions {
  /** An empty directory with the volume's current owner and mode. */
  readonly directory: string;
  /** Limit on the total data of all files, without their holes. */
  readonly maxBytes: number;
  /** The part of a network volume that is not free. Undefined for a local volume. */
  readonly occupiedBytes?: number | undefined;
  readonly user: VolumeUser | undefined;
  /** Whether regular files keep their setuid and setgid bits. */
  readonly keepsSetuid: boolean;
}

const SETUID_AND_SETGID = 0o6000;
/** An oversized archive is read up to this multiple of the limit. */
const MAX_MEASURED_FACTOR = 10;
const DEVICE_TYPES: readonly string[] = ['3', '4'];

/** Resolves only if the archive is complete. Throws ArchiveFailure, system errors and decompression errors. */
export async function unpackVolume(source: ByteStream, options: UnpackOptions): Promise<VolumeImportResult> {
  const nodes = new DeviceNodeMaker();
  const tree = new LayerTreeWriter(options.directory, nodes);
  const reader = new TarReader(decompressed(source));
  try {
    return await unpackEntries(reader, tree, options);
  } finally {
    tree.close();
    await nodes.close();
    await reader.close();
  }
}

async function unpackEntries(
  reader: TarReader,
  tree: LayerTreeWriter,
  { directory, keepsSetuid, maxBytes, occupiedBytes, user }: UnpackOptions,
): Promise<VolumeImportResult> {
  const first = await reader.next();
  // A file of zeros is a valid empty archive, and must not erase a volume.
  if (first === undefined) throw new ArchiveFailure('the archive has no entries');
  const mapOwner = importMapping(user, first);
  const result = { entries: 0, bytes: 0, skipped_devices: 0, cleared_setuid: 0 };
  for (let entry: TarEntry | undefined = first; entry !== undefined; entry = await reader.next()) {
    result.entries += 1;
    result.bytes += entry.storedBytes;
    if (result.bytes > maxBytes) throw await tooLarge(reader, result.bytes, maxBytes, occupiedBytes);
    const metadata = { ...inodeMetadataOf(entry), ...mapOwner(entry), mtimeSecs: Math.max(0, entry.mtimeSecs) };
    if (entry.type === '0' && !keepsSetuid && (metadata.mode & SETUID_AND_SETGID) !== 0) {
      metadata.mode &= ~SETUID_AND_SETGID;
      result.cleared_setuid += 1;
    }
    if (DEVICE_TYPES.includes(entry.type)) result.skipped_devices += 1;
    else await unpackEntry(entry, reader, tree, metadata);
  }
  await reader.requireEndMarker();
  await finishDirectories(tree, directory, { ...mapOwner(first), mode: 0o755, mtimeSecs: Date.now() / 1000 });
  return result;
}

/** Reads the rest of an oversized archive without storing it, so that the error can name the size that it needs. */
async function tooLarge(
  reader: TarReader,
  seenBytes: number,
  maxBytes: number,
  occupiedBytes: number | undefined,
): Promise<ArchiveFailure> {
  let bytes = seenBytes;
  while (bytes < (maxBytes + (occupiedBytes ?? 0)) * MAX_MEASURED_FACTOR) {
    const entry = await reader.next().catch(() => undefined);
    if (entry === undefined) break;
    bytes += entry.storedBytes;
  }
  if (occupiedBytes !== undefined)
    return new ArchiveFailure(
      `the volume must hold its old and new files during an import, which needs at least ${Math.ceil((occupiedBytes + bytes) / (1 - MIN_FREE_FRACTION) / BYTES_PER_MB)}M: enlarge the volume to that "size"`,
    );
  return new ArchiveFailure(
    `the archive needs at least ${Math.ceil(bytes / BYTES_PER_MB)}M, but the volume's size and the agent's free disk space allow only ${formatBytes(maxBytes)}: free disk space, or enlarge the volume to that "size"`,
  );
}

async function unpackEntry(
  entry: TarEntry,
  reader: TarReader,
  tree: LayerTreeWriter,
  metadata: InodeMetadata,
): Promise<void> {
  const { linkPath, path, type } = entry;
  if (splitEntryPath('volume', path)[0] === STAGING_NAME)
    throw new ArchiveFailure(`the name ${STAGING_NAME} is reserved`);
  switch (type) {
    case '0':
      return unpackFile(entry, reader, tree, metadata);
    case '1':
      return tree.makeHardLink(path, splitEntryPath('volume', linkPath).join('/'));
    case '2':
      return tree.makeLink(path, linkPath, metadata);
    case '5':
      return tree.makeDirectory(path, metadata);
    case '6':
      return tree.makeDevice(path, { mode: constants.S_IFIFO | metadata.mode, major: 0, minor: 0 }, metadata);
    default:
      throw new ArchiveFailure(`${quoteTruncatedPath(path)} has an unsupported tar entry type (${type})`);
  }
}

/**
 * Applies the metadata of directories. Those without an entry get `fallback`, so that the task can use them. An unlisted
 * top directory keeps its mode, and its owner unless that is root, which owns every new volume.
 */
async function finishDirectories(tree: LayerTreeWriter, directory: string, fallback: InodeMetadata): Promise<void> {
  const { implied } = tree.finish();
  const { mode, uid } = statSync(directory);
  for (const path of implied)
    if (path !== '') await tree.makeDirectory(path, fallback);
    else if (uid === 0) await tree.makeDirectory(path, { ...fallback, mode: mode & 0o7777 });
  if (implied.length > 0) tree.finish();
}

async function* decompressed(source: ByteStream): AsyncGenerator<Buffer> {
  const chunks = source[Symbol.asyncIterator]();
  let head = Buffer.alloc(0);
  while (head.length < COMPRESSION_MAGIC_LENGTH) {
    const { done, value } = await chunks.next();
    if (done === true) break;
    head = Buffer.concat([head, value]);
  }
  async function* rejoined(): AsyncGenerator<Buffer> {
    yield head;
    yield* { [Symbol.asyncIterator]: () => chunks };
  }
  for await (const chunk of decompress(rejoined(), detectCompression(head))) {
    yield chunk;
    hintGarbageCollection(chunk.length);
  }
}
