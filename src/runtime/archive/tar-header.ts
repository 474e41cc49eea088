/** Parses and validates tar headers in the V7, POSIX ustar, pax and GNU formats. Pure except for Buffer. */
import { ArchiveFailure } from './archive-failure.js';
import { decodeRawFileName } from './raw-name.js';

export const TAR_BLOCK_BYTES = 512;

/** Returns the number of bytes that fill the last block of `size` bytes of data. */
export function tarPaddingOf(size: number): number {
  return (TAR_BLOCK_BYTES - (size % TAR_BLOCK_BYTES)) % TAR_BLOCK_BYTES;
}

export interface TarHeader {
  /** The one-character type flag. The NUL of old archives is normalized to `0`. */
  readonly type: string;
  readonly path: string;
  readonly linkPath: string;
  readonly size: number;
  readonly mode: number;
  /**
   * The owner's user id, or NaN if the field is not a number. That is harmless for callers that choose the owner
   * themselves.
   */
  readonly uid: number;
  readonly gid: number;
  readonly mtimeSecs: number;
  /** Device numbers of a character or block device. */
  readonly device: { readonly major: number; readonly minor: number };
  /** The file's extended attributes, keyed by name. */
  readonly extended: ReadonlyMap<string, string>;
}

/** Records of an extended header, which apply to the next entry or to all following entries. */
export type PaxRecords = ReadonlyMap<string, string>;

const NO_ATTRIBUTES: ReadonlyMap<string, string> = new Map();

/** Parses a header block. Returns undefined for the zero block that terminates the archive. */
export function parseTarHeader(block: Buffer): TarHeader | undefined {
  const sums = sumsOf(block);
  if (sums.unsigned === 8 * 32) return undefined;
  if (!matchesChecksum(block, sums)) throw new ArchiveFailure('not a tar archive, or the archive is corrupt');
  const prefix = prefixOf(block);
  const name = textAt(block, 0, 100);
  const type = String.fromCharCode(block[156] || 0x30);
  // Other entry types may have garbage in the device fields.
  const isDevice = type === '3' || type === '4';
  return {
    type,
    path: prefix === '' ? name : `${prefix}/${name}`,
    linkPath: textAt(block, 157, 100),
    size: readUnsignedField(block, 124, 12),
    mode: readUnsignedField(block, 100, 8),
    uid: ownerAt(block, 108),
    gid: ownerAt(block, 116),
    mtimeSecs: numberAt(block, 136, 12),
    device: isDevice
      ? { major: readUnsignedField(block, 329, 8), minor: readUnsignedField(block, 337, 8) }
      : { major: 0, minor: 0 },
    extended: NO_ATTRIBUTES,
  };
}

/** Whether a file that starts with these bytes is a tar archive, possibly a damaged one. */
export function looksLikeTarArchive(block: Buffer): boolean {
  return block.toString('latin1', 257, 262) === 'ustar' || matchesChecksum(block, sumsOf(block));
}

export function isGnuHeader(block: Buffer): boolean {
  return block.toString('latin1', 257, 265) === 'ustar  \0';
}

function matchesChecksum(block: Buffer, { signed, unsigned }: ReturnType<typeof sumsOf>): boolean {
  const sum = octalAt(block, 148, 8);
  return sum === unsigned || sum === signed;
}

function prefixOf(block: Buffer): string {
  if (block.toString('latin1', 257, 263) === 'ustar\0') {
    const isStar = block.toString('latin1', 508, 512) === 'tar\0';
    return textAt(block, 345, isStar ? 131 : 155);
  }
  // GNU headers have timestamps here, but Go before 1.8, and so Docker, wrote a prefix over them.
  const text = isGnuHeader(block) ? textAt(block, 345, 155) : '';
  return /^[ -~]+$/.test(text) && /[^0-7 ]/.test(text) ? text : '';
}

/** The prefix of the pax records that describe a sparse file. */
export const PAX_SPARSE_PREFIX = 'GNU.sparse.';
/** The global pax record that names the file that continues from the previous part of a multi-volume archive. */
export const PAX_CONTINUED_FILE = 'GNU.volume.filename';
/** The prefix of the pax records that hold extended attributes. */
const EXTENDED = 'SCHILY.xattr.';
const KNOWN_PAX_KEYS: readonly string[] = [
  'path',
  'linkpath',
  'size',
  'mtime',
  'uid',
  'gid',
  PAX_CONTINUED_FILE,
  ...['major', 'name', 'size', 'realsize', 'map'].map((name) => `${PAX_SPARSE_PREFIX}${name}`),
];
/** The pax records that sparse format 0.0 repeats for each segment. Their values are joined into a format 0.1 map. */
const SPARSE_SEGMENT: readonly string[] = [`${PAX_SPARSE_PREFIX}offset`, `${PAX_SPARSE_PREFIX}numbytes`];

