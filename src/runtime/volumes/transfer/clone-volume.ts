/**
 * Writes and reads volume clones, in a worker process. A clone consists of the list of a volume's archive entries and a
 * numbered copy of each regular file. Directories and links are only listed, not created, to shorten the time for which
 * containers are paused.
 */
import {
  closeSync,
  constants,
  copyFileSync,
  ftruncateSync,
  lstatSync,
  mkdirSync,
  openSync,
  readFileSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { deserialize, serialize } from 'node:v8';
import { DiskReserve } from '../../archive/disk-reserve.js';
import { encodeTarEnd, type NewTarEntry } from '../../archive/tar-writer.js';
import {
  findDataSegments,
  isSparse,
  mapEntries,
  openFile,
  type PackOptions,
  packEntry,
  readSegment,
  requireUnchanged,
  type TreeFile,
} from './pack-volume.js';

export interface CloneOptions extends PackOptions {
  /** The directory to create. */
  readonly cloneDir: string;
  readonly hasReflinks: boolean;
  /** The disk space that a copy without reflinks may take. */
  readonly maxBytes: number;
}

export interface CloneSize {
  /** Number of archive entries, including the top directory. */
  readonly entries: number;
  readonly bytes: number;
}

export function cloneVolume(options: CloneOptions): CloneSize {
  const { cloneDir, hasReflinks, maxBytes } = options;
  mkdirSync(cloneDir);
  const reserve = new DiskReserve(cloneDir);
  let [count, bytes] = [0, 0];
  const entries = [
    ...mapEntries(options, (entry, file) => {
      if (entry.type !== '0') return [entry];
      const stored = Math.min(entry.size, Number(file.stats.blocks) * 512);
      bytes += stored;
      if (!hasReflinks && bytes > maxBytes) throw new Error('the volume has grown since it was measured: try again');
      reserve.spend(stored, 1);
      copyFile(file, `${cloneDir}/${count++}`, hasReflinks);
      return [entry];
    }),
  ];
  writeFileSync(`${cloneDir}/entries`, serialize(entries));
  return { entries: entries.length, bytes };
}

function copyFile({ location, stats }: TreeFile, target: string, hasReflinks: boolean): void {
  const source = openFile(location);
  try {
    requireUnchanged(source, stats);
    if (isSparse(stats) && !hasReflinks) copySparseFile(source, target, Number(stats.size));
    else copyFileSync(`/proc/self/fd/${source}`, target, constants.COPYFILE_FICLONE);
    requireUnchanged(source, stats);
  } finally {
    closeSync(source);
  }
}

/** Copies a file and preserves its holes, which `copyFile` would fill. */
function copySparseFile(source: number, target: string, size: number): void {
  const copy = openSync(target, 'wx');
  try {
    ftruncateSync(copy, size);
    for (const segment of findDataSegments(source, size)) {
      let [at] = segment;
      for (const chunk of readSegment(source, segment)) {
        if (writeSync(copy, chunk, 0, chunk.length, at) < chunk.length) throw new Error('the disk is full');
        at += chunk.length;
      }
    }
  } finally {
    closeSync(copy);
  }
}

/** Yields the archive that `packVolume` would have yielded at the time of the clone. */
export function* packClone(cloneDir: string): Generator<Buffer> {
  let count = 0;
  for (const entry of deserialize(readFileSync(`${cloneDir}/entries`)) as NewTarEntry[]) {
    const location = Buffer.from(entry.type === '0' ? `${cloneDir}/${count++}` : cloneDir);
    yield* packEntry(entry, { location, stats: lstatSync(location, { bigint: true }) });
  }
  yield encodeTarEnd();
}
