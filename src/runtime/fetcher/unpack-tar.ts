/** Extracts a tar stream. Device entries are rejected. */
import { closeSync, ftruncateSync } from 'node:fs';
import type { ByteStream } from '../archive/byte-reader.js';
import { rethrowForEntry } from '../archive/entry-path.js';
import { type TarEntry, TarReader } from '../archive/tar-reader.js';
import { FetchFailure } from './fetch-failure.js';
import { type SandboxTreeWriter, setModificationTime } from './sandbox-tree.js';

export async function unpackTar(source: ByteStream, tree: SandboxTreeWriter): Promise<void> {
  const reader = new TarReader(source);
  try {
    for (let entry = await reader.next(); entry !== undefined; entry = await reader.next())
      await unpackEntry(entry, reader, tree).catch((error: unknown) => rethrowForEntry(entry.path, error));
    await reader.finish();
  } finally {
    await reader.close();
  }
}

async function unpackEntry(entry: TarEntry, reader: TarReader, tree: SandboxTreeWriter): Promise<void> {
  switch (entry.type) {
    case '1':
      return tree.makeHardLink(entry.path, entry.linkPath);
    case '2':
      return tree.makeLink(entry.path, entry.linkPath);
    case '5':
      return tree.makeDirectory(entry.path, entry.mode);
    case '6':
      return tree.makeFifo(entry.path, entry.mode);
    case '3':
    case '4':
      throw new FetchFailure(`${JSON.stringify(entry.path)} is a device, which is not allowed in a sandbox`);
    default:
      // POSIX requires that unknown types are extracted as regular files.
      return unpackFile(entry, reader, tree);
  }
}

async function unpackFile(entry: TarEntry, reader: TarReader, tree: SandboxTreeWriter): Promise<void> {
  const file = tree.createFile(entry.path, entry.mode & 0o777);
  try {
    await reader.readData((data, position) => tree.write(file, data, position));
    if (entry.storedBytes < entry.size) ftruncateSync(file, entry.size);
    setModificationTime(file, entry.mtimeSecs);
  } finally {
    closeSync(file);
  }
}
