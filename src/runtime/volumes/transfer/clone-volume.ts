/**
 * Writes and reads volume clones, in a worker process. A clone consists of the list of a volume's archive entries and a
 * copy of each regular file. Directories and links are only listed, not created, to shorten the time for which
 * containers are paused.
 */
import {
  type BigIntStats,
  closeSync,
  constants,
  copyFileSync,
  existsSync,
  ftruncateSync,
  lstatSync,
  openSync,
  readFileSync,
  renameSync,
  unlinkSync,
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
  /** The directory of the clone, which is empty or holds a pre-copy. */
  readonly cloneDir: string;
  readonly hasReflinks: boolean;
  /** The disk space that a copy without reflinks may take. */
  readonly maxBytes: number;
  /** Whether the files may be moved out of `directory`. */
  readonly movesFiles?: boolean;
}

export interface CloneSize {
  /** Number of archive entries, including the top directory. */
  readonly entries: number;
  readonly bytes: number;
}

/** The files that were copied before the pause, by `copyNameOf`. */
export type PreCopies = Map<string, { readonly ctimeNs: bigint; readonly size: number }>;

interface CloneEntry extends NewTarEntry {
  readonly copyName?: string;
}

export function copyNameOf({ dev, ino }: BigIntStats): string {
  return `${dev}-${ino}`;
}

export function savePreCopies(cloneDir: string, copies: PreCopies): void {
  writeFileSync(`${cloneDir}/pre-copies`, serialize(copies));
}

function loadPreCopies(cloneDir: string): PreCopies {
  return existsSync(`${cloneDir}/pre-copies`) ? deserialize(readFileSync(`${cloneDir}/pre-copies`)) : new Map();
}

export function cloneVolume(options: CloneOptions): CloneSize {
  const { cloneDir, hasReflinks, maxBytes, movesFiles } = options;
  const reserve = new DiskReserve(cloneDir);
  const preCopies = loadPreCopies(cloneDir);
  let [bytes, copiedBytes] = [0, [...preCopies.values()].reduce((sum, { size }) => sum + size, 0)];
  function store(file: TreeFile, name: string, stored: number): void {
    const [earlier, target] = [preCopies.get(name), `${cloneDir}/${name}`];
    if (earlier?.ctimeNs === file.stats.ctimeNs || (movesFiles && moveFile(file, target))) return;
    if (earlier !== undefined) unlinkSync(target);
    copiedBytes += stored - (earlier?.size ?? 0);
    if (!hasReflinks && copiedBytes > maxBytes)
      throw new Error('the volume has grown since it was measured: try again');
    reserve.spend(stored, 1);
    copyFile(file, target, hasReflinks);
  }
  const entries = [
    ...mapEntries<CloneEntry>(options, (entry, file) => {
      if (entry.type !== '0') return [entry];
      const [copyName, stored] = [copyNameOf(file.stats), Math.min(entry.size, Number(file.stats.blocks) * 512)];
      bytes += stored;
      store(file, copyName, stored);
      return [{ ...entry, copyName }];
    }),
  ];
  writeFileSync(`${cloneDir}/entries`, serialize(entries));
  return { entries: entries.length, bytes };
}

/** Returns false if the file must be copied: it is on another mount, or a task could modify it through another name. */
function moveFile({ location, stats }: TreeFile, target: string): boolean {
  if (stats.nlink > 1n) return false;
  try {
    renameSync(location, target);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EXDEV') return false;
    throw error;
  }
  if (lstatSync(target, { bigint: true }).ino !== stats.ino) throw new Error('the file was replaced during the backup');
  return true;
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
  for (const { copyName = '', ...entry } of deserialize(readFileSync(`${cloneDir}/entries`)) as CloneEntry[]) {
    const location = Buffer.from(`${cloneDir}/${copyName}`);
    yield* packEntry(entry, { location, stats: lstatSync(location, { bigint: true }) });
  }
  yield encodeTarEnd();
}
