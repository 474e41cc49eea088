/**
 * Reads a tar archive, and extracts it as a download and as an image layer. The entries must not depend on the chunk
 * size, and must survive a round trip through our writer. See extraction.ts for the checks of an extraction.
 */
import assert from 'node:assert/strict';
import { closeSync, writeFileSync } from 'node:fs';
import { encodeRawPath } from '../../../src/runtime/archive/raw-name.js';
import { TAR_BLOCK_BYTES, tarPaddingOf } from '../../../src/runtime/archive/tar-header.js';
import { type TarEntry, TarReader } from '../../../src/runtime/archive/tar-reader.js';
import { encodeSparseTarHeader, encodeTarHeader } from '../../../src/runtime/archive/tar-writer.js';
import { SandboxTreeWriter } from '../../../src/runtime/fetcher/sandbox-tree.js';
import { unpackTar } from '../../../src/runtime/fetcher/unpack-tar.js';
import { LayerTreeWriter } from '../../../src/runtime/provision/layers/layer-tree.js';
import type { DeviceNodeMaker } from '../../../src/runtime/provision/layers/node-maker.js';
import { unpackLayer } from '../../../src/runtime/provision/layers/unpack-layer.js';
import { pax, tar } from '../../unit/fetcher/archives.js';
import { type FuzzTarget, splitIntoChunks } from '../fuzz-target.js';
import { ENTRY_LIST_SEEDS, parseEntryList } from './entry-list.js';
import { checkExtraction, ignoreArchiveFailure } from './extraction.js';

/** Creates regular files for FIFOs, because starting `mkfifo` would take most of the fuzzer's time. */
class SandboxWithoutFifos extends SandboxTreeWriter {
  override async makeFifo(path: string, mode: number): Promise<void> {
    closeSync(this.createFile(path, mode & 0o777));
  }
}

/** Creates regular files for devices and ignores extended attributes, both of which need the supervisor. */
const FAKE_NODES = {
  makeDevice: async (path: Buffer) => writeFileSync(path, '', { flag: 'wx' }),
  setAttribute: async () => undefined,
} as unknown as DeviceNodeMaker;

/** Returns a copy in which each block with the ustar magic has a valid checksum. Few mutations would pass otherwise. */
function withValidChecksums(input: Buffer): Buffer {
  const archive = Buffer.from(input);
  for (const block of splitIntoChunks(archive, TAR_BLOCK_BYTES)) {
    if (block.toString('latin1', 257, 262) !== 'ustar') continue;
    const sum = block.fill(' ', 148, 156).reduce((total, byte) => total + byte, 0);
    block.write(sum.toString(8), 148);
  }
  return archive;
}

async function* streamOf(archive: Buffer, chunkSize = 0): AsyncGenerator<Buffer> {
  yield* splitIntoChunks(archive, chunkSize);
}

/** Returns the entries before the end or the first error. */
async function readEntries(archive: Buffer, chunkSize?: number): Promise<(TarEntry & { data: Buffer })[]> {
  const reader = new TarReader(streamOf(archive, chunkSize), true);
  const entries = [];
  try {
    for (let entry = await reader.next(); entry !== undefined; entry = await reader.next()) {
      const { size, storedBytes } = entry;
      const chunks: Buffer[] = [];
      await reader.readData((data, position) => {
        assert(position >= 0 && position + data.length <= size, 'data lies outside its file');
        chunks.push(data);
      });
      const data = Buffer.concat(chunks);
      assert.equal(data.length, storedBytes);
      entries.push({ ...entry, data });
    }
    await reader.requireEndMarker();
  } catch (error) {
    ignoreArchiveFailure(error);
  }
  return entries;
}

