/**
 * Extracts a zip archive as a download. After a success, the last file on disk must have the size and the checksum
 * that the archive declares. See extraction.ts for the other checks.
 */
import assert from 'node:assert/strict';
import {
  chmodSync,
  closeSync,
  constants,
  existsSync,
  lstatSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { crc32 } from 'node:zlib';
import { SandboxTreeWriter } from '../../../src/runtime/fetcher/sandbox-tree.js';
import { unpackZip } from '../../../src/runtime/fetcher/unpack-zip.js';
import { readZipDirectory, type ZipEntry } from '../../../src/runtime/fetcher/zip-directory.js';
import { SKIPPABLE_ZSTD_FRAME, zip, zstdFrame } from '../../unit/fetcher/archives.js';
import type { FuzzTarget } from '../fuzz-target.js';
import { ENTRY_LIST_SEEDS, parseEntryList } from './entry-list.js';
import { checkExtraction } from './extraction.js';

const PATH_MAX = 4096;
/** The modes of a symbolic link and a directory, by tar type flag. */
const MODES: Readonly<Record<string, number>> = { 2: 0o120777, 5: 0o40755 };

/** Returns a descriptor of a deleted file with the content `bytes`. */
function openTemporaryFile(bytes: Buffer): number {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-fuzz-'));
  writeFileSync(join(directory, 'archive'), bytes);
  const file = openSync(join(directory, 'archive'), 'r');
  rmSync(directory, { recursive: true });
  return file;
}

/** A link to `missing/../dir` is followed to `dir`, because a later entry may create `missing`. Until then it dangles. */
function isBelowDanglingLink(location: string): boolean {
  const parent = dirname(location);
  if (existsSync(parent)) return false;
  return lstatSync(parent, { throwIfNoEntry: false })?.isSymbolicLink() ?? isBelowDanglingLink(parent);
}

function checkContent(directory: string, { crc, isDirectory, mode, path, size }: ZipEntry): void {
  const location = join(directory, path, '.');
  if (isDirectory || (mode & constants.S_IFMT) === constants.S_IFLNK || Buffer.byteLength(location) >= PATH_MAX) return;
  if (isBelowDanglingLink(location)) return;
  chmodSync(location, 0o600);
  const data = readFileSync(location);
  assert.deepEqual({ size: data.length, crc: crc32(data) }, { size, crc });
}

async function check(input: Buffer): Promise<void> {
  const listed = parseEntryList(input)?.map(({ type, path, linkPath }) => ({
    path,
    data: linkPath,
    mode: MODES[type] ?? 0o100644,
    isStored: true,
  }));
  const archive = listed === undefined ? input : zip(listed);
  const file = openTemporaryFile(archive);
  await checkExtraction(
    (directory) => new SandboxTreeWriter(directory),
    async (tree, directory) => {
      await unpackZip(file, archive.length, tree);
      const entry = [...readZipDirectory(file, archive.length)].at(-1);
      if (entry !== undefined) checkContent(directory, entry);
    },
  ).finally(() => closeSync(file));
}

const FILE = { path: 'app/file', data: 'content' };

/** Returns an archive whose sizes and directory are found through the ZIP64 records. */
function zip64Archive(): Buffer {
  const extra = Buffer.from('0100100007000000000000000700000000000000', 'hex');
  const archive = zip([{ ...FILE, isStored: true, size: 0xffff_ffff, packedSize: 0xffff_ffff, extra }]);
  const [body, end] = [archive.subarray(0, -22), archive.subarray(-22)];
  const records = Buffer.alloc(56 + 20);
  records.write('PK\x06\x06');
  end.copy(records, 40, 12, 16);
  end.copy(records, 48, 16, 20);
  records.write('PK\x06\x07', 56);
  records.writeUInt32LE(body.length, 64);
  return Buffer.concat([body, records, end]);
}

function seeds(): Buffer[] {
  const unicodePath = Buffer.concat([Buffer.from('75700d000100000000', 'hex'), Buffer.from(FILE.path)]);
  unicodePath.writeUInt32LE(crc32('legacy'), 5);
  const zstd = Buffer.concat([SKIPPABLE_ZSTD_FRAME, zstdFrame(Buffer.from(FILE.data))]);
  return [
    zip([]),
    zip([{ path: 'app/', mode: 0o40755 }, FILE, { path: 'empty', isStored: true }], { comment: 'comment' }),
    zip([
      { path: 'lib', mode: 0o120777, data: '.', isStored: true },
      { ...FILE, path: 'lib/file' },
    ]),
    ...['..', '/'].map((data) => zip([{ path: 'out', mode: 0o120777, data }, FILE])),
    zip([{ ...FILE, path: 'legacy', extra: Buffer.concat([Buffer.from('555405000100ca9a3b', 'hex'), unicodePath]) }]),
    zip([{ ...FILE, compressed: { method: 93, bytes: zstd } }]),
    zip([{ path: 'large', data: Buffer.alloc((1 << 20) + 1) }]),
    Buffer.concat([Buffer.from('#!/bin/sh\nexit\n'), zip([FILE])]),
    zip64Archive(),
    ...ENTRY_LIST_SEEDS,
  ];
}

export const target: FuzzTarget = {
  sources: ['runtime/archive/', 'runtime/fetcher/'],
  dictionary: ['../', '..\\', '/', 'out/', 'app', '\xff\xff\xff\xff', 'PK\x01\x02', 'PK\x05\x05', 'PK\x05\x06'],
  seeds,
  check,
};
