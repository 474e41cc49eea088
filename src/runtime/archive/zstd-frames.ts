/**
 * Splits a zstd stream at its frame boundaries (RFC 8878, section 3.1). `zstd:chunked` layers and pzstd files have many
 * frames, but Node's decompressor stops when a frame ends in the middle of a chunk. It also accepts a truncated frame
 * and, like the zstd program, rejects the zeros with which bsdtar pads its output.
 */
import { ArchiveFailure } from './archive-failure.js';
import { ByteReader, type ByteStream } from './byte-reader.js';

const FRAME_MAGIC = 0xfd2fb528;
/** Magic number of a skippable frame. The lowest four bits may have any value. */
const SKIPPABLE_MAGIC = 0x184d2a50;
const SINGLE_SEGMENT_FLAG = 0x20;
const CHECKSUM_FLAG = 0x04;
const RLE_BLOCK = 1;

/**
 * Yields one chunk for each block, and drops skippable frames and trailing zeros. Throws ArchiveFailure if the stream
 * ends inside a frame or has other data between frames.
 */
export async function* splitZstdFrames(source: ByteStream): AsyncGenerator<Buffer> {
  const reader = new ByteReader(source);
  try {
    for (let first = await reader.take(1); first !== undefined; first = await reader.take(1)) {
      const start = reader.position - 1;
      if (first[0] === 0) {
        if (await reader.skipZeros()) return;
        throw corruptAt(start);
      }
      const magic = Buffer.concat([first, await reader.require(3)]);
      const value = magic.readUInt32LE();
      if (value === FRAME_MAGIC) yield* readFrame(magic, reader);
      else if ((value & ~0xf) === SKIPPABLE_MAGIC) await reader.skip((await reader.require(4)).readUInt32LE());
      else throw corruptAt(start);
    }
  } finally {
    await reader.close();
  }
}

function corruptAt(position: number): ArchiveFailure {
  return new ArchiveFailure(`the zstd stream is corrupt at byte ${position}`);
}

async function* readFrame(magic: Buffer, reader: ByteReader): AsyncGenerator<Buffer> {
  const descriptor = await reader.require(1);
  const flags = descriptor.readUInt8();
  const frameHeader = [magic, descriptor, await reader.require(headerBytesAfter(flags))];
  for (let isLast = false; !isLast;) {
    const blockHeader = await reader.require(3);
    const fields = blockHeader.readUIntLE(0, 3);
    isLast = (fields & 1) !== 0;
    const contentBytes = ((fields >> 1) & 3) === RLE_BLOCK ? 1 : fields >> 3;
    const checksumBytes = isLast && (flags & CHECKSUM_FLAG) !== 0 ? 4 : 0;
    yield Buffer.concat([...frameHeader.splice(0), blockHeader, await reader.require(contentBytes + checksumBytes)]);
  }
}

function headerBytesAfter(flags: number): number {
  const isSingleSegment = (flags & SINGLE_SEGMENT_FLAG) !== 0;
  const windowBytes = isSingleSegment ? 0 : 1;
  const dictionaryIdBytes = [0, 1, 2, 4][flags & 3] ?? 0;
  const contentSizeBytes = [isSingleSegment ? 1 : 0, 2, 4, 8][flags >> 6] ?? 0;
  return windowBytes + dictionaryIdBytes + contentSizeBytes;
}
