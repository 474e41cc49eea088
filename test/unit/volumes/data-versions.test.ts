/** How the commands carry a version in an archive, and when a failed restore withdraws its marks. */
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { watchVersion, withVersion } from '../../../src/cli/workloads/volume/archive-version.js';
import { encodeTarEnd, encodeTarHeader } from '../../../src/runtime/archive/tar-writer.js';
import type { ServicesClient } from '../../../src/services/api/services-client.js';
import type { VolumeRow } from '../../../src/views/fields/services/volume-rows.js';
import { withUnfinishedRestore } from '../../../src/views/operations/volumes/unfinished-restore.js';
import type { VolumeCatalog } from '../../../src/views/operations/volumes/volume-catalog.js';

const VERSION = { id: 'c01d', generation: 7, isFinal: true } as const;
const ENTRY = { type: '0', path: 'rows', linkPath: '', size: 2 ** 21, mode: 0o644, uid: 0, gid: 0, mtimeNs: 0n };
const TAR = Buffer.concat([encodeTarHeader(ENTRY), randomBytes(ENTRY.size), encodeTarEnd()]);

async function* chunksOf(data: Buffer) {
  for (let at = 0; at < data.length; at += 100_000) yield data.subarray(at, at + 100_000);
}

it.each([
  ['a plain archive', VERSION, false],
  ['a compressed archive', VERSION, true],
  ['an archive without one', undefined, false],
])('reads the version of %s, and passes it on unchanged', async (_, version, isCompressed) => {
  const input = await buffer(withVersion(chunksOf(TAR), version));
  expect(execFileSync('sh', ['-c', 'tar -t 2>&1'], { input }).toString()).toBe('rows\n');
  const file = isCompressed ? gzipSync(input) : input;
  const { chunks, readOrigin } = watchVersion(chunksOf(file));
  expect((await buffer(chunks)).equals(file)).toBe(true);
  expect(await readOrigin()).toEqual({ version });
});

it.each([
  [0, 'CONNECTION_LOST', ['data true', 'data false']],
  [1, 'REFUSED', ['data true', 'data false']],
  [1, 'CONNECTION_LOST', ['data true']],
  [2, 'REFUSED', ['data true']],
] as const)('a restore that sends %i archives and fails with %s requests %j', async (count, code, expected) => {
  const requests: string[] = [];
  const markRestore = async (ids: readonly string[], isSet: boolean) => requests.push(`${ids} ${isSet}`);
  const callServices: VolumeCatalog['callServices'] = (request) =>
    request({ markRestore } as unknown as ServicesClient, AbortSignal.abort());
  // The mark of an earlier restore must stay.
  const rows: Partial<VolumeRow>[] = [
    { id: 'data', data: VERSION },
    { id: 'wal', data: VERSION, isUnrestored: true },
  ];
  const restore = withUnfinishedRestore(rows as VolumeRow[], { callServices }, async (watch) => {
    for (let sent = 0; sent < count; sent++) watch()();
    throw new MesoError(code, 'the import failed');
  });
  await expect(restore).rejects.toMatchObject({ code });
  expect(requests).toEqual(expected);
});
