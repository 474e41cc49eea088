/**
 * Streams the entries of a tar archive with their extended headers applied. Extended attributes are read only on
 * request and only from per-file headers, because global ones could accumulate without limit.
 */

import { ArchiveFailure } from './archive-failure.js';
import { ByteReader, type ByteStream } from './byte-reader.js';
import { decodeRawFileName } from './raw-name.js';
import { readSparseMap } from './sparse-map.js';
import {
  applyPaxRecords,
  PAX_CONTINUED_FILE,
  type PaxRecords,
  parsePaxRecords,
  parseTarHeader,
  TAR_BLOCK_BYTES,
  type TarHeader,
  tarPaddingOf,
} from './tar-header.js';

/** Maximum size of an extended header, which is held in memory. */
const MAX_EXTENSION_BYTES = 1 << 20;
/** Limit on the padding after the last entry. tar fills its last record, which has 10 KB unless `--blocking-factor` is set. */
const MAX_PADDING_BYTES = 64 << 20;
/** Entry types that have no data, regardless of their size field: links, devices, directories and FIFOs. */
const HEADER_ONLY: readonly string[] = ['1', '2', '3', '4', '5', '6'];
/** Maps contiguous and sparse files to regular files, and dump directories of incremental archives to directories. */
const TYPE_ALIASES: Readonly<Record<string, string>> = { 7: '0', S: '0', D: '5' };

export interface TarEntry extends TarHeader {
  /** The number of data bytes in the archive. It is less than `size` for a file with holes. */
  readonly storedBytes: number;
}

export class TarReader {
  readonly #reader: ByteReader;
  #globalAttributes: PaxRecords = new Map();
  /** Unread data and block padding of the current entry. */
  #unread = { bytes: 0, padding: 0 };
  /** Alternating offsets and lengths of the current entry's data. */
  #segments: readonly number[] = [];

  constructor(
    source: ByteStream,
    private readonly withExtended = false,
  ) {
    this.#reader = new ByteReader(source);
  }

  /** The offset in the archive. After `next`, this is where the entry's data starts. */
  get position(): number {
    return this.#reader.position;
  }

  /** Returns the next entry, or undefined at the end. Skips unread data of the previous entry. */
  async next(): Promise<TarEntry | undefined> {
    const attributes = new Map<string, string>();
    for (;;) {
      await this.#skipRest();
      const block = await this.#reader.take(TAR_BLOCK_BYTES);
      const header = block === undefined ? undefined : parseTarHeader(block);
      if (block === undefined || header === undefined) return undefined;
      if (header.type === 'M' || this.#globalAttributes.has(PAX_CONTINUED_FILE))
        throw new ArchiveFailure('multi-volume archives are not supported');
      switch (header.type) {
        // Solaris uses the capital letter.
        case 'X':
        case 'x':
          for (const [name, value] of await this.#records(header, this.withExtended)) attributes.set(name, value);
          break;
        case 'g':
          this.#globalAttributes = new Map([...this.#globalAttributes, ...(await this.#records(header, false))]);
          break;
        case 'L':
          attributes.set('path', untilNul(await this.#extension(header)));
          break;
        case 'K':
          attributes.set('linkpath', untilNul(await this.#extension(header)));
          break;
        // Solaris ACLs and volume labels are not files.
        case 'A':
        case 'V':
          await this.#extension(header);
          break;
        default:
          return this.#open(
            header,
            block,
            this.#globalAttributes.size === 0 ? attributes : new Map([...this.#globalAttributes, ...attributes]),
          );
      }
    }
  }

  /** Passes the current entry's data to `write`, with its positions in the file. Holes are skipped, including one at the end. */
  async readData(write: (data: Buffer, position: number) => void): Promise<void> {
    this.#unread = { ...this.#unread, bytes: 0 };
    for (let i = 0; i < this.#segments.length; i += 2) {
      let position = this.#segments[i] ?? 0;
      for await (const data of this.#reader.stream(this.#segments[i + 1] ?? 0)) {
        write(data, position);
        position += data.length;
      }
    }
  }

  /** Drains the stream after the last entry, so that the decompressor verifies its integrity. */
  async finish(): Promise<void> {
    await this.#reader.finish(MAX_PADDING_BYTES);
  }

  /**
   * A strict `finish`, which throws unless the second block of the end marker follows, and then only zeros. `next` alone
   * accepts an archive that was cut between two entries, or in which a header was overwritten with zeros.
   */
  async requireEndMarker(): Promise<void> {
    const limit = this.position + MAX_PADDING_BYTES;
    do {
      const block = await this.#reader.require(TAR_BLOCK_BYTES);
      if (this.position > limit || block.some((byte) => byte !== 0))
        throw new ArchiveFailure('the archive is corrupt: it has data after its end marker');
    } while (!(await this.#reader.isAtEnd()));
  }

  /** Closes the source stream. */
  async close(): Promise<void> {
    await this.#reader.close();
  }

  async #open(raw: TarHeader, block: Buffer, attributes: PaxRecords): Promise<TarEntry> {
    const header = applyPaxRecords(raw, attributes);
    // Old archives mark a directory only by a slash. The full name decides, because a truncated one can end in a slash too.
    const type = header.type === '0' && header.path.endsWith('/') ? '5' : header.type;
    const hasData = !HEADER_ONLY.includes(type);
    const sparse = hasData ? await readSparseMap(header, block, attributes, this.#reader) : undefined;
    const storedBytes = sparse?.storedBytes ?? (hasData ? header.size : 0);
    this.#unread = { bytes: storedBytes, padding: tarPaddingOf(storedBytes) };
    this.#segments = sparse?.segments ?? [0, storedBytes];
    return { ...header, type: TYPE_ALIASES[type] ?? type, size: sparse?.size ?? storedBytes, storedBytes };
  }

  async #skipRest(): Promise<void> {
    const { bytes, padding } = this.#unread;
    this.#unread = { bytes: 0, padding: 0 };
    if (bytes > 0) await this.#reader.skip(bytes);
    // Go accepts an archive that ends right after the data of its last file, so such layers exist.
    if (padding > 0 && !(await this.#reader.isAtEnd())) await this.#reader.skip(padding);
  }

  async #records(header: TarHeader, withExtended: boolean): Promise<PaxRecords> {
    return parsePaxRecords(await this.#extension(header), withExtended);
  }

  async #extension({ size }: TarHeader): Promise<Buffer> {
    if (size > MAX_EXTENSION_BYTES) throw new ArchiveFailure('an extended header is too large');
    const data = await this.#reader.require(size);
    await this.#reader.skip(tarPaddingOf(size));
    return data;
  }
}

function untilNul(data: Buffer): string {
  const end = data.indexOf(0);
  return decodeRawFileName(end < 0 ? data : data.subarray(0, end));
}
