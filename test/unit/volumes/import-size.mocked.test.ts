/** The size limit of an import, which unpacks in this process instead of a worker. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { runImport } from '../../../src/runtime/volumes/transfer/transfer-process.js';
import { unpackVolume } from '../../../src/runtime/volumes/transfer/unpack-volume.js';
import { VolumeTransfers } from '../../../src/runtime/volumes/transfer/volume-transfers.js';
import type { Volume } from '../../../src/runtime/volumes/volume.js';
import { VolumeDirectories } from '../../../src/runtime/volumes/volume-directories.js';
import { tar } from '../fetcher/archives.js';
import { silentLogger as logger } from '../http/fixture.js';

vi.mock(import('../../../src/runtime/volumes/transfer/transfer-process.js'));

test("an import may exceed its volume's size if the disk has room", async () => {
  const workDir = mkdtempSync(join(tmpdir(), 'mesoctl-import-size-'));
  onTestFinished(() => rmSync(workDir, { recursive: true }));
  const volume: Volume = { role: 'r', id: 'v', backingDisk: { kind: 'root' } };
  const directories = new VolumeDirectories({ workDir, logger, isMountPoint: async () => true });
  mkdirSync(directories.path(volume), { recursive: true });
  const archive = tar([{ path: 'rows', data: Buffer.alloc(5_000) }]);
  vi.mocked(runImport).mockImplementation((options) => unpackVolume(Readable.from([archive]), options));
  const transfers = new VolumeTransfers({ directories, logger, idsOf: async () => undefined });
  const request = { volume, user: undefined, signal: new AbortController().signal };
  const limits = { sizeBytes: 2_000, keepsSetuid: false, mayReplace: true };
  expect(await transfers.import({ ...request, ...limits }, vi.fn())).toMatchObject({ bytes: 5_000 });
});
