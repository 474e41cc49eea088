/** Tests unpacking image layers, both valid ones and ones crafted to escape the layer directory. */
import {
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  type Stats,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { copyLayers } from '../../../src/runtime/provision/layers/copy-layers.js';
import { LayerTreeWriter } from '../../../src/runtime/provision/layers/layer-tree.js';
import type { DeviceNodeMaker } from '../../../src/runtime/provision/layers/node-maker.js';
import { writeLayerMetadata } from '../../../src/runtime/provision/store/layer-metadata.js';
import { pax, type TarEntry, tar } from '../../unit/fetcher/archives.js';
import { unpackInto } from './unpack-into.js';

let scratch: string;
let layer: string;

beforeEach(() => {
  // The tests also inspect the parent directory, so no other program may write there.
  scratch = join(mkdtempSync(join(tmpdir(), 'mesoctl-layer-')), 'scratch');
  layer = join(scratch, 'layer');
  mkdirSync(layer, { recursive: true });
  mkdirSync(join(scratch, 'outside'));
  writeFileSync(join(scratch, 'outside/kept'), 'as it was');
});
afterEach(() => {
  rmSync(join(scratch, '..'), { recursive: true, force: true });
});

const unpack = (archive: Buffer) => unpackInto(layer, archive);
const look = (path: string): Stats => lstatSync(join(layer, path));
const isWhiteout = (path: string) => look(path).isCharacterDevice() && look(path).rdev === 0;
const extended = (records: Readonly<Record<string, string>>): TarEntry => ({
  path: 'pax',
  type: 'x',
  data: Buffer.from(
    Object.entries(records)
      .map(([name, value]) => pax(name, value))
      .join(''),
  ),
});

describe('a layer', () => {
  test('preserves non-UTF-8 and long file names', async () => {
    const long = `${'d'.repeat(150)}/${'f'.repeat(200)}`;
    const archive = tar([{ path: 'caf?', data: '1' }, extended({ path: long }), { path: 'short', data: '2' }]);
    const name = archive.indexOf('caf?');
    archive[name + 3] = 0xe9;
    const sum = archive
      .subarray(0, 512)
      .fill(' ', 148, 156)
      .reduce((total, byte) => total + byte, 0);
    archive.write(`${sum.toString(8).padStart(6, '0')}\0 `, 148, 'latin1');
    await unpack(archive);
    expect(readdirSync(layer, { encoding: 'buffer' }).map((found) => found.toString('latin1'))).toContain('caf\xe9');
    expect(readFileSync(join(layer, long), 'utf8')).toBe('2');
  });

  test('applies whiteouts only to lower layers, regardless of entry order', async () => {
    const { opaque } = await unpack(
      tar([
        { path: '.wh.file' },
        { path: 'dir/.wh.later' },
        { path: 'dir/later', data: 'here' },
        { path: 'dir/earlier', data: 'here' },
        { path: 'dir/.wh.earlier' },
        { path: '.wh.anew' },
        { path: 'anew/', type: '5' },
        { path: 'old/', type: '5' },
        { path: '.wh.old' },
        { path: 'hiding/.wh..wh..opq' },
        { path: '.wh..wh.plnk/1.2', data: 'a note of a storage driver' },
      ]),
    );
    expect(isWhiteout('file')).toBe(true);
    expect(readdirSync(join(layer, 'dir')).sort()).toEqual(['earlier', 'later']);
    expect([...opaque].sort()).toEqual(['anew', 'hiding', 'old']);
    expect(readdirSync(layer).sort()).toEqual(['anew', 'dir', 'file', 'hiding', 'old']);
  });

  test('replaces an earlier entry that has the same path', async () => {
    const facts = await unpack(
      tar([
        { path: 'gone/', type: '5' },
        { path: 'gone/deep/', type: '5' },
        { path: 'gone/deep/.wh..wh..opq' },
        { path: 'gone/implied/file' },
        { path: 'gone', data: 'a file now' },
        { path: 'a/', type: '5' },
        { path: 'a/b/c', data: 'deep' },
        { path: 'a/second', type: '1', linkPath: 'a/b/c' },
        { path: 'a/b', data: 'a file now' },
        { path: 'x', data: 'file' },
        { path: 'x/', type: '5', mode: 0o700 },
        { path: 'x/y', data: 'in it' },
      ]),
    );
    expect(readFileSync(join(layer, 'a/b'), 'utf8')).toBe('a file now');
    expect(readFileSync(join(layer, 'a/second'), 'utf8')).toBe('deep');
    expect(look('x').mode).toBe(0o40700);
    expect(facts).toMatchObject({ implied: [''], opaque: [] });
  });
});

const to = (target: string): TarEntry => ({ path: 'way', type: '2', linkPath: target });

describe('layer variants that containerd accepts', () => {
  test.each(['usr/lib', '/usr/lib', '../usr/lib', 'usr/up/usr/lib'])(
    'follows a link to %s within the layer',
    async (target) => {
      const { opaque } = await unpack(
        tar([
          { path: 'usr/lib/', type: '5' },
          { path: 'usr/up', type: '2', linkPath: '..' },
          to(target),
          { path: 'way/file', data: 'x' },
          { path: 'way/dir/', type: '5', mode: 0o750 },
          { path: 'way/dir/.wh..wh..opq' },
          { path: 'way/.wh.gone' },
          { path: 'second', type: '1', linkPath: 'way/file' },
        ]),
      );
      expect([look('usr/lib/file').nlink, look('usr/lib/dir').mode]).toEqual([2, 0o40750]);
      expect([look('way').isSymbolicLink(), isWhiteout('usr/lib/gone')]).toEqual([true, true]);
      expect(opaque).toEqual(['usr/lib/dir']);
    },
  );

  test('creates the missing target of an absolute link inside the layer', async () => {
    const outside = join(scratch, 'outside');
    await unpack(tar([extended({ linkpath: outside }), to(''), { path: 'way/new', data: 'x' }]));
    expect([readdirSync(join(layer, outside)), readdirSync(outside)]).toEqual([['new'], ['kept']]);
  });

  test('accepts a name with an inner .. and a hard link to itself', async () => {
    await unpack(
      tar([
        { path: 'a/../file', data: 'x' },
        { path: 'file', type: '1', linkPath: './file' },
      ]),
    );
    expect(readFileSync(join(layer, 'file'), 'utf8')).toBe('x');
  });

  test('keeps the holes of a sparse file, also in a copy of the layer', async () => {
    const [tree, target] = [join(layer, 'tree'), join(scratch, 'copy')];
    for (const directory of [tree, target]) mkdirSync(directory);
    const sparse = extended({ 'GNU.sparse.size': '8000000', 'GNU.sparse.map': '5000000,4' });
    writeLayerMetadata(layer, await unpackInto(tree, tar([sparse, { path: 'lastlog', data: 'data' }])));
    await copyLayers({ layersDir: scratch, layers: ['layer'], directories: [], target });
    for (const file of [join(tree, 'lastlog'), join(target, 'lastlog')]) {
      expect([statSync(file).size, readFileSync(file).indexOf('data')]).toEqual([8_000_000, 5_000_000]);
      expect(statSync(file).blocks * 512).toBeLessThan(1_000_000);
    }
  });
});

describe('confinement of a malicious archive to its layer', () => {
  test.each<[string, readonly TarEntry[], RegExp | undefined]>([
    ['a path that starts with ..', [{ path: '../outside/new', data: 'x' }], /escapes the layer/],
    ['a path with .. in the middle', [{ path: 'a/../../outside/kept', data: 'x' }], /escapes the layer/],
    ['an absolute path', [{ path: '/outside/kept', data: 'x' }], undefined],
    ['a file through a link', [to('../outside'), { path: 'way/new', data: 'x' }], /link, not a directory/],
    ['a directory through a link', [to('../outside'), { path: 'way/new/', type: '5' }], /link, not a directory/],
    ['a link through a link', [to('../outside'), { path: 'way/l', type: '2', linkPath: 'x' }], /link, not a directory/],
    ['a device through a link', [to('../outside'), { path: 'way/p', type: '6' }], /link, not a directory/],
    ['a file over a link', [to('../outside/kept'), { path: 'way', data: 'x' }], undefined],
    ['a directory over a link', [to('../outside'), { path: 'way/', type: '5', mode: 0 }], undefined],
    ['a hard link to a file outside', [{ path: 'l', type: '1', linkPath: '../outside/kept' }], /escapes/],
    [
      'a hard link through a symlink',
      [to('../outside'), { path: 'l', type: '1', linkPath: 'way/kept' }],
      /link, not a directory/,
    ],
    [
      'a hard link to a symlink, overwritten by a file',
      [to('../outside/kept'), { path: 'l', type: '1', linkPath: 'way' }, { path: 'l', data: 'x' }],
      undefined,
    ],
    [
      'a hard link to a directory',
      [
        { path: 'd/', type: '5' },
        { path: 'l', type: '1', linkPath: 'd' },
      ],
      /link to/,
    ],
    ['a hard link to itself', [{ path: 'l', type: '1', linkPath: 'l' }], /link to/],
    ['a whiteout of the parent directory', [{ path: 'a/.wh...' }], /invalid whiteout/],
    ['a whiteout of the current directory', [{ path: '.wh.' }], /invalid whiteout/],
    ['a whiteout through a symlink', [to('../outside'), { path: 'way/.wh.kept' }], /link, not a directory/],
    ['an opaque whiteout through a symlink', [to('../outside'), { path: 'way/.wh..wh..opq' }], /link, not a directory/],
    [
      'attributes through a link',
      [to('../outside/kept'), extended({ 'SCHILY.xattr.user.a': 'x' }), { path: 'way/.', type: '5' }],
      undefined,
    ],
    ['a name with a NUL byte', [extended({ path: 'a\0b' }), { path: 'a' }], /is not a valid file name/],
    [
      'a path with a thousand components',
      [extended({ path: 'a/'.repeat(1000) }), { path: 'a' }],
      /more than 256 components/,
    ],
    ['a name that is too long', [extended({ path: 'a'.repeat(300) }), { path: 'a' }], /cannot create|too long/],
    ['a file that replaces the layer root', [{ path: './', data: 'x', type: '7' }], /is not a valid file name/],
    ['an out-of-range owner', [extended({ uid: '4294967295' }), { path: 'a' }], /invalid uid or gid/],
    ['an unknown entry type', [{ path: 'a', type: 'Z' }], /unsupported tar entry type/],
    ['a sparse file without a map', [extended({ 'GNU.sparse.major': '1' }), { path: 'a' }], /sparse/],
    ['an unterminated extended header', [{ path: 'p', type: 'x', size: 1 << 30 }], /too large/],
    ['an invalid extended header', [{ path: 'p', type: 'x', data: '99 a=b\n' }, { path: 'a' }], /corrupt/],
    ['a header with a wrong checksum', [{ path: 'a', brokenSum: true }], /not a tar archive/],
    ['a file that is longer than the archive', [{ path: 'a', data: 'x', size: 1 << 30 }], /truncated/],
    ['a negative size', [{ path: 'a', size: Buffer.alloc(12, 0xff) }], /invalid number/],
  ])('%s', async (_what, entries, complaint) => {
    const before = statSync(join(scratch, 'outside'));
    const unpacked = unpack(tar(entries));
    if (complaint === undefined) await unpacked;
    else await expect(unpacked).rejects.toThrow(complaint);
    expect(readFileSync(join(scratch, 'outside/kept'), 'utf8')).toBe('as it was');
    expect(statSync(join(scratch, 'outside/kept')).nlink).toBe(1);
    expect(readdirSync(join(scratch, 'outside'))).toEqual(['kept']);
    expect(readdirSync(scratch).sort()).toEqual(['layer', 'outside']);
    expect(statSync(join(scratch, 'outside'))).toMatchObject({ mode: before.mode, mtimeMs: before.mtimeMs });
    expect(existsSync(join(scratch, '..', 'new'))).toBe(false);
  });

  test('skips extended attributes that the filesystem does not support or the user cannot set', async () => {
    const getuid = vi.spyOn(process, 'getuid').mockReturnValue(1000);
    const refusal = { code: 'EPERM' };
    const nodes = { setAttribute: () => Promise.reject(Object.assign(new Error('EPERM: no, x'), refusal)) };
    const tree = new LayerTreeWriter(layer, nodes as unknown as DeviceNodeMaker);
    try {
      tree.closeFile(tree.createFile('ping'), undefined);
      await tree.setAttribute('ping', 'security.capability', 'x');
      refusal.code = 'ENOTSUP';
      await tree.setAttribute('ping', 'user.a', 'x');
      expect(tree.finish().attributes).toEqual([]);
      refusal.code = 'ENOSPC';
      await expect(tree.setAttribute('ping', 'user.a', 'x')).rejects.toThrow('the disk is full');
    } finally {
      tree.close();
      getuid.mockRestore();
    }
  });

  test('drops host device nodes and overlayfs attributes', async () => {
    const { attributes } = await unpack(
      tar([
        { path: 'disk', type: '4', device: { major: 8, minor: 0 }, mode: 0o666 },
        { path: 'mem', type: '3', device: { major: 1, minor: 1 }, mode: 0o666 },
        extended({
          'SCHILY.xattr.trusted.overlay.redirect': '/etc',
          'SCHILY.xattr.user.overlay.opaque': 'y',
          'SCHILY.xattr.user.kept': 'v\nw',
        }),
        { path: 'a', data: 'x' },
      ]),
    );
    expect([isWhiteout('disk'), isWhiteout('mem')]).toEqual([true, true]);
    expect(attributes).toEqual([{ path: 'a', name: 'user.kept', value: 'v\nw' }]);
  });
});