async function checkRoundTrip(entries: Awaited<ReturnType<typeof readEntries>>): Promise<void> {
  // Our writer gets its entries from a file system, which has neither other types nor NULs in names.
  const written = entries.filter(
    ({ type, path, linkPath }) =>
      /^[0125]$/.test(type) && !(path + linkPath).includes('\0') && !(type === '0' && path.endsWith('/')),
  );
  const archive = written.flatMap(({ data, ...entry }) => [
    encodeTarHeader({ ...entry, size: data.length, mode: 0o644, uid: 0, gid: 0, mtimeNs: 0n }),
    data,
    Buffer.alloc(tarPaddingOf(data.length)),
  ]);
  const fieldsOf = (list: typeof entries) =>
    list.map(({ type, path, linkPath, data }) => [type, encodeRawPath(path), encodeRawPath(linkPath), data]);
  assert.deepEqual(fieldsOf(await readEntries(Buffer.concat(archive))), fieldsOf(written));
}

async function check(input: Buffer): Promise<void> {
  const listed = parseEntryList(input);
  const archive = listed === undefined ? withValidChecksums(input) : tar(listed, { encoding: 'latin1' });
  const entries = await readEntries(archive);
  assert.deepEqual(await readEntries(archive, 333), entries);
  if (entries.length === 0) return;
  await checkRoundTrip(entries);
  await checkExtraction(
    (directory) => new SandboxWithoutFifos(directory),
    (tree) => unpackTar(streamOf(archive), tree),
  );
  await checkExtraction(
    (directory) => new LayerTreeWriter(directory, FAKE_NODES),
    (tree) => unpackLayer(streamOf(archive), tree),
  );
}

const FILE = { path: 'app/file', data: 'content' };
const paxHeader = (records: Record<string, string>, type = 'x') => ({
  path: 'pax',
  type,
  data: Object.entries(records)
    .map(([name, value]) => pax(name, value))
    .join(''),
});

/** A file of 100 bytes with one segment, in the old GNU format. */
function gnuSparseArchive(): Buffer {
  const archive = tar([{ ...FILE, type: 'S', magic: 'ustar  \0' }], { end: false });
  for (const [at, value] of [
    [386, 10],
    [398, FILE.data.length],
    [483, 100],
  ] as const)
    archive.write(value.toString(8), at);
  return archive;
}

function seeds(): Buffer[] {
  const sparse = { type: '0', path: 'sparse', linkPath: '', size: 100, mode: 0o644, uid: 0, gid: 0, mtimeNs: 0n };
  const archives = [
    [{ path: 'app', type: '5', mode: 0o755 }, FILE, { path: 'app/other', type: '1', linkPath: FILE.path }],
    [
      { path: 'pipe', type: '6' },
      { path: 'null', type: '3', device: { major: 1, minor: 3 } },
    ],
    [{ ...FILE, path: 'file', prefix: 'app', magic: 'ustar  \0' }],
    [
      { path: 'long', type: 'L', data: `${'d'.repeat(99)}/file` },
      { path: 'long', type: 'K', data: 'app' },
      { path: 'short', type: '2' },
    ],
    [paxHeader({ path: 'größe', size: '7', mtime: '1.5', uid: '1', 'SCHILY.xattr.user.a': 'b' }), FILE],
    [paxHeader({ gid: '2' }, 'g'), { path: 'label', type: 'V' }, FILE],
    [paxHeader({ 'GNU.sparse.size': '100', 'GNU.sparse.map': '0,4,50,3' }), FILE],
    [paxHeader({ 'GNU.sparse.size': '100', 'GNU.sparse.offset': '5', 'GNU.sparse.numbytes': '7' }), FILE],
  ];
  return [
    ...archives.map((entries) => tar(entries, { end: false })),
    tar([{ ...FILE, path: 'größe/file' }], { encoding: 'latin1' }),
    gnuSparseArchive(),
    ...ENTRY_LIST_SEEDS,
    Buffer.concat([encodeSparseTarHeader(sparse, [[10, 7]]), Buffer.from(FILE.data)]),
  ];
}

export const target: FuzzTarget = {
  sources: ['runtime/archive/', 'runtime/fetcher/', 'runtime/provision/layers/'],
  dictionary: [
    '..',
    '../',
    '/',
    './',
    '.wh.',
    'app',
    'file',
    '\x80',
    '\xff\xff\xff\xff',
    '77777777777',
    'n'.repeat(64),
  ],
  seeds,
  check,
};
