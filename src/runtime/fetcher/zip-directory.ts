/**
 * Reads the central directory of a zip archive (APPNOTE 4.3), including ZIP64. Offsets and sizes are checked against
 * the file size before use.
 */
import { isUtf8 } from 'node:buffer';
import { constants, readSync } from 'node:fs';
import { crc32 } from 'node:zlib';
import { FetchFailure } from './fetch-failure.js';

export interface ZipEntry {
  readonly path: string;
  readonly isDirectory: boolean;
  /** The compression method (APPNOTE 4.4.5). */
  readonly method: number;
  readonly isEncrypted: boolean;
  /** Whether LZMA data ends with an end marker. */
  readonly hasEndMarker: boolean;
  readonly crc: number;
  readonly compressedSize: number;
  readonly size: number;
  /** Offset of the entry's local header. */
  readonly offset: number;
  /** The stat(2) mode, or 0 if the archive was not created on Unix. */
  readonly mode: number;
  readonly mtimeSecs: number;
}

interface DirectoryLocation {
  readonly start: number;
  readonly size: number;
  /** Length of any data that was prepended to the archive without adjusting its offsets. */
  readonly prefixBytes: number;
}

const END = 0x06054b50;
const END_BYTES = 22;
const END_64 = 0x06064b50;
const END_64_BYTES = 56;
const LOCATOR_64 = 0x07064b50;
const LOCATOR_64_BYTES = 20;
const ENTRY = 0x02014b50;
const ENTRY_BYTES = 46;
const HEADER = 0x04034b50;
const HEADER_BYTES = 30;
const MAX_COMMENT_BYTES = 0xffff;
const MAX_DIRECTORY_BYTES = 64 << 20;
const IN_64 = 0xffff_ffff;
const DIGITAL_SIGNATURE = 0x05054b50;
/** The host systems that store a file mode: Unix and macOS. */
const UNIX_HOSTS: readonly number[] = [3, 19];
const DOS_DIRECTORY = 0x10;
/** Header ids of zip extra fields. */
const SIZES_64 = 1;
const UNIX_TIMES = 0x5455;
const UNICODE_PATH = 0x7075;

/** Characters for bytes 128 to 255 in code page 437. */
const CP437_HIGH =
  'ÇüéâäàåçêëèïîìÄÅÉæÆôöòûùÿÖÜ¢£¥₧ƒáíóúñÑªº¿⌐¬½¼¡«»░▒▓│┤╡╢╖╕╣║╗╝╜╛┐└┴┬├─┼╞╟╚╔╩╦╠═╬╧╨╤╥╙╘╒╓╫╪┘┌█▄▌▐▀αßΓπΣσµτΦΘΩδ∞φε∩≡±≥≤⌠⌡÷≈°∙·√ⁿ²■\u00a0';

const CORRUPT = 'the zip archive is corrupt';

export function* readZipDirectory(file: number, fileSize: number): Generator<ZipEntry> {
  const { prefixBytes, start, size } = findDirectory(file, fileSize);
  if (size > MAX_DIRECTORY_BYTES) throw new FetchFailure('the zip archive has too many entries');
  const directory = readExactFileRange(file, start, size);
  let compressedTotal = 0;
  for (let at = 0; at + ENTRY_BYTES <= directory.length;) {
    if (directory.readUInt32LE(at) === DIGITAL_SIGNATURE) return;
    if (directory.readUInt32LE(at) !== ENTRY) throw new FetchFailure(CORRUPT);
    const length = ENTRY_BYTES + [28, 30, 32].reduce((sum, field) => sum + directory.readUInt16LE(at + field), 0);
    if (at + length > directory.length) throw new FetchFailure(CORRUPT);
    const entry = parseEntry(directory.subarray(at, at + length));
    // Zip bombs let many entries share the same data.
    compressedTotal += entry.compressedSize;
    if (compressedTotal > fileSize) throw new FetchFailure(CORRUPT);
    yield { ...entry, offset: prefixBytes + entry.offset };
    at += length;
  }
}

