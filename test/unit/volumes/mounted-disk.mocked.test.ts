/** Transfers, clones and containers with a mounted network volume. The transfer worker runs in this process. */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { volumeCsiIsolator } from '../../../src/runtime/isolators/volume-csi.js';
import { runCommand } from '../../../src/runtime/process/run-command.js';
import { FileSystemError, MountedDisk } from '../../../src/runtime/volumes/network/mounted-disk.js';
import type { MountRecord } from '../../../src/runtime/volumes/network-disk.js';
import { cloneVolume } from '../../../src/runtime/volumes/transfer/clone-volume.js';
import { runClone, runImport } from '../../../src/runtime/volumes/transfer/transfer-process.js';
import { unpackVolume } from '../../../src/runtime/volumes/transfer/unpack-volume.js';
import { VolumeClones } from '../../../src/runtime/volumes/transfer/volume-clones.js';
import { VolumeTransfers } from '../../../src/runtime/volumes/transfer/volume-transfers.js';
import { volumeKey } from '../../../src/runtime/volumes/volume.js';
import { VolumeDirectories } from '../../../src/runtime/volumes/volume-directories.js';
import { tar } from '../fetcher/archives.js';
import { silentLogger as logger, until } from '../http/fixture.js';

vi.mock(import('../../../src/runtime/volumes/transfer/transfer-process.js'));
vi.mock(import('../../../src/runtime/process/run-command.js'), { spy: true });

const MB = 1 << 20;
const { signal } = new AbortController();
let workDir: string;
let volume: MountRecord;
let disk: MountedDisk;
let directories: VolumeDirectories;
let transfers: VolumeTransfers;

beforeEach(async () => {
  workDir = fs.mkdtempSync(join(tmpdir(), 'mesoctl-mounted-'));
  volume = {
    ...{ role: 'r', id: 'v', backingDisk: { kind: 'root' }, plugin: 'disks', providerId: 'p', epoch: 1 },
    ...{ size: 100, directory: join(workDir, 'csi'), bootId: 'b', state: 'mounted' },
  };
  disk = new MountedDisk(volume);
  fs.mkdirSync(disk.root, { recursive: true });
  await disk.claim({ role: 'r', id: 'v', generation: 1, epoch: 1 });
  fs.writeFileSync(join(disk.dataDir, 'old'), 'old');
  directories = new VolumeDirectories({ workDir, logger, findMount: () => volume });
  directories.networkDisks.set(volumeKey(volume), disk);
  transfers = new VolumeTransfers({ directories, logger, idsOf: async () => undefined });
});
afterEach(() => {
  disk.close();
  fs.rmSync(workDir, { recursive: true });
});

function importBytes(bytes: number) {
  const archive = tar([{ path: 'new', data: Buffer.alloc(bytes, 1) }]);
  vi.mocked(runImport).mockImplementation((options) => unpackVolume(Readable.from([archive]), options));
  const limits = { sizeBytes: 100 * MB, keepsSetuid: false, mayReplace: true };
  return transfers.import({ volume, user: undefined, signal, ...limits }, vi.fn());
}

test('an import is staged on the volume, and raises the identity there', async () => {
  expect(await importBytes(2 * MB)).toMatchObject({ bytes: 2 * MB });
  expect([fs.readdirSync(workDir), fs.readdirSync(disk.dataDir)]).toEqual([['csi'], ['new']]);
  expect(await disk.identityFile.read()).toMatchObject({ epoch: 1, hadFiles: true, importedAt: expect.any(Number) });
});

test('an import that does not fit next to the old files names the size that it needs', async () => {
  vi.spyOn(disk, 'probe').mockResolvedValue({ total: 100 * MB, free: 6 * MB });
  expect(await importBytes(2 * MB)).toMatchObject({ message: expect.stringContaining('needs at least 102M') });
  expect(fs.readdirSync(disk.dataDir)).toEqual(['old']);
});

test('the usage of a volume is that of its file system', async () => {
  vi.mocked(runCommand).mockResolvedValueOnce({ exitStatus: 0, stdout: '4096 100 40' } as never);
  expect(await transfers.measure(volume, signal)).toBe(60 * 4096);
});

test('a clone is stored on the volume, and is deleted afterwards', async () => {
  vi.mocked(runClone).mockImplementation(async (parts) => parts.map(cloneVolume));
  const none = { containersOf: () => [], cgroupOf: () => undefined, commandOf: () => undefined };
  const clones = new VolumeClones({
    ...none,
    workDir,
    logger,
    transfers,
    locks: directories.locks,
    networkDiskOf: () => disk,
  });
  const listClones = () => fs.readdirSync(disk.root).filter((name) => name.startsWith('clone.'));
  await clones.with({ sources: [{ volume, user: undefined }], maxPauseMs: 1000, signal }, async ({ sizes }) => {
    expect(sizes).toMatchObject([{ bytes: 3 }]);
    expect(fs.readdirSync(join(disk.root, listClones()[0] ?? ''))).toContain('entries');
  });
  expect([listClones(), fs.readdirSync(disk.dataDir)]).toEqual([[], ['old']]);
});

test('a clone is cancelled when less than 5% of the volume is free', async () => {
  const respond = (stdout: string) =>
    vi.mocked(runCommand).mockResolvedValueOnce({ exitStatus: 0, stdout, stderr: '' });
  for (const stdout of ['clone.x', '4096 1000 49']) respond(stdout);
  const cancel = new AbortController();
  await disk.createClone(cancel);
  await until('the clone is cancelled', () => cancel.signal.aborted);
  expect(cancel.signal.reason.message).toContain('less than 5%');
});

test('a hanging access is no file system error, and no further process starts until it has ended', async () => {
  const impatient = new MountedDisk(volume, 1);
  vi.mocked(runCommand)
    .mockClear()
    .mockReturnValueOnce(new Promise(() => undefined));
  for (let i = 0; i < 2; i++) {
    const error = await impatient.probe().catch((thrown) => thrown);
    expect([error instanceof FileSystemError, error.message]).toEqual([
      false,
      expect.stringContaining('did not respond'),
    ]);
  }
  expect(runCommand).toHaveBeenCalledTimes(1);
});

test('a container drops the mounts of the network volumes that it does not use', async () => {
  const isolator = volumeCsiIsolator(undefined, true, () => ['/csi/a', '/csi/b', '/csi/c']);
  const spec = { volumes: [{ source: '/csi/a/target/data' }], within: { volumes: [{ source: '/csi/b/target/data' }] } };
  expect(await isolator.prepare(spec as never, undefined, {} as never)).toMatchObject({
    unmounts: ['/csi/c/target', '/csi/c/staging'],
  });
});
