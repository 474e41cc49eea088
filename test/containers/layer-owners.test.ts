/** The parts of unpacking a layer that need root: owners and device nodes. The others are in test/contract/images. */
import { lstatSync, mkdtempSync, readlinkSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { unpackInto } from '../contract/images/unpack-into.js';
import { tar } from '../unit/fetcher/archives.js';

test('an unpacked layer has the owners, modes, times, links and devices of its archive', async () => {
  const layer = mkdtempSync(join(tmpdir(), 'mesoctl-layer-'));
  onTestFinished(() => rmSync(layer, { recursive: true, force: true }));
  const stat = (path: string) => lstatSync(join(layer, path));
  const info = await unpackInto(
    layer,
    tar([
      { path: './', type: '5', mode: 0o711, uid: 3, gid: 4 },
      { path: 'closed/', type: '5', mode: 0o500, uid: 5, gid: 6, mtimeSecs: 1_100_000_000 },
      { path: 'closed/tool', data: 'tool', mode: 0o6755, uid: 7, gid: 8, mtimeSecs: 1_200_000_000 },
      { path: 'closed/same', type: '1', linkPath: 'closed/tool' },
      { path: 'link', type: '2', linkPath: '/closed/tool', uid: 9, gid: 10, mtimeSecs: 1_300_000_000 },
      { path: 'null', type: '3', device: { major: 1, minor: 3 }, mode: 0o666 },
      { path: 'pipe', type: '6', mode: 0o640, uid: 1, gid: 2 },
      { path: 'tmp/', type: '5', mode: 0o1777 },
      { path: 'big', data: Buffer.alloc(100_000, 'x') },
    ]),
  );
  expect(statSync(layer)).toMatchObject({ mode: 0o40711, uid: 3, gid: 4 });
  expect(stat('closed')).toMatchObject({ mode: 0o40500, uid: 5, gid: 6, mtimeMs: 1_100_000_000_000 });
  expect(stat('closed/tool')).toMatchObject({ mode: 0o106755, uid: 7, gid: 8, mtimeMs: 1_200_000_000_000, nlink: 2 });
  expect(stat('closed/same').ino).toBe(stat('closed/tool').ino);
  expect(stat('link')).toMatchObject({ uid: 9, gid: 10, mtimeMs: 1_300_000_000_000 });
  expect(readlinkSync(join(layer, 'link'))).toBe('/closed/tool');
  expect(stat('null')).toMatchObject({ mode: 0o20666, rdev: 0x103 });
  expect(stat('pipe')).toMatchObject({ mode: 0o10640, uid: 1, gid: 2 });
  expect(stat('tmp').mode).toBe(0o41777);
  expect(stat('big').size).toBe(100_000);
  expect(info).toEqual({
    bytes: 100_004,
    implied: [],
    opaque: [],
    attributes: [],
  });
});
