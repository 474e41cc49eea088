/** Copies a volume's files while its tasks run, so that the pause covers only those that change. See DESIGN.md. */
import { type BigIntStats, closeSync, fstatSync, openSync, readSync, unlinkSync, writeFileSync } from 'node:fs';
import { DiskReserve } from '../../archive/disk-reserve.js';
import { syncFileSystem } from '../../provision/store/flusher.js';
import { type CloneOptions, copyNameOf, type PreCopies, savePreCopies } from './clone-volume.js';
import { isSparse, openFile, walkTree } from './pack-volume.js';

export interface PreCopyOptions {
  readonly parts: readonly CloneOptions[];
  /** A Unix time in ms. Every write that began before it has finished. */
  readonly settledAtMs: number;
  /** The pre-copy stops once it has spent this long on files that the pause would have to copy again. */
  readonly maxRecopyMs: number;
}

/** Exceeds the coarsest ctime resolution, which is one second on ext4 with small inodes. */
const CTIME_MARGIN_MS = 2_000;
/** Changing files are not timed against a higher limit, because copying them twice could make a client time out. */
const MAX_TIMED_MS = 60_000;
const CHUNK_BYTES = 1 << 20;

/** Resolves to false if it stopped at `maxRecopyMs`. */
export async function preCopyVolumes(options: PreCopyOptions, onProgress: () => void): Promise<boolean> {
  const buffer = Buffer.allocUnsafe(CHUNK_BYTES);
  const isSettled = (file: number) => fstatSync(file).ctimeMs < options.settledAtMs - CTIME_MARGIN_MS;
  let recopyMs = 0;
  for (const part of options.parts) {
    // Writeback write-protects mapped pages, so that the next write through a mapping changes the ctime.
    if (!(await syncFileSystem(part.directory))) continue;
    const reserve = new DiskReserve(part.cloneDir);
    const copies: PreCopies = new Map();
    let bytes = 0;
    for (const [source, stats] of openFiles(part)) {
      const [name, size, startMs] = [copyNameOf(stats), Number(stats.size), performance.now()];
      if (copies.has(name) || bytes + size > part.maxBytes) continue;
      if (options.maxRecopyMs > MAX_TIMED_MS && !isSettled(source)) continue;
      for (const count of copyChunks(source, `${part.cloneDir}/${name}`, size, buffer)) {
        reserve.spend(count, 1);
        onProgress();
        if (recopyMs + performance.now() - startMs > options.maxRecopyMs && !isSettled(source)) return false;
      }
      if (isSettled(source)) {
        copies.set(name, { ctimeNs: stats.ctimeNs, size });
        bytes += size;
      } else {
        recopyMs += performance.now() - startMs;
        unlinkSync(`${part.cloneDir}/${name}`);
      }
    }
    savePreCopies(part.cloneDir, copies);
    // Otherwise the kernel would throttle the writes of the pause until it has written these copies.
    await syncFileSystem(part.cloneDir);
  }
  return true;
}

/** Yields the descriptor of each regular file without holes. Files that cannot be opened are left to the pause. */
function* openFiles(part: CloneOptions): Generator<readonly [number, BigIntStats]> {
  for (const node of walkTree(part, { skipsErrors: true })) {
    const file = node.stats.isFile() ? tryOpen(node.location) : undefined;
    if (file === undefined) continue;
    try {
      const stats = fstatSync(file, { bigint: true });
      if (stats.isFile() && !isSparse(stats)) yield [file, stats];
    } finally {
      closeSync(file);
    }
  }
}

function tryOpen(location: Buffer): number | undefined {
  try {
    return openFile(location);
  } catch {
    return undefined;
  }
}

/** Copies up to `size` bytes of a file that may shrink or grow, and yields the length of each chunk. */
function* copyChunks(source: number, target: string, size: number, buffer: Buffer): Generator<number> {
  const copy = openSync(target, 'wx');
  try {
    for (let at = 0; at < size;) {
      const count = readSync(source, buffer, 0, Math.min(buffer.length, size - at), at);
      if (count === 0) return;
      writeFileSync(copy, buffer.subarray(0, count));
      at += count;
      yield count;
    }
  } finally {
    closeSync(copy);
  }
}
