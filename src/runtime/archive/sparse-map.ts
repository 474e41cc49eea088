/** Reads the map of a sparse file in GNU tar's four formats: the old GNU header, and the pax formats 0.0, 0.1 and 1.0. */
import { ArchiveFailure } from './archive-failure.js';
import type { ByteReader } from './byte-reader.js';
import { quoteTruncatedPath } from './entry-path.js';
import {
  isGnuHeader,
  PAX_SPARSE_PREFIX,
  type PaxRecords,
  readUnsignedField,
  TAR_BLOCK_BYTES,
  type TarHeader,
} from './tar-header.js';

export interface SparseMap {
  /** The size of the file, including its holes. */
  readonly size: number;
  /** The number of data bytes that follow in the archive. */
  readonly storedBytes: number;
  /** Alternating offsets and lengths of the data segments, in ascending order. */
  readonly segments: readonly number[];
}

/** Maximum number of segments. The map is held in memory, which counts against the task's limit. */
export const MAX_SPARSE_SEGMENTS = 250_000;
const MAX_DIGITS = 16;
const FIELD_BYTES = 12;

/**
 * Reads an entry's sparse map, or returns undefined if the entry is not sparse. `reader` must be positioned after the
 * header `block`, and is advanced to the data.
 */
export async function readSparseMap(
  header: TarHeader,
  block: Buffer,
  attributes: PaxRecords,
  reader: ByteReader,
): Promise<SparseMap | undefined> {
  if (header.type === 'S') return validate(header, await readGnuMap(header, block, reader));
  const [major, map] = [attributes.get(`${PAX_SPARSE_PREFIX}major`), attributes.get(`${PAX_SPARSE_PREFIX}map`)];
  const sizeText = attributes.get(`${PAX_SPARSE_PREFIX}realsize`) ?? attributes.get(`${PAX_SPARSE_PREFIX}size`);
  if (major === undefined && map === undefined && sizeText === undefined) return undefined;
  const start = reader.position;
  const segments = major === '1' ? await readInlineMap(header, reader) : map ? map.split(',').map(parseDecimal) : [];
  const storedBytes = header.size - (reader.position - start);
  return validate(header, { size: parseDecimal(sizeText ?? ''), storedBytes, segments });
}

/**
 * Reads a sparse map in the old GNU format. The header holds 4 segments and each extension block 21. The byte after the
 * segments indicates whether another block follows.
 */
async function readGnuMap(header: TarHeader, block: Buffer, reader: ByteReader): Promise<SparseMap> {
  if (!isGnuHeader(block)) throw invalidMap(header);
  const segments: number[] = [];
  let table = block.subarray(386, 483);
  for (;;) {
    for (let at = 0; at < table.length - 1 && table[at] !== 0; at += 2 * FIELD_BYTES)
      segments.push(readUnsignedField(table, at, FIELD_BYTES), readUnsignedField(table, at + FIELD_BYTES, FIELD_BYTES));
    checkSegmentCount(header, segments.length / 2);
    if (table.at(-1) === 0)
      return { size: readUnsignedField(block, 483, FIELD_BYTES), storedBytes: header.size, segments };
    table = (await reader.require(TAR_BLOCK_BYTES)).subarray(0, 505);
  }
}

/**
 * Reads a sparse map in pax format 1.0. The map precedes the data and has one number per line: the segment count, then
 * the segments. It is padded to whole blocks.
 */
async function readInlineMap(header: TarHeader, reader: ByteReader): Promise<readonly number[]> {
  const numbers: number[] = [];
  let partialLine = '';
  for (let read = 0; read < header.size && partialLine.length <= MAX_DIGITS; read += TAR_BLOCK_BYTES) {
    const lines = `${partialLine}${(await reader.require(TAR_BLOCK_BYTES)).toString('latin1')}`.split('\n');
    partialLine = lines.pop() ?? '';
    numbers.push(...lines.map(parseDecimal));
    const [count = Number.NaN] = numbers;
    if (Number.isNaN(count)) break;
    checkSegmentCount(header, count);
    if (numbers.length > 2 * count) return numbers.slice(1, 1 + 2 * count);
  }
  throw invalidMap(header);
}

function validate(header: TarHeader, map: SparseMap): SparseMap {
  let end = 0;
  let total = 0;
  for (let i = 0; i < map.segments.length; i += 2) {
    const [offset = Number.NaN, length = Number.NaN] = map.segments.slice(i, i + 2);
    if (Number.isNaN(offset + length) || offset < end) throw invalidMap(header);
    end = offset + length;
    total += length;
  }
  if (!Number.isSafeInteger(map.size) || end > map.size || total !== map.storedBytes) throw invalidMap(header);
  return map;
}

function checkSegmentCount({ path }: TarHeader, count: number): void {
  if (count > MAX_SPARSE_SEGMENTS)
    throw new ArchiveFailure(
      `${quoteTruncatedPath(path)} has more than ${MAX_SPARSE_SEGMENTS} segments: pack it without --sparse`,
    );
}

function parseDecimal(text: string): number {
  return /^\d+$/.test(text) ? Number(text) : Number.NaN;
}

function invalidMap({ path }: TarHeader): ArchiveFailure {
  return new ArchiveFailure(`the sparse map of ${quoteTruncatedPath(path)} is invalid`);
}
