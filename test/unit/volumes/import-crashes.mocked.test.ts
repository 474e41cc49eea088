/** Stops an import before each of its changes to the file system, and checks what the next agent process recovers. */
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test, vi } from 'vitest';
import { VolumeTransfers } from '../../../src/runtime/volumes/transfer/volume-transfers.js';
import type { Volume } from '../../../src/runtime/volumes/volume.js';
import { VolumeDirectories } from '../../../src/runtime/volumes/volume-directories.js';
import { silentLogger as logger } from '../http/fixture.js';

const crash = vi.hoisted(() => ({ callsLeft: Number.POSITIVE_INFINITY }));

vi.mock(import('node:fs/promises'), async (importOriginal) => {
  const fs = await importOriginal();
  const failing = (['mkdir', 'rename', 'rmdir', 'unlink'] as const).map((name) => [
    name,
    (...args: unknown[]) =>
      crash.callsLeft-- > 0 ? Reflect.apply(fs[name], fs, args) : Promise.reject(new Error('crashed')),
  ]);
  // Syncs only cost time here, because the page cache survives.
  const open: typeof fs.open = async (...args) =>
    Object.assign(await fs.open(...args), { sync: async () => undefined });
  return { ...fs, ...Object.fromEntries(failing), open };
});

const scratch = mkdtempSync(join(tmpdir(), 'mesoctl-import-crashes-'));
afterAll(() => rmSync(scratch, { recursive: true }));

const [OLD, NEW] = ['750 both=old old=old', '711 both=new new=new'];

function fill(directory: string, generation: string, mode: number): void {
  for (const name of ['both', generation]) writeFileSync(join(directory, name), generation);
  chmodSync(directory, mode);
}

function contentsOf(directory: string): string {
  const names = readdirSync(directory).filter((name) => name !== '.mesoctl-import');
  const files = names.sort().map((name) => `${name}=${readFileSync(join(directory, name))}`);
  return [(statSync(directory).mode & 0o777).toString(8), ...files].join(' ');
}

test.each(['root', 'mount'] as const)(
  'a task sees all old or all new files on a %s disk after any crash',
  async (kind) => {
    const outcomes = new Set<string>();
    for (let calls = 0, hasCrashed = true; hasCrashed; calls++) {
      const workDir = mkdtempSync(join(scratch, 'work'));
      const volume: Volume = { role: 'r', id: 'v', backingDisk: { kind, root: join(workDir, 'disk') } };
      const directories = new VolumeDirectories({ workDir, logger, isMountPoint: async () => true });
      const staging = directories.stagingOf(volume);
      mkdirSync(directories.path(volume), { recursive: true });
      fill(directories.path(volume), 'old', 0o750);

      crash.callsLeft = calls;
      hasCrashed = await staging
        .replace(async (directory) => fill(directory, 'new', 0o711))
        .then(
          () => false,
          () => true,
        );
      expect(hasCrashed).toBe(crash.callsLeft < 0);
      crash.callsLeft = Number.POSITIVE_INFINITY;
      expect([OLD, NEW, 'refused']).toContain(
        await directories.acquire(volume, undefined).then(contentsOf, () => 'refused'),
      );

      await new VolumeTransfers({ directories, logger, idsOf: async () => undefined }).recover([volume]);
      await directories.locks.untilUnlocked([volume]);
      outcomes.add(contentsOf(await directories.acquire(volume, undefined)));
      expect(await staging.needsRecovery()).toBe(false);
    }
    expect([...outcomes]).toEqual([OLD, NEW]);
  },
);
