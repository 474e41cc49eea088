/** Archive variants that GNU tar, Go's archive/tar or libarchive accept. GNU tar itself writes those that it can. */
import { execFileSync } from 'node:child_process';
import {
  closeSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { crc32, gzipSync } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { SandboxTreeWriter } from '../../../src/runtime/fetcher/sandbox-tree.js';
import { unpackArchive } from '../../../src/runtime/fetcher/unpack.js';
import { pax, SKIPPABLE_ZSTD_FRAME, type TarEntry, tar, zip, zstdFrame } from './archives.js';

let scratch: string;

beforeEach(() => {
  scratch = mkdtempSync(join(tmpdir(), 'mesoctl-variants-'));
  mkdirSync(join(scratch, 'sandbox'));
});
afterEach(() => rmSync(scratch, { recursive: true, force: true }));

const sh = (script: string) => execFileSync('sh', ['-ec', script], { cwd: scratch });
const read = (name: string) => readFileSync(join(scratch, 'sandbox', name), 'utf8');
const stat = (name: string) => lstatSync(join(scratch, 'sandbox', name));
const paxHeader = (...records: string[]): TarEntry => ({ path: 'pax', type: 'x', data: records.join('') });
const FILE = { path: 'app/file', data: 'content' };

async function unpack(archive: Buffer): Promise<void> {
  writeFileSync(join(scratch, 'archive'), archive);
  const descriptor = openSync(join(scratch, 'archive'), 'r');
  const tree = new SandboxTreeWriter(join(scratch, 'sandbox'));
  try {
    await unpackArchive({ descriptor, size: archive.length }, tree);
  } finally {
    tree.close();
    closeSync(descriptor);
  }
}

describe('archives written by GNU tar', () => {
  test.each([
    ['files that are listed twice', 'find app | tar czf - -T -'],
    ['hard links that are listed twice', 'ln app/file app/other; find app | tar cf - -T -'],
    ['a volume label', 'tar cf - --label=backup app'],
    ['incremental directory entries', 'tar cf - --listed-incremental=snapshot app'],
    ['a path through a symbolic link', 'ln -s app lib; tar cf - --no-recursion app lib lib/file'],
    ['a directory that replaces a file', 'touch x; tar cf - --transform=s/^x/app/ x app'],
    ['a file that replaces an empty directory', 'mkdir x; tar cf - --transform=s,^x,app/file, x app'],
  ])('unpacks %s', async (_what, script) => {
    await unpack(sh(`mkdir app; printf content > app/file; ${script}`));
    expect(read('app/file')).toBe('content');
  });

  test.each(['gnu', 'posix'])('unpacks a long %s name whose 100th character is a slash', async (format) => {
    const directory = 'd'.repeat(99);
    await unpack(sh(`mkdir ${directory}; printf content > ${directory}/file; tar cf - -H ${format} ${directory}`));
    expect(read(`${directory}/file`)).toBe('content');
  });

  test('unpacks a FIFO', async () => {
    await unpack(sh('mkdir app; mkfifo -m 640 app/pipe; tar cf - app app'));
    expect(stat('app/pipe').mode).toBe(0o10640);
    expect(readdirSync(join(scratch, 'sandbox/app'))).toEqual(['pipe']);
  });

  test.each(['gnu', 'oldgnu', ...['0.0', '0.1', '1.0'].map((version) => `posix --sparse-version=${version}`)])(
    'unpacks sparse files in the format %s and keeps their holes',
    async (format) => {
      const file = openSync(join(scratch, 'sparse'), 'w');
      for (let i = 1; i <= 60; i++) writeSync(file, `segment ${i}`, i << 15);
      closeSync(file);
      await unpack(sh(`truncate -s 3M sparse hole; printf last > last; tar cSf - -H ${format} sparse hole last`));
      sh('for name in sparse hole last; do cmp $name sandbox/$name; done');
      expect(stat('sparse').blocks).toBeLessThanOrEqual(2 * lstatSync(join(scratch, 'sparse')).blocks);
    },
  );
});

describe('tar archives of other writers', () => {
  test.each<[string, Buffer]>([
    ['no padding after the last file', tar([FILE]).subarray(0, 512 + FILE.data.length)],
    ['empty pax values', tar([paxHeader(pax('path', ''), pax('size', '')), FILE])],
    ['a negative pax owner', tar([paxHeader(pax('uid', '-2')), FILE])],
    ['NULs after the pax records', tar([paxHeader(pax('mtime', '1.5'), '\0\0'), FILE])],
    [
      'a Solaris header',
      tar([
        { ...paxHeader(pax('path', FILE.path)), type: 'X' },
        { ...FILE, path: 'short' },
      ]),
    ],
    ['an unknown entry type', tar([{ ...FILE, type: 'Z' }])],
    ['NULs before a number', tar([{ ...FILE, size: Buffer.from('\0\0 7') }])],
    ['a prefix in a GNU header', tar([{ ...FILE, path: 'file', prefix: 'app', magic: 'ustar  \0' }])],
    ['a first name that resembles the bzip2 signature', tar([{ path: 'BZh9' }, FILE])],
    ['several gzip members', Buffer.concat([gzipSync(tar([{ path: 'a' }], { end: false })), gzipSync(tar([FILE]))])],
    ['zeros after the gzip stream', Buffer.concat([gzipSync(tar([FILE])), Buffer.alloc(600_000)])],
  ])('unpacks an archive with %s', async (_what, archive) => {
    await unpack(archive);
    expect(read(FILE.path)).toBe(FILE.data);
  });

  test.each(['0,4,2,3', '0,3', '98,7', '0,7,9', '-1,7', 'x,7'])('rejects the sparse map %s', async (map) => {
    const header = paxHeader(pax('GNU.sparse.size', '100'), pax('GNU.sparse.map', map));
    await expect(unpack(tar([header, FILE]))).rejects.toThrow('the sparse map of "app/file" is invalid');
  });

  test('rejects trailing bytes in a pax header instead of looping forever', async () => {
    await expect(unpack(tar([paxHeader(pax('mtime', '1'), 'junk'), FILE]))).rejects.toThrow(
      'extended tar header is corrupt',
    );
  });

  test('rejects a loop of symbolic links', async () => {
    await expect(unpack(tar([{ path: 'app', type: '2', linkPath: 'app' }, FILE]))).rejects.toThrow(
      'cannot open directory "app"',
    );
  });
});

describe('zstd', () => {
  const plain = tar([FILE]);
  const frames = [plain.subarray(0, 515), Buffer.alloc(0), plain.subarray(515)].map(zstdFrame);

  test.each([
    ['several frames', frames],
    ['skippable frames', [SKIPPABLE_ZSTD_FRAME, ...frames.flatMap((frame) => [frame, SKIPPABLE_ZSTD_FRAME])]],
    ['frames and one byte of padding', [...frames, Buffer.alloc(1)]],
    ['frames that are padded to a block, as by bsdtar', [Buffer.concat(frames, 10_240)]],
  ])('unpacks a stream of %s', async (_what, parts) => {
    await unpack(Buffer.concat(parts));
    expect(read(FILE.path)).toBe(FILE.data);
  });

  test('rejects data after the padding', async () => {
    const archive = Buffer.concat([...frames, Buffer.alloc(8), zstdFrame(plain)]);
    await expect(unpack(archive)).rejects.toThrow(`corrupt at byte ${Buffer.concat(frames).length}`);
  });

  test('rejects a frame that is truncated between two tar entries', async () => {
    await expect(unpack(zstdFrame(plain).subarray(0, -1024))).rejects.toThrow(/truncated/);
  });
});

describe('zip archives', () => {
  const unicodePath = Buffer.concat([Buffer.from('75700d000100000000', 'hex'), Buffer.from(FILE.path)]);
  unicodePath.writeUInt32LE(crc32('legacy'), 5);

  test.each<[string, Buffer]>([
    ['a script in front', Buffer.concat([Buffer.from('#!/bin/sh\nexit\n'), zip([FILE])])],
    ['an end signature in the comment', zip([FILE], { comment: `PK\x05\x06${'x'.repeat(30)}` })],
    ['a directory name without a slash', zip([{ path: 'app', mode: 0o40755 }, FILE])],
    ['an entry that zip read from a pipe', zip([{ ...FILE, mode: 0o10600 }])],
    ['a Unicode path field', zip([{ ...FILE, path: 'legacy', extra: unicodePath }])],
  ])('unpacks an archive with %s', async (_what, archive) => {
    await unpack(archive);
    expect(read(FILE.path)).toBe(FILE.data);
  });
});
