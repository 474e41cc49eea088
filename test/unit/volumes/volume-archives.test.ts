/** Packs and unpacks volumes on a real file system, with GNU tar as the other side. */
import { execFileSync, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { gzipSync } from 'node:zlib';
import { afterAll, describe, expect, test } from 'vitest';
import { copyArchive } from '../../../src/cli/workloads/volume/copy-archive.js';
import { encodeTarHeader } from '../../../src/runtime/archive/tar-writer.js';
import { subordinateUserMap, toHostIds } from '../../../src/runtime/users/user-map.js';
import { exportMapping, importMapping } from '../../../src/runtime/volumes/transfer/owner-mapping.js';
import { packVolume } from '../../../src/runtime/volumes/transfer/pack-volume.js';
import { type UnpackOptions, unpackVolume } from '../../../src/runtime/volumes/transfer/unpack-volume.js';
import { tar } from '../fetcher/archives.js';

const scratch = fs.mkdtempSync(join(tmpdir(), 'mesoctl-volume-archives-'));
afterAll(() => fs.rmSync(scratch, { recursive: true }));

const newDirectory = () => fs.mkdtempSync(join(scratch, 'd'));
const startPacking = (directory: string) => packVolume({ directory, excludedNames: [], user: undefined });
const pack = (directory: string) => Buffer.concat([...startPacking(directory)]);

async function unpack(archive: Buffer, options: Partial<UnpackOptions> = {}) {
  const directory = newDirectory();
  const source = Readable.from([archive.subarray(0, 1), archive.subarray(1)]);
  const result = await unpackVolume(source, {
    directory,
    maxBytes: 1 << 20,
    user: undefined,
    keepsSetuid: true,
    ...options,
  });
  return { directory, ...result };
}

/** Lists the type, mode, owner, time, link count, target and checksum of every entry. */
function describeTree(cwd: string): string {
  const script = "{ find . -printf '%p %y %m %U:%G %T@ %n %l\\n'; find . -type f -exec cksum {} +; } | LC_ALL=C sort";
  return execFileSync('sh', ['-c', script], { cwd, encoding: 'latin1' });
}

describe('a tree with every kind of entry', () => {
  const source = newDirectory();
  const script = `
    long=${'n'.repeat(150)}; raw=$(printf 'caf\\351')
    mkdir -p $long/$raw empty; echo a >$long/$raw/größe; echo b >$raw; echo c >.wh.name; : >zero
    ln $long/$raw/größe hard; ln -s $long/$raw soft; ln -s ${scratch} outside; mkfifo fifo
    truncate -s 2M $long/sparse hole; echo middle >>$long/sparse; truncate -s 3M $long/sparse
    [ $(id -u) != 0 ] || chown -h 3000000:999 . soft hard empty
    chmod 4755 hard; chmod 1777 empty; chmod 2710 .
    find . -exec touch -h -d @1700000000.25 {} +`;
  execFileSync('sh', ['-ec', script], { cwd: source });

  test('survives an export and an import, and its holes take no space', async () => {
    const archive = pack(source);
    expect(archive.length).toBeLessThan(100_000);
    expect(describeTree((await unpack(archive)).directory)).toBe(describeTree(source));
  });

  test('is extracted by GNU tar without warnings', () => {
    const target = newDirectory();
    const { status, stderr } = spawnSync('tar', ['-xp', '-C', target], { input: pack(source) });
    expect([status, String(stderr)]).toEqual([0, '']);
    expect(describeTree(target)).toBe(describeTree(source));
  });

  test('is imported from a compressed archive of GNU tar', async () => {
    const archive = execFileSync('tar', ['-czS', '--format=pax', '-C', source, '.']);
    expect(describeTree((await unpack(archive)).directory)).toBe(describeTree(source));
  });
});

describe('an export', () => {
  test('records the size of a file above 8 GiB', () => {
    const input = encodeTarHeader({
      type: '0',
      path: 'big',
      linkPath: '',
      size: 2 ** 34,
      mode: 0o600,
      uid: 0,
      gid: 0,
      mtimeNs: 0n,
    });
    expect(String(spawnSync('tar', ['-tv'], { input }).stdout)).toContain(` ${2 ** 34} `);
  });

  test('fails if a file changes while it is read', () => {
    const directory = newDirectory();
    fs.writeFileSync(join(directory, 'log'), 'first');
    const chunks = startPacking(directory);
    chunks.next();
    chunks.next();
    fs.appendFileSync(join(directory, 'log'), 'second');
    expect(() => [...chunks]).toThrow('cannot read "./log": the file changed during the export');
  });

  test('that breaks off at any block is rejected by GNU tar and by an import', async () => {
    const directory = newDirectory();
    fs.writeFileSync(join(directory, 'file'), 'x'.repeat(1536));
    const archive = pack(directory);
    for (let length = 0; length <= archive.length - 1024; length += 512) {
      const [part, chunks] = [archive.subarray(0, length), [] as Buffer[]];
      await expect(copyArchive(Readable.from([part]), async (chunk) => void chunks.push(chunk))).rejects.toThrow();
      expect(spawnSync('tar', ['-t'], { input: Buffer.concat(chunks) }).status, `${length} bytes`).toBe(2);
      await expect(unpack(part)).rejects.toThrow(/truncated|no entries/);
    }
  });
});

describe('an import', () => {
  const file = { path: 'file', data: 'data' };
  const outside = newDirectory();

  test.each([
    ['only zeros', Buffer.alloc(10_240), 'has no entries'],
    ['text', Buffer.alloc(1024, 'text'), 'not a tar archive'],
    ['a truncated gzip stream', gzipSync(tar([file])).subarray(0, -4), 'unexpected end of file'],
    ['entries after the end marker', Buffer.concat([tar([file]), tar([file])]), 'data after its end marker'],
    ['more data than the volume holds', tar([{ path: 'big', size: 2 << 20 }]), 'enlarge the volume'],
    [
      'excess data, and names the size of all its files',
      tar(['a', 'b', 'c'].map((path) => ({ path, data: Buffer.alloc(900_000) }))),
      /at least 3M.*"size"/,
    ],
    ['a path with ..', tar([{ path: '../file' }]), 'escapes the volume'],
    ['a hard link to the outside', tar([{ path: 'a', type: '1', linkPath: '../file' }]), 'escapes the volume'],
    ['a file below a link', tar([{ path: 'a', type: '2', linkPath: outside }, { path: 'a/file' }]), 'symbolic link'],
    ['the name of the staging directory', tar([{ path: './.mesoctl-import/a' }]), 'is reserved'],
  ])('rejects %s', async (_, archive, message) => {
    await expect(unpack(archive)).rejects.toThrow(message);
    expect(fs.readdirSync(outside)).toEqual([]);
  });

  test('skips devices, and clears setuid bits for a caller who may not be root', async () => {
    const archive = tar([
      { ...file, mode: 0o6755 },
      { path: 'null', type: '3', device: { major: 1, minor: 3 } },
    ]);
    const { directory, ...result } = await unpack(archive, { keepsSetuid: false });
    expect(result).toEqual({ entries: 2, bytes: 4, skipped_devices: 1, cleared_setuid: 1 });
    expect([fs.readdirSync(directory), fs.statSync(join(directory, 'file')).mode & 0o7777]).toEqual([['file'], 0o755]);
  });

  test('gives unlisted directories to the owner of the first entry', async () => {
    const { directory } = await unpack(tar([{ path: 'a/file', uid: 999 }]));
    expect(new Set(['.', 'a', 'a/file'].map((path) => fs.statSync(join(directory, path)).uid)).size).toBe(1);
  });
});

describe('owners', () => {
  const [here, there] = [
    { uid: 1000, gid: 100 },
    { uid: 2000, gid: 200 },
  ];
  const inContainer = [0, 999, 1000].map((id) => ({ uid: id, gid: id }));
  const onDisk = (hostUser: typeof here) =>
    inContainer.map((owner) => {
      const user = { ...owner, groups: [] };
      const { gid, uid } = toHostIds(user, subordinateUserMap(user, hostUser));
      return { uid, gid };
    });

  test.each([
    ['known', { ids: here, isContainerRoot: true }],
    ['unknown', undefined],
    ['presumed wrongly', { ids: there, isContainerRoot: true, isPresumed: true }],
    ['presumed to be root', { ids: { uid: 0, gid: 0 }, isContainerRoot: true, isPresumed: true }],
  ])('are exported as the container sees them if the host user is %s', (_, user) => {
    expect(onDisk(here).map(exportMapping(user, () => onDisk(here)))).toEqual(inContainer);
  });

  test('are exported as root if the presumed host user owns all files', () => {
    const map = exportMapping({ ids: here, isContainerRoot: true, isPresumed: true }, () => [here]);
    expect(map(here)).toEqual({ uid: 0, gid: 0 });
  });

  test('are imported into the user namespace of another host user', () => {
    const map = importMapping({ ids: there, isContainerRoot: true }, here);
    expect(inContainer.map(map)).toEqual(onDisk(there));
    expect(() => map({ uid: 70_000, gid: 0 })).toThrow('uid 70000');
  });

  test("follow the task's user to a host where it has other ids", () => {
    const other = { uid: 5, gid: 6 };
    expect([here, other].map(importMapping({ ids: there, isContainerRoot: false }, here))).toEqual([there, other]);
  });
});
