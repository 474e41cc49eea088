/** Copies a tar stream so that a partial copy cannot be mistaken for a whole one. */
import { TAR_BLOCK_BYTES } from '../../../runtime/archive/tar-header.js';
import { TarReader } from '../../../runtime/archive/tar-reader.js';
import type { ChunkWriter } from '../sandbox/save-file.js';

/**
 * Returns the number of bytes copied, and rejects unless the archive is complete. GNU tar silently accepts an archive
 * that stops between two entries, so invalid blocks are appended in that case.
 */
export async function copyArchive(source: AsyncIterable<Buffer>, write: ChunkWriter): Promise<number> {
  let written = 0;
  let dataEnd = 0;
  async function* copied(): AsyncGenerator<Buffer> {
    for await (const chunk of source) {
      await write(chunk);
      written += chunk.length;
      yield chunk;
    }
  }
  const reader = new TarReader(copied());
  try {
    for (let entry = await reader.next(); entry !== undefined; entry = await reader.next())
      dataEnd = reader.position + entry.storedBytes;
    await reader.requireEndMarker();
    return written;
  } catch (error) {
    const invalid = Buffer.alloc(3 * TAR_BLOCK_BYTES - (written % TAR_BLOCK_BYTES), 'mesoctl: the export failed\n');
    if (written >= dataEnd) await write(invalid).catch(() => undefined);
    throw error;
  } finally {
    await reader.close();
  }
}
