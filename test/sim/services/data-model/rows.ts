/** The data of the model's services: numbered rows in directories, and their archives. */
import { tarPaddingOf } from '../../../../src/runtime/archive/tar-header.js';
import { encodeTarEnd, encodeTarHeader } from '../../../../src/runtime/archive/tar-writer.js';

/** The numbers rise over a whole sequence. The first row is the one that initialized the directory. */
export type Rows = readonly number[];

export interface Directory {
  readonly host: string;
  /** Equal for the volumes of one instance. Undefined for a shared volume or a host path. */
  readonly instance: string | undefined;
  rows: Rows;
  isDestroyed?: boolean;
  /** True if the files were deleted from outside. The first row stays, to say whose data it was. */
  isEmptied?: boolean | undefined;
}

export function hasFiles(directory: Directory | undefined): boolean {
  return directory !== undefined && directory.rows.length > 0 && !directory.isEmptied;
}

export function areEqual(a: Rows, b: Rows | undefined): boolean {
  return a.length === b?.length && a.at(-1) === b.at(-1);
}

export function toArchive(rows: Rows): Buffer {
  const data = Buffer.from(`rows=${JSON.stringify(rows)}`);
  const entry = { type: '0', path: 'rows', linkPath: '', size: data.length, mode: 0o600, uid: 0, gid: 0, mtimeNs: 0n };
  return Buffer.concat([encodeTarHeader(entry), data, Buffer.alloc(tarPaddingOf(data.length)), encodeTarEnd()]);
}

export function rowsIn(archive: Buffer): Rows {
  const start = archive.indexOf('rows=[');
  return JSON.parse(archive.toString('latin1', start + 'rows='.length, archive.indexOf(']', start) + 1));
}