/** Returns the file offset of an entry's data. */
export function findZipEntryDataOffset(file: number, fileSize: number, { offset, compressedSize }: ZipEntry): number {
  if (offset + HEADER_BYTES > fileSize) throw new FetchFailure(CORRUPT);
  const header = readExactFileRange(file, offset, HEADER_BYTES);
  const start = offset + HEADER_BYTES + header.readUInt16LE(26) + header.readUInt16LE(28);
  if (header.readUInt32LE(0) !== HEADER || start + compressedSize > fileSize) throw new FetchFailure(CORRUPT);
  return start;
}

export function hasZipDirectory(file: number, fileSize: number): boolean {
  return findEndRecords(file, fileSize).some((end) => locateDirectory(file, end) !== undefined);
}

function findDirectory(file: number, fileSize: number): DirectoryLocation {
  const ends = findEndRecords(file, fileSize);
  for (const end of ends) {
    const location = locateDirectory(file, end);
    if (location !== undefined) return location;
  }
  throw new FetchFailure(ends.length === 0 ? 'the zip archive is truncated' : CORRUPT);
}

/** Returns the positions of all end signatures, last first. The archive's comment can contain one. */
function findEndRecords(file: number, fileSize: number): readonly number[] {
  const start = Math.max(0, fileSize - END_BYTES - MAX_COMMENT_BYTES);
  const tail = readExactFileRange(file, start, fileSize - start);
  const positions: number[] = [];
  for (let at = tail.length - END_BYTES; at >= 0; at--) if (tail.readUInt32LE(at) === END) positions.push(start + at);
  return positions;
}

/** Locates the central directory. Returns undefined if the end record does not point to one. */
function locateDirectory(file: number, end: number): DirectoryLocation | undefined {
  const end64 = findEndRecord64(file, end);
  const record =
    end64 === undefined ? readExactFileRange(file, end, END_BYTES) : readExactFileRange(file, end64, END_64_BYTES);
  const size = end64 === undefined ? record.readUInt32LE(12) : numberOf(record.readBigUInt64LE(40));
  const offset = end64 === undefined ? record.readUInt32LE(16) : numberOf(record.readBigUInt64LE(48));
  const gap = (end64 ?? end) - size - offset;
  if (gap < 0) return undefined;
  const prefixBytes = [0, gap].find((shift) => (size === 0 ? gap === 0 : signatureAt(file, offset + shift) === ENTRY));
  if (prefixBytes === undefined) return undefined;
  // A truncated archive can end with a nested archive, which must not be mistaken for the outer one.
  if (prefixBytes > 0 && signatureAt(file, 0) === HEADER) return undefined;
  return { start: offset + prefixBytes, size, prefixBytes };
}

/** Returns the position of the ZIP64 end record, if any. The offset in its locator is wrong if data was prepended. */
function findEndRecord64(file: number, end: number): number | undefined {
  const adjacent = end - LOCATOR_64_BYTES - END_64_BYTES;
  if (adjacent < 0) return undefined;
  const locator = readExactFileRange(file, end - LOCATOR_64_BYTES, LOCATOR_64_BYTES);
  if (locator.readUInt32LE(0) !== LOCATOR_64) return undefined;
  return [numberOf(locator.readBigUInt64LE(8)), adjacent].find(
    (at) => at <= adjacent && signatureAt(file, at) === END_64,
  );
}

function signatureAt(file: number, position: number): number {
  return readExactFileRange(file, position, 4).readUInt32LE();
}

