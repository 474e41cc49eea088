/**
 * Writes a directory tree as a tar stream. Every entry is opened relative to its open parent, and no link is followed.
 * The calls are synchronous, because this code runs in a worker process.
 */
import {
  type BigIntStats,
  closeSync,
  constants,
  fstatSync,
  lstatSync,
  type OpenDirOptions,
  opendirSync,
  openSync,
  readlinkSync,
  readSync,
} from 'node:fs';
import { ArchiveFailure } from '../../archive/archive-failure.js';
import { DirectoryStack } from '../../archive/directory-stack.js';
import { MAX_DEPTH, quoteTruncatedPath } from '../../archive/entry-path.js';
import { decodeRawFileName } from '../../archive/raw-name.js';
import { MAX_SPARSE_SEGMENTS } from '../../archive/sparse-map.js';
import { tarPaddingOf } from '../../archive/tar-header.js';
import { encodeSparseTarHeader, encodeTarEnd, encodeTarHeader, type NewTarEntry } from '../../archive/tar-writer.js';
import { hintGarbageCollection } from '../../fetcher/gc-hint.js';
import type { Owner } from '../../sandbox/mkdir-beneath.js';
import type { UserIds } from '../../users/users.js';
import { describeSystemError } from '../../util/system-error.js';
import { isInGroupOf, isOwnedBy } from '../volume-access.js';
import { exportMapping, type VolumeUser } from './owner-mapping.js';

export interface PackOptions {
  readonly directory: string;
  /** Top-level names to leave out. */
  readonly excludedNames: readonly string[];
  readonly user: VolumeUser | undefined;
  /** If set, the export fails at an entry that none of these users can read. */
  readonly readers?: readonly UserIds[] | undefined;
}

export interface TreeFile {
  /** A path for system calls, valid until the walk continues. */
  readonly location: Buffer;
  readonly stats: BigIntStats;
}

interface TreeNode extends TreeFile {
  /** The name in the archive. */
  readonly path: string;
}

type Segment = [offset: number, length: number];

/**
 * The prefix of the top-level directories that backup commands fill, which no archive includes. PostgreSQL skips names
 * that begin with `pgsql_tmp`, so that pg_basebackup does not copy its own output.
 */
export const COMMAND_OUTPUT_PREFIX = 'pgsql_tmp.mesoctl-backup-';

const CHUNK_BYTES = 256 * 1024;
const HOLE_BYTES = 4096;
const STAT_BLOCK_BYTES = 512;
const SAMPLED_OWNERS = 10_000;
const RAW_NAMES = { encoding: 'buffer' } as unknown as OpenDirOptions;

/** Yields the archive, without sockets and devices. Throws ArchiveFailure, in which case the end marker is never written. */
export function* packVolume(options: PackOptions): Generator<Buffer> {
  yield* mapEntries(options, packEntry);
  yield encodeTarEnd();
}

/** Yields what `convert` returns for each entry of the archive. Throws ArchiveFailure. */
export function* mapEntries<T>(
  options: PackOptions,
  convert: (entry: NewTarEntry, file: TreeFile) => Iterable<T>,
): Generator<T> {
  const mapOwner = exportMapping(options.user, () => sampleOwners(options));
  const links = new HardLinks();
  for (const node of walkTree(options)) {
    const { path, stats } = node;
    const mode = Number(stats.mode) & 0o7777;
    const entry = { type: '0', path, linkPath: '', size: 0, mode, mtimeNs: stats.mtimeNs, ...mapOwner(ownerOf(stats)) };
    try {
      if (options.readers?.some((reader) => canRead(stats, reader)) === false)
        throw new Error('no user of the account may read it');
      const typed = withType(node, entry, links);
      if (typed !== undefined) yield* convert(typed, node);
    } catch (error) {
      throw readFailure(path, error);
    }
  }
}

function canRead(stats: BigIntStats, user: UserIds): boolean {
  const [owner, mode, needed] = [ownerOf(stats), Number(stats.mode), stats.isDirectory() ? 0o5 : 0o4];
  return isOwnedBy(owner, user) || ((isInGroupOf(owner, user) ? mode >> 3 : mode) & needed) === needed;
}

function withType(node: TreeNode, entry: NewTarEntry, links: HardLinks): NewTarEntry | undefined {
  const { location, path, stats } = node;
  if (stats.isDirectory()) return { ...entry, type: '5', path: `${path}/` };
  if (!stats.isFile() && !stats.isSymbolicLink() && !stats.isFIFO()) return undefined;
  const linkPath = links.findEarlierName(node);
  if (linkPath !== undefined) return { ...entry, type: '1', linkPath };
  if (stats.isFile()) return { ...entry, size: Number(stats.size) };
  if (stats.isFIFO()) return { ...entry, type: '6' };
  return { ...entry, type: '2', linkPath: decodeRawFileName(readlinkSync(location, 'buffer')) };
}

export function packEntry(entry: NewTarEntry, file: TreeFile): Iterable<Buffer> {
  return entry.type === '0' ? packFile(file, entry) : [encodeTarHeader(entry)];
}

