/** Builds valid and malformed archives for tests. Header fields can be set to invalid values. */
import { crc32, deflateRawSync } from 'node:zlib';

const BLOCK = 512;

export interface TarEntry {
  readonly path: string;
  readonly data?: Buffer | string;
  /** The tar type flag. Defaults to '0', a regular file. */
  readonly type?: string;
  readonly linkPath?: string;
  readonly mode?: number;
  /** Overrides the size in the header, regardless of the data. */
  readonly size?: number | Buffer;
  readonly prefix?: string;
  readonly uid?: number;
  readonly gid?: number;
  readonly mtimeSecs?: number;
  readonly device?: { readonly major: number; readonly minor: number };
  readonly magic?: string;
  readonly brokenSum?: boolean;
}

interface TarForm {
  readonly end?: boolean;
  /** Encoding of entry names and link targets. */
  readonly encoding?: BufferEncoding;
}

export function tar(entries: readonly TarEntry[], { end = true, encoding = 'utf8' }: TarForm = {}): Buffer {
  return Buffer.concat([...entries.map((entry) => tarEntry(entry, encoding)), Buffer.alloc(end ? 2 * BLOCK : 0)]);
}

function tarEntry(entry: TarEntry, encoding: BufferEncoding): Buffer {
  const data = Buffer.from(entry.data ?? '');
  const header = Buffer.alloc(BLOCK);
  const octal = (value: number, at: number, length: number) =>
    header.write(`${value.toString(8).padStart(length - 1, '0')}\0`, at, 'latin1');
  header.write(entry.path, 0, 100, encoding);
  octal(entry.mode ?? 0o644, 100, 8);
  octal(entry.uid ?? 0, 108, 8);
  octal(entry.gid ?? 0, 116, 8);
  if (Buffer.isBuffer(entry.size)) entry.size.copy(header, 124);
  else octal(entry.size ?? data.length, 124, 12);
  octal(entry.mtimeSecs ?? 1_000_000_000, 136, 12);
  header.write(entry.type ?? '0', 156);
  header.write(entry.linkPath ?? '', 157, 100, encoding);
  header.write(entry.magic ?? 'ustar\x0000', 257, 'latin1');
  if (entry.device !== undefined) {
    octal(entry.device.major, 329, 8);
    octal(entry.device.minor, 337, 8);
  }
  header.write(entry.prefix ?? '', 345, 155);
  header.fill(' ', 148, 156);
  const sum = header.reduce((total, byte) => total + byte, entry.brokenSum === true ? 1 : 0);
  header.write(`${sum.toString(8).padStart(6, '0')}\0 `, 148, 'latin1');
  return Buffer.concat([header, data, Buffer.alloc((BLOCK - (data.length % BLOCK)) % BLOCK)]);
}

/** Formats one record of a pax extended header. */
export function pax(name: string, value: string): string {
  const rest = ` ${name}=${value}\n`;
  let length = Buffer.byteLength(rest) + 1;
  while (`${length}`.length + Buffer.byteLength(rest) !== length) length++;
  return `${length}${rest}`;
}

export interface ZipEntry {
  readonly path: string;
  readonly data?: Buffer | string;
  /** File type and permission bits, as in stat(2). */
  readonly mode?: number;
  readonly isStored?: boolean;
  readonly size?: number;
  readonly packedSize?: number;
  readonly offset?: number;
  readonly crc?: number;
  readonly flags?: number;
  /** Extra fields in the central directory. */
  readonly extra?: Buffer;
  readonly compressed?: { readonly method: number; readonly bytes: Buffer };
}

export function zip(
  entries: readonly ZipEntry[],
  { comment = '', directorySize }: { comment?: string; directorySize?: number } = {},
): Buffer {
  const parts: Buffer[] = [];
  const directory: Buffer[] = [];
  let offset = 0;
  for (const entry of entries) {
    const data = Buffer.from(entry.data ?? '');
    const packed = entry.compressed?.bytes ?? (entry.isStored === true ? data : deflateRawSync(data));
    const name = Buffer.from(entry.path);
    const common = Buffer.alloc(26);
    common.writeUInt16LE(20, 0);
    common.writeUInt16LE(entry.flags ?? 0, 2);
    common.writeUInt16LE(entry.compressed?.method ?? (entry.isStored === true ? 0 : 8), 4);
    common.writeUInt32LE(entry.crc ?? crc32(data), 10);
    common.writeUInt32LE(entry.packedSize ?? packed.length, 14);
    common.writeUInt32LE(entry.size ?? data.length, 18);
    common.writeUInt16LE(name.length, 22);
    const tail = Buffer.alloc(14);
    tail.writeUInt32LE(((entry.mode ?? 0o100644) << 16) >>> 0, 6);
    tail.writeUInt32LE(entry.offset ?? offset, 10);
    const local = Buffer.concat([Buffer.from('PK\x03\x04'), common, name, packed]);
    const { extra = Buffer.alloc(0) } = entry;
    common.writeUInt16LE(extra.length, 24);
    directory.push(Buffer.from('PK\x01\x02\x14\x03', 'latin1'), common, tail, name, extra);
    parts.push(local);
    offset += local.length;
  }
  const listed = Buffer.concat(directory);
  const end = Buffer.alloc(22);
  end.write('PK\x05\x06', 0, 'latin1');
  end.writeUInt16LE(entries.length, 8);
  end.writeUInt16LE(entries.length, 10);
  end.writeUInt32LE(directorySize ?? listed.length, 12);
  end.writeUInt32LE(offset, 16);
  end.writeUInt16LE(comment.length, 20);
  return Buffer.concat([...parts, listed, end, Buffer.from(comment)]);
}

export const SKIPPABLE_ZSTD_FRAME = Buffer.from('502a4d1803000000616263', 'hex');

/** A zstd frame with one uncompressed block of at most 128 KiB. */
export function zstdFrame(data: Buffer): Buffer {
  const header = Buffer.from('28b52ffd0038000000', 'hex');
  header.writeUIntLE((data.length << 3) | 1, 6, 3);
  return Buffer.concat([header, data]);
}
