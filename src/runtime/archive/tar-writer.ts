/** Encodes tar headers in the POSIX pax format, with GNU's sparse format 1.0. Pure except for Buffer. */
import { encodeRawPath } from './raw-name.js';
import { PAX_SPARSE_PREFIX, TAR_BLOCK_BYTES, type TarHeader, tarPaddingOf } from './tar-header.js';

export interface NewTarEntry extends Pick<TarHeader, 'type' | 'path' | 'linkPath' | 'size' | 'mode' | 'uid' | 'gid'> {
  readonly mtimeNs: bigint;
}

type PaxRecord = readonly [key: string, value: string | number];

const NAME_BYTES = 100;
const MAX_ID = 8 ** 7 - 1;
const MAX_NUMBER = 8 ** 11 - 1;
const NS_PER_SEC = 1_000_000_000n;

/** Returns the two zero blocks that terminate an archive. */
export function encodeTarEnd(): Buffer {
  return Buffer.alloc(2 * TAR_BLOCK_BYTES);
}

/** Returns an entry's header, preceded by an extended header for the fields that do not fit. */
export function encodeTarHeader(entry: NewTarEntry, moreRecords: readonly PaxRecord[] = []): Buffer {
  const { gid, linkPath, mtimeNs, path, size, uid } = entry;
  const records = [...moreRecords];
  if (encodeRawPath(path).length > NAME_BYTES) records.push(['path', path]);
  if (encodeRawPath(linkPath).length > NAME_BYTES) records.push(['linkpath', linkPath]);
  if (size > MAX_NUMBER) records.push(['size', size]);
  if (uid > MAX_ID) records.push(['uid', uid]);
  if (gid > MAX_ID) records.push(['gid', gid]);
  if (BigInt(headerSecondsOf(mtimeNs)) * NS_PER_SEC !== mtimeNs) records.push(['mtime', formatSeconds(mtimeNs)]);
  if (records.length === 0) return encodeBlock(entry);
  const data = Buffer.concat(records.map(encodeRecord));
  const extension = { ...entry, type: 'x', path: './PaxHeader', linkPath: '', mode: 0o644, size: data.length };
  return Buffer.concat([encodeBlock(extension), padded(data), encodeBlock(entry)]);
}

/** Returns a global header with a comment, which readers ignore. `git archive` records its commit in the same way. */
export function encodeTarComment(text: string): Buffer {
  const data = encodeRecord(['comment', text]);
  const entry = { type: 'g', path: 'pax_global_header', linkPath: '', mode: 0o644, uid: 0, gid: 0, mtimeNs: 0n };
  return Buffer.concat([encodeBlock({ ...entry, size: data.length }), padded(data)]);
}

/** Returns the headers and the map of a sparse file. The data of `segments` must follow, in ascending order. */
export function encodeSparseTarHeader(
  entry: NewTarEntry,
  segments: readonly (readonly [offset: number, length: number])[],
): Buffer {
  // GNU tar extends a file that ends with a hole only if the map has an empty last segment.
  const map = padded(Buffer.from(`${[segments.length + 1, ...segments.flat(), entry.size, 0].join('\n')}\n`));
  const size = segments.reduce((sum, [, length]) => sum + length, map.length);
  const records = Object.entries({ major: 1, minor: 0, name: entry.path, realsize: entry.size }).map(
    ([key, value]): PaxRecord => [`${PAX_SPARSE_PREFIX}${key}`, value],
  );
  return Buffer.concat([encodeTarHeader({ ...entry, path: './GNUSparseFile.0/data', size }, records), map]);
}

function encodeBlock({ gid, linkPath, mode, mtimeNs, path, size, type, uid }: NewTarEntry): Buffer {
  const block = Buffer.alloc(TAR_BLOCK_BYTES);
  const writeOctal = (value: number, at: number, digits: number) =>
    block.write(value.toString(8).padStart(digits, '0'), at);
  encodeRawPath(path).copy(block, 0, 0, NAME_BYTES);
  writeOctal(mode, 100, 7);
  writeOctal(Math.min(uid, MAX_ID), 108, 7);
  writeOctal(Math.min(gid, MAX_ID), 116, 7);
  writeOctal(Math.min(size, MAX_NUMBER), 124, 11);
  writeOctal(headerSecondsOf(mtimeNs), 136, 11);
  block.fill(' ', 148, 156);
  block.write(type, 156);
  encodeRawPath(linkPath).copy(block, 157, 0, NAME_BYTES);
  block.write('ustar\x0000', 257);
  const checksum = block.reduce((sum, byte) => sum + byte, 0);
  writeOctal(checksum, 148, 6);
  block[154] = 0;
  return block;
}

/** Encodes `LENGTH KEY=VALUE\n`. The length includes its own digits. */
function encodeRecord([key, value]: PaxRecord): Buffer {
  const text = encodeRawPath(` ${key}=${value}\n`);
  const digits = String(text.length + String(text.length).length).length;
  return Buffer.concat([Buffer.from(String(text.length + digits)), text]);
}

function headerSecondsOf(ns: bigint): number {
  return Math.min(Math.max(0, Number(ns / NS_PER_SEC)), MAX_NUMBER);
}

function formatSeconds(ns: bigint): string {
  return ns < 0n ? `-${formatSeconds(-ns)}` : `${ns / NS_PER_SEC}.${String(ns % NS_PER_SEC).padStart(9, '0')}`;
}

function padded(data: Buffer): Buffer {
  return Buffer.concat([data], data.length + tarPaddingOf(data.length));
}