/** Parses `LENGTH NAME=VALUE\n` records. Unused records are dropped, because their number is unlimited. */
export function parsePaxRecords(data: Buffer, withExtended = false): PaxRecords {
  const records = new Map<string, string>();
  const sparseMap: string[] = [];
  for (let at = 0; at < data.length && data[at] !== 0;) {
    const blank = data.indexOf(0x20, at);
    const length = blank < 0 || blank - at > 10 ? 0 : Number(data.toString('latin1', at, blank));
    const record = decodeRawFileName(data.subarray(blank + 1, at + length - 1));
    const equals = record.indexOf('=');
    const isComplete = Number.isInteger(length) && at + length <= data.length && data[at + length - 1] === 0x0a;
    if (blank < 0 || length <= blank - at || !isComplete || equals < 1)
      throw new ArchiveFailure('an extended tar header is corrupt');
    const [name, value] = [record.slice(0, equals), record.slice(equals + 1)];
    if (SPARSE_SEGMENT.includes(name)) sparseMap.push(value);
    else if (KNOWN_PAX_KEYS.includes(name) || (withExtended && name.startsWith(EXTENDED))) records.set(name, value);
    at += length;
  }
  if (sparseMap.length > 0) records.set(`${PAX_SPARSE_PREFIX}map`, sparseMap.join());
  return records;
}

/** Applies pax records to a header. A record with an empty value leaves the header's own field in effect. */
export function applyPaxRecords(header: TarHeader, attributes: PaxRecords): TarHeader {
  if (attributes.size === 0) return header;
  const extended = [...attributes].filter(([name]) => name.startsWith(EXTENDED));
  const get = (name: string) => attributes.get(name) || undefined;
  return {
    ...header,
    path: get(`${PAX_SPARSE_PREFIX}name`) ?? get('path') ?? header.path,
    linkPath: get('linkpath') ?? header.linkPath,
    size: countOf(get('size')) ?? header.size,
    uid: Number(get('uid') ?? header.uid),
    gid: Number(get('gid') ?? header.gid),
    mtimeSecs: Number(get('mtime') ?? header.mtimeSecs) || 0,
    extended: new Map(extended.map(([name, value]) => [name.slice(EXTENDED.length), value])),
  };
}

function countOf(text: string | undefined): number | undefined {
  if (text !== undefined && !/^\d{1,15}$/.test(text)) throw new ArchiveFailure('an extended tar header is corrupt');
  return text === undefined ? undefined : Number(text);
}

/** Computes the header checksum, with the checksum field taken as spaces. Some old programs summed signed bytes. */
function sumsOf(block: Buffer): { readonly unsigned: number; readonly signed: number } {
  let unsigned = 8 * 32;
  let signed = unsigned;
  for (let at = 0; at < TAR_BLOCK_BYTES; at++) {
    if (at >= 148 && at < 156) continue;
    const byte = block[at] ?? 0;
    unsigned += byte;
    signed += byte < 128 ? byte : byte - 256;
  }
  return { unsigned, signed };
}

function textAt(block: Buffer, start: number, length: number): string {
  const field = block.subarray(start, start + length);
  const end = field.indexOf(0);
  return decodeRawFileName(end < 0 ? field : field.subarray(0, end));
}

function ownerAt(block: Buffer, start: number): number {
  try {
    return readUnsignedField(block, start, 8);
  } catch {
    return Number.NaN;
  }
}

export function readUnsignedField(block: Buffer, start: number, length: number): number {
  const value = numberAt(block, start, length);
  if (value < 0) throw invalidNumber();
  return value;
}

/** Reads a numeric field: octal digits, or binary if the first byte is 0x80 (large) or 0xff (negative). */
function numberAt(block: Buffer, start: number, length: number): number {
  const first = block[start];
  const value =
    first === 0x80 || first === 0xff
      ? Number(BigInt.asIntN(8 * (length - 1), BigInt(`0x${block.toString('hex', start + 1, start + length)}`)))
      : octalAt(block, start, length);
  if (!Number.isSafeInteger(value)) throw invalidNumber();
  return value;
}

function invalidNumber(): ArchiveFailure {
  return new ArchiveFailure('invalid number in a tar header');
}

/** Parses an octal field, which may be padded with spaces or NULs on either side. */
function octalAt(block: Buffer, start: number, length: number): number {
  let padding = 0;
  while (padding < length && block[start + padding] === 0) padding++;
  const text = textAt(block, start + padding, length - padding).trim();
  if (text === '') return 0;
  return /^[0-7]+$/.test(text) ? Number.parseInt(text, 8) : Number.NaN;
}