export function openFile(location: Buffer): number {
  // O_NONBLOCK prevents a hang if the file was just replaced with a FIFO.
  return openSync(location, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
}

export function isSparse({ blocks, size }: BigIntStats): boolean {
  return Number(size) - Number(blocks) * STAT_BLOCK_BYTES >= HOLE_BYTES;
}

function* packFile({ location, stats }: TreeFile, entry: NewTarEntry): Generator<Buffer> {
  const file = openFile(location);
  try {
    requireUnchanged(file, stats);
    const segments: readonly Segment[] = isSparse(stats) ? findDataSegments(file, entry.size) : [[0, entry.size]];
    yield isSparse(stats) ? encodeSparseTarHeader(entry, segments) : encodeTarHeader(entry);
    for (const segment of segments) yield* readSegment(file, segment);
    requireUnchanged(file, stats);
    const padding = tarPaddingOf(segments.reduce((sum, [, length]) => sum + length, 0));
    if (padding > 0) yield Buffer.alloc(padding);
  } finally {
    closeSync(file);
  }
}

export function* readSegment(file: number, [offset, length]: Segment): Generator<Buffer> {
  for (let done = 0; done < length; done += CHUNK_BYTES) {
    const chunk = Buffer.allocUnsafe(Math.min(CHUNK_BYTES, length - done));
    for (let filled = 0; filled < chunk.length;) {
      const count = readSync(file, chunk, filled, chunk.length - filled, offset + done + filled);
      if (count === 0) throw new Error('the file shrank during the export');
      filled += count;
    }
    yield chunk;
    hintGarbageCollection(chunk.length);
  }
}

/** Finds the nonzero parts of a file by reading it, because Node has no SEEK_HOLE. */
export function findDataSegments(file: number, size: number): readonly Segment[] {
  const zeros = Buffer.alloc(HOLE_BYTES);
  const segments: Segment[] = [];
  // Smaller holes are stored as data, so that the map stays within the reader's limit.
  const minHoleBytes = size / (MAX_SPARSE_SEGMENTS - 2);
  let offset = 0;
  for (const chunk of readSegment(file, [0, size]))
    for (let at = 0; at < chunk.length; at += HOLE_BYTES, offset += HOLE_BYTES) {
      const length = Math.min(HOLE_BYTES, chunk.length - at);
      if (chunk.compare(zeros, 0, length, at, at + length) === 0) continue;
      const last = segments.at(-1);
      if (last !== undefined && offset - last[0] - last[1] < minHoleBytes) last[1] = offset + length - last[0];
      else segments.push([offset, length]);
    }
  return segments;
}

export function requireUnchanged(file: number, before: BigIntStats): void {
  const { ino, mtimeNs, size } = fstatSync(file, { bigint: true });
  if (ino !== before.ino || size !== before.size || mtimeNs !== before.mtimeNs)
    throw new Error('the file changed during the export');
}

/** Remembers the first name of each inode until all its names have been seen. */
class HardLinks {
  readonly #pending = new Map<string, { readonly path: string; unseen: number }>();

  findEarlierName({ path, stats: { dev, ino, nlink } }: TreeNode): string | undefined {
    if (nlink < 2n) return undefined;
    const key = `${dev} ${ino}`;
    const first = this.#pending.get(key);
    if (first === undefined) this.#pending.set(key, { path, unseen: Number(nlink) - 1 });
    else if (--first.unseen === 0) this.#pending.delete(key);
    return first?.path;
  }
}

/** Yields the top directory and everything below it, parents first. */
export function* walkTree(
  { directory, excludedNames }: PackOptions,
  { skipsErrors = false } = {},
): Generator<TreeNode> {
  const stack = new DirectoryStack(directory);
  const isExcluded = (name: string) => excludedNames.includes(name) || name.startsWith(COMMAND_OUTPUT_PREFIX);

  function* visit(components: readonly string[]): Generator<TreeNode> {
    const path = ['.', ...components].join('/');
    try {
      if (components.length > MAX_DEPTH) throw new Error(`the path has more than ${MAX_DEPTH} components`);
      const location = stack.entryPath(stack.enter(components.slice(0, -1)), components.at(-1) ?? '.');
      const stats = lstatSync(location, { bigint: true });
      yield { path, location, stats };
      if (!stats.isDirectory()) return;
      for (const name of namesIn(stack.entryPath(stack.enter(components), '.')))
        if (components.length > 0 || !isExcluded(name)) yield* visit([...components, name]);
    } catch (error) {
      if (!skipsErrors) throw readFailure(path, error);
    }
  }

  try {
    yield* visit([]);
  } finally {
    stack.close();
  }
}

function* namesIn(directory: Buffer): Generator<string> {
  const listing = opendirSync(directory, RAW_NAMES);
  try {
    for (let entry = listing.readSync(); entry !== null; entry = listing.readSync())
      yield decodeRawFileName(entry.name as unknown as Buffer);
  } finally {
    listing.closeSync();
  }
}

function sampleOwners(options: PackOptions): readonly Owner[] {
  const owners: Owner[] = [];
  for (const { stats } of walkTree(options)) if (owners.push(ownerOf(stats)) === SAMPLED_OWNERS) break;
  return owners;
}

function ownerOf({ gid, uid }: BigIntStats): Owner {
  return { uid: Number(uid), gid: Number(gid) };
}

function readFailure(path: string, error: unknown): ArchiveFailure {
  if (error instanceof ArchiveFailure) return error;
  return new ArchiveFailure(`cannot read ${quoteTruncatedPath(path)}: ${describeSystemError(error)}`, { cause: error });
}