function parseEntry(data: Buffer): ZipEntry {
  const nameEnd = ENTRY_BYTES + data.readUInt16LE(28);
  const extra = data.subarray(nameEnd, nameEnd + data.readUInt16LE(30));
  const next64 = readSizes64(findExtra(extra, SIZES_64));
  const sizeAt = (field: number) => {
    const value = data.readUInt32LE(field);
    return value === IN_64 ? next64() : value;
  };
  // The ZIP64 extra field stores the values in this order.
  const size = sizeAt(24);
  const compressedSize = sizeAt(20);
  const offset = sizeAt(42);
  const name = data.subarray(ENTRY_BYTES, nameEnd);
  // Some Windows programs write backslashes.
  const path = textOf(unicodeNameOf(name, findExtra(extra, UNICODE_PATH)) ?? name).replaceAll('\\', '/');
  const attributes = data.readUInt32LE(38);
  const mode = UNIX_HOSTS.includes(data.readUInt8(5)) ? attributes >>> 16 : 0;
  const hasDirectoryType =
    mode === 0 ? (attributes & DOS_DIRECTORY) !== 0 : (mode & constants.S_IFMT) === constants.S_IFDIR;
  return {
    path,
    isDirectory: path.endsWith('/') || (hasDirectoryType && size === 0),
    method: data.readUInt16LE(10),
    isEncrypted: (data.readUInt16LE(8) & 1) !== 0,
    hasEndMarker: (data.readUInt16LE(8) & 2) !== 0,
    crc: data.readUInt32LE(16),
    compressedSize,
    size,
    offset,
    mode,
    mtimeSecs: unixTimeIn(findExtra(extra, UNIX_TIMES)) ?? localTimeOf(data.readUInt16LE(14), data.readUInt16LE(12)),
  };
}

/** Returns the name in Info-ZIP's Unicode path field, which is valid only if its checksum matches the entry's name. */
function unicodeNameOf(name: Buffer, field: Buffer): Buffer | undefined {
  return field.length > 5 && field[0] === 1 && field.readUInt32LE(1) === crc32(name) ? field.subarray(5) : undefined;
}

/** Decodes a name as UTF-8 if it is valid, regardless of its flag, and otherwise as code page 437. */
function textOf(name: Buffer): string {
  if (isUtf8(name)) return name.toString();
  return Array.from(name, (byte) => (byte < 128 ? String.fromCharCode(byte) : CP437_HIGH[byte - 128])).join('');
}

/** Returns an extra field's data, or an empty buffer if it is absent. */
function findExtra(extra: Buffer, kind: number): Buffer {
  let at = 0;
  while (at + 4 <= extra.length && extra.readUInt16LE(at) !== kind) at += 4 + extra.readUInt16LE(at + 2);
  return at + 4 <= extra.length ? extra.subarray(at + 4, at + 4 + extra.readUInt16LE(at + 2)) : Buffer.alloc(0);
}

/** Returns a function that reads the next value of the ZIP64 extra field. */
function readSizes64(sizes: Buffer): () => number {
  let next = 0;
  return () => {
    if (next + 8 > sizes.length) throw new FetchFailure(CORRUPT);
    next += 8;
    return numberOf(sizes.readBigUInt64LE(next - 8));
  };
}

function unixTimeIn(times: Buffer): number | undefined {
  return times.length >= 5 && ((times[0] ?? 0) & 1) !== 0 ? times.readInt32LE(1) : undefined;
}

/** Converts an MS-DOS timestamp to Unix seconds, assuming the local time zone. */
function localTimeOf(date: number, time: number): number {
  const day = [1980 + (date >> 9), ((date >> 5) & 15) - 1, date & 31] as const;
  return new Date(...day, time >> 11, (time >> 5) & 63, (time & 31) * 2).getTime() / 1000;
}

function numberOf(value: bigint): number {
  if (value > Number.MAX_SAFE_INTEGER) throw new FetchFailure(CORRUPT);
  return Number(value);
}

/** Reads exactly `size` bytes at offset `start`. */
export function readExactFileRange(file: number, start: number, size: number): Buffer {
  const part = Buffer.alloc(size);
  for (let done = 0; done < size;) {
    const count = readSync(file, part, done, size - done, start + done);
    if (count === 0) throw new FetchFailure('the zip archive is truncated');
    done += count;
  }
  return part;
}
