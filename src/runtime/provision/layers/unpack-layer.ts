/** Extracts a layer's uncompressed tar stream according to the OCI image specification ("layer"). */
import { constants, ftruncateSync } from 'node:fs';
import { ArchiveFailure } from '../../archive/archive-failure.js';
import type { ByteStream } from '../../archive/byte-reader.js';
import { rethrowForEntry } from '../../archive/entry-path.js';
import { type TarEntry, TarReader } from '../../archive/tar-reader.js';
import type { LayerMetadata } from '../store/layer-metadata.js';
import type { InodeMetadata, LayerTreeWriter } from './layer-tree.js';

/** The name prefix of a whiteout, which deletes a file of lower layers. */
const WHITEOUT = '.wh.';
const OPAQUE = '.wh..wh..opq';
/** Other names with this prefix are metadata of old storage drivers. */
const NOTE = /(^|\/)\.wh\.\.wh\./;
const MAX_ID = 2 ** 32 - 2;
const LATEST_SECS = 2 ** 31 - 1;
const DEVICE_TYPES: Readonly<Record<string, number>> = {
  3: constants.S_IFCHR,
  4: constants.S_IFBLK,
  6: constants.S_IFIFO,
};
/** Allowed devices, which every container has in /dev anyway. Others could expose the host's disks. */
const ALLOWED_DEVICES: readonly string[] = ['3 1:3', '3 1:5', '3 1:7', '3 1:8', '3 1:9', '3 5:0', '3 5:2', '6 0:0'];

/** Unpacks a layer's tar stream into `tree` and returns its metadata. Throws ArchiveFailure. */
export async function unpackLayer(source: ByteStream, tree: LayerTreeWriter): Promise<LayerMetadata> {
  const reader = new TarReader(source, true);
  let bytes = 0;
  try {
    for (let entry = await reader.next(); entry !== undefined; entry = await reader.next()) {
      const path = tree.resolve(entry.path);
      bytes += await unpackEntry({ ...entry, path }, reader, tree).catch((error: unknown) =>
        rethrowForEntry(path, error),
      );
    }
    await reader.finish();
    return { ...tree.finish(), bytes };
  } finally {
    await reader.close();
  }
}

async function unpackEntry(entry: TarEntry, reader: TarReader, tree: LayerTreeWriter): Promise<number> {
  const [parent, name] = splitName(entry.path);
  if (name === OPAQUE) await tree.hideBelow(parent);
  else if (NOTE.test(entry.path)) return 0;
  else if (name.startsWith(WHITEOUT)) await unpackWhiteout(parent, name.slice(WHITEOUT.length), tree);
  else return await unpackNode(entry, reader, tree);
  return 0;
}

async function unpackWhiteout(parent: string, name: string, tree: LayerTreeWriter): Promise<void> {
  if (['', '.', '..'].includes(name))
    throw new ArchiveFailure(`invalid whiteout for ${JSON.stringify(`${parent}/${name}`)}`);
  await tree.makeWhiteout(`${parent}/${name}`);
}

async function unpackNode(entry: TarEntry, reader: TarReader, tree: LayerTreeWriter): Promise<number> {
  const metadata = inodeMetadataOf(entry);
  switch (entry.type) {
    case '0':
      await unpackFile(entry, reader, tree, metadata);
      await setAttributes(entry, tree);
      return entry.storedBytes;
    case '1':
      tree.makeHardLink(entry.path, tree.resolve(entry.linkPath));
      return 0;
    case '2':
      tree.makeLink(entry.path, entry.linkPath, metadata);
      return 0;
    case '3':
    case '4':
    case '6':
      await unpackDevice(entry, tree, metadata);
      return 0;
    case '5':
      await tree.makeDirectory(entry.path, metadata);
      await setAttributes(entry, tree);
      return 0;
    default:
      throw new ArchiveFailure(`${JSON.stringify(entry.path)} has an unsupported tar entry type (${entry.type})`);
  }
}

export async function unpackFile(
  entry: TarEntry,
  reader: TarReader,
  tree: LayerTreeWriter,
  metadata: InodeMetadata,
): Promise<void> {
  const file = tree.createFile(entry.path);
  let isComplete = false;
  try {
    await reader.readData((data, position) => tree.write(file, data, position));
    if (entry.storedBytes < entry.size) ftruncateSync(file, entry.size);
    isComplete = true;
  } finally {
    tree.closeFile(file, isComplete ? metadata : undefined);
  }
}

async function unpackDevice(entry: TarEntry, tree: LayerTreeWriter, metadata: InodeMetadata): Promise<void> {
  const { major, minor } = entry.device;
  const isHarmless = ALLOWED_DEVICES.includes(`${entry.type} ${major}:${minor}`);
  if (isHarmless) {
    const mode = (DEVICE_TYPES[entry.type] ?? 0) | metadata.mode;
    await tree.makeDevice(entry.path, { mode, major, minor }, metadata);
  } else await tree.makeWhiteout(entry.path);
}

/**
 * Sets file capabilities and user attributes. Overlayfs attributes are dropped, because they could redirect out of the
 * layer.
 */
async function setAttributes({ extended, path }: TarEntry, tree: LayerTreeWriter): Promise<void> {
  for (const [name, value] of extended) {
    const isRetained =
      name === 'security.capability' || (name.startsWith('user.') && !name.startsWith('user.overlay.'));
    if (isRetained) await tree.setAttribute(path, name, value);
  }
}

export function inodeMetadataOf({ gid, mode, mtimeSecs, path, uid }: TarEntry): InodeMetadata {
  const isOwned = [uid, gid].every((id) => Number.isInteger(id) && id >= 0 && id <= MAX_ID);
  if (!isOwned) throw new ArchiveFailure(`${JSON.stringify(path)} has an invalid uid or gid`);
  return { mode: mode & 0o7777, uid, gid, mtimeSecs: Math.min(Math.max(0, mtimeSecs), LATEST_SECS) };
}

function splitName(path: string): readonly [parent: string, name: string] {
  const slash = path.lastIndexOf('/');
  return [path.slice(0, Math.max(0, slash)), path.slice(slash + 1)];
}
