/**
 * Unpacks valid and malformed archives into a sandbox, and checks that a sibling directory stays unchanged. The tests
 * generate every archive.
 */
import {
  closeSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { parsePaxRecords } from '../../../src/runtime/archive/tar-header.js';
import { SandboxTreeWriter } from '../../../src/runtime/fetcher/sandbox-tree.js';
import { unpackArchive } from '../../../src/runtime/fetcher/unpack.js';
import { runCommand } from '../../../src/runtime/process/run-command.js';
import { pax, tar, zip } from './archives.js';

/** The exit status of a shell that cannot find a program. */
const COMMAND_NOT_FOUND = 127;

let scratch: string;
let sandbox: string;
let outside: string;

beforeEach(() => {
  scratch = mkdtempSync(join(tmpdir(), 'mesoctl-unpack-'));
  sandbox = join(scratch, 'sandbox');
  outside = join(scratch, 'outside');
  mkdirSync(sandbox);
  mkdirSync(outside);
  writeFileSync(join(outside, 'kept'), 'as it was');
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(scratch, { recursive: true, force: true });
});

async function unpack(archive: Buffer): Promise<void> {
  const path = join(scratch, 'archive');
  writeFileSync(path, archive);
  const descriptor = openSync(path, 'r');
  const tree = new SandboxTreeWriter(sandbox);
  try {
    await unpackArchive({ descriptor, size: archive.length }, tree);
  } finally {
    tree.close();
    closeSync(descriptor);
    rmSync(path);
  }
}

const read = (name: string) => readFileSync(join(sandbox, name), 'utf8');

describe('unpackArchive', () => {
  const entries = [
    { path: 'app/', type: '5', mode: 0o755 },
    { path: 'app/run', data: '#!/bin/sh\n', mode: 0o755 },
    { path: 'app/empty' },
    { path: 'app/large', data: Buffer.alloc(300_000, 'x') },
    { path: 'app/other', type: '1', linkPath: 'app/run' },
    { path: 'app/link', type: '2', linkPath: '../outside/kept' },
    { path: 'deep/er/file', data: 'deep' },
  ];

  function check(): void {
    expect(read('app/run')).toBe('#!/bin/sh\n');
    expect(statSync(join(sandbox, 'app/run')).mode & 0o777).toBe(0o755);
    expect(statSync(join(sandbox, 'app/large')).size).toBe(300_000);
    expect(statSync(join(sandbox, 'app/empty')).size).toBe(0);
    expect(statSync(join(sandbox, 'app/other')).ino).toBe(statSync(join(sandbox, 'app/run')).ino);
    expect(readlinkSync(join(sandbox, 'app/link'))).toBe('../outside/kept');
    expect(read('deep/er/file')).toBe('deep');
  }

  test('unpacks a tar with modes, links and times', async () => {
    await unpack(tar(entries));
    check();
    expect(statSync(join(sandbox, 'app/run')).mtimeMs).toBe(1e12);
  });

  test('unpacks a gzip-compressed tar', async () => {
    await unpack(gzipSync(tar(entries)));
    check();
  });

  test.for(['bzip2', 'xz', 'zstd'])('unpacks a tar compressed with %s', async (program, { skip }) => {
    const plain = join(scratch, 'plain.tar');
    writeFileSync(plain, tar(entries));
    const packed = join(scratch, 'packed');
    const line = `${program} -c ${plain} > ${packed}`;
    const made = await runCommand('sh', ['-c', line], { timeoutMs: 10_000 });
    skip(made.exitStatus === COMMAND_NOT_FOUND, `${program} is not installed`);
    await unpack(readFileSync(packed));
    check();
  });

  test.for([
    ...['v7', 'oldgnu', 'gnu', 'ustar', 'posix'].map((format) => ['tar', `--format=${format} -cf`] as const),
    ['zip', '-qry'] as const,
  ])('reproduces a tree archived by the local %s %s', async ([archiver, options], { skip }) => {
    const tree = join(scratch, 'tree');
    const long = options.includes('v7') ? 'short' : `${'long-'.repeat(15)}ä/${'name-'.repeat(15)}`;
    const made = await runCommand(
      'sh',
      [
        '-c',
        `mkdir -p '${tree}/${long}' && cd '${tree}' && echo hello > '${long}/file' && seq 300000 > large && chmod 750 large &&
          ln -s large link && ln large second && mkdir empty && ${archiver} ${options} ../made .`,
      ],
      { timeoutMs: 20_000 },
    );
    skip(made.exitStatus === COMMAND_NOT_FOUND, `${archiver} is not installed`);
    expect(made).toMatchObject({ exitStatus: 0 });
    const file = readdirSync(scratch).find((name) => name.startsWith('made')) ?? '';
    await unpack(readFileSync(join(scratch, file)));
    const difference = await runCommand('diff', ['-r', '--no-dereference', tree, sandbox], { timeoutMs: 10_000 });
    expect(difference).toMatchObject({ exitStatus: 0, stdout: '' });
    expect(statSync(join(sandbox, 'large')).mode & 0o777).toBe(0o750);
  });

  test('reports a missing or failing decompressor', async () => {
    const packed = Buffer.from('BZh91AY&SY, and nothing more');
    const path = process.env.PATH;
    vi.stubEnv('PATH', outside);
    await expect(unpack(packed)).rejects.toThrow(
      'cannot run bzip2 to decompress the archive: no such file or directory',
    );
    // A machine without bzip2 gets a substitute, which exits as bzip2 does for a corrupt file.
    const substitute = join(outside, 'bzip2');
    writeFileSync(substitute, '#!/bin/sh\ncat >/dev/null\nexit 2\n', { mode: 0o755 });
    vi.stubEnv('PATH', `${path}:${outside}`);
    try {
      await expect(unpack(packed)).rejects.toThrow('bzip2 failed to decompress the archive');
    } finally {
      rmSync(substitute);
    }
  });

  test('supports POSIX and GNU long names', async () => {
    const long = `${'d'.repeat(120)}/${'f'.repeat(130)}`;
    await unpack(
      tar([
        { path: 'pax', type: 'x', data: pax('path', `p/${long}`) },
        { path: 'short', data: '1' },
        { path: '././@LongLink', type: 'L', data: `g/${long}\0` },
        { path: 'short', data: '2' },
        { path: 'name', prefix: 'in/front', data: '3' },
        { path: 'all', type: 'g', data: pax('comment', 'x') },
        { path: 'short', data: '4' },
      ]),
    );
    expect([read(`p/${long}`), read(`g/${long}`), read('in/front/name'), read('short')]).toEqual(['1', '2', '3', '4']);
  });

  test('unpacks a zip', async () => {
    await unpack(
      zip([
        { path: 'app/', mode: 0o040755 },
        { path: 'app/run', data: 'run', mode: 0o100755 },
        { path: 'app/stored', data: 'stored', isStored: true },
        { path: 'app/empty' },
        { path: 'app/large', data: Buffer.alloc(3_000_000, 'x') },
        { path: 'app\\windows', data: 'w', mode: 0 },
        { path: 'app/link', data: 'run', mode: 0o120777 },
      ]),
    );
    expect([read('app/run'), read('app/stored'), read('app/link'), read('app/windows')]).toEqual([
      'run',
      'stored',
      'run',
      'w',
    ]);
    expect(statSync(join(sandbox, 'app/run')).mode & 0o777).toBe(0o755);
    expect(statSync(join(sandbox, 'app/large')).size).toBe(3_000_000);
  });

  test('resolves absolute paths against the sandbox', async () => {
    const kept = join(outside, 'kept');
    const entries = [
      { path: '/opt/app/run', data: 'run' },
      { path: '//opt/second', type: '1', linkPath: '/opt/app/run' },
    ];
    await unpack(tar([...entries, { path: 'x', type: 'x', data: pax('path', kept) }, { path: 'a', data: 'new' }]));
    expect([read('opt/app/run'), read('opt/second'), read(kept)]).toEqual(['run', 'run', 'new']);
    await unpack(zip([{ path: kept, data: 'zip' }]));
    expect([read(kept), readFileSync(kept, 'utf8')]).toEqual(['zip', 'as it was']);
  });

  test('decodes CP437 names in a zip', async () => {
    const archive = zip([
      { path: 'Gr..e', data: 'x' },
      { path: 'Größe', data: 'y' },
    ]);
    const name = Buffer.from('Gr..e');
    for (let at = archive.indexOf(name); at >= 0; at = archive.indexOf(name)) archive.set([0x94, 0xe1], at + 2);
    await unpack(archive);
    expect(readdirSync(sandbox)).toEqual(['Größe']);
    expect(read('Größe')).toBe('y');
  });

  test('preserves tar names that are not UTF-8', async () => {
    const entries = [
      { path: 'café/cafè', data: 'x' },
      { path: 'café/cafê', data: 'y' },
      { path: 'link', type: '2', linkPath: 'café' },
      { path: 'second', type: '1', linkPath: 'café/cafê' },
    ];
    await unpack(tar(entries, { encoding: 'latin1' }));
    const directory = Buffer.from(join(sandbox, 'café'), 'latin1');
    const names = readdirSync(directory, { encoding: 'latin1' });
    expect(names.sort()).toEqual(['cafè', 'cafê']);
    expect([read('second'), readdirSync(join(sandbox, 'link')).length]).toEqual(['y', 2]);
  });

  test('replaces an existing symlink instead of writing through it', async () => {
    symlinkSync(join(outside, 'kept'), join(sandbox, 'file'));
    await unpack(tar([{ path: 'file', data: 'new' }]));
    expect(read('file')).toBe('new');
    expect(readFileSync(join(outside, 'kept'), 'utf8')).toBe('as it was');
  });
});

test.each([10, 20_000, 400_000, 3_000_000])(
  'detects corruption by the gzip checksum in a file of %i bytes',
  async (size) => {
    const archive = Buffer.concat([tar([{ path: 'a', data: `as it was${'x'.repeat(size)}` }]), Buffer.alloc(100_000)]);
    const packed = gzipSync(archive, { level: 0 });
    packed.write('X', packed.indexOf('as it was'));
    await expect(unpack(packed)).rejects.toThrow(/incorrect data check/);
  },
);

test('parsePaxRecords keeps only supported attributes', () => {
  const records = ['path', 'comment', 'SCHILY.xattr.user.a', 'GNU.sparse.major', 'GNU.sparse.name'];
  const kept = parsePaxRecords(Buffer.from(records.map((name) => pax(name, 'x')).join('')));
  expect([...kept.keys()]).toEqual(['path', 'GNU.sparse.major', 'GNU.sparse.name']);
});

test('restores modification times from a zip', async () => {
  const archive = zip([{ path: 'a', data: 'x' }]);
  const entry = archive.indexOf(Buffer.from('504b0102', 'hex'));
  archive.writeUInt16LE((10 << 11) | (20 << 5) | 15, entry + 12);
  archive.writeUInt16LE((40 << 9) | (5 << 5) | 17, entry + 14);
  await unpack(archive);
  expect(statSync(join(sandbox, 'a')).mtime).toEqual(new Date(2020, 4, 17, 10, 20, 30));
});

test('yields to the event loop while unpacking thousands of small files', async () => {
  const archive = zip(Array.from({ length: 2000 }, (_, i) => ({ path: `f${i}`, data: 'x' })));
  let turns = 0;
  const count = () => {
    turns += 1;
    next = setImmediate(count);
  };
  let next = setImmediate(count);
  await unpack(archive);
  clearImmediate(next);
  expect(turns).toBeGreaterThan(5);
});

test('a randomly corrupted archive neither hangs nor changes files outside the sandbox', async () => {
  const entries = [
    { path: 'd/l', data: '../../outside', type: '2', linkPath: '../../outside', mode: 0o120777 },
    { path: 'd/l/kept', data: 'x'.repeat(600) },
    { path: 'd/f', data: 'y'.repeat(3000) },
  ];
  const archives = [tar([{ path: 'x', type: 'x', data: pax('path', 'd/n') }, ...entries]), zip(entries.slice(2))];
  const change = fc.record({ which: fc.nat(1), at: fc.nat(10_000), byte: fc.nat(255), cut: fc.option(fc.nat(10_000)) });
  await fc.assert(
    fc.property(change, async ({ at, byte, cut, which }) => {
      const archive = Buffer.from(archives[which] ?? '');
      archive[at % archive.length] = byte;
      await unpack(archive.subarray(0, cut ?? archive.length)).catch(() => undefined);
      expect(readdirSync(outside)).toEqual(['kept']);
      expect(readFileSync(join(outside, 'kept'), 'utf8')).toBe('as it was');
    }),
    { numRuns: 500 },
  );
});

const HUGE = Buffer.from('800000000000ffffffffffff', 'hex');
const NEGATIVE = Buffer.from('ffffffffffffffffffffff00', 'hex');

const INVALID_ARCHIVES: readonly (readonly [what: string, archive: () => Buffer, message: RegExp])[] = [
  ['a parent path', () => tar([{ path: '../outside/kept', data: 'x' }]), /escapes the sandbox/],
  ['a parent path in the middle', () => tar([{ path: 'a/../../outside/kept', data: 'x' }]), /escapes/],
  [
    'a parent path in an extended header',
    () => tar([{ path: 'x', type: 'x', data: pax('path', '../outside/new') }, { path: 'a' }]),
    /escapes/,
  ],
  ['a directory outside', () => tar([{ path: '../outside/new/', type: '5' }]), /escapes/],
  [
    'a file behind an escaping symlink',
    () =>
      tar([
        { path: 'l', type: '2', linkPath: outside },
        { path: 'l/kept', data: 'x' },
      ]),
    /link, not a directory/,
  ],
  [
    'a file behind two escaping symlinks',
    () =>
      tar([
        { path: 'd/', type: '5' },
        { path: 'd/l', type: '2', linkPath: '..' },
        { path: 'm', type: '2', linkPath: 'd/l/../outside' },
        { path: 'm/kept', data: 'x' },
      ]),
    /link, not a directory/,
  ],
  ['a hard link to a file outside', () => tar([{ path: 'h', type: '1', linkPath: '../outside/kept' }]), /escapes/],
  [
    'a hard link through a symlink',
    () =>
      tar([
        { path: 'l', type: '2', linkPath: outside },
        { path: 'h', type: '1', linkPath: 'l/kept' },
      ]),
    /link, not a directory/,
  ],
  ['a device', () => tar([{ path: 'sda', type: '4' }]), /is a device/],
  ['the continuation of another volume', () => tar([{ path: 'a', type: 'M' }]), /multi-volume/],
  [
    'the continuation of another volume in the pax format',
    () => tar([{ path: 'g', type: 'g', data: '25 GNU.volume.filename=a\n' }, { path: 'GNUFileParts/a.2' }]),
    /multi-volume/,
  ],
  ['a size larger than any disk', () => tar([{ path: 'a', size: HUGE }]), /invalid number|truncated/],
  ['a negative size', () => tar([{ path: 'a', size: NEGATIVE, data: 'x' }]), /invalid number/],
  ['less data than declared', () => tar([{ path: 'a', size: 1_000_000, data: 'x' }]), /truncated/],
  ['more data than declared', () => tar([{ path: 'a', size: 1, data: Buffer.alloc(2_000, 'x') }]), /corrupt/],
  ['a wrong checksum', () => tar([{ path: 'a', brokenSum: true }]), /corrupt/],
  ['a sparse file without a GNU header', () => tar([{ path: 'a', type: 'S' }]), /sparse/],
  ['a huge extended header', () => tar([{ path: 'x', type: 'x', size: 1 << 30 }]), /too large/],
  ['a damaged extended header', () => tar([{ path: 'x', type: 'x', data: '99 path=a\n' }, { path: 'a' }]), /corrupt/],
  ['a truncated gzip stream', () => gzipSync(tar([{ path: 'a', data: 'x' }])).subarray(0, 60), /unexpected end/],
  ['content that is not an archive', () => Buffer.from('<html>404</html>'.repeat(100)), /not a tar archive/],
  [
    'too many directories',
    () => tar([{ path: 'x', type: 'x', data: pax('path', 'd/'.repeat(1000)) }, { path: 'a' }]),
    /components/,
  ],
  ['a parent path in a zip', () => zip([{ path: '../outside/kept', data: 'x' }]), /escapes/],
  ['a parent path with the separators of Windows', () => zip([{ path: '..\\outside\\kept', data: 'x' }]), /escapes/],
  ['an absolute parent path', () => tar([{ path: '/../outside/kept', data: 'x' }]), /escapes/],
  [
    'a file behind a link in a zip',
    () =>
      zip([
        { path: 'l', data: outside, mode: 0o120777 },
        { path: 'l/kept', data: 'x' },
      ]),
    /link, not a directory/,
  ],
  ['a device in a zip', () => zip([{ path: 'sda', mode: 0o060600 }]), /is a device/],
  [
    'a zip entry larger than declared',
    () => zip([{ path: 'a', data: Buffer.alloc(1 << 24), size: 100 }]),
    /does not match/,
  ],
  [
    'a zip entry with a wrong checksum',
    () => zip([{ path: 'a', data: 'x', crc: 1 }]),
    /does not match its size or checksum/,
  ],
  [
    'zip entries that share their data',
    () =>
      zip([
        { path: 'a', data: 'x' },
        { path: 'b', data: 'x', packedSize: 400 },
      ]),
    /corrupt/,
  ],
  ['a zip entry beyond the end', () => zip([{ path: 'a', data: 'x', offset: 1 << 30 }]), /corrupt/],
  ['a zip directory beyond the end', () => zip([{ path: 'a', data: 'x' }], { directorySize: 1 << 30 }), /corrupt/],
  ['a truncated zip', () => zip([{ path: 'a', data: 'x' }]).subarray(0, 40), /truncated/],
  ['an encrypted zip entry', () => zip([{ path: 'a', data: 'x', flags: 1 }]), /encrypted/],
];

describe('an archive with', () => {
  test.each(INVALID_ARCHIVES)(
    '%s is refused and changes nothing outside of the sandbox',
    async (_what, archive, message) => {
      await expect(unpack(archive())).rejects.toThrow(message);
      expect(readdirSync(scratch).sort()).toEqual(['outside', 'sandbox']);
      expect(readdirSync(outside)).toEqual(['kept']);
      expect(readFileSync(join(outside, 'kept'), 'utf8')).toBe('as it was');
      expect(statSync(join(outside, 'kept')).nlink).toBe(1);
    },
  );
});
